#pragma once

#include <algorithm>
#include <optional>
#include <set>

#include "protocol/detection/roll_call.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/membership.hpp"

namespace grapevine::protocol {

/// Knows whether this host is in contact with other members: when one last answered, the roll call,
/// and the members that we declared dead only because we were alone. It sends nothing.
class Connectivity {
public:
    Connectivity(const ProtocolConfig& config, const Membership& membership)
        : config_(config), membership_(membership) {}

    /// We have sent a probe that asks for an answer.
    void probed() { is_awaiting_answer_ = true; }
    /// A member has shown that it receives our packets.
    void answered(Instant now) {
        answered_at_ = now;
        is_awaiting_answer_ = false;
    }
    /// Call this for each sign of life of another member. True for the first one after we were
    /// alone: then send each of `unreached` its accusation, so that it refutes it before others
    /// hear of it.
    [[nodiscard]] bool heard(Instant now, bool is_of_our_zone) {
        if (!is_awaiting_answer_) answered_at_ = now;
        is_of_our_zone ? roll_call_.heard_inside(now) : roll_call_.heard_outside();
        if (unreached_.empty()) return false;
        if (now >= unreached_until_) unreached_.clear();
        if (unreached_until_ != kNever) return false;
        unreached_until_ = now + config_.probe_period;
        return true;
    }
    /// No member has answered the roll call, and we have declared these dead.
    void alone(const std::vector<MemberId>& declared) {
        unreached_.insert(declared.begin(), declared.end());
        unreached_until_ = kNever;
    }
    /// We have learned more about this member than our own verdict.
    void forget(MemberId member) { unreached_.erase(member); }

    /// When a member last answered this one, if that is longer ago than three seconds and than the
    /// detector ever waits. The earliest instant if none has. This costs no datagram, and does not
    /// wait for deaths, so it holds for any size of the overlay. While no probe of ours is
    /// unanswered, any packet counts as an answer: a slow node probes rarely.
    [[nodiscard]] std::optional<Instant> last_answer_if_overdue(Instant now) const {
        constexpr Duration kPatienceMin = std::chrono::seconds(3);
        const Duration period = std::max({config_.probe_period, config_.ring_period,
                                          config_.heartbeat_interval, config_.phi_interval});
        const Duration patience = std::max(kPatienceMin, period + 2 * config_.ping_timeout);
        return answered_at_ <= now - patience ? std::optional(answered_at_) : std::nullopt;
    }
    /// No member answers, and there are too many for a roll call. Then we accuse none of them.
    [[nodiscard]] bool is_cut_off_from_many(Instant now) const {
        return membership_.peer_count() > kRollCallMembersMax && last_answer_if_overdue(now);
    }
    /// What `to` may be told about `member`; kNobody stands for any receiver.
    [[nodiscard]] std::optional<wire::RumorItem> item_for(MemberId to, MemberId member) const {
        if (to != member && unreached_.contains(member)) return std::nullopt;
        return membership_.item_for(member);
    }
    [[nodiscard]] const std::set<MemberId>& unreached() const { return unreached_; }
    [[nodiscard]] RollCall& roll_call() { return roll_call_; }
    [[nodiscard]] Instant deadline() const { return roll_call_.deadline(); }

private:
    const ProtocolConfig& config_;
    const Membership& membership_;
    RollCall roll_call_;
    /// Members that we declared dead because we were alone, and that have not returned. Others
    /// learn of these deaths only after `unreached_until_`, which is kNever while we are alone.
    std::set<MemberId> unreached_;
    Instant unreached_until_ = kNever;
    Instant answered_at_ = Instant::min();
    bool is_awaiting_answer_ = true;  ///< We have sent a probe since the last answer.
};

}  // namespace grapevine::protocol
