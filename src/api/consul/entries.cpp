#include "api/consul/entries.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace grapevine::api::consul {

void Entries::add(const control::ServiceHost& host, const json::value& entry) {
    if (!filter_.keeps(entry)) return;
    OfHost& of_host = by_host_[host.member()];
    of_host.name = host.name;
    if (!of_host.text.empty()) of_host.text += ',';
    of_host.text += text_of(entry);
}

void Entries::move_to(LongList& list, const Distances& distances) {
    std::vector<std::tuple<std::int64_t, std::string_view, std::string*>> order;
    order.reserve(by_host_.size());
    for (auto& [id, host] : by_host_) {
        const auto distance = distances.find(id);
        order.emplace_back(distance == distances.end() ? INT64_MAX : distance->second, host.name,
                           &host.text);
    }
    std::ranges::stable_sort(order, {}, [](const auto& host) {
        return std::pair(std::get<0>(host), std::get<1>(host));
    });
    for (const auto& [distance, name, text] : order) list.add(std::move(*text));
}

void Entries::reply(const std::shared_ptr<const Call>& call, Fill fill, Distances distances) {
    const auto tasks = call->tasks.lock();
    if (!tasks) return call->reply.refuse(control::overlay_ended());
    using enum LongList::Progress;
    call->reply.list(*tasks,
                     [call, fill = std::move(fill), distances = std::move(distances),
                      entries = Entries(call->query.filter)](
                         LongList& list) mutable -> Outcome<LongList::Progress> {
                         if (GV_TRY(fill(*call, entries)) == more) return more;
                         entries.move_to(list, distances);
                         return done;
                     });
}

Attempt<void> Entries::reply(const Call& call, Fill fill) {
    const std::string near = call.query.value("near");
    const bool is_us = near == "_agent" || near == "_ip";
    // Consul does not sort for a node that it does not know.
    if (near.empty() || (!is_us && !call.lookup().host_named(near))) {
        reply(call.kept(), std::move(fill), {});
        return {};
    }
    if (!is_us && near != GV_TRY(call.own_host()).name) {
        return unsupported("near= with another host",
                           "a daemon sorts by its own round trips; use near=_agent");
    }
    call.control.on(call.overlay, control::kListMembers,
                    [kept = call.kept(), fill = std::move(fill)](
                        const Outcome<std::vector<control::MemberView>>& members) {
                        if (!members) return kept->reply.refuse(members.error());
                        Distances distances;
                        for (const control::MemberView& member : *members) {
                            if (member.is_self || member.rtt_us)
                                distances[member.id] = member.is_self ? -1 : *member.rtt_us;
                        }
                        reply(kept, fill, std::move(distances));
                    });
    return {};
}

}  // namespace grapevine::api::consul
