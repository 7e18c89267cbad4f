#include "runtime/http/dialer.hpp"

#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <cassert>
#include <utility>

#include "runtime/net/tcp.hpp"

namespace grapevine::runtime {
namespace {

/// As in curl.
constexpr Duration kHeadStartMax = std::chrono::milliseconds(200);

}  // namespace

Dialer::Dialer(Loop& loop, std::vector<Endpoint> to, Duration timeout, Handshake handshake,
               Done done)
    : loop_(loop),
      to_(std::move(to)),
      head_start_(std::min<Duration>(kHeadStartMax, timeout / (2 * std::ssize(to_)))),
      handshake_(handshake),
      done_(std::move(done)),
      timer_(loop, [this] { try_next(); }) {
    sockets_.reserve(to_.size());  // A socket must not move while it connects.
}

std::shared_ptr<Dialer> Dialer::start(Loop& loop, std::vector<Endpoint> to, Duration timeout,
                                      Handshake handshake, Done done) {
    assert(!to.empty());
    // The kernel repeats a lost SYN only after a second. With 30 % loss each way, one attempt
    // fails half of the time, and four fail once in 15 probes.
    constexpr std::size_t kProbeAttempts = 4;
    if (handshake == Handshake::half && to.size() == 1) to.resize(kProbeAttempts, Endpoint(to[0]));
    std::shared_ptr<Dialer> dialer(
        new Dialer(loop, std::move(to), timeout, handshake, std::move(done)));
    dialer->try_next();
    return dialer;
}

void Dialer::try_next() {
    const std::size_t index = sockets_.size();
    if (index == to_.size()) return;
    boost::asio::ip::tcp::socket& socket = sockets_.emplace_back(loop_.context());
    if (handshake_ == Handshake::half) open_for_half_handshake(socket, to_[index]);
    socket.async_connect(to_tcp(to_[index]),
                         [self = shared_from_this(), index](boost::system::error_code failure) {
                             if (self->done_) self->on_result(index, failure);
                         });
    if (sockets_.size() < to_.size()) timer_.arm(loop_.now() + head_start_);
}

void Dialer::on_result(std::size_t index, const boost::system::error_code& failure) {
    if (!failure) return finish(std::move(sockets_[index]));
    if (failure_ != boost::asio::error::connection_refused) failure_ = failure;
    const bool is_one_server = std::ranges::count(to_, to_[index]) == std::ssize(to_);
    if (++failed_ == to_.size() || is_one_server) return finish(std::unexpected(failure_));
    try_next();
}

void Dialer::finish(Connected connected) {
    Done done = std::exchange(done_, nullptr);
    close();
    done(std::move(connected));
}

void Dialer::close() {
    done_ = nullptr;
    timer_.cancel();
    sockets_.clear();
}

}  // namespace grapevine::runtime
