#include "runtime/grpc/grpc_server.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string>
#include <sys/socket.h>

#include "runtime/http/transport.hpp"
#include "runtime/net/tcp.hpp"

namespace grapevine::runtime {
namespace {

/// A call is the number of its connection, and in the lower half that of its stream.
constexpr unsigned kGrpcStreamBits = 32;

GrpcResponder::Stream stream_of(GrpcServer::Call call) {
    return static_cast<GrpcResponder::Stream>(call & UINT32_MAX);
}

/// Otherwise the client of a host that is gone would hold up drains for hours.
constexpr std::chrono::seconds kGrpcSilenceMax(60);

}  // namespace

struct GrpcServer::State {
    void accept(std::unique_ptr<Transport> transport, const Endpoint& from);
    [[nodiscard]] std::shared_ptr<Connection> find(Call call) const;
    [[nodiscard]] Connection* find_idle() const;
    void limit_held_bytes();
    void close();

    Options options;
    std::vector<std::shared_ptr<TcpListener>> listeners{};
    std::map<std::uint32_t, std::shared_ptr<Connection>> connections{};  ///< Oldest first.
    std::uint32_t last_number = 0;
    std::size_t calls = 0;
    std::size_t held_bytes = 0;
    std::uint64_t refused = 0;
};

struct GrpcServer::Connection : std::enable_shared_from_this<Connection> {
    Connection(State& state, std::unique_ptr<Transport> opened, const Endpoint& from)
        : server(&state),
          number(state.last_number),
          transport(std::move(opened)),
          responder(state.options.path, events_of(from)) {}

    GrpcResponder::Events events_of(const Endpoint& from) {
        using Stream = GrpcResponder::Stream;
        return {[this, from](Stream stream) {
                    ++server->calls;
                    server->options.on_open(call_of(stream), from);
                },
                [this](Stream stream, std::string_view message) {
                    server->options.on_message(call_of(stream), message);
                },
                [this](Stream stream) {
                    --server->calls;
                    server->options.on_close(call_of(stream));
                },
                [this] { ++server->refused; },
                [this] { return server->calls < server->options.calls_max; }};
    }
    [[nodiscard]] Call call_of(GrpcResponder::Stream stream) const {
        return (Call{number} << kGrpcStreamBits) | static_cast<std::uint32_t>(stream);
    }

    void read() {
        transport->read_some(
            {room.data(), room.size()},
            [self = shared_from_this()](boost::system::error_code failure, std::size_t count) {
                if (self->server == nullptr) return;
                if (failure) return self->close();
                self->responder.receive({self->room.data(), count});
                self->flush();
                if (self->server != nullptr) self->read();
            });
    }

    /// After each use of the responder. It may close this connection, or another one.
    void flush() {
        waiting += responder.take_output();
        if (writing.empty() && !waiting.empty()) {
            writing.swap(waiting);
            write(0);
        }
        if (writing.empty() && responder.is_over()) return close();
        const std::size_t held = responder.held_bytes() + writing.size() + waiting.size();
        server->held_bytes += held - std::exchange(held_bytes, held);
        server->limit_held_bytes();
    }

    void write(std::size_t done) {
        transport->write_some({writing.data() + done, writing.size() - done},
                              [self = shared_from_this(), done](boost::system::error_code failure,
                                                                std::size_t count) {
                                  if (self->server == nullptr) return;
                                  if (failure) return self->close();
                                  if (done + count < self->writing.size())
                                      return self->write(done + count);
                                  std::string().swap(self->writing);
                                  self->flush();
                              });
    }

    void close() {
        const auto self = shared_from_this();
        responder.drop_calls();
        transport->close();
        server->held_bytes -= held_bytes;
        std::exchange(server, nullptr)->connections.erase(number);
    }

    State* server;  ///< Null when closed.
    std::uint32_t number;
    std::unique_ptr<Transport> transport;
    GrpcResponder responder;
    std::array<char, 1024> room{};  ///< Enough for the usual request.
    std::string writing;
    std::string waiting;
    std::size_t held_bytes = 0;  ///< As the server has counted them.
};

void GrpcServer::State::accept(std::unique_ptr<Transport> transport, const Endpoint& from) {
    if (!options.may_connect(from) ||
        !end_when_silent(transport->socket().native_handle(), kGrpcSilenceMax)) {
        ++refused;
        return;
    }
    if (connections.size() >= options.connections_max) {
        ++refused;
        Connection* const idle = find_idle();
        if (idle == nullptr) return;
        idle->close();
    }
    while (connections.contains(last_number)) ++last_number;
    const auto connection = std::make_shared<Connection>(*this, std::move(transport), from);
    connections.emplace(last_number++, connection);
    connection->read();
    connection->flush();
}

std::shared_ptr<GrpcServer::Connection> GrpcServer::State::find(Call call) const {
    const auto found = connections.find(static_cast<std::uint32_t>(call >> kGrpcStreamBits));
    return found == connections.end() ? nullptr : found->second;
}

GrpcServer::Connection* GrpcServer::State::find_idle() const {
    for (const auto& [number, connection] : connections) {
        if (connection->responder.calls() == 0) return connection.get();
    }
    return nullptr;
}

void GrpcServer::State::limit_held_bytes() {
    while (held_bytes > options.held_bytes_max) {
        ++refused;
        const auto held = [](const auto& entry) { return entry.second->held_bytes; };
        std::ranges::max_element(connections, {}, held)->second->close();
    }
}

void GrpcServer::State::close() {
    options.on_close = [](Call) {};
    for (const auto& listener : listeners) listener->close();
    while (!connections.empty()) connections.begin()->second->close();
}

Outcome<GrpcServer> GrpcServer::listen(Loop& loop, Options options) {
    Handle<State> state = own(std::make_shared<State>(State{std::move(options)}));
    const auto accept = [server = state.get()](boost::asio::ip::tcp::socket socket,
                                               const Endpoint& from) {
        server->accept(make_plain_transport(std::move(socket)), from);
    };
    for (const Endpoint& address : state->options.bind)
        state->listeners.push_back(
            GV_TRY(TcpListener::listen(loop, address, accept, /*may_come_later=*/true)));
    return GrpcServer(std::move(state));
}

void GrpcServer::send(Call call, std::string_view message) {
    if (const auto connection = state_->find(call)) {
        connection->responder.send(stream_of(call), message);
        connection->flush();
    }
}

void GrpcServer::end(Call call, GrpcStatus status, std::string_view text) {
    if (const auto connection = state_->find(call)) {
        connection->responder.end(stream_of(call), status, text);
        connection->flush();
    }
}

const Endpoint& GrpcServer::bound() const {
    return state_->listeners.front()->bound();
}

std::size_t GrpcServer::connections() const {
    return state_->connections.size();
}

std::uint64_t GrpcServer::refused() const {
    return state_->refused;
}

bool GrpcServer::is_full() const {
    return connections() >= state_->options.connections_max && state_->find_idle() == nullptr;
}

bool GrpcServer::has_most_calls() const {
    return state_->calls >= state_->options.calls_max ||
           std::ranges::any_of(state_->connections, [](const auto& entry) {
               return entry.second->responder.calls() >= kGrpcCallsMax;
           });
}

}  // namespace grapevine::runtime
