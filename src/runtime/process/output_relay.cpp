#include "runtime/process/output_relay.hpp"

#include <algorithm>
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
        constexpr std::size_t kTailBytes = 1024;
        if (!pipe.is_open()) return;
        std::array<char, std::size_t{64} * 1024> buffer;
        boost::system::error_code failure;
        const std::string_view output(buffer.data(),
                                      pipe.read_some(boost::asio::buffer(buffer), failure));
        if (failure && failure != boost::asio::error::would_block) pipe.close();
        if (output.empty()) return;
        sink(output);
        tail += output;
        tail.erase(0, tail.size() - std::min(tail.size(), kTailBytes));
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
    std::string tail;
};

OutputRelay::OutputRelay(Loop& loop, FileDescriptor pipe, Sink sink)
    : state_(std::make_shared<State>(loop, std::move(pipe), std::move(sink))) {
    state_->wait();
}

std::string OutputRelay::last_line() {
    state_->take();
    const std::string_view text = trim(state_->tail, " \t\r\n");
    return std::string(text.substr(text.find_last_of("\r\n") + 1));
}

}  // namespace grapevine::runtime
