#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "runtime/handle.hpp"
#include "runtime/loop.hpp"
#include "runtime/process/socket_store.hpp"

namespace grapevine::runtime {

/// TCP connections to one address of the DNS server. Each holds at most one answer.
/// At the limit: the connection whose last question is oldest is closed.
inline constexpr std::size_t kDnsConnectionsMax = 128;
/// Bytes of a DNS question. The longest name with the usual padding of EDNS needs 384.
/// At the limit: a datagram is dropped, a connection is closed.
inline constexpr std::size_t kDnsQuestionBytesMax = 1232;
/// DNS questions to one address that wait for the start of the daemon, or for a host name.
/// At the limit: a further one is answered at once, with what is known.
inline constexpr std::size_t kDnsWaitingMax = 256;

/// Carries DNS messages over UDP and TCP on one port (RFC 1035 section 4.2, RFC 7766). It does not
/// read them. Questions on one connection are answered in order. On the loop's thread.
class DnsServer {
public:
    enum class Way : std::uint8_t { udp, tcp };
    enum class Wait : std::uint8_t { possible, impossible };
    struct Options {
        Endpoint bind;  ///< Port 0 takes one that is free for both protocols.
        /// At most 65,535 bytes. Empty: no answer, and a connection is closed. Nothing, if waiting
        /// is possible: the question is asked again at `ask_again`, and after `patience`.
        std::function<std::optional<Bytes>(ByteView question, const Endpoint& from, Way, Wait)>
            answer;
        /// Connections of others are closed at once, so that they displace nobody.
        std::function<bool(const Endpoint& from)> may_connect;
        /// For a question and its answer together.
        Duration idle_timeout = std::chrono::seconds(10);
        Duration patience = std::chrono::seconds(1);
        SocketStore* inherited = nullptr;  ///< Its sockets for `bind` are used instead of new ones.
    };

    /// Refuses a port in use and an address of another host.
    static Outcome<DnsServer> listen(Loop& loop, Options options);

    [[nodiscard]] const Endpoint& bound() const;
    /// Passes the questions that wait to `answer`. Not from within that.
    void ask_again();
    /// The `patience` of the questions that wait begins again.
    void renew_patience();
    /// For SocketStore::keep_only.
    [[nodiscard]] std::array<int, 2> descriptors() const;

private:
    struct State;
    class Connection;
    explicit DnsServer(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

}  // namespace grapevine::runtime
