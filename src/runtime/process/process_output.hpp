#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"

namespace grapevine::runtime {

/// Runs a program to its end and returns its standard output. No shell; its input is empty and its
/// standard error is dropped. Of our environment it gets PATH, HOME and LANG.
///
/// Refuses, and kills the program if it still runs, if it cannot be started, takes longer than
/// `time_max`, writes more than `bytes_max`, ends with another code than 0, or `is_cancelled`
/// becomes true (checked ten times a second). Blocks, so call it on a thread without other work. If
/// a child of the program keeps the output open, this waits for it too, within `time_max`.
Outcome<std::string> output_of(const std::vector<std::string>& arguments, Duration time_max,
                               std::size_t bytes_max, const std::atomic<bool>& is_cancelled);

}  // namespace grapevine::runtime
