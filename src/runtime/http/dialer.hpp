#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <vector>

#include "base/endpoint.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/handshake.hpp"

namespace grapevine::runtime {

/// Connects to the first address of a server that accepts. For the sources of this folder only.
///
/// Source: RFC 8305, section 5. The next address is tried when an attempt fails or has been silent
/// for a moment, and earlier attempts go on.
/// Deviation: the addresses keep their order, and the moment is shorter if that is needed to begin
/// all attempts in the first half of the timeout.
class Dialer : public std::enable_shared_from_this<Dialer> {
public:
    /// If all have failed and one was refused, the error is that: it says the most.
    using Connected = std::expected<boost::asio::ip::tcp::socket, boost::system::error_code>;
    using Done = std::move_only_function<void(Connected)>;

    /// `to` is not empty. Calls `done` once, never from within this call and never after `close`.
    /// The caller watches the timeout.
    static std::shared_ptr<Dialer> start(Loop& loop, std::vector<Endpoint> to, Duration timeout,
                                         Handshake handshake, Done done);
    void close();

private:
    Dialer(Loop& loop, std::vector<Endpoint> to, Duration timeout, Handshake handshake, Done done);
    void try_next();
    void on_result(std::size_t index, const boost::system::error_code& failure);
    void finish(Connected connected);

    Loop& loop_;
    std::vector<Endpoint> to_;
    Duration head_start_;
    Handshake handshake_;
    Done done_;
    std::vector<boost::asio::ip::tcp::socket> sockets_;  ///< Of the attempts that have begun.
    std::size_t failed_ = 0;
    boost::system::error_code failure_;
    Timer timer_;
};

}  // namespace grapevine::runtime
