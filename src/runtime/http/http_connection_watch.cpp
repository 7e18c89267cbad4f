// Notices a client that disconnects while its request waits. See http_connection.hpp.

#include <cerrno>
#include <sys/socket.h>
#include <utility>

#include "runtime/http/http_connection.hpp"

namespace grapevine::runtime {

void HttpConnection::on_abandoned(Loop::Task task) {
    if (phase_ != Phase::handling) return server_->loop.post(std::move(task));
    on_abandoned_ = std::move(task);
    watch_for_end();
}

/// Reads nothing, so it needs no buffer, and the next request stays in the socket.
void HttpConnection::watch_for_end() {
    if (std::exchange(is_watching_, true)) return;
    transport_->socket().async_wait(
        StreamSocket::wait_read, [self = shared_from_this()](boost::system::error_code failure) {
            self->is_watching_ = false;
            if (!self->on_abandoned_) return;
            if (failure) return self->close_now();
            char byte = 0;
            const auto count = ::recv(self->transport_->socket().native_handle(), &byte, 1,
                                      MSG_PEEK | MSG_DONTWAIT);
            if (count < 0 && (errno == EAGAIN || errno == EINTR)) return self->watch_for_end();
            if (count <= 0) self->close_now();
        });
}

}  // namespace grapevine::runtime
