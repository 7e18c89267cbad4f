// Instances that several hosts check, and that are listed once. See catalogue.hpp.

#include <algorithm>

#include "control/choice/choice.hpp"
#include "service/catalogue.hpp"

namespace grapevine::service {

std::vector<Catalogue::Place> Catalogue::checkers_of(const Instance& external) const {
    std::vector<Place> checkers;
    for (const auto& [place, instance] : names_.at(*external.name).instances) {
        if (instance->external == external.external) checkers.push_back(place);
    }
    return checkers;
}

Status Catalogue::vote_of(const std::vector<Place>& checkers) const {
    std::map<Status, std::size_t> votes;
    for (const auto& [host_id, id] : checkers) {
        const Host& host = hosts_.at(host_id);
        if (host.face.is_up)
            ++votes[host.statuses.status_of(host.instances.find(id)->second.number)];
    }
    const std::size_t good = votes[Status::passing] + votes[Status::warning];
    const std::size_t bad = votes[Status::critical] + votes[Status::flapping];
    if (good > 0 && good >= bad)
        return votes[Status::passing] > 0 ? Status::passing : Status::warning;
    if (bad > 0) return votes[Status::critical] > 0 ? Status::critical : Status::flapping;
    if (votes[Status::starting] > 0) return Status::starting;
    return votes[Status::maintenance] > 0 ? Status::maintenance : Status::critical;
}

void Catalogue::merge(Instant now, const std::vector<Place>& checkers, const Instance* changed) {
    if (checkers.empty()) return;
    // All members choose the same: the first whose daemon runs, or else the first that is up.
    const Place shown = std::ranges::min(checkers, {}, [&](const Place& place) {
        const Face& face = hosts_.at(place.first).face;
        return std::pair(face.status != control::MemberStatus::alive, !face.is_up);
    });
    const auto host = hosts_.find(shown.first);
    auto& [id, instance] = *host->second.instances.find(shown.second);
    // The new one first, so that no reader has a moment without it.
    const bool was_hidden = std::exchange(instance.is_hidden, false);
    if (was_hidden) ++size_;
    stand(now, host, id, instance, vote_of(checkers), was_hidden || &instance == changed);
    for (const Place& place : checkers) {
        Host& other_host = hosts_.at(place.first);
        Instance& other = other_host.instances.find(place.second)->second;
        if (&other == &instance || std::exchange(other.is_hidden, true)) continue;
        --size_;
        if (was_hidden && other.standing.status == instance.standing.status)
            instance.standing.since = other.standing.since;
        outbox_.push(Removed{view_of(place.first, other_host, place.second, other, now)});
        registrations_index_ = wake(*other.name).index;
    }
    // The zones from which it is checked may have changed.
    if (changed != nullptr) wake(*instance.name);
}

std::set<std::string> Catalogue::zones_checking(MemberId host, const std::string& id,
                                                std::string_view zone_label) const {
    std::set<std::string> zones;
    for (const Place& place : checkers_of(hosts_.at(host).instances.at(id)))
        zones.emplace(control::zone_of(hosts_.at(place.first).face.description.labels, zone_label));
    return zones;
}

void Catalogue::merge_facts(HostFacts& facts) const {
    const Host& host = hosts_.at(facts.id);
    std::erase_if(facts.instances,
                  [&](const InstanceFacts& each) { return host.instances.at(each.id).is_hidden; });
    for (InstanceFacts& each : facts.instances) {
        const Instance& instance = host.instances.at(each.id);
        if (instance.external.empty()) continue;
        each.status = instance.standing.status;
        each.note.reset();
        for (const auto& [checker, id] : checkers_of(instance)) {
            const auto note = note_of(hosts_.at(checker), id);
            if (note && note->status == each.status && !is_available(each.status) && !each.note)
                each.note = note;
        }
    }
}

}  // namespace grapevine::service
