#include "runtime/process/output_relay.hpp"

#include <array>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <utility>

#include "base/text.hpp"

namespace grapevine::runtime {

struct OutputRelay::State : std::enable_shared_from_this<State> {
    State(Loop& loop, FileDescriptor descriptor, Sink its_sink)
        : pipe(loop.context(), descriptor.release()), sink(std::move(its_sink)) {
        pipe.non_blocking(true);
    }

    /// One read empties a pipe of the default size.
    void take() {
        constexpr std::size_t kLineBytes = 1024;
        if (!pipe.is_open()) return;
        std::array<char, std::size_t{64} * 1024> buffer;
        boost::system::error_code failure;
        const std::string_view output(buffer.data(),
                                      pipe.read_some(boost::asio::buffer(buffer), failure));
        if (failure && failure != boost::asio::error::would_block) pipe.close();
        if (output.empty()) return;
        sink(output);
        for (const char letter : output) {
            if (letter == '\n' || letter == '\r') {
                if (!trim(line).empty()) last_whole_line = line;
                line.clear();
            } else if (line.size() < kLineBytes) {
                line += letter;
            }
        }
    }
    void wait() {
        if (!pipe.is_open()) return;
        pipe.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                        [self = shared_from_this()](boost::system::error_code /*failure*/) {
                            self->take();
                            self->wait();
                        });
    }

    boost::asio::posix::stream_descriptor pipe;
    Sink sink;
    std::string line;  ///< The line that is being read.
    std::string last_whole_line;
};

OutputRelay::OutputRelay(Loop& loop, FileDescriptor pipe, Sink sink)
    : state_(std::make_shared<State>(loop, std::move(pipe), std::move(sink))) {
    state_->wait();
}

std::string OutputRelay::last_line() {
    state_->take();
    return std::string(trim(trim(state_->line).empty() ? state_->last_whole_line : state_->line));
}

}  // namespace grapevine::runtime
