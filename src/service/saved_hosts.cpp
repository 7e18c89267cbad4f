#include "service/saved_hosts.hpp"

#include "base/mutant.hpp"

namespace grapevine::service {

SavedHosts::SavedHosts(const std::map<MemberId, StoredHost>& stored) {
    for (const auto& [id, host] : stored) {
        for (const auto& [number, standing] : host.instances) standings_[{id, number}] = standing;
        saved_.insert(id);
    }
}

const Standing* SavedHosts::standing_of(MemberId host, std::uint32_t number) const {
    const auto found = standings_.find({host, number});
    return found == standings_.end() ? nullptr : &found->second;
}

std::map<MemberId, std::optional<StoredHost>> SavedHosts::take_unsaved(const HostRecords& hosts,
                                                                       std::size_t hosts_max) {
    std::map<MemberId, std::optional<StoredHost>> changes;
    for (; !unsaved_.empty() && hosts_max > 0; --hosts_max) {
        const MemberId id = unsaved_.extract(unsaved_.begin()).value();
        const auto found = hosts.find(id);
        const bool is_kept =
            found != hosts.end() && !GV_MUTANT(forget_hosts) &&
            (!found->second.instances.empty() || found->second.statuses.has_readers() ||
             found->second.status == control::MemberStatus::dead);
        if (!is_kept) {
            if (saved_.erase(id) > 0) changes[id] = std::nullopt;
            continue;
        }
        const HostRecord& host = found->second;
        StoredHost& stored = changes[id].emplace(StoredHost{.description = host.visible.description,
                                                            .status = host.status,
                                                            .since = host.since,
                                                            .detour = host.detour,
                                                            .was_found_off = host.was_found_off});
        stored.breaks.assign(host.breaks.begin(), host.breaks.end());
        for (const auto& [instance_id, instance] : host.instances)
            stored.instances.emplace_back(instance.number, instance.standing);
        saved_.insert(id);
    }
    return changes;
}

}  // namespace grapevine::service
