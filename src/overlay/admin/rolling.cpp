// Settings of the whole overlay: proposing them, applying them, and issuing the next stage. See
// rollout.hpp.

#include <utility>

#include "overlay/overlay.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::overlay {

Rollout Overlay::restored_rollout() const {
    const MemberId self = identity_.member();
    std::optional<RolloutState> last;
    if (const std::string* text = node_.records().value(self, protocol::kConfigKey)) {
        if (const auto state = parse_rollout_state(*text)) last = *state;
    }
    return {self, settings_.protocol, node_.notices().find(wire::NoticeKind::configuration), last};
}

void Overlay::follow_rollout(Instant now) {
    rollout_.count_traffic(now, counters_.bytes_sent);
    const bool has_changed = rollout_.take_change();
    if (has_changed) node_.configure(now, rollout_.config());
    const auto state = rollout_.take_state();
    if (!state) return;
    node_.set_reserved(now, protocol::kConfigKey, *state);
    ConfigChanged changed;
    changed.epoch = rollout_.state().epoch;
    changed.stage = rollout_.plan() ? rollout_.plan()->stage : RolloutStage::canary;
    changed.running = rollout_.running();
    changed.is_refused = rollout_.state().health == RolloutState::Health::refused;
    changed.is_overruled = rollout_.is_overruled();
    // The state of a canary in each interval is in its record only.
    if (changed == told_config_) return;
    told_config_ = changed;
    outbox_.push(changed);
}

/// From the last stage to the first, because each carries the signatures of the later ones.
wire::Notice Overlay::sign_stages(RolloutPlan plan, const crypto::Signer& author) const {
    const RolloutStage first = plan.stage;
    plan.following.clear();
    wire::Notice notice;
    for (const RolloutStage stage :
         {RolloutStage::returned, RolloutStage::everywhere, RolloutStage::canary}) {
        plan.stage = stage;
        notice = sign_notice(plan.notice(), author);
        if (stage == first) break;
        plan.following.insert(plan.following.begin(), notice.signature);
    }
    return notice;
}

Outcome<std::uint64_t> Overlay::propose_settings(Instant now, const RolloutOrder& order,
                                                 const crypto::Signer& signer) {
    const RolloutPlan plan = GV_TRY(rollout_.begin(order, node_));
    GV_TRY_VOID(node_.notices(now)->propose(sign_stages(plan, signer)));
    rollout_.proposed(plan);
    finish(now);
    return plan.epoch;
}

Outcome<void> Overlay::decide_common_settings(Instant now, Bytes body,
                                              const crypto::Signer& signer) {
    constexpr auto kKind = wire::NoticeKind::common;
    wire::Notice notice =
        protocol::make_notice(kKind, node_.notices().next_epoch(kKind), std::move(body));
    return node(now)->notices(now)->propose(sign_notice(std::move(notice), signer));
}

Outcome<void> Overlay::take_settings_back(Instant now) {
    wire::Notice notice = GV_TRY(rollout_.take_back());
    return node(now)->notices(now)->propose(std::move(notice));
}

void Overlay::look_at_rollout(Instant now) {
    auto next = rollout_.look(now, node_);
    // Another member may have been faster: then its notice counts, which is the same.
    if (next) (void)node_.notices(now)->propose(std::move(*next));
    finish(now);
}

Outcome<void> Overlay::set_summary(Instant now, protocol::SummaryStatement statement,
                                   const crypto::Signer& signer) {
    wire::Notice notice = GV_TRY(summaries_.make_notice(std::move(statement), node_));
    return node(now)->notices(now)->propose(sign_notice(std::move(notice), signer));
}

}  // namespace grapevine::overlay
