#include "runtime/http/http_server.hpp"

#include <algorithm>
#include <vector>

#include "runtime/http/http_connection.hpp"
#include "runtime/http/http_local.hpp"
#include "runtime/http/http_peers.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/limits.hpp"
#include "runtime/net/tcp.hpp"

namespace grapevine::runtime {
using boost::asio::ip::tcp;

struct HttpServer::State {
    State(Loop& loop, HttpServerOptions options, Handler handler)
        : shared(std::make_shared<HttpServerShared>(loop, std::move(options), std::move(handler))) {
    }

    void admit(std::unique_ptr<Transport> transport, const HttpConnection::Origin& origin) {
        using Admission = HttpConnection::Admission;
        const std::optional user =
            origin.process ? std::optional(origin.process->uid) : std::nullopt;
        const Admission admission =
            shared->make_room(user) ? Admission::full : Admission::reserved_paths;
        auto connection =
            std::make_shared<HttpConnection>(shared, std::move(transport), origin, admission);
        if (admission == Admission::full) {
            ++shared->counters.connections_accepted;
            shared->add(connection);
        } else {
            make_reserved_room();
            shared->reserved.push_back(connection);
        }
        connection->start();
    }

    /// One that gets an answer now is closed last: it may be the health check.
    void make_reserved_room() {
        const auto& all = shared->reserved;
        if (all.size() < kHttpReservedConnectionsMax) return;
        const auto found = std::ranges::find_if_not(all, &HttpPeer::is_answering);
        const std::shared_ptr<HttpPeer> oldest = found == all.end() ? all.front() : *found;
        ++shared->counters.connections_refused;
        oldest->close_now();
    }

    Outcome<void> listen(const Endpoint& bind, bool may_come_later) {
        listeners.push_back(GV_TRY(TcpListener::listen(
            shared->loop, bind,
            [this](tcp::socket socket, const Endpoint& peer) {
                // A connection can hold the registration of a service. On this machine, the kernel
                // closes it when its program ends.
                constexpr std::chrono::seconds kSilenceMax(30);
                if (!peer.is_loopback() && !end_when_silent(socket.native_handle(), kSilenceMax)) {
                    ++shared->counters.connections_refused;
                    return;
                }
                admit(shared->tls ? make_tls_server_transport(std::move(socket), shared->tls)
                                  : make_plain_transport(std::move(socket)),
                      {peer, std::nullopt});
            },
            may_come_later)));
        return {};
    }

    void stop_accepting() {
        shared->is_stopping = true;
        for (const auto& listener : listeners) listener->accept_rest_and_close();
        if (local) local->accept_rest_and_close();
        const std::vector<std::shared_ptr<HttpPeer>> all(shared->peers.begin(),
                                                         shared->peers.end());
        for (const auto& peer : all) peer->on_server_stopping();
    }

    void close() {
        shared->on_empty = nullptr;
        for (const auto& listener : listeners) listener->close();
        if (local) local->close();
        stop_accepting();
        std::vector<std::shared_ptr<HttpPeer>> all(shared->peers.begin(), shared->peers.end());
        all.insert(all.end(), shared->reserved.begin(), shared->reserved.end());
        for (const auto& peer : all) peer->close_now();
        // Requests without an answer keep the shared part in memory. They must not keep what the
        // handler captured. Later, because the handler itself may end the server.
        shared->loop.post([kept = shared] { kept->handler = nullptr; });
    }

    std::shared_ptr<HttpServerShared> shared;
    std::vector<std::shared_ptr<TcpListener>> listeners;
    std::shared_ptr<LocalListener> local;
};

Outcome<HttpServer> HttpServer::listen(Loop& loop, HttpServerOptions options, Handler handler) {
    auto state = std::make_shared<State>(loop, std::move(options), std::move(handler));
    HttpServerShared& shared = *state->shared;
    if (shared.options.tls) shared.tls = GV_TRY(make_server_tls(*shared.options.tls));
    // Owned from here on, so that a refusal closes the listeners before it.
    HttpServer server(own(state));
    GV_TRY_VOID(state->listen(shared.options.bind, shared.options.may_come_later));
    for (const Endpoint& bind : shared.options.further_binds)
        GV_TRY_VOID(state->listen(bind, /*may_come_later=*/true));
    return server;
}

Outcome<void> HttpServer::listen_locally(const HttpSocket& socket) {
    State* const state = state_.get();
    state->local = GV_TRY(LocalListener::listen(
        state->shared->loop, socket,
        [state](LocalListener::Socket accepted, const LocalPeer& peer) {
            state->admit(make_plain_transport(std::move(accepted)), {Endpoint(), peer});
        }));
    return {};
}

std::vector<Endpoint> HttpServer::all_bound() const {
    std::vector<Endpoint> all;
    for (const auto& listener : state_->listeners) all.push_back(listener->bound());
    return all;
}

const Endpoint& HttpServer::bound() const {
    return state_->listeners.front()->bound();
}

const HttpCounters& HttpServer::counters() const {
    return state_->shared->counters;
}

Outcome<void> HttpServer::reload_tls() {
    HttpServerShared& shared = *state_->shared;
    if (shared.options.tls) shared.tls = GV_TRY(make_server_tls(*shared.options.tls));
    return {};
}

void HttpServer::stop_accepting() {
    state_->stop_accepting();
}

void HttpServer::when_closed(Loop::Task done) {
    HttpServerShared& shared = *state_->shared;
    if (shared.peers.empty()) return shared.loop.post(std::move(done));
    shared.on_empty = std::move(done);
}

}  // namespace grapevine::runtime
