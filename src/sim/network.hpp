#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/random.hpp"
#include "sim/moment.hpp"
#include "sim/schedule.hpp"

namespace grapevine::sim {

/// The properties of all links, unless a fault changes one of them.
struct NetworkConfig {
    /// A datagram takes this time plus a random one (exponential with this mean), so datagrams
    /// overtake each other.
    Duration delay_min = std::chrono::microseconds(200);
    Duration delay_mean = std::chrono::microseconds(300);
    double loss = 0;       ///< Probability that a datagram is lost.
    double duplicate = 0;  ///< ... that it arrives twice.
    double corrupt = 0;    ///< ... that one to four of its bits are flipped.
    /// Datagrams in flight on one directed link; further ones are lost, as in a router with full
    /// buffers. 0: no limit.
    std::size_t link_capacity = 0;
};

/// A datagram in flight or recorded.
struct Datagram {
    Endpoint from;
    Endpoint to;
    Bytes bytes;
};

/// A datagram network in virtual time. It can delay, lose, duplicate, damage and hold datagrams.
///
/// Every host has one address (`endpoint_of`). Senders outside the group (attackers) may use any
/// other address. Datagrams to such an address are counted and dropped.
///
/// Memory: the datagrams in flight. Bytes are copied only for duplicates and the recorder.
class Network {
public:
    struct Arrival {
        HostIndex to = kNoHost;
        Datagram datagram;
    };

    struct Counters {
        std::uint64_t sent = 0;
        std::uint64_t lost = 0;  ///< By chance, a cut or a full link.
        std::uint64_t repeated = 0;
        std::uint64_t corrupted = 0;
        std::uint64_t nowhere = 0;  ///< To an address without a host.
    };

    Network(std::size_t hosts, NetworkConfig config, std::uint64_t seed);

    static Endpoint endpoint_of(HostIndex host);
    /// The address of the host at the port of the multicast group.
    static Endpoint group_endpoint_of(HostIndex host);
    static bool is_group_port(const Endpoint& endpoint);
    /// The host with this address, at either port; kNoHost if there is none.
    [[nodiscard]] HostIndex host_of(const Endpoint& endpoint) const;

    /// Sends a datagram. Whether, when and how often it arrives is decided now.
    void send(Moment now, Datagram datagram);
    /// Delivers a datagram without loss, delay or recording: for attackers and replays.
    void inject(Moment now, Datagram datagram);

    /// When the next datagram arrives; kEndOfTime if none is in flight.
    [[nodiscard]] Moment next() const;
    /// Removes and returns the next arrival at or before `now`. Datagrams that meet a cut are lost.
    std::optional<Arrival> pop(Moment now);

    // -- Faults --
    [[nodiscard]] const NetworkConfig& config() const { return config_; }
    /// Changes delays and probabilities from now on.
    void configure(const NetworkConfig& config) { config_ = config; }
    /// Extra time of each datagram between two hosts: their distance. Empty: none. It may depend
    /// only on the two hosts.
    void set_distances(std::function<Duration(HostIndex from, HostIndex to)> distances) {
        distances_ = std::move(distances);
    }
    /// Called for every datagram that is sent to a host, before its loss is decided.
    void on_send(std::function<void(HostIndex from, HostIndex to, std::size_t bytes)> listener) {
        on_send_ = std::move(listener);
    }
    /// The same, with its bytes.
    void on_datagram(std::function<void(HostIndex from, HostIndex to, ByteView bytes)> listener) {
        on_datagram_ = std::move(listener);
    }
    /// Probability that a datagram to or from one host is lost, in addition to the general loss.
    void set_inbound_loss(HostIndex host, double loss);
    void set_outbound_loss(HostIndex host, double loss);
    /// Larger datagrams to this host are lost from now on, as in a tunnel.
    void narrow(HostIndex host, std::size_t bytes_max) { bytes_max_[host] = bytes_max; }
    /// Datagrams from `from` to `to` are lost until `heal`, also those in flight.
    void cut(const std::vector<HostIndex>& from, const std::vector<HostIndex>& to);
    /// Separates `island` from all other hosts, in both directions.
    void partition(const std::vector<HostIndex>& island);
    /// Datagrams from `from` to `to` are held until `until` and then released together. Above
    /// `capacity` they are lost.
    void clog(HostIndex from, HostIndex to, Moment until, std::size_t capacity = 256);
    /// Removes cuts and losses of single hosts, and releases held datagrams. The general
    /// configuration stays.
    void heal(Moment now);
    [[nodiscard]] bool is_cut(HostIndex from, HostIndex to) const;

    // -- Recording --
    /// Keeps a copy of each datagram that arrives, up to `datagrams_max`. Lost datagrams are not
    /// recorded, because sending them later would be a delay and not a replay.
    void record(std::size_t datagrams_max) { recorded_max_ = datagrams_max; }
    /// True if a datagram may arrive twice: by chance, or because it was recorded.
    [[nodiscard]] bool can_repeat() const {
        return config_.duplicate > 0 || recorded_max_ > 0 || !recorded_.empty();
    }
    [[nodiscard]] const std::vector<Datagram>& recorded() const { return recorded_; }

    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    struct Flight {
        HostIndex from = kNoHost;
        HostIndex to = kNoHost;
        Datagram datagram;
    };
    struct Cut {
        std::vector<bool> from;
        std::vector<bool> to;
    };
    struct Clog {
        Moment until;
        std::size_t capacity = 0;
        std::vector<Flight> held;
    };
    using Link = std::uint64_t;

    static void count(std::uint64_t& counter) { ++counter; }
    static Link link(HostIndex from, HostIndex to) {
        return static_cast<std::uint64_t>(from) << 32U | to;
    }
    void carry(Moment now, Flight flight);
    void release_due(Moment now);
    [[nodiscard]] bool is_lost(const Flight& flight);
    void damage(Bytes& bytes);
    [[nodiscard]] std::vector<bool> as_set(const std::vector<HostIndex>& hosts) const;

    std::size_t hosts_;
    NetworkConfig config_;
    Random random_;
    Schedule<Flight> flights_;
    std::vector<Cut> cuts_;
    std::map<Link, Clog> clogs_;
    std::unordered_map<Link, std::uint32_t> flying_;  ///< Only while links have a capacity.
    std::function<Duration(HostIndex, HostIndex)> distances_;
    std::function<void(HostIndex, HostIndex, std::size_t)> on_send_;
    std::function<void(HostIndex, HostIndex, ByteView)> on_datagram_;
    std::map<HostIndex, std::size_t> bytes_max_;
    std::vector<double> inbound_loss_;
    std::vector<double> outbound_loss_;
    std::size_t recorded_max_ = 0;
    std::vector<Datagram> recorded_;
    Counters counters_;
};

}  // namespace grapevine::sim
