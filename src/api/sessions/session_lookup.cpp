#include "api/sessions/session_lookup.hpp"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "api/json/encode.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {
namespace {

struct InstancesItem {
    std::string_view subscription;
    bool is_whole = false;
    std::vector<control::ServiceInstance> changed{};
    std::vector<std::string> removed{};
};
void add_fields(AnswerFields& to, const InstancesItem& item) {
    to.name("InstancesItem", "The available instances of a lookup have changed.");
    to.add_constant("type", "instances");
    to.add("subscription", item.subscription);
    to.add("is_whole", item.is_whole, {"There are no other instances than `changed`."});
    to.add("changed", item.changed);
    to.add("removed", item.removed, {"Each as host_id/id."});
}

/// What clients choose by. Not the age, which always changes.
auto compared_fields(const control::ServiceInstance& one) {
    return std::tie(one.address, one.port, one.tags, one.metadata, one.weight, one.status, one.host,
                    one.labels, one.rtt_us);
}

}  // namespace

boost::json::object instances_item_schema(Schemas& schemas) {
    return schema_of_answer<InstancesItem>(schemas);
}

SessionLookup::SessionLookup(control::Control& control, std::shared_ptr<control::Services> services,
                             Session& session, std::string part, Wanted wanted)
    : control_(control),
      services_(std::move(services)),
      overlay_(session.overlay()),
      part_(std::move(part)),
      wanted_(std::move(wanted)),
      wake_(session.waker()),
      // Without a name, because only that reports when the lists have settled.
      change_handle_(services_->on_change("", wake_)) {}

std::string SessionLookup::read(std::size_t /*bytes_max*/) {
    if (!services_->lookup().is_settled()) return {};
    const std::uint64_t index = services_->lookup().index_of(wanted_.name);
    if (!std::exchange(has_new_distances_, false) && index == sent_index_) return {};
    InstancesItem item{part_, !sent_index_};
    Instances now = find_available();
    for (const auto& [key, instance] : now) {
        const auto old = sent_.extract(key);
        if (old && compared_fields(old.mapped()) == compared_fields(instance)) continue;
        item.changed.push_back(instance);
    }
    for (const auto& [key, instance] : sent_) item.removed.push_back(key);
    sent_ = std::move(now);
    sent_index_ = index;
    if (!item.is_whole && item.changed.empty() && item.removed.empty()) return {};
    return session_item(encode(item));
}

SessionLookup::Instances SessionLookup::find_available() {
    Instances found;
    auto known = std::exchange(rtt_us_, {});
    const std::size_t known_count = known.size();
    control::ServiceView view = services_->find(wanted_.name);
    for (control::ServiceInstance& instance : view.instances) {
        const bool has_tags = std::ranges::all_of(wanted_.tags, [&](const std::string& tag) {
            return std::ranges::find(instance.tags, tag) != instance.tags.end();
        });
        if (!instance.is_available || !has_tags) continue;
        instance.rtt_us = 0;
        if (!instance.is_own) instance.rtt_us = rtt_us_[instance.host_id] = known[instance.host_id];
        std::string key = instance.host_id + '/' + instance.id;
        found.emplace(std::move(key), std::move(instance));
    }
    if (known.size() > known_count) ask_for_distances();
    return found;
}

void SessionLookup::ask_for_distances() {
    if (rtt_us_.empty() || std::exchange(is_asking_, true)) return;
    control_.on(
        overlay_, control::kListMembers,
        [weak = weak_from_this()](const Outcome<std::vector<control::MemberView>>& members) {
            const auto self = weak.lock();
            if (!self) return;
            self->is_asking_ = false;
            // Refused: the overlay does not run now. The next heartbeat asks again.
            if (members) self->take_distances(*members);
        });
}

void SessionLookup::take_distances(const std::vector<control::MemberView>& members) {
    for (const control::MemberView& member : members) {
        const auto host = rtt_us_.find(control::id_text(member.id));
        if (host == rtt_us_.end() || !member.rtt_us) continue;
        // Round trips vary all the time. Nothing special in a quarter.
        if (host->second && std::abs(*member.rtt_us - *host->second) <= *host->second / 4) continue;
        host->second = member.rtt_us;
        has_new_distances_ = true;
    }
    wake_();
}

}  // namespace grapevine::api
