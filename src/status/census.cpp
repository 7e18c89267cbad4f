#include "status/census.hpp"

#include <algorithm>
#include <utility>

#include "control/choice/choice.hpp"

namespace grapevine::status {
namespace {

bool is_calm(const service::HostFacts& host, const service::InstanceFacts& instance) {
    const auto is_about_it = [&](const control::Condition& each) {
        return each.kind == control::ConditionKind::service_on_loopback &&
               each.subject == instance.id;
    };
    return host.presence == service::Presence::alive && !host.bulletin.drain &&
           instance.status == service::Status::passing && !instance.note &&
           instance.maintenance_until_ms == 0 &&
           std::ranges::none_of(host.bulletin.conditions, is_about_it);
}

}  // namespace

service::HostFacts Census::without_calm(service::HostFacts facts, std::string_view kept) {
    std::erase_if(facts.instances, [&](const service::InstanceFacts& each) {
        return each.service != kept && is_calm(facts, each);
    });
    return facts;
}

void Census::take(const service::HostFacts& facts, const service::InstanceScope& scope) {
    if (!scope) forget(facts.id);
    Counted& counted = hosts_[facts.id];
    std::vector<CalmInstance>& calm = counted.calm;
    const auto place_of = [&](const std::string& id) {
        return std::ranges::lower_bound(calm, id, {}, &CalmInstance::id);
    };
    if (scope) {
        unlist(facts.id, counted);
        for (const std::string& id : *scope) {
            counted.troubled.erase(id);
            const auto found = place_of(id);
            if (found == calm.end() || found->id != id) continue;
            uncount(*found);
            calm.erase(found);
        }
    }
    calm.reserve(facts.instances.size());
    for (const service::InstanceFacts& each : facts.instances) {
        if (!is_calm(facts, each)) {
            counted.troubled.insert(each.id);
            continue;
        }
        const Registration added{each.needs, each.is_optional, each.registered, facts.id};
        const auto service = services_.try_emplace(each.service).first;
        std::vector<Registration>& all = service->second.registrations;
        all.insert(std::ranges::upper_bound(all, added.key(), {}, &Registration::key), added);
        service->second.optional += added.is_optional ? 1 : 0;
        calm.insert(place_of(each.id), {each.id, service, added});
    }
    if (facts.id == self_ || facts.presence != service::Presence::alive || facts.has_retirement ||
        facts.bulletin != service::Bulletin() || !counted.troubled.empty()) {
        listed_.insert(facts.id);
        return;
    }
    const auto zone = zones_.emplace(control::zone_of(facts.labels, zone_label_), 0).first;
    ++zone->second;
    counted.zone = zone;
    calm_before_self_ += facts.id < self_ ? 1 : 0;
}

void Census::forget(MemberId host) {
    const auto found = hosts_.find(host);
    if (found == hosts_.end()) return;
    for (const CalmInstance& instance : found->second.calm) uncount(instance);
    unlist(host, found->second);
    hosts_.erase(found);
}

void Census::uncount(const CalmInstance& instance) {
    const auto& [id, service, removed] = instance;
    std::vector<Registration>& all = service->second.registrations;
    all.erase(std::ranges::lower_bound(all, removed.key(), {}, &Registration::key));
    service->second.optional -= removed.is_optional ? 1 : 0;
    if (all.empty()) services_.erase(service);
}

/// The host then counts neither as calm nor as listed.
void Census::unlist(MemberId host, Counted& counted) {
    if (const auto zone = std::exchange(counted.zone, std::nullopt)) {
        if (--(*zone)->second == 0) zones_.erase(*zone);
        calm_before_self_ -= host < self_ ? 1 : 0;
    }
    listed_.erase(host);
}

Calm Census::calm(const service::OverlayTime& time) const {
    Calm calm{.hosts = hosts_.size() - listed_.size(), .hosts_before_self = calm_before_self_};
    for (const auto& [zone, count] : zones_) calm.zones.insert(zone);
    calm.services.reserve(services_.size());
    for (const auto& [name, service] : services_) {
        const Registration& highest = service.registrations.back();
        calm.services.push_back({.name = name,
                                 .instances = service.registrations.size(),
                                 .is_optional = service.optional == service.registrations.size(),
                                 .needs = highest.needs,
                                 .needs_ms = time.ms_of(highest.at),
                                 .is_ours = highest.host == self_});
    }
    return calm;
}

}  // namespace grapevine::status
