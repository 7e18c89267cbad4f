#include "service/service_lists.hpp"

#include <algorithm>

#include "base/endpoint.hpp"
#include "base/subnet.hpp"
#include "control/choice/choice.hpp"

namespace grapevine::service {

namespace {

std::string_view reason_of_host(control::HostStatus status) {
    if (!status) return "its host is not known here";
    return status == control::MemberStatus::left ? "its host has left the overlay"
                                                 : "its host is dead";
}

std::string_view reason_of(Status status) {
    switch (status) {
        case Status::passing:
        case Status::warning:
            return {};
        case Status::critical:
            return "its checks fail";
        case Status::starting:
            return "its checks have no result yet";
        case Status::flapping:
            return "it changed too often, and must work for a while first";
        case Status::maintenance:
            return "it is drained, or it is stopping";
    }
    return {};
}

/// Clients of Consul go by the checks of the instance and of its host, so all of these must pass.
control::ServiceRow stand_in_for(control::ServiceRow row, const HostRecord& record,
                                 Status reported) {
    const auto let_pass = [](std::vector<control::ListedCheck>& checks) {
        for (control::ListedCheck& check : checks) {
            if (!is_available(check.status)) check.status = Status::passing;
        }
    };
    control::ServiceInstance& instance = row.instance;
    instance.is_available = true;
    instance.status = reported;
    instance.is_unwatched = !record.is_present();
    auto host = row.host ? *row.host
                         : control::ServiceHost{.id = instance.host_id,
                                                .name = instance.host,
                                                .addresses = record.visible.addresses(),
                                                .labels = instance.labels};
    host.is_up = true;
    let_pass(host.checks);
    row.host = std::make_shared<const control::ServiceHost>(std::move(host));
    if (!row.consul) return row;
    control::ConsulListing listing = *row.consul;
    let_pass(listing.checks);
    row.consul = std::make_shared<const control::ConsulListing>(std::move(listing));
    return row;
}

}  // namespace

ServiceLists::ServiceLists(WallTime started, const HostTable& table)
    : table_(table),
      index_(static_cast<std::uint64_t>(std::max<std::int64_t>(started.unix_ms, 1)) * 1000),
      dropped_index_(index_) {}

bool ServiceLists::renew(const std::string& name) {
    Name& entry = names_[name];
    if (entry.index == 0) labels_.emplace(control::dns_label(name), name);
    entry.index = ++index_;
    entry.list.reset();
    return !std::exchange(entry.is_woken, true);
}

void ServiceLists::note_woken(const std::string& name) {
    const auto found = names_.find(name);
    found->second.is_woken = false;
    if (!found->second.instances.empty()) return;
    dropped_index_ = std::max(dropped_index_, found->second.index);
    labels_.erase({control::dns_label(name), name});
    names_.erase(found);
}

void ServiceLists::add(const std::string& name, InstancePlace place, InstanceRecord& instance) {
    auto& [key, entry] = *names_.find(name);
    entry.instances[place] = &instance;
    instance.name = &key;
    if (!instance.external.empty()) entry.checkers.emplace(instance.external, place);
    if (entry.order.empty()) return;
    const Slot slot{&table_.records().at(place.first), place, &instance};
    entry.order.insert(std::ranges::lower_bound(entry.order, slot.key(), {}, &Slot::key), slot);
}

void ServiceLists::remove(InstancePlace place, InstanceRecord& instance) {
    uncount(instance);
    Name& entry = names_.at(*instance.name);
    entry.instances.erase(place);
    entry.checkers.erase({instance.external, place});
    std::erase_if(entry.order, [&](const Slot& slot) { return slot.instance == &instance; });
}

void ServiceLists::drop_order(const HostRecord& host) {
    for (const auto& [id, instance] : host.instances) names_.at(*instance.name).order.clear();
}

void ServiceLists::count(const HostRecord& host, InstanceRecord& instance) {
    const bool is_listed = !instance.is_hidden && !host.hides_instances();
    count_as({.is_listed = is_listed,
              .is_available = is_listed && is_available(instance.standing.status),
              .is_on_listed_host = is_listed && host.is_listed()},
             instance);
}

void ServiceLists::count_as(Counted next, InstanceRecord& instance) {
    const Counted before = std::exchange(instance.counted, next);
    if (before == next) return;
    Name& entry = names_.at(*instance.name);
    entry.available = entry.available + (next.is_available ? 1 : 0) - (before.is_available ? 1 : 0);
    if (before.is_listed == next.is_listed && before.is_on_listed_host == next.is_on_listed_host)
        return;
    const PublishedInstance published = decode_instance(instance.held.content).value();
    const auto& given_tags = published.consul ? published.consul->given.tags : published.tags;
    if (next.is_on_listed_host) entry.on_listed_hosts.add(given_tags);
    if (before.is_on_listed_host) entry.on_listed_hosts.remove(given_tags);
    if (next.is_listed) entry.listed.add(published.tags);
    if (before.is_listed) entry.listed.remove(published.tags);
    const auto address = parse_address(published.address);
    if (!address) return;
    if (next.is_listed) own_addresses_.emplace(address->ip, *instance.name);
    if (before.is_listed) own_addresses_.erase(own_addresses_.find({address->ip, *instance.name}));
}

// Without a new index. A suspicion shows in the next answer, but is not worth waking readers.
void ServiceLists::drop_rows(const HostRecord& host) {
    host.shown.reset();
    for (const auto& [id, instance] : host.instances) drop_row(instance);
}

void ServiceLists::drop_row(const InstanceRecord& instance) {
    instance.row.reset();
    names_.at(*instance.name).list.reset();
}

void ServiceLists::drop_unread_lists() {
    for (auto& [name, entry] : names_) {
        // A session holds the list that it sent last.
        if (std::exchange(entry.is_read, false) || entry.list.use_count() > 1) continue;
        entry.list.reset();
        // Only the instances of a list that was read have rows.
        if (std::exchange(entry.order, {}).capacity() == 0) continue;
        for (const auto& [key, instance] : entry.instances) instance->row.reset();
    }
}

std::vector<control::ServiceSummary> ServiceLists::list() const {
    std::vector<control::ServiceSummary> list;
    for (const auto& [name, entry] : names_) {
        if (entry.listed.instances() == 0) continue;
        list.push_back(
            {name, entry.index, entry.listed.instances(), entry.available, entry.listed.tags()});
        std::ranges::sort(list.back().tags);
    }
    return list;
}

std::vector<control::ListedService> ServiceLists::listed_services() const {
    std::vector<control::ListedService> all;
    for (const auto& [name, entry] : names_) {
        if (entry.on_listed_hosts.instances() > 0)
            all.push_back({name, entry.on_listed_hosts.tags()});
    }
    return all;
}

std::set<MemberId> ServiceLists::hosts_changed_since(std::uint64_t index) const {
    std::set<MemberId> hosts;
    if (index == index_) return hosts;
    for (const auto& [name, entry] : names_) {
        if (entry.index <= index) continue;
        for (const auto& [place, instance] : entry.instances) {
            if (instance->index > index) hosts.insert(place.first);
        }
    }
    return hosts;
}

control::AddressOwners ServiceLists::owners_of(const Endpoint& address) const {
    control::AddressOwners owners;
    for (const MemberId id : table_.hosts_at({address})) {
        const auto host = table_.host(id);
        if (host && host->is_listed()) owners.hosts.push_back(host->name);
    }
    for (auto each = own_addresses_.lower_bound({address.ip, ""});
         each != own_addresses_.end() && each->first == address.ip;
         each = own_addresses_.upper_bound(*each))
        owners.services.emplace_back(each->second);
    return owners;
}

std::shared_ptr<const control::ServiceList> ServiceLists::find(const std::string& name) const {
    const auto found = names_.find(name);
    if (found == names_.end())
        return std::make_shared<control::ServiceList>(name, dropped_index_, control::ServiceRows());
    const Name& entry = found->second;
    entry.is_read = true;
    if (entry.list) return entry.list;
    if (entry.order.empty()) {
        entry.order.reserve(entry.instances.size());
        for (const auto& [place, instance] : entry.instances)
            entry.order.push_back({&table_.records().at(place.first), place, instance});
        std::ranges::sort(entry.order, {}, &Slot::key);
    }
    control::ServiceRows rows;
    rows.reserve(entry.order.size());
    for (const auto& [host, place, instance] : entry.order) {
        if (!instance->counted.is_listed) continue;
        if (!instance->row) instance->row = row_of(place.first, place.second, *instance);
        rows.push_back(instance->row);
    }
    entry.list = std::make_shared<control::ServiceList>(name, entry.index, std::move(rows));
    return entry.list;
}

std::uint64_t ServiceLists::index_of(const std::string& name) const {
    const auto found = names_.find(name);
    return found == names_.end() ? dropped_index_ : found->second.index;
}

std::vector<std::string> ServiceLists::names_like(const std::string& label) const {
    std::vector<std::string> names;
    for (auto each = labels_.lower_bound({label, ""});
         each != labels_.end() && each->first == label; ++each) {
        names.push_back(each->second);
    }
    return names;
}

void ServiceLists::visit(Instant now,
                         const std::function<void(const control::ServiceInstance&)>& visit) const {
    for (const auto& [host_id, host] : table_.records()) {
        for (const auto& [id, instance] : host.instances) {
            if (!instance.is_hidden) visit(view_of(host_id, host, id, instance, now));
        }
    }
}

std::vector<control::ServiceInstance> ServiceLists::find_on(MemberId id, Instant now) const {
    std::vector<control::ServiceInstance> all;
    for (const auto& row : rows_on(id)) all.push_back(row->at(now));
    return all;
}

control::ServiceRows ServiceLists::rows_on(MemberId id) const {
    control::ServiceRows rows;
    const auto found = table_.records().find(id);
    if (found == table_.records().end()) return rows;
    const HostRecord& host = found->second;
    const bool was_shown = host.shown != nullptr;
    for (const auto& [instance_id, instance] : host.instances) {
        if (!instance.is_hidden) rows.push_back(row_of(id, instance_id, instance));
    }
    // A reader of all hosts must not leave a copy of each behind.
    if (!was_shown) host.shown.reset();
    return rows;
}

control::ServiceInstance ServiceLists::view_of(MemberId host_id, const HostRecord& host,
                                               std::string_view id, const InstanceRecord& instance,
                                               Instant now) const {
    const HostDescription& description = host.visible.description;
    control::ServiceInstance view;
    auto published = decode_instance(instance.held.content).value();
    view.id = id;
    view.name = std::move(published.name);
    view.has_own_address = !published.address.empty();
    view.address = std::move(published.address);
    if (!view.has_own_address && !description.addresses.empty())
        view.address = ip_to_string(host.visible.addresses().front());
    view.port = published.port;
    view.tags = std::move(published.tags);
    view.metadata = std::move(published.metadata);
    view.weight = published.weight;
    view.policy = std::move(published.policy);
    view.is_external = published.is_external;
    view.status = instance.standing.status;
    view.status_age_ms =
        std::max<std::int64_t>((now - instance.standing.since) / std::chrono::milliseconds(1), 0);
    view.is_available = is_available(view.status);
    view.is_unwatched = host.visible.is_up && host.visible.status != control::MemberStatus::alive;
    view.reason = host.visible.is_up ? reason_of(view.status) : reason_of_host(host.status);
    view.host_id = control::id_text(host_id);
    view.host = description.name;
    view.host_status = host.status;
    view.labels = description.labels;
    view.is_own = host_id == table_.self();
    return view;
}

std::vector<InstancePlace> ServiceLists::checkers_of(const InstanceRecord& external) const {
    const auto& all = names_.at(*external.name).checkers;
    std::vector<InstancePlace> checkers;
    for (auto each = all.lower_bound({external.external, {MemberId(0), ""}});
         each != all.end() && each->first == external.external; ++each)
        checkers.push_back(each->second);
    return checkers;
}

Status ServiceLists::vote_of(const std::vector<InstancePlace>& checkers) const {
    std::map<Status, std::size_t> votes;
    for (const auto& [host_id, id] : checkers) {
        const HostRecord& host = table_.records().at(host_id);
        if (host.visible.is_up)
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

std::set<std::string> ServiceLists::zones_checking(MemberId host, const std::string& id,
                                                   std::string_view zone_label) const {
    std::set<std::string> zones;
    for (const InstancePlace& place : checkers_of(table_.records().at(host).instances.at(id)))
        zones.emplace(control::zone_of(table_.records().at(place.first).visible.description.labels,
                                       zone_label));
    return zones;
}

std::shared_ptr<const control::ServiceRow> ServiceLists::row_of(
    MemberId host_id, std::string_view id, const InstanceRecord& instance) const {
    if (instance.row) return instance.row;
    const HostRecord& host = table_.records().at(host_id);
    const Instant since = instance.standing.since;
    control::ServiceRow row{.host_id = host_id,
                            .instance = view_of(host_id, host, id, instance, since),
                            .host = table_.shown(host_id, host),
                            .since = since,
                            .index = instance.index};
    if (instance.is_consul)
        row.consul = std::make_shared<const control::ConsulListing>(host.listing_of(id, instance));
    if (instance.fallback != control::Fallback::none) {
        row.stand_in = std::make_shared<const control::ServiceRow>(
            stand_in_for(row, host, host.statuses.status_of(instance.number)));
        row.fallback = instance.fallback;
    }
    row.is_unconfirmed = instance.is_unconfirmed;
    row.is_failing = instance.is_failing;
    const control::ServiceInstance& one = row.instance;
    row.is_ordinary = one.status == Status::passing && !row.is_unconfirmed && one.policy.empty() &&
                      !one.is_external && !one.is_own &&
                      host.status == control::MemberStatus::alive;
    return std::make_shared<const control::ServiceRow>(std::move(row));
}

HostFacts ServiceLists::merged(HostFacts facts) const {
    const HostRecord& host = table_.records().at(facts.id);
    if (std::ranges::none_of(facts.instances, &InstanceFacts::is_external)) return facts;
    std::erase_if(facts.instances,
                  [&](const InstanceFacts& each) { return host.instances.at(each.id).is_hidden; });
    for (InstanceFacts& each : facts.instances) {
        const InstanceRecord& instance = host.instances.at(each.id);
        if (instance.external.empty()) continue;
        each.status = instance.standing.status;
        each.note.reset();
        for (const auto& [checker, id] : checkers_of(instance)) {
            const auto note = table_.records().at(checker).note_of(id);
            if (note && note->status == each.status && !is_available(each.status) && !each.note)
                each.note = note;
        }
    }
    return facts;
}

}  // namespace grapevine::service
