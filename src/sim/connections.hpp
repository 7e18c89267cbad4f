#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "overlay/overlay.hpp"
#include "sim/moment.hpp"

namespace grapevine::sim {

class World;

/// The TCP connections of feeds in virtual time. Bytes arrive in order, after the least delay of
/// the network. They wait while the network is cut or their receiver is stalled, and are never lost
/// unless the connection ends. A handshake needs the key of the pair, as in the daemon.
class Connections {
public:
    struct Faults {
        /// Connections to these hosts are not answered, as behind a firewall. Empty: none.
        std::function<bool(HostIndex host)> is_blocked;
        Duration lag{};                              ///< All bytes take this much longer.
        std::size_t bytes_per_second = 100'000'000;  ///< In each direction of each connection.
        /// A larger write never arrives, nor does any after it, as on a path with a wrong MTU.
        std::size_t write_bytes_max = SIZE_MAX;
        /// The last two faults apply only to the connections of this host; kNoHost: to all.
        HostIndex only_host = kNoHost;
    };

    explicit Connections(World& world) : world_(world) {}

    [[nodiscard]] Faults& faults() { return faults_; }
    /// Stops all bytes on the open connections of `host` for `duration`. Neither end gets an error.
    void stall(HostIndex host, Duration duration);
    /// The present connections of `host` end with a reset at both ends. Their bytes are lost.
    void reset(HostIndex host);
    /// Connections that either side still holds.
    [[nodiscard]] std::size_t end_count() const { return ends_.size(); }

    // The actions of overlays.
    void open(HostIndex host, const overlay::Overlay::OpenConnection& wanted);
    void send(HostIndex host, const protocol::SendOnConnection& message);
    void close(HostIndex host, protocol::FeedConnection connection);
    /// A kernel that still runs closes the connections of the process.
    void process_ended(HostIndex host, bool is_machine_up);

private:
    struct Segment {
        Moment due;
        Bytes frame;  ///< Empty for the end of the connection.
    };
    /// One end of a connection, and what is under way to it.
    struct End {
        HostIndex host = kNoHost;
        protocol::FeedConnection connection;
        std::deque<Segment> arriving{};
        Moment line_free_at{};
        bool is_stuck = false;  ///< TCP repeats a write that is too large for the path.
    };
    struct Connection {
        std::array<End, 2> ends;  ///< By the role.
        Moment stalled_until{};
    };
    using Shared = std::shared_ptr<Connection>;

    static std::size_t side_of(protocol::FeedConnection connection) {
        return std::to_underlying(connection.role);
    }
    /// Whether the overlay at this end still uses the connection.
    [[nodiscard]] bool is_held(const Shared& connection, std::size_t side) const;
    [[nodiscard]] Duration delay() const;
    void shake_hands(const Shared& connection, Moment timeout);
    void carry(const Shared& connection, std::size_t to, Bytes frame);
    void arrive(const Shared& connection, std::size_t side);
    void report_end(const End& end);

    World& world_;
    Faults faults_;
    std::map<std::pair<HostIndex, protocol::FeedConnection>, Shared> ends_;
};

}  // namespace grapevine::sim
