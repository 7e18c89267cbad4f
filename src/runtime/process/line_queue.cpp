#include "runtime/process/line_queue.hpp"

#include <cerrno>
#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>
#include <utility>

#include "runtime/threads.hpp"

namespace grapevine::runtime {

LineQueue::LineQueue(int descriptor) : descriptor_(descriptor) {}

LineQueue::~LineQueue() {
    const std::scoped_lock lock(mutex_);
    is_ending_ = true;
    has_lines_.notify_one();
}

void LineQueue::push(std::string line) {
    const std::scoped_lock lock(mutex_);
    if (bytes_ + line.size() > kBytesMax) {
        ++dropped_;
        return;
    }
    bytes_ += line.size();
    lines_.push_back(std::move(line));
    start();
    has_lines_.notify_one();
}

bool LineQueue::flush(Duration patience) {
    std::unique_lock lock(mutex_);
    return is_empty_.wait_for(lock, patience, [this] { return lines_.empty(); });
}

std::uint64_t LineQueue::dropped() const {
    const std::scoped_lock lock(mutex_);
    return dropped_;
}

void LineQueue::start() {
    if (thread_.joinable()) return;
    if (auto thread = start_thread([this] { run(); })) thread_ = std::move(*thread);
}

void LineQueue::run() {
    std::unique_lock lock(mutex_);
    while (true) {
        has_lines_.wait(lock, [this] { return is_ending_ || !lines_.empty(); });
        if (is_ending_) return;
        const std::uint64_t lost = dropped_ - reported_;
        std::string text = lines_.front();
        if (lost > 0) {
            text = fmt::format(
                "{} lines of the log were dropped, because they could not be written"
                "\n{}",
                lost, text);
        }
        lock.unlock();
        const bool is_written = write(text);
        lock.lock();
        if (is_written) {
            reported_ += lost;
        } else {
            ++dropped_;
        }
        bytes_ -= lines_.front().size();
        lines_.pop_front();
        if (lines_.empty()) is_empty_.notify_all();
    }
}

bool LineQueue::write(const std::string& line) const {
    std::size_t written = 0;
    while (written < line.size()) {
        const ssize_t count = ::write(descriptor_, line.data() + written, line.size() - written);
        if (count >= 0) {
            written += static_cast<std::size_t>(count);
        } else if (errno == EAGAIN) {
            // Somebody made our standard error non-blocking.
            pollfd room{descriptor_, POLLOUT, 0};
            ::poll(&room, 1, -1);
        } else if (errno != EINTR) {
            return written > 0;
        }
    }
    return true;
}

}  // namespace grapevine::runtime
