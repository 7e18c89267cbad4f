#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Finds out whether any member still answers, after a confirmation in which none did.
///
/// The problem: a host whose cable was pulled finds no second voter, and its local health makes it
/// slower with each failed probe. So it suspects a few members at a time, each for the longest
/// time, and needs minutes to see that it is alone. The last host of a zone has the same problem.
///
/// The idea: the silence of all members is one fact, and one test shows it. The node pings random
/// members in `kRounds` rounds within half a ring period. A packet of any member of our zone ends
/// the roll call without a result. With 80 % of the datagrams lost, the 64 pings of a roll call are
/// all unanswered in less than one of a million cases.
///
/// Only the rings use it: the other detectors are chosen for links that fail for seconds. The node
/// sends the pings and acts on the result (`Node::advance_roll_call`).
class RollCall {
public:
    static constexpr int kRounds = 8;

    enum class Step : std::uint8_t {
        wait,
        ping,         ///< Send the pings of one round.
        alone,        ///< No member has answered.
        zone_silent,  ///< Only members of other zones have answered.
    };

    /// A packet has arrived from a member of our zone; without zones, from any member.
    void heard_inside(Instant now) {
        heard_inside_at_ = now;
        next_at_ = kNever;
    }
    void heard_outside() { has_heard_outside_ = true; }
    /// The detector has missed a member. Begins a roll call if no packet arrived meanwhile.
    void missed(Instant now, const ProtocolConfig& config) {
        if (config.detector != DetectorKind::rings || next_at_ != kNever) return;
        if (now - heard_inside_at_ < config.ring_timeout + config.burst_patience) return;
        rounds_left_ = kRounds;
        has_heard_outside_ = false;
        next_at_ = now;
    }

    [[nodiscard]] Step advance(Instant now, const ProtocolConfig& config) {
        if (now < next_at_) return Step::wait;
        // Answers may wait in our socket.
        const bool is_late = now - next_at_ > config.lateness_max;
        next_at_ = kNever;
        if (is_late) return Step::wait;
        if (rounds_left_ == 0) return has_heard_outside_ ? Step::zone_silent : Step::alone;
        --rounds_left_;
        next_at_ = now + length(config) / kRounds;
        return Step::ping;
    }
    [[nodiscard]] Instant deadline() const { return next_at_; }

private:
    static Duration length(const ProtocolConfig& config) {
        const Duration inside = config.ring_period / 2;
        return config.zone_label.empty() ? inside : std::max(inside, config.zone_interval);
    }

    Instant heard_inside_at_{};
    Instant next_at_ = kNever;
    int rounds_left_ = 0;
    bool has_heard_outside_ = false;
};

}  // namespace grapevine::protocol
