#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/loop.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::runtime {

struct ProgramResult {
    ExitStatus status;
    std::string output;    ///< The first bytes.
    std::string errors{};  ///< Likewise of its standard error, if that is a second pipe.
};

/// Runs a program beside other work of the loop. No shell; its input is empty and its standard
/// error is part of the output; of our environment it gets PATH, HOME and LANG. The whole process
/// group is killed when the program ends, after `time_max`, and when the handle is destroyed.
/// It never waits for the program. While a killed run with the same arguments has not ended, the
/// start is put off, within `time_max`.
///
/// Calls `done` once, never from within the call: with a refusal if the program cannot be started
/// or takes too long. Not after the end of the handle.
std::shared_ptr<void> run_program(Loop& loop, const std::vector<std::string>& arguments,
                                  Duration time_max, std::size_t bytes_max,
                                  std::function<void(Outcome<ProgramResult>)> done);

/// The same with the input, user, folder, variables and standard error of `options`. What the
/// program leaves running when it ends, such as a server, is not killed.
std::shared_ptr<void> run_command(Loop& loop, ProcessOptions options, Duration time_max,
                                  std::size_t bytes_max,
                                  std::function<void(Outcome<ProgramResult>)> done);

}  // namespace grapevine::runtime
