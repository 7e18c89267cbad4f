#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "runtime/http/http_server.hpp"
#include "runtime/http/shared_bodies.hpp"
#include "runtime/http/transport.hpp"

namespace grapevine::runtime {

/// One connection of a server, HTTP or WebSocket. For the sources of this folder only.
class HttpPeer {
public:
    explicit HttpPeer(std::optional<uid_t> user) : user_(user) {}
    virtual ~HttpPeer() = default;
    /// Closes the connection at once and removes it from the list of the server. May be repeated.
    virtual void close_now() = 0;
    /// Begins to end the connection, as `HttpServer::stop_accepting` describes.
    virtual void on_server_stopping() = 0;
    /// A request is being handled, or its answer sent.
    [[nodiscard]] virtual bool is_answering() const = 0;
    /// The user who connected over the Unix socket; empty over TCP.
    [[nodiscard]] std::optional<uid_t> user() const { return user_; }

private:
    std::optional<uid_t> user_;
};

/// Data that the connections of one server share.
struct HttpServerShared {
    HttpServerShared(Loop& loop_in, HttpServerOptions options_in, HttpServer::Handler handler_in)
        : loop(loop_in), options(std::move(options_in)), handler(std::move(handler_in)) {}

    void add(std::shared_ptr<HttpPeer> peer) {
        if (peer->user()) ++count_by_user[*peer->user()];
        peers.insert(std::move(peer));
        counters.connections_open = peers.size();
    }
    void remove(const std::shared_ptr<HttpPeer>& peer) {
        std::erase(reserved, peer);
        if (peers.erase(peer) == 0) return;
        counters.connections_open = peers.size();
        if (peers.empty() && on_empty) loop.post(std::exchange(on_empty, nullptr));
        if (!peer->user()) return;
        const auto count = count_by_user.find(*peer->user());
        if (--count->second == 0) count_by_user.erase(count);
    }

    /// Whether one more connection of `user` (empty: over TCP) is within the limits, if need be
    /// after the end of the one that has been idle for longest.
    bool make_room(std::optional<uid_t> user) {
        if (user) {
            const auto count = count_by_user.find(*user);
            const bool is_full =
                count != count_by_user.end() && count->second >= options.connections_per_user_max;
            if (is_full && !displace(user)) return false;
        }
        return peers.size() < options.connections_max || displace(std::nullopt);
    }

    Loop& loop;
    HttpServerOptions options;
    HttpServer::Handler handler;
    HttpCounters counters;
    TlsContext tls;
    std::set<std::shared_ptr<HttpPeer>> peers;
    /// Connections above the limits, the oldest first. They are not among `peers`.
    std::vector<std::shared_ptr<HttpPeer>> reserved;
    /// Those among `peers` that wait for another request, the one that waits longest first.
    std::list<HttpPeer*> idle;
    std::map<uid_t, std::size_t> count_by_user;
    /// Bodies of requests without an answer, and answers that are not sent yet.
    std::size_t held_bytes = 0;
    SharedBodies shared_bodies{loop};
    bool is_stopping = false;
    Loop::Task on_empty;  ///< See `HttpServer::when_closed`.

private:
    /// Closes the connection that has been idle for longest: of this user, if there is one.
    bool displace(std::optional<uid_t> user) {
        const auto found = std::ranges::find_if(
            idle, [&](const HttpPeer* peer) { return !user || peer->user() == user; });
        if (found == idle.end()) return false;
        ++counters.connections_displaced;
        (*found)->close_now();
        return true;
    }
};

/// The pointer that a user of a stream or WebSocket gets: the last copy closes it.
template <typename Interface, typename Peer>
std::shared_ptr<Interface> closed_by_last(std::shared_ptr<Peer> peer) {
    Interface* const address = peer.get();
    return {address, [peer = std::move(peer)](Interface* user_side) { user_side->close(); }};
}

/// A callback that may replace itself, or destroy its owner, while it runs. Callers keep a copy of
/// the pointer during the call.
using SharedTask = std::shared_ptr<Loop::Task>;

inline SharedTask share(Loop::Task task) {
    return task ? std::make_shared<Loop::Task>(std::move(task)) : nullptr;
}

inline void call(SharedTask task) {
    if (task) (*task)();
}

}  // namespace grapevine::runtime
