#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <unordered_map>

#include "crowd/host.hpp"
#include "crypto/aead.hpp"
#include "runtime/net/udp_socket.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::crowd {

/// One life of a real daemon.
struct Daemon {
    struct PairKeys {
        crypto::Secret<32> agreed;
        crypto::SubKey to_daemon;
        crypto::SubKey to_host;
    };
    Endpoint address;
    crypto::Life life;
    wire::SharedRecord record{};                 ///< Null until the daemon has sent it.
    std::unordered_map<Boot, PairKeys> pairs{};  ///< By the boot of the played host.
    Instant heard_at{};
    ProbeSequence acknowledged{};  ///< The highest of its acks.
    wire::Summary summary{};       ///< Of its last ping.
};

/// One socket for all played hosts. It seals and opens their datagrams, and shakes hands as in
/// section 4 of FORMAT.md. It trusts the daemons: it checks no cookie, counter or signature.
class Transport {
public:
    using Deliver = std::function<void(Host&, Daemon&, wire::native::Decoded&)>;

    Transport(runtime::Loop& loop, const Setup& setup, Hosts& hosts, Deliver deliver);

    void say_hello(const Host& from, const Endpoint& to);
    /// With the key of the pair. It sends nothing before the daemon's record has arrived.
    void send(const Host& from, Daemon& to, ByteView sections,
              const std::optional<wire::native::Proof>& proof = {});
    /// The same, in as many datagrams as the sections need.
    void send(const Host& from, Daemon& to, const wire::Packet& packet);

    /// The record of the daemon must have arrived.
    [[nodiscard]] const Daemon::PairKeys& pair_keys(const Host& host, Daemon& daemon) const;
    [[nodiscard]] std::map<Endpoint, Daemon>& daemons() { return daemons_; }
    /// When the daemon at an address first wrote to each host, by its number. Callers may clear it.
    [[nodiscard]] std::map<Endpoint, std::map<std::size_t, Instant>>& contacts() {
        return contacts_;
    }
    /// While this is set, no datagram passes in either direction.
    bool is_blocked = false;

private:
    void receive(const runtime::Received& datagram);
    void receive_data(Host& host, Daemon& daemon, ByteView body);
    void introduce(const Host& host, Daemon& daemon,
                   const std::optional<wire::native::Proof>& proof);
    void seal(const Host& from, const Daemon& to, wire::native::DatagramKind kind, ByteView body);

    runtime::Loop& loop_;
    const Setup& setup_;
    Hosts& hosts_;
    Deliver deliver_;
    runtime::UdpSocket socket_;
    crypto::Aead aead_;
    crypto::Counter counter_;  ///< One for all hosts, since a receiver accepts gaps.
    std::map<Endpoint, Daemon> daemons_;
    std::map<Endpoint, std::map<std::size_t, Instant>> contacts_;
};

}  // namespace grapevine::crowd
