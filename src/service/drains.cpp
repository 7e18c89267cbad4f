#include "service/drains.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <iterator>
#include <utility>

namespace grapevine::service {

/// An id that is the name of its service has no port appended, whatever it ends with.
ProgramIds program_ids_of(const Registration& registration) {
    const control::ServiceSpec& spec = registration.spec;
    if (spec.port == 0 || !registration.is_program()) return {spec.id, spec.id};
    const std::string suffix = fmt::format("-{}", spec.port);
    if (spec.id == spec.name || spec.id == suffix || !spec.id.ends_with(suffix))
        return {spec.id, spec.id + suffix};
    std::string shared = spec.id;
    do {
        shared.resize(shared.size() - suffix.size());
    } while (shared != spec.name && shared != suffix && shared.ends_with(suffix));
    return {std::move(shared), spec.id};
}

Drains::Drains(const StoredServices& stored) : of_host_(stored.host_drain) {
    for (const auto& [id, instance] : stored.instances) {
        if (instance.drain) by_id_.emplace(id, *instance.drain);
    }
}

void Drains::add_instance(const Registration& registration) {
    const control::ServiceSpec& spec = registration.spec;
    instances_[spec.id] = {spec.name, program_ids_of(registration), registration.number,
                           spec.is_host_check};
    if (by_id_.contains(spec.id)) by_id_.at(spec.id).service = spec.name;
}

Drains::Changed Drains::remove_instance(const std::string& id) {
    Changed changed;
    const auto& [shared, with_port] = instances_.at(id).ids;
    if (by_id_.contains(with_port) && shared != with_port &&
        answers_to(instances_.at(id), with_port)) {
        by_id_.at(with_port).part_of = shared;
        changed.insert(with_port);
    }
    instances_.erase(id);
    std::vector<std::pair<WallTime, std::string>> unused;
    for (const auto& [each, drain] : by_id_) {
        if (!instances_.contains(each)) unused.emplace_back(drain.at, each);
    }
    if (unused.size() <= kServicesMax) return changed;
    changed.insert(by_id_.extract(std::ranges::min(unused).second).key());
    return changed;
}

void Drains::drain(WallTime now, const std::string& id, const control::Maintenance& wanted) {
    Drain drain{wanted.reason, now};
    if (wanted.ends_in_ms)
        drain.until.unix_ms = now.unix_ms + static_cast<std::int64_t>(*wanted.ends_in_ms);
    if (wanted.ends_in_ms && id.empty()) {
        std::multiset<std::string> names;
        for (const auto& [each, instance] : instances_) {
            if (!instance.is_host_check) names.insert(instance.service);
        }
        // An extension also covers the programs that have ended since the maintenance began.
        std::ranges::set_union(names, of_host_.value_or(Drain()).services,
                               std::back_inserter(drain.services));
        drain.services.resize(std::min(drain.services.size(), kServicesMax));
    }
    if (id.empty()) {
        of_host_ = std::move(drain);
        return;
    }
    drain.service = service_of(id);
    if (const Drain* const before = find(id)) drain.part_of = before->part_of;
    by_id_[id] = std::move(drain);
}

Outcome<Drains::Changed> Drains::restore(const std::string& id) {
    if (id.empty()) {
        of_host_.reset();
        return Changed{id};
    }
    Changed ended = ended_parts_of(id);
    ended.insert(id);
    for (const std::string& each : ids_of(id)) {
        const Target& instance = instances_.at(each);
        const auto& [shared, with_port] = instance.ids;
        if (shared != id && by_id_.contains(shared) && answers_to(instance, shared)) {
            return refuse(Refusal::Code::conflict,
                          fmt::format("'{}' is taken out as a part of '{}'", id, shared),
                          fmt::format("grapevine service restore {}", shared), "service");
        }
        if (answers_to(instance, with_port)) ended.insert(with_port);
    }
    std::erase_if(ended, [&](const std::string& each) { return !by_id_.contains(each); });
    for (const std::string& each : ended) by_id_.erase(each);
    return ended;
}

const Drain* Drains::find(const std::string& id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : &found->second;
}

const Drain* Drains::of_instance(const std::string& id) const {
    if (by_id_.empty()) return nullptr;
    const Target& instance = instances_.at(id);
    for (const std::string* each : {&instance.ids.shared, &instance.ids.with_port}) {
        if (by_id_.contains(*each) && answers_to(instance, *each)) return find(*each);
    }
    return nullptr;
}

std::set<std::string> Drains::ended_parts_of(const std::string& id) const {
    std::set<std::string> found;
    const std::string_view service = service_of(id);
    for (const auto& [each, drain] : by_id_) {
        const bool is_its_service = service.empty() || service == drain.service;
        if (drain.part_of == id && is_its_service && !instances_.contains(each)) found.insert(each);
    }
    return found;
}

std::string_view Drains::service_of(const std::string& id) const {
    if (const auto held = instances_.find(id); held != instances_.end())
        return held->second.service;
    if (const Drain* const drain = find(id); drain && !drain->service.empty())
        return drain->service;
    std::string_view first;
    for (const auto& [each, instance] : instances_) {
        if (instance.service == id) return instance.service;
        if (first.empty() && instance.ids.contains(id)) first = instance.service;
    }
    return first;
}

bool Drains::answers_to(const Target& instance, const std::string& id) const {
    return instance.ids.contains(id) && service_of(id) == instance.service;
}

std::vector<std::string> Drains::ids_of(const std::string& id) const {
    std::vector<std::string> ids;
    for (const auto& [each, instance] : instances_) {
        if (answers_to(instance, id)) ids.insert(each == id ? ids.begin() : ids.end(), each);
    }
    return ids;
}

std::vector<MaintenanceWindow> Drains::windows() const {
    std::vector<MaintenanceWindow> all;
    const Drain of_host = of_host_.value_or(Drain());
    std::multiset<std::string_view> ended(of_host.services.begin(), of_host.services.end());
    for (const auto& [id, instance] : instances_) {
        if (instance.is_host_check) continue;
        if (const auto same = ended.find(instance.service); same != ended.end()) ended.erase(same);
        const Drain* const own = of_instance(id);
        const WallTime until = std::max(own != nullptr ? own->until : WallTime(), of_host.until);
        if (until != WallTime()) all.push_back({instance.number, until.unix_ms});
    }
    const std::size_t size_max = all.size() + kEndedInMaintenanceMax;
    const auto add_ended = [&](std::string_view service, const Drain& drain) {
        if (all.size() == size_max) return;
        all.push_back({0, drain.until.unix_ms, std::string(service),
                       one_line(drain.reason, kNoteTextBytesMax)});
    };
    for (const auto& [id, drain] : by_id_) {
        if (drain.until == WallTime() || drain.service.empty() || !ids_of(id).empty()) continue;
        if (ended.contains(drain.service) && of_host.until >= drain.until) continue;
        add_ended(drain.service, drain);
    }
    for (const std::string_view service : ended) add_ended(service, of_host);
    const bool shows_end = std::ranges::any_of(
        all, [&](const auto& window) { return window.until_ms >= of_host.until.unix_ms; });
    if (of_host.until != WallTime() && !shows_end && all.size() < size_max)
        all.push_back({MaintenanceWindow::kWholeHost, of_host.until.unix_ms});
    return all;
}

}  // namespace grapevine::service
