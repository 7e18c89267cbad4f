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

Dialer::Dialer(Loop& loop, std::vector<Endpoint> to, Duration timeout, Done done)
    : loop_(loop),
      to_(std::move(to)),
      head_start_(std::min<Duration>(kHeadStartMax, timeout / (2 * std::ssize(to_)))),
      done_(std::move(done)),
      timer_(loop, [this] { try_next(); }) {
    sockets_.reserve(to_.size());  // A socket must not move while it connects.
}

std::shared_ptr<Dialer> Dialer::start(Loop& loop, std::vector<Endpoint> to, Duration timeout,
                                      Done done) {
    assert(!to.empty());
    std::shared_ptr<Dialer> dialer(new Dialer(loop, std::move(to), timeout, std::move(done)));
    dialer->try_next();
    return dialer;
}

void Dialer::try_next() {
    const std::size_t index = sockets_.size();
    if (index == to_.size()) return;
    sockets_.emplace_back(loop_.context())
        .async_connect(to_tcp(to_[index]),
                       [self = shared_from_this(), index](boost::system::error_code failure) {
                           if (self->done_) self->on_result(index, failure);
                       });
    if (sockets_.size() < to_.size()) timer_.arm(loop_.now() + head_start_);
}

void Dialer::on_result(std::size_t index, const boost::system::error_code& failure) {
    if (!failure) return finish(std::move(sockets_[index]));
    if (failure_ != boost::asio::error::connection_refused) failure_ = failure;
    if (++failed_ == to_.size()) return finish(std::unexpected(failure_));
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
