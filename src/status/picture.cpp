#include "status/picture.hpp"

#include <algorithm>
#include <utility>

#include "control/choice/choice.hpp"

namespace grapevine::status {
namespace {

using control::InstanceState;
using service::Presence;
using service::Status;

InstanceState state_of(const service::InstanceFacts& instance, bool is_host_drained) {
    if (instance.note) {
        constexpr std::array kOfKind = {InstanceState::failing, InstanceState::crashed,
                                        InstanceState::stopped, InstanceState::flapping,
                                        InstanceState::drained, InstanceState::starting,
                                        InstanceState::warning, InstanceState::standby};
        return kOfKind.at(static_cast<std::size_t>(instance.note->kind));
    }
    switch (instance.status) {
        case Status::passing:
            return InstanceState::passing;
        case Status::warning:
            return InstanceState::warning;
        case Status::starting:
            return InstanceState::starting;
        case Status::flapping:
            return InstanceState::flapping;
        case Status::maintenance:
            return is_host_drained ? InstanceState::drained : InstanceState::stopping;
        case Status::critical:
            break;
    }
    return InstanceState::failing;
}

void set_gone(InstanceView& instance, InstanceState state, std::string_view reason,
              std::int64_t since_ms) {
    instance.state = state;
    instance.reason = reason;
    instance.since_ms = since_ms;
    instance.has_note = false;
}

/// Whether `host` is the one that is dismissed, and has not failed again since.
bool covers(const service::Dismissal& dismissal, const HostView& host) {
    return (host.has_failed() || host.is_expected_back) &&
           (!host.is_seen_going || host.since_ms <= dismissal.at_ms + kClockToleranceMs);
}

bool covers(const service::Dismissal& dismissal, const InstanceView& instance) {
    return instance.id == dismissal.instance && instance.state == InstanceState::crashed &&
           instance.since_ms == dismissal.at_ms;
}

/// Returns `hosts.end()` for an unknown id.
auto find_host(auto& hosts, MemberId id) {
    const auto found = std::ranges::lower_bound(hosts, id, {}, &HostView::id);
    return found != hosts.end() && found->id == id ? found : hosts.end();
}

void forget(HostView& host, std::string_view reason) {
    host.presence = Presence::forgotten;
    host.is_dismissed = true;
    host.is_expected_back = false;
    host.bulletin.windows.clear();
    // What was out on purpose is not lost with its host.
    std::erase_if(host.instances, [](const InstanceView& each) {
        using enum InstanceState;
        return each.state == drained || each.state == stopping || each.state == stopped;
    });
    for (InstanceView& instance : host.instances)
        set_gone(instance, InstanceState::stopped, reason, host.since_ms);
}

}  // namespace

bool HostView::is_overdue(std::int64_t now_ms) const {
    return is_expected_back && std::ranges::all_of(bulletin.windows, [&](const auto& window) {
               return window.until_ms <= now_ms;
           });
}

HostView view_of(service::HostFacts facts, const service::OverlayTime& time,
                 std::string_view zone_label) {
    HostView host{.id = facts.id,
                  .name = std::move(facts.name),
                  .presence = facts.presence,
                  .since_ms = time.ms_of(facts.since),
                  .is_seen_going = facts.is_seen_going,
                  .bulletin = std::move(facts.bulletin),
                  .is_replaced = facts.is_replaced,
                  .is_ephemeral = facts.is_ephemeral,
                  .has_retirement = facts.has_retirement,
                  .is_retired = facts.is_retired,
                  .is_up = facts.is_up,
                  .is_off = facts.is_off,
                  .is_expected_back = facts.is_expected_back};
    host.zone = control::zone_of(facts.labels, zone_label);
    const auto& drain = host.bulletin.drain;
    for (service::InstanceFacts& each : facts.instances) {
        const InstanceState state = state_of(each, drain.has_value());
        InstanceView& instance = host.instances.emplace_back(
            InstanceView{.id = std::move(each.id),
                         .service = std::move(each.service),
                         .needs = each.needs,
                         .state = state,
                         .since_ms = time.ms_of(each.since),
                         .has_note = each.note.has_value(),
                         .registered_ms = time.ms_of(each.registered),
                         .is_optional = each.is_optional,
                         .maintenance_until_ms = each.maintenance_until_ms,
                         .is_only_damped = each.is_only_damped});
        if (each.note) {
            instance.reason = std::move(each.note->text);
            instance.since_ms = each.note->since_ms;
        } else if (drain && state == InstanceState::drained) {
            instance.reason = drain->reason;
            instance.since_ms = drain->since_ms;
        }
        // A crash is no less true because its host has gone since.
        const bool is_crash_kept = state == InstanceState::crashed &&
                                   host.presence != Presence::forgotten && !host.is_ephemeral;
        if (facts.is_up || state == InstanceState::stopped || is_crash_kept) continue;
        if (!host.has_failed()) {
            set_gone(instance, InstanceState::stopped, "its host has left", host.since_ms);
        } else if (each.status != Status::maintenance) {
            set_gone(
                instance, InstanceState::lost,
                host.presence == Presence::stopped ? "its daemon is stopped" : "its host is dead",
                host.since_ms);
        }
    }
    return host;
}

void apply_dismissals(std::vector<HostView>& hosts) {
    for (HostView& host : hosts) {
        if (host.has_failed() && host.is_replaced) forget(host, "its host was installed again");
    }
    for (HostView& host : hosts) {
        for (const service::Dismissal& dismissal : host.bulletin.dismissals) {
            const auto meant = find_host(hosts, dismissal.host);
            if (meant == hosts.end()) continue;
            if (dismissal.instance.empty() && covers(dismissal, *meant))
                forget(*meant, "its dead host was dismissed");
            for (InstanceView& instance : meant->instances) {
                if (!covers(dismissal, instance)) continue;
                set_gone(instance, InstanceState::stopped, "its crash was dismissed",
                         instance.since_ms);
            }
        }
    }
}

std::vector<service::Dismissal> dismissals_of_replaced(const std::vector<HostView>& hosts) {
    std::vector<service::Dismissal> found;
    for (const HostView& gone : hosts) {
        if (!gone.has_failed() || !gone.is_replaced) continue;
        const auto is_of_it = [&](const service::Dismissal& each) {
            return each.host == gone.id && each.instance.empty() && covers(each, gone);
        };
        const auto has_dismissed = [&](const HostView& host) {
            return host.is_present() && std::ranges::any_of(host.bulletin.dismissals, is_of_it);
        };
        if (std::ranges::none_of(hosts, has_dismissed))
            found.push_back({gone.id, "", gone.since_ms});
    }
    return found;
}

bool is_in_force(const service::Dismissal& dismissal, const std::vector<HostView>& hosts) {
    const auto host = find_host(hosts, dismissal.host);
    if (host == hosts.end()) return false;
    if (dismissal.instance.empty()) return host->is_retired || covers(dismissal, *host);
    return std::ranges::any_of(host->instances,
                               [&](const InstanceView& each) { return covers(dismissal, each); });
}

}  // namespace grapevine::status
