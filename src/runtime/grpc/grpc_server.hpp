#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "runtime/grpc/grpc_responder.hpp"
#include "runtime/handle.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// Bytes of all xDS clients together that wait to be sent, or for the rest of their message.
/// At the limit: the connection that has the most is closed.
inline constexpr std::size_t kGrpcHeldBytesMax = std::size_t{64} * 1024 * 1024;
/// Calls of all xDS clients together. Most clients open one for each name.
/// At the limit: a further call ends with RESOURCE_EXHAUSTED, and a condition says so.
inline constexpr std::size_t kGrpcAllCallsMax = 32'768;

/// Carries the calls of GrpcResponder over TCP, without TLS. On the loop's thread.
///
/// When all connections are taken, a new one displaces the oldest that has no call; without such a
/// one it is closed. The kernel ends a connection whose other host is silent for a minute.
class GrpcServer {
public:
    using Call = std::uint64_t;
    /// The handlers must not use or destroy the server. They are not called at its end.
    struct Options {
        std::vector<Endpoint> bind{};
        std::string_view path{};  ///< Of the method. Static text.
        std::size_t connections_max = 0;
        std::size_t calls_max = kGrpcAllCallsMax;
        std::size_t held_bytes_max = kGrpcHeldBytesMax;
        /// Connections of others are closed at once, so that they displace nobody.
        std::function<bool(const Endpoint& from)> may_connect{};
        std::function<void(Call, const Endpoint& from)> on_open{};
        std::function<void(Call, std::string_view message)> on_message{};
        /// Once for each `on_open`, also from within `send` and `end`.
        std::function<void(Call)> on_close{};
    };

    /// Refuses a port in use and an address of another host.
    static Outcome<GrpcServer> listen(Loop& loop, Options options);

    /// See GrpcResponder.
    void send(Call call, std::string_view message);
    void end(Call call, GrpcStatus status, std::string_view text);

    /// The first address.
    [[nodiscard]] const Endpoint& bound() const;
    [[nodiscard]] std::size_t connections() const;
    /// Connections and calls that were refused or ended by a rule or a limit.
    [[nodiscard]] std::uint64_t refused() const;
    /// A further connection would be closed.
    [[nodiscard]] bool is_full() const;
    /// A further call would be refused, on one connection or on all.
    [[nodiscard]] bool has_most_calls() const;

private:
    struct State;
    struct Connection;
    explicit GrpcServer(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

}  // namespace grapevine::runtime
