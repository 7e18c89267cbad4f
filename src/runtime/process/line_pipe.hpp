#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/clock.hpp"

namespace grapevine::runtime {

/// Reads lines from one descriptor and writes lines to another. For a program that uses a text
/// protocol on its standard input and output, and waits for nothing else. (Otherwise use a Loop.)
///
/// Blocks. Does not own the descriptors. Memory: one line, and the data of one read.
class LinePipe {
public:
    struct Input {
        enum class Kind : std::uint8_t {
            line,  ///< `line` is the next line, without its line feed.
            time,  ///< There was none before `until`.
            end,   ///< The input has ended.
        };
        Kind kind = Kind::end;
        std::string line{};
    };

    /// A line longer than `line_bytes_max` is cut to one byte more than that, so that the caller
    /// sees that it is too long.
    LinePipe(SteadyClock clock, int input, int output, std::size_t line_bytes_max);

    /// Waits for a line until `until`. A last line without line feed counts. `system`: the read
    /// failed, and the pipe cannot be used any more.
    Result<Input> next(Instant until);

    /// Writes the line and a line feed, and waits as long as the reader needs. `system`: the write
    /// failed, perhaps in the middle.
    Result<void> write(std::string_view line);

private:
    [[nodiscard]] bool take_line(Input& input);

    SteadyClock clock_;
    int input_;
    int output_;
    std::size_t line_bytes_max_;
    std::string buffer_;        ///< Input that was not returned yet.
    std::size_t searched_ = 0;  ///< The first so many bytes of it have no line feed.
    bool is_skipping_ = false;  ///< The rest of a line that was too long is dropped.
    bool has_ended_ = false;
};

}  // namespace grapevine::runtime
