#include "daemon/host/hosted_overlay.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/wide.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/protocol_settings.hpp"

namespace grapevine::daemon {

void HostedOverlay::define(OverlayLayers next) {
    layers = std::move(next);
    spec = layers.spec();
    if (origin != OverlayOrigin::session)
        origin = layers.uses_stored() ? OverlayOrigin::api : OverlayOrigin::file;
}

bool HostedOverlay::has_condition(control::ConditionKind kind) const {
    return state == OverlayState::running &&
           std::ranges::count(conditions, kind, &control::Condition::kind) > 0;
}

void HostedOverlay::post(std::move_only_function<void(OverlayPump&)> task) const {
    if (pump == nullptr) return;
    worker->post_yielding([target = pump, task = std::move(task)]() mutable { task(*target); });
}

void complete_view(control::OverlayView& view, const HostedOverlay& entry, const Sampler& sampler) {
    // The pump names the profile of a roll-out, which overrides the configured one.
    if (view.profile.empty()) view.profile = entry.spec.profile.value_or("");
    view.detector = detector_of(entry.spec);
    view.dissemination = dissemination_of(entry.spec);
    view.subscriber_topics = entry.spec.subscriber_topics.value_or(std::vector<std::string>{});
    view.zone_label = entry.spec.zone_label.value_or("");
    view.service_policy = entry.spec.service_policy.value_or("");
    view.operators = entry.spec.operators.value_or(std::vector<std::string>{});
    view.protocol = entry.spec.protocol.value_or("");
    view.origin = entry.origin == OverlayOrigin::file  ? "file"
                  : entry.origin == OverlayOrigin::api ? "api"
                                                       : "session";
    switch (entry.state) {
        case OverlayState::starting:
            view.state = "starting";
            break;
        case OverlayState::running:
            view.state = "running";
            break;
        case OverlayState::left:
            view.state = "left";
            break;
        case OverlayState::failed:
            view.state = "failed";
            break;
    }
    // The pump has listed those of a roll-out, which override all layers.
    const std::vector<control::SettingView> rolled_out = view.settings;
    for (control::SettingView& setting : entry.layers.sources()) {
        if (std::ranges::count(rolled_out, setting.name, &control::SettingView::name) == 0)
            view.settings.push_back(std::move(setting));
    }
    view.counters.emplace_back("news_waiting", entry.news->waiting());
    view.counters.emplace_back("news_dropped_total", entry.news->dropped());
    view.counters.emplace_back("subscribers_missed_total",
                               entry.log ? entry.log->overrun_count() : 0);
    if (is_gossiperl(entry.spec)) return;
    view.counters.emplace_back("sql_answered_total", entry.sql.answered);
    view.counters.emplace_back("sql_refused_total", entry.sql.refused);
    view.counters.emplace_back("sql_aborted_total", entry.sql.aborted);
    const Sampler::Counters samples = sampler.counters(entry.spec.name);
    view.counters.emplace_back("samples_taken_total", samples.taken);
    view.counters.emplace_back("samples_written_total", samples.written);
    view.counters.emplace_back("samples_failed_total", samples.failed);
    if (entry.services) entry.services->add_counters(view.counters);
    if (!entry.aggregates) return;
    const AggregateKeeper::Counters& aggregates = entry.aggregates->counters();
    view.counters.emplace_back("aggregates", entry.aggregates->size());
    view.counters.emplace_back("aggregate_rounds_total", aggregates.rounds);
    view.counters.emplace_back("aggregate_computed_total", aggregates.computed);
    view.counters.emplace_back("aggregate_failed_total", aggregates.failed);
    view.counters.emplace_back("aggregate_changed_total", aggregates.changed);
}

control::OverlayView stub_view(const HostedOverlay& entry, const Sampler& sampler,
                               const std::string& host_name) {
    control::OverlayView view;
    view.name = entry.spec.name;
    complete_view(view, entry, sampler);
    view.member_name = entry.spec.member_name.value_or(host_name);
    view.seeds = entry.spec.seeds.value_or(std::vector<std::string>{});
    view.cipher = entry.spec.cipher.value_or("");
    return view;
}

bool is_passing(const Refusal& refusal) {
    return refusal.code == Refusal::Code::unavailable || refusal.retry_seconds > 0;
}

std::string cure_of_start(const Refusal& obstacle) {
    return fmt::format(
        "{}{}{}", obstacle.cure, obstacle.cure.empty() ? "" : "; ",
        is_passing(obstacle) ? "the daemon keeps trying" : "reload the configuration to try again");
}

client::EventLog::Limits retention_of(const control::OverlaySpec& spec) {
    return {clamped_size(*spec.retention_bytes), std::chrono::milliseconds(*spec.retention_age_ms)};
}

}  // namespace grapevine::daemon
