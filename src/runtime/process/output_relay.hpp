#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// Passes the output of a program on, and remembers its last line. It goes on after the end of this
/// object, while any process has the pipe open, so that no writer gets SIGPIPE.
class OutputRelay {
public:
    using Sink = std::function<void(std::string_view output)>;

    /// `sink` is called from the loop, and from `last_line`.
    OutputRelay(Loop& loop, FileDescriptor pipe, Sink sink);

    /// Takes what the pipe has now, and returns the last line that is not blank. Of a line of over
    /// a kilobyte, that is its start.
    [[nodiscard]] std::string last_line();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace grapevine::runtime
