#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/detection/accrual.hpp"
#include "protocol/detection/courteous_detector.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Detects failed members: their silence is improbable, given their earlier arrival times.
///
/// The problem: a fixed timeout is too long for a regular link and too short for an uneven one. The
/// idea: learn the distribution of the times between two arrivals of each member, and suspect it
/// when the chance that the next arrival is merely late falls below 10^-phi.
///
///     every phi_interval: ping --> ack: one more inter-arrival time in the window
///
///     heard            + mean + pause            + z(threshold) deviations
///       |-----------------------|--------------------------|
///                            phi = 0.3                  Missed
///
/// Source: Hayashibara, Defago, Yared, Katayama, "The phi Accrual Failure Detector", SRDS 2004,
/// section 4. As in Akka, whose values are the defaults scaled to our intervals: the deviation has
/// a minimum (otherwise a delay of a millisecond makes a regular member suspect), a pause is added
/// to the mean (garbage collection), the window begins with an estimate, a gap that ended an outage
/// does not count, and a member watches only some others.
///
/// Who watches whom: each of `phi_monitors` rings is a random order of the members, the same on all
/// members. On each ring, a member watches the next one. So `phi_monitors` members watch it (fewer
/// if two rings agree). Pings also carry a summary of the sender's view. With several rings,
/// members with different views exchange pings within a few hops; with one ring, they would not.
///
/// Deviation: in the paper, members send heartbeats without a request, and applications choose
/// their thresholds. Here a heartbeat is the ack of a ping (so we decide whom we watch, and measure
/// round trips). There is one threshold, `phi_threshold`; above it, a member is `Missed`. `level`
/// returns phi.
/// Deviation: `Missed` is not final: membership suspects the member and sends a last-chance probe.
/// With suspicion_alpha = 0 and last_chance_probe = false, only the threshold decides.
/// Deviation: if our driver wakes us more than `lateness_max` after our deadline, we were asleep,
/// not the others. So we move the last arrival of each member forward by this time.
///
/// Like each detector, it answers pings and sends pings for others. It sends last-chance probes
/// like `Swim`. Memory: about 15 bytes per member, and 4 per time in the window of a watched one.
class AccrualDetector final : public CourteousDetector {
public:
    struct Counters {
        std::uint64_t pings = 0;
        std::uint64_t missed = 0;
        std::uint64_t late_wakeups = 0;        ///< The driver was later than `lateness_max`.
        std::uint64_t dropped_unexpected = 0;  ///< Messages of another detector.
    };

    /// `seed` determines the phases of the pings, and the helpers of last-chance probes.
    AccrualDetector(MemberId self, const ProtocolConfig& config, std::uint64_t seed);

    void add(MemberId member) override;
    void remove(MemberId member) override;

    void handle(Instant now, MemberId from, const ProbeMessage& message) override;
    void configure(const ProtocolConfig& config) override;
    void advance(Instant now) override;
    [[nodiscard]] Instant deadline() const override;

    /// phi of `member` at `now`; nothing if we do not watch it.
    [[nodiscard]] std::optional<double> level(Instant now, MemberId member) const;
    /// The members that we watch, each once.
    [[nodiscard]] std::vector<MemberId> watched() const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    struct Watch {
        MemberId member;
        ArrivalWindow window;
        Instant ping_at{};   ///< kNever if new: the next `advance` sets the times.
        Instant heard_at{};  ///< The last arrival, or the begin of the watch.
        Instant missed_at{};
        bool is_missed = false;  ///< And it has not answered since.
        ProbeSequence sequence;  ///< Of the newest ping.
        Instant sent_at{};
        ProbeSequence answered;  ///< Of the newest ping that was answered.
    };

    /// The distance from us to `member` on this ring.
    [[nodiscard]] std::uint64_t distance_to(MemberId member, std::size_t ring) const;
    /// Updates the members that follow us. Returns whether `member` is now one of them.
    bool follow(MemberId member);
    /// Watches only the members that follow us on the rings.
    void update_watches();
    void begin(Instant now, Watch& watch);
    void ping(Instant now, Watch& watch);
    void heard(Instant now, Watch& watch, ProbeSequence sequence);
    void schedule_miss(Watch& watch, Instant from) const;
    [[nodiscard]] double deviation_of(const Watch& watch) const;
    void forgive(Duration lateness, Instant now);

    double deviations_;  ///< Distance from the mean at which phi is the threshold.

    std::vector<MemberId> next_;  ///< The one that follows us, by ring; kNobody if we are alone.
    std::vector<Watch> watches_;  ///< One for each member in `next_`.
    bool has_new_ = false;        ///< One of them has no times yet.
    /// Our sequences have the highest bit set, those of `courtesies_` do not.
    std::uint32_t last_sequence_ = 0;

    Counters counters_;
};

}  // namespace grapevine::protocol
