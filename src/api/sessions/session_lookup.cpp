#include "api/sessions/session_lookup.hpp"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "api/json/encode.hpp"
#include "control/choice/choice.hpp"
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
                    one.labels);
}

std::string key_of(const control::ServiceRow& row) {
    return row.instance.host_id + '/' + row.instance.id;
}

std::shared_ptr<const control::ServiceList> chosen_list(const control::ServiceList& list,
                                                        const control::Outlook& outlook,
                                                        const std::vector<std::string>& tags) {
    return list.part(tags, [&] {
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list.rows()) {
            const auto has_tag = [&](const std::string& tag) {
                return std::ranges::count(row->instance.tags, tag) > 0;
            };
            if (std::ranges::all_of(tags, has_tag)) rows.push_back(row.get());
        }
        return control::Choice(outlook, outlook.policy, std::move(rows)).used();
    });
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
      change_handle_(services_->on_change(
          wanted_.name,
          [weak = session.weak_from_this(), &lookup = services_->lookup(), wake = wake_] {
              // The client must know that its copy is no longer kept up to date.
              const auto open = weak.lock();
              open&& lookup.obstacle() ? open->end("overlay_left") : wake();
          })),
      attachment_(
          services_->readers().attach({control::ReaderKind::session, wanted_.who, {wanted_.name}},
                                      [wake = wake_](const control::ListDemand&) { wake(); })) {}

std::string SessionLookup::read(std::size_t /*bytes_max*/) {
    const control::ServiceLookup& lookup = services_->lookup();
    if (!lookup.is_settled()) return {};
    const auto outlook = services_->outlook(wanted_.name);
    const std::uint64_t index = lookup.index_of(wanted_.name);
    if (std::exchange(confirmed_index_, index) != index)
        services_->readers().has_list(attachment_.number, wanted_.name, index, {});
    return sent_ && moved_.empty() && index == sent_->index() ? std::string()
                                                              : read_difference(*outlook);
}

std::string SessionLookup::read_difference(const control::Outlook& outlook) {
    control::ServiceView view = services_->find(wanted_.name);
    whole_ = view.list;
    view.list = chosen_list(*whole_, outlook, wanted_.tags);
    InstancesItem item{part_, !sent_};
    const control::ServiceList::Difference whole{
        {}, sent_ ? control::ServiceRows() : view.list->rows()};
    const auto& difference = sent_ ? view.list->since(sent_) : whole;
    count_hosts(difference);
    const auto add = [&](const control::ServiceRow& row) {
        const control::ServiceInstance& one = row.instance;
        item.changed.emplace_back(row.at(view.now)).rtt_us =
            one.is_own ? 0 : hosts_.at(one.host_id).rtt_us;
    };
    std::map<std::string, const control::ServiceRow*> gone;
    for (const auto& row : difference.gone) gone.emplace(key_of(*row), row.get());
    for (const auto& row : difference.come) {
        const auto old = gone.extract(key_of(*row));
        const bool is_same =
            old && compared_fields(old.mapped()->instance) == compared_fields(row->instance);
        if (!is_same && !moved_.contains(row->instance.host_id)) add(*row);
    }
    for (const auto& [key, row] : gone) item.removed.push_back(key);
    if (const auto moved = std::exchange(moved_, {}); !moved.empty()) {
        for (const auto& row : view.list->rows()) {
            if (moved.contains(row->instance.host_id)) add(*row);
        }
    }
    sent_ = view.list;
    if (!item.is_whole && item.changed.empty() && item.removed.empty()) return {};
    return session_item(encode(item));
}

void SessionLookup::count_hosts(const control::ServiceList::Difference& difference) {
    const std::size_t known = hosts_.size();
    for (const auto& row : difference.come) {
        if (!row->instance.is_own) ++hosts_[row->instance.host_id].instances;
    }
    const bool has_new_hosts = hosts_.size() > known;
    for (const auto& row : difference.gone) {
        if (row->instance.is_own) continue;
        if (--hosts_.at(row->instance.host_id).instances == 0) hosts_.erase(row->instance.host_id);
    }
    if (has_new_hosts) ask_for_distances();
}

void SessionLookup::ask_for_distances() {
    if (hosts_.empty() || std::exchange(is_asking_, true)) return;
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
        const auto host = hosts_.find(control::id_text(member.id));
        if (host == hosts_.end() || !member.rtt_us) continue;
        std::optional<std::int64_t>& sent_us = host->second.rtt_us;
        // Round trips vary all the time, and each new one sends all instances of its host again.
        // Nothing special in a quarter; the other bound is the noise within one datacenter.
        constexpr std::int64_t kNoiseUs = 1000;
        if (sent_us && std::abs(*member.rtt_us - *sent_us) <= std::max(*sent_us / 4, kNoiseUs))
            continue;
        sent_us = member.rtt_us;
        moved_.insert(host->first);
    }
    wake_();
}

}  // namespace grapevine::api
