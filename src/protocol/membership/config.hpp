#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace grapevine::protocol {

/// How fast an overlay detects failures and spreads news. `lan` is the default. `fast` sends twice
/// the bytes to detect failures within a second. `wan` tolerates long and uneven round trips.
enum class Profile : std::uint8_t { fast, lan, wan };

std::string_view to_string(Profile profile);
std::optional<Profile> parse_profile(std::string_view text);

/// The failure detector; see the header of each.
enum class DetectorKind : std::uint8_t {
    rings,      ///< Observer rings with staged confirmation, slow SWIM behind them.
    swim,       ///< SWIM with Lifeguard alone.
    heartbeat,  ///< Gossiped heartbeat counters (van Renesse, Minsky, Hayden 1998).
    phi,        ///< Accrual of inter-arrival times (Hayashibara et al. 2004).
};
inline constexpr std::array<std::string_view, 4> kDetectorNames = {"rings", "swim", "heartbeat",
                                                                   "phi"};

/// How events reach all members.
enum class Dissemination : std::uint8_t {
    tree,   ///< Along a tree that the members build automatically (Plumtree).
    rumor,  ///< By rumor mongering (Demers et al. 1987).
};
inline constexpr std::array<std::string_view, 2> kDisseminationNames = {"tree", "rumor"};

/// The variants of rumor mongering; Demers et al. 1987, section 1.4.
struct MongeringConfig {
    enum class Direction : std::uint8_t { push, pull, push_pull };
    Direction direction = Direction::push_pull;
    bool has_feedback = true;  ///< Count only sends to members that knew the rumor; else all.
    bool has_counter = true;   ///< Stop after `k` counted sends; else at each with probability 1/k.
    std::uint8_t k = 3;
    std::uint8_t fanout = 3;
    Duration interval = std::chrono::milliseconds(100);
};

/// All times and counts of membership, detection and dissemination. `profile_config` returns the
/// three sets that users choose from; tests choose others from the stated ranges.
struct ProtocolConfig {
    // Detector: SWIM (Das et al. 2002, section 3.1) with Lifeguard (Dadgar et al. 2018).

    /// Protocol period T: one member is probed per period. More than twice `ping_timeout`.
    Duration probe_period = std::chrono::seconds(1);
    /// How long a member waits for a direct ack before it asks helpers.
    Duration ping_timeout = std::chrono::milliseconds(300);
    /// Helpers per probe; k in the paper.
    std::uint8_t indirect_count = 3;
    /// Highest local health multiplier S of Lifeguard.
    std::uint8_t local_health_max = 8;
    /// If the driver wakes a node later than this after its deadline, the node accuses no member in
    /// that period.
    Duration lateness_max = std::chrono::milliseconds(250);

    DetectorKind detector = DetectorKind::swim;

    // Detector: observer rings. A member is probed by one observer per ring, every `ring_period`.
    std::uint8_t ring_count = 3;
    Duration ring_period = std::chrono::seconds(1);
    /// The observer waits this long for an ack. Then it sends two more pings, `ring_retry` apart.
    Duration ring_timeout = std::chrono::milliseconds(120);
    Duration ring_retry = std::chrono::milliseconds(60);
    /// Then the other observers send `burst_count` pings, `burst_gap` apart. The observer decides
    /// `burst_patience` after it has asked them.
    std::uint8_t burst_count = 5;
    Duration burst_gap = std::chrono::milliseconds(45);
    Duration burst_patience = std::chrono::milliseconds(345);
    /// After the first unanswered ping, the observer only repeats it for this long.
    Duration ring_pause{};

    // Detector: heartbeats of 1998. A member has failed if its counter does not rise for
    // `heartbeat_fail`. Zero: the time that the paper computes for the number of members.
    Duration heartbeat_interval = std::chrono::seconds(1);
    Duration heartbeat_fail{};
    /// For two levels: members with equal values of this label are a subnet. Empty: one level.
    std::string heartbeat_subnet_label{};

    // Detector: accrual. Every member pings `phi_monitors` others at `phi_interval`.
    Duration phi_interval = std::chrono::seconds(1);
    double phi_threshold = 8;
    std::uint16_t phi_window = 1000;
    Duration phi_deviation_min = std::chrono::milliseconds(100);
    Duration phi_pause = std::chrono::seconds(1);
    std::uint8_t phi_monitors = 5;

    /// Deaths are reported after this long without another one. With `fast`, the rings detect
    /// members that fail together at most .17 s apart, or later if their observers fail too.
    Duration batch_quiet = std::chrono::milliseconds(170);
    /// While another member is suspect or being confirmed, deaths wait, but at most this long.
    Duration batch_hold = std::chrono::milliseconds(500);
    /// A view without changes for this long is settled, and is reported as a whole.
    Duration settle_time = std::chrono::seconds(1);

    // Suspicion (Lifeguard, LHA-Suspicion): Min = alpha log10(n) T, Max = beta Min, K
    // confirmations.
    double suspicion_alpha = 4;
    double suspicion_beta = 6;
    std::uint8_t suspicion_confirmations = 3;
    /// Switch it off only to measure its effect.
    bool last_chance_probe = true;

    // Rumors (Demers 1987): push-pull with feedback and counter. Why k = 4? Measured with fan-out 3
    // in 128 members, k = 3 leaves 0.7% of them to anti-entropy, with 4.8 sends per member and
    // rumor; k = 4 leaves 0.06%, with 6.9.
    Duration rumor_interval = std::chrono::milliseconds(200);
    std::uint8_t rumor_fanout = 3;
    std::uint8_t rumor_counter = 4;

    // Anti-entropy of the view.
    /// The minimum time between two exchanges that we begin.
    Duration sync_interval = std::chrono::seconds(1);
    /// How often we contact a dead member again. This ends partitions.
    Duration reconnect_interval = std::chrono::seconds(5);

    /// How long we remember dead and left members, so that old news does not make them alive.
    Duration certificate_life = std::chrono::hours(24);
    /// How long the tombstone of a deleted key is kept.
    Duration tombstone_life = std::chrono::hours(24);

    // Zones: members with equal values of this label gossip with each other, and
    // `zone_representatives` of them gossip with other zones. Empty: one zone.
    std::string zone_label{};
    std::uint8_t zone_representatives = 3;
    /// The minimum for all intervals at which representatives of different zones send messages to
    /// each other.
    Duration zone_interval = std::chrono::seconds(1);

    // Summaries: zones within zones, named by labels from the top, as "region/dc". Empty: off.
    std::string summary_path{};
    Duration summary_interval = std::chrono::seconds(1);

    // Events.
    Dissemination dissemination = Dissemination::tree;
    MongeringConfig mongering{};
    /// A publisher sends to this many members; each receiver forwards to `tree_degree` members.
    std::uint16_t tree_root_degree = 32;
    std::uint8_t tree_degree = 6;
    /// The number of links outside the tree that carry announcements of events, and how long
    /// announcements are collected.
    std::uint8_t lazy_links = 2;
    /// One tree for all publishers instead of one for each. Use it if many members publish rarely:
    /// their own trees would be forgotten before they pay off.
    bool is_tree_shared = false;
    /// Whether members compare at intervals which events they have. Without it, something else must
    /// notice that events are missing.
    bool has_frontier_digests = true;
    Duration announce_delay = std::chrono::milliseconds(10);
    /// How long an event may wait for the events that it depends on.
    Duration causal_patience = std::chrono::seconds(2);
    /// Copies for one member are collected for this long, so that one packet carries several. Zero:
    /// each copy is sent at once. Use it if few packets matter more than delay. `repair_delay` must
    /// be longer than all hops collect together, or members request waiting events.
    Duration event_gather = Duration::zero();
    std::uint8_t event_fanout = 4;
    Duration frontier_interval = std::chrono::seconds(1);
    /// How long we wait before we request a missing event, and before we ask the next source.
    Duration repair_delay = std::chrono::milliseconds(80);
    Duration repair_retry = std::chrono::milliseconds(120);
    /// If no source has a missing event, subscribers receive a report of a gap after this long.
    Duration gap_patience = std::chrono::seconds(3);
    Duration retention_age = std::chrono::minutes(5);
    std::size_t retention_bytes = 16U << 20U;
};

/// With the detector that the profile has by default: rings for `fast` and `lan`, SWIM for `wan`.
ProtocolConfig profile_config(Profile profile);
/// With another detector, and the times that it needs to replace the default one.
ProtocolConfig profile_config(Profile profile, DetectorKind detector);

}  // namespace grapevine::protocol
