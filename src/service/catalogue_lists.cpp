// The lists that readers get from the catalogue. See catalogue.hpp.

#include <algorithm>
#include <utility>

#include "base/endpoint.hpp"
#include "service/catalogue.hpp"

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

}  // namespace

std::uint64_t Catalogue::index_of(const std::string& name) const {
    const auto found = names_.find(name);
    return found == names_.end() ? dropped_index_ : found->second.index;
}

std::vector<std::string> Catalogue::names_like(const std::string& label) const {
    std::vector<std::string> names;
    for (auto each = labels_.lower_bound({label, ""});
         each != labels_.end() && each->first == label; ++each) {
        names.push_back(each->second);
    }
    return names;
}

control::ServiceInstance Catalogue::view_of(MemberId host_id, const Host& host, std::string_view id,
                                            const Instance& instance, Instant now) const {
    const HostDescription& description = host.face.description;
    control::ServiceInstance view;
    auto published = decode_instance(instance.held.content).value();
    view.id = id;
    view.name = std::move(published.name);
    view.has_own_address = !published.address.empty();
    view.address = std::move(published.address);
    if (!view.has_own_address && !description.addresses.empty())
        view.address = ip_to_string(description.addresses.front());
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
    view.is_unwatched = host.face.is_up && host.face.status != control::MemberStatus::alive;
    view.reason = host.face.is_up ? reason_of(view.status) : reason_of_host(host.status);
    view.host_id = control::id_text(host_id);
    view.host = description.name;
    view.host_status = host.status;
    view.labels = description.labels;
    view.is_own = host_id == self_;
    return view;
}

control::ConsulListing Catalogue::listing_of(const Host& host, std::string_view id,
                                             const Instance& instance) {
    control::ConsulListing listing = decode_instance(instance.held.content).value().consul.value();
    std::vector<Status> statuses = host.statuses.checks_of(instance.number);
    // The instance and the statuses of its host may be of different times for a moment.
    const bool is_reported = instance.number < host.statuses.next_number && statuses.empty();
    if (statuses.size() != listing.checks.size())
        statuses.assign(listing.checks.size(), is_reported ? Status::passing : Status::starting);
    const auto note = note_of(host, id);
    const bool is_drained = note && note->kind == NoteKind::drained;
    if (is_drained) listing.drain = note->text;
    // The note has the output of the first one with the status of the instance.
    std::string output = note && !is_drained ? note->text : "";
    for (std::size_t index = 0; index < statuses.size(); ++index) {
        listing.checks[index].status = statuses[index];
        if (note && statuses[index] == note->status)
            listing.checks[index].output = std::exchange(output, {});
    }
    return listing;
}

std::shared_ptr<const control::ServiceRow> Catalogue::row_of(MemberId host_id, std::string_view id,
                                                             const Instance& instance) const {
    if (instance.row) return instance.row;
    const Host& host = hosts_.at(host_id);
    const Instant since = instance.standing.since;
    control::ServiceRow row{.instance = view_of(host_id, host, id, instance, since),
                            .host = shown(host_id, host),
                            .since = since,
                            .index = instance.index};
    if (instance.is_consul)
        row.consul = std::make_shared<const control::ConsulListing>(listing_of(host, id, instance));
    return std::make_shared<const control::ServiceRow>(std::move(row));
}

control::ServiceRows Catalogue::rows_on(MemberId id) const {
    control::ServiceRows rows;
    const auto found = hosts_.find(id);
    if (found == hosts_.end()) return rows;
    for (const auto& [instance_id, instance] : found->second.instances) {
        if (!instance.is_hidden) rows.push_back(row_of(id, instance_id, instance));
    }
    return rows;
}

void Catalogue::visit(Instant now,
                      const std::function<void(const control::ServiceInstance&)>& visit) const {
    for (const auto& [host_id, host] : hosts_) {
        for (const auto& [id, instance] : host.instances) {
            if (!instance.is_hidden) visit(view_of(host_id, host, id, instance, now));
        }
    }
}

std::vector<control::ServiceInstance> Catalogue::find_on(MemberId id, Instant now) const {
    std::vector<control::ServiceInstance> all;
    for (const auto& row : rows_on(id)) all.push_back(row->at(now));
    return all;
}

std::vector<control::ServiceSummary> Catalogue::list() const {
    std::vector<control::ServiceSummary> list;
    for (const auto& [name, entry] : names_) {
        if (entry.instances.empty()) continue;
        control::ServiceSummary summary{name, entry.index, 0, 0, {}};
        std::set<std::string> tags;
        for (const auto& [key, instance] : entry.instances) {
            if (instance->is_hidden) continue;
            ++summary.instances;
            if (is_available(instance->standing.status)) ++summary.available;
            const auto published = decode_instance(instance->held.content).value();
            tags.insert(published.tags.begin(), published.tags.end());
        }
        summary.tags.assign(tags.begin(), tags.end());
        list.push_back(std::move(summary));
    }
    return list;
}

std::shared_ptr<const control::ServiceList> Catalogue::find(const std::string& name) const {
    const auto found = names_.find(name);
    if (found == names_.end())
        return std::make_shared<control::ServiceList>(name, dropped_index_, control::ServiceRows());
    const Name& entry = found->second;
    entry.is_read = true;
    if (entry.list) return entry.list;
    // The instances are in the order of their hosts' ids, so only the hosts must be sorted.
    std::vector<std::pair<std::string_view, MemberId>> order;
    for (const auto& [key, instance] : entry.instances) {
        if (order.empty() || order.back().second != key.first)
            order.emplace_back(hosts_.at(key.first).face.description.name, key.first);
    }
    std::ranges::sort(order);
    control::ServiceRows rows;
    rows.reserve(entry.instances.size());
    for (const auto& [host_name, host_id] : order) {
        for (auto each = entry.instances.lower_bound({host_id, ""});
             each != entry.instances.end() && each->first.first == host_id; ++each) {
            const Instance& instance = *each->second;
            if (instance.is_hidden) continue;
            instance.row = row_of(host_id, each->first.second, instance);
            rows.push_back(instance.row);
        }
    }
    entry.list = std::make_shared<control::ServiceList>(name, entry.index, std::move(rows));
    return entry.list;
}

void Catalogue::drop_unread_lists() {
    for (auto& [name, entry] : names_) {
        // A session holds the list that it sent last.
        if (std::exchange(entry.is_read, false) || entry.list.use_count() > 1) continue;
        entry.list.reset();
        for (const auto& [key, instance] : entry.instances) instance->row.reset();
    }
}

}  // namespace grapevine::service
