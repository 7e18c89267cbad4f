// What a pump answers about the settings of its whole overlay. See pump.hpp.

#include <cstring>
#include <fmt/core.h>

#include "daemon/pump/admin/operator_signer.hpp"
#include "daemon/pump/pump.hpp"
#include "daemon/pump/views.hpp"
#include "daemon/settings/rollout_settings.hpp"
#include "overlay/admin/rollout.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

using overlay::Rollout;

control::RolloutView::Member view_of(const Rollout::Standing& standing,
                                     const control::MemberView& known) {
    control::RolloutView::Member member;
    member.id = id_text(standing.id);
    member.name = known.name;
    member.status = known.status;
    member.status_age_ms = known.status_age_ms;
    member.is_canary = standing.is_canary;
    member.health = "silent";
    member.reason = "none";
    if (!standing.state) return member;
    member.health = std::string(to_string(standing.state->health));
    member.reason = std::string(to_string(standing.state->reason));
    member.running = standing.state->running;
    member.intervals = standing.state->intervals;
    return member;
}

}  // namespace

control::RolloutView Pump::rollout() const {
    const Rollout& rollout = overlay_->rollout();
    control::RolloutView view;
    view.epoch = rollout.state().epoch;
    view.stage = view.epoch == 0 ? "none" : "unread";
    view.running = rollout.running();
    view.is_overruled = rollout.is_overruled();
    if (const auto& plan = rollout.plan()) {
        view.stage = std::string(to_string(plan->stage));
        view.canary_permille = plan->canary_share;
        view.health_interval_ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(plan->health_interval).count();
        view.settings = rollout_settings(*plan);
    }
    if (view.epoch == 0) return view;
    for (const Rollout::Standing& standing : rollout.standings(overlay_->node())) {
        view.members.push_back(view_of(standing, view_of_member(*standing.member)));
    }
    return view;
}

Outcome<control::Decided<control::RolloutView>> Pump::propose_rollout(
    const control::ProposeRollout& wanted) {
    overlay::RolloutOrder order = GV_TRY(rollout_order(wanted));
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    std::memcpy(&order.salt, signer.random().data(), sizeof(order.salt));
    const auto proposed = overlay_->propose_settings(loop_.now(), order, signer);
    if (!proposed) return signer.answer<control::RolloutView>(proposed.error());
    drain_change();
    return rollout();
}

Outcome<control::RolloutView> Pump::return_rollout() {
    GV_TRY_VOID(overlay_->take_settings_back(loop_.now()));
    drain_change();
    return rollout();
}

void Pump::tell_retention() {
    const protocol::ProtocolConfig config = overlay_->rollout().config();
    sinks_.retain({config.retention_bytes, config.retention_age});
}

void Pump::config_changed(const overlay::Overlay::ConfigChanged& changed) {
    tell_retention();
    const std::string& name = overlay_->settings().name;
    const Rollout& rollout = overlay_->rollout();
    std::string set;
    for (const auto& [id, value] : rollout.values()) {
        set += fmt::format(" {}={}", live_setting_name(id), live_value_text(id, value));
    }
    runtime::log::info("overlay", "'{}': settings {} {}; runs {}:{}", name, changed.epoch,
                       to_string(changed.stage), changed.running,
                       set.empty() ? " its own configuration" : set);
    if (changed.is_refused) {
        runtime::log::warn("overlay",
                           "'{}': settings {} name what is not known here; nothing was changed. "
                           "This daemon is older than the one that proposed them",
                           name, changed.epoch);
    }
    if (changed.is_overruled && changed.stage == overlay::RolloutStage::canary) {
        runtime::log::warn("overlay",
                           "'{}': settings {} that were proposed here were displaced by others of "
                           "the same time; propose again on top of them",
                           name, changed.epoch);
    }
}

}  // namespace grapevine::daemon
