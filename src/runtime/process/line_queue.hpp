#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <thread>

#include "base/time.hpp"

namespace grapevine::runtime {

/// Writes lines to a file descriptor on a thread of its own, so that a reader that stalls or has
/// gone, and a disk that does not answer, do not block the threads that write lines. Any thread.
///
/// At most kBytesMax wait; lines above that, and lines that cannot be written, are dropped and
/// counted. A line says how many, once writing works again.
class LineQueue {
public:
    static constexpr std::size_t kBytesMax = 1024 * 1024;

    /// `descriptor` stays the caller's. SIGPIPE must be ignored if it can be a pipe.
    explicit LineQueue(int descriptor);
    /// Waits for the current write.
    ~LineQueue();
    LineQueue(const LineQueue&) = delete;
    LineQueue& operator=(const LineQueue&) = delete;

    /// `line` includes its line feed.
    void push(std::string line);

    /// Waits until all lines are written; false: not within `patience`.
    bool flush(Duration patience);

    [[nodiscard]] std::uint64_t dropped() const;

private:
    /// With the first line. If this host has no room for a thread, with a later one.
    void start();
    void run();
    /// False: nothing of it could be written.
    [[nodiscard]] bool write(const std::string& line) const;

    const int descriptor_;
    mutable std::mutex mutex_;
    std::condition_variable has_lines_;
    std::condition_variable is_empty_;
    std::deque<std::string> lines_;  ///< The first is being written.
    std::size_t bytes_ = 0;
    std::uint64_t dropped_ = 0;
    std::uint64_t reported_ = 0;  ///< Of those dropped.
    bool is_ending_ = false;
    std::jthread thread_;  ///< Last: it uses all of the above.
};

}  // namespace grapevine::runtime
