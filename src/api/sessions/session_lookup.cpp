#include "api/sessions/session_lookup.hpp"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "api/json/encode.hpp"
#include "base/text.hpp"
#include "control/choice/choice.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {
namespace {

struct LookedUp {
    control::ServiceInstance instance;
    bool is_avoided = false;
};
void add_fields(AnswerFields& to, const LookedUp& looked_up) {
    api::add_fields(to, looked_up.instance);
    to.name("LookedUpInstance");
    to.add_optional("is_avoided", looked_up.is_avoided, {"This host sends no requests there now."});
}

struct InstancesItem {
    std::string_view subscription;
    bool is_whole = false;
    std::vector<LookedUp> changed{};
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

struct FailingItem {
    std::string_view subscription;
    bool is_whole = false;
    std::vector<std::string> added{};
    std::vector<std::string> removed{};
};
void add_fields(AnswerFields& to, const FailingItem& item) {
    to.name("FailingItem", "Other instances of the service of a lookup fail their checks now.");
    to.add_constant("type", "failing");
    to.add("subscription", item.subscription);
    to.add("is_whole", item.is_whole, {"No other instances fail than `added`."});
    to.add("added", item.added, {"Each as host_id/id."});
    to.add("removed", item.removed, {"They pass again, are out for another reason, or are gone."});
}

/// What clients choose by. Not the age, which always changes.
auto compared_fields(const control::ServiceInstance& one) {
    return std::tie(one.address, one.port, one.tags, one.metadata, one.weight, one.status, one.host,
                    one.labels);
}

std::string key_of(const control::ServiceRow& row) {
    return row.instance.host_id + '/' + row.instance.id;
}

using RowsByKey = std::map<std::string, const control::ServiceRow*>;

RowsByKey by_key(const control::ServiceRows& rows) {
    RowsByKey all;
    for (const auto& row : rows) all.emplace(key_of(*row), row.get());
    return all;
}

bool has_instance(const control::ServiceList& list, const control::ServiceRow& row) {
    const auto place = [](const control::ServiceRow& each) {
        return std::tie(each.instance.host, each.instance.host_id, each.instance.id);
    };
    return std::ranges::binary_search(list.rows(), place(row), {},
                                      [&](const auto& each) { return place(*each); });
}

}  // namespace

boost::json::object instances_item_schema(Schemas& schemas) {
    return schema_of_answer<InstancesItem>(schemas);
}

boost::json::object failing_item_schema(Schemas& schemas) {
    return schema_of_answer<FailingItem>(schemas);
}

std::function<void()> waker_of_lookup(Session& session, const control::ServiceLookup& lookup) {
    return [weak = session.weak_from_this(), &lookup, wake = session.waker()] {
        const auto open = weak.lock();
        open&& lookup.obstacle() ? open->end("overlay_left") : wake();
    };
}

SessionLookup::SessionLookup(control::Control& control, std::shared_ptr<control::Services> services,
                             control::LongTasks& distance_tasks, Session& session, std::string part,
                             Wanted wanted)
    : control_(control),
      services_(std::move(services)),
      distance_tasks_(distance_tasks),
      overlay_(session.overlay()),
      part_(std::move(part)),
      wanted_(std::move(wanted)),
      wake_(session.waker()),
      change_handle_(
          services_->on_change(wanted_.name, waker_of_lookup(session, services_->lookup()))),
      asked_name_(wanted_.name),
      attachment_(attach()) {
    if (!wanted_.with_failing) return;
    failing_handle_ =
        services_->on_change(control::failing_changes(wanted_.name), [this, wake = wake_] {
            is_failing_due_ = true;
            wake();
        });
}

control::ServiceReaders::Attachment SessionLookup::attach() {
    return services_->readers().attach(
        {control::ReaderKind::session, wanted_.who, {wanted_.name}, {}, {}, {wanted_.tags}},
        [wake = wake_](const control::ListDemand&) { wake(); });
}

void SessionLookup::follow_spelling() {
    auto names = services_->lookup().names_like(control::dns_label(asked_name_));
    has_found_asked_name_ = std::ranges::count(names, asked_name_) > 0;
    std::erase_if(names, [this](const std::string& name) {
        return (has_found_asked_name_ ? name : to_lower(name)) != asked_name_;
    });
    if (names.size() != 1 || names.front() == wanted_.name) return;
    wanted_.name = names.front();
    attachment_ = attach();
    confirmed_index_ = 0;
    sent_ = avoided_ = sent_failing_ = nullptr;
    hosts_.clear();
}

void SessionLookup::read(std::string& items, std::size_t /*bytes_max*/) {
    if (!has_found_asked_name_) follow_spelling();
    const control::ServiceLookup& lookup = services_->lookup();
    is_withheld_ = true;
    if (!lookup.knows(wanted_.name) || !control_.check_view(overlay_)) return;
    const auto outlook = services_->outlook(wanted_.name);
    const std::uint64_t index = lookup.index_of(wanted_.name);
    if (std::exchange(confirmed_index_, index) != index)
        services_->readers().has_list(attachment_.number, wanted_.name, index, {});
    if (!sent_ || !moved_.empty() || index != sent_->index()) items = read_difference(*outlook);
    is_withheld_ = !sent_ || index != sent_->index();
    if (!wanted_.with_failing || is_withheld_) return;
    // This item is first. A failing instance can be in the list as a stand-in, and when it is
    // drained the client must not see it unlisted and still failing.
    if (std::exchange(is_failing_due_, false) || !sent_failing_ || index != sent_failing_->index())
        items.insert(0, read_failing());
}

std::string SessionLookup::read_failing() {
    const auto list = services_->find(wanted_.name).list;
    // Whatever their tags: an instance may have lost one since a request went there.
    const auto failing = list->part({"failing"}, [&] {
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list->rows()) {
            if (!row->is_ordinary && row->is_failing) rows.push_back(row.get());
        }
        return rows;
    });
    const auto before = std::exchange(sent_failing_, failing);
    const control::ServiceList::Difference whole{{},
                                                 before ? control::ServiceRows() : failing->rows()};
    const auto& difference = before ? failing->since(before) : whole;
    FailingItem item{part_, !before};
    RowsByKey gone = by_key(difference.gone);
    for (const auto& row : difference.come) {
        if (std::string key = key_of(*row); gone.erase(key) == 0)
            item.added.push_back(std::move(key));
    }
    for (const auto& [key, row] : gone) item.removed.push_back(key);
    if (!item.is_whole && item.added.empty() && item.removed.empty()) return {};
    return session_item(encode(item));
}

std::string SessionLookup::read_difference(const control::Outlook& outlook) {
    control::ServiceView view = services_->find(wanted_.name);
    const auto wanted = [this](const auto& row) { return is_wanted(*row); };
    if (services_->lookup().is_partial() && std::ranges::none_of(view.list->rows(), wanted))
        return {};
    const auto avoided = avoided_of(*view.list, outlook);
    view.list = as_shown(view.list, outlook);
    InstancesItem item{part_, !sent_};
    const control::ServiceList::Difference whole{
        {}, sent_ ? control::ServiceRows() : view.list->rows()};
    const auto& difference = sent_ ? view.list->since(sent_) : whole;
    count_hosts(difference);
    RowsByKey changed;
    if (avoided_) {
        // Those whose own row has changed too are corrected below.
        const auto& turned = avoided->since(avoided_);
        changed = by_key(turned.come);
        for (const auto& [key, row] : by_key(turned.gone)) {
            if (changed.erase(key) == 0) changed.emplace(key, row);
        }
    }
    RowsByKey gone = by_key(difference.gone);
    std::erase_if(gone, [&](const auto& entry) { return !is_wanted(*entry.second); });
    for (const auto& row : difference.come) {
        if (!is_wanted(*row)) continue;
        std::string key = key_of(*row);
        const auto old = gone.extract(key);
        const bool is_same =
            old && compared_fields(old.mapped()->instance) == compared_fields(row->instance);
        if (!is_same || changed.contains(key)) changed[std::move(key)] = row.get();
    }
    for (const auto& [key, row] : gone) {
        changed.erase(key);
        item.removed.push_back(key);
    }
    if (const auto moved = std::exchange(moved_, {}); !moved.empty()) {
        for (const auto& row : view.list->rows()) {
            if (moved.contains(row->instance.host_id) && is_wanted(*row))
                changed[key_of(*row)] = row.get();
        }
    }
    for (const auto& [key, row] : changed) {
        const control::ServiceInstance& one = row->instance;
        item.changed.emplace_back(LookedUp{row->at(view.now), has_instance(*avoided, *row)})
            .instance.rtt_us = one.is_own ? 0 : hosts_.at(one.host_id).rtt_us;
    }
    sent_ = view.list;
    avoided_ = avoided;
    if (!item.is_whole && item.changed.empty() && item.removed.empty()) return {};
    return session_item(encode(item));
}

std::shared_ptr<const control::ServiceList> SessionLookup::avoided_of(
    const control::ServiceList& list, const control::Outlook& outlook) const {
    return list.part(part_key("avoided"), [&] {
        const control::Choice choice = choose(list, outlook);
        const auto& rows = choice.rows();
        std::vector<const control::ServiceRow*> avoided;
        for (std::size_t row = 0; row < rows.size(); ++row) {
            if (rows[row]->instance.is_available && !is_used(choice.pick(row)))
                avoided.push_back(rows[row]);
        }
        return avoided;
    });
}

std::shared_ptr<const control::ServiceList> SessionLookup::as_shown(
    const std::shared_ptr<const control::ServiceList>& list,
    const control::Outlook& outlook) const {
    if (!list->has_fallbacks()) return list;
    return list->part(part_key("shown"), [&] {
        const control::Choice choice = choose(*list, outlook);
        std::vector<const control::ServiceRow*> shown = choice.rows();
        for (std::size_t row = 0; row < shown.size(); ++row) shown[row] = choice.shown(row);
        return shown;
    });
}

control::Choice SessionLookup::choose(const control::ServiceList& list,
                                      const control::Outlook& outlook) const {
    std::vector<const control::ServiceRow*> rows;
    for (const auto& row : list.rows()) {
        if (has_tags(*row)) rows.push_back(row.get());
    }
    return {outlook, outlook.policy, std::move(rows)};
}

std::vector<std::string> SessionLookup::part_key(const char* purpose) const {
    std::vector<std::string> key = wanted_.tags;
    key.emplace_back(purpose);
    return key;
}

bool SessionLookup::has_tags(const control::ServiceRow& row) const {
    return std::ranges::all_of(wanted_.tags, [&](const auto& tag) {
        return std::ranges::count(row.instance.tags, tag) > 0;
    });
}

bool SessionLookup::is_wanted(const control::ServiceRow& row) const {
    return row.instance.is_available && has_tags(row);
}

void SessionLookup::count_hosts(const control::ServiceList::Difference& difference) {
    const std::size_t known = hosts_.size();
    for (const auto& row : difference.come) {
        if (is_wanted(*row) && !row->instance.is_own) ++hosts_[row->instance.host_id].instances;
    }
    const bool has_new_hosts = hosts_.size() > known;
    for (const auto& row : difference.gone) {
        if (!is_wanted(*row) || row->instance.is_own) continue;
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
    const bool has_task = !shifted_.empty();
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
        shifted_.insert(host->first);
    }
    if (has_task || shifted_.empty()) return;
    using Progress = control::LongTasks::Progress;
    distance_tasks_.queue(
        [weak = weak_from_this()]() -> Outcome<Progress> {
            const auto self = weak.lock();
            return self ? self->send_distances() : Progress::done;
        },
        [](const Outcome<void>& /*fails only when the daemon ends*/) {});
}

control::LongTasks::Progress SessionLookup::send_distances() {
    constexpr std::size_t kInstancesPerStep = 128;  // One to three milliseconds of encoding.
    for (std::size_t count = 0; count < kInstancesPerStep && !shifted_.empty();) {
        auto id = shifted_.extract(shifted_.begin());
        const auto host = hosts_.find(id.value());
        if (host == hosts_.end()) continue;
        count += host->second.instances;
        moved_.insert(std::move(id));
    }
    using enum control::LongTasks::Progress;
    const auto progress = shifted_.empty() ? done : more;
    wake_();
    return progress;
}

}  // namespace grapevine::api
