#include "sim/testing/service_twin.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/subnet.hpp"
#include "sim/keeper_driver.hpp"

namespace grapevine::sim {
namespace {

using control::ServiceInstance;
using service::Status;

/// A key and a signature. No simulated host forges them.
constexpr std::size_t kTwinSignatureBytes = 96;

struct TwinHost {
    service::HostDescription description;
    service::PublishedStatuses statuses;
    std::map<std::string, service::PublishedInstance> instances;
    bool is_displaced = false;  ///< It has a retirement, and another member has its addresses.
};

bool shares_addresses(const protocol::Node& node, MemberId id, const service::HostRecords& hosts) {
    const auto addresses_of = [&](MemberId each) {
        const protocol::Member* const member = node.membership().find(each);
        if (member == nullptr) return std::vector<Endpoint>();
        const control::MemberView view = member_view_of(*member, {});
        return control::is_present(view.status) ? view.addresses : std::vector<Endpoint>();
    };
    const std::vector<Endpoint> own = addresses_of(id);
    return !own.empty() && std::ranges::any_of(hosts, [&](const auto& other) {
        return other.first != id && addresses_of(other.first) == own;
    });
}

std::map<MemberId, TwinHost> hosts_in_map(const protocol::Node& node, Instant now) {
    constexpr std::size_t kAll = 1'000'000'000;
    std::map<MemberId, TwinHost> hosts;
    const auto page = node.state().list(node.moment(now), service::kPrefix, "", kAll, kAll);
    for (const protocol::StateEntry& entry : page.entries) {
        const auto name = service::parse_key(entry.key);
        if (!name || name->is_trouble() || name->kind > service::EntryKind::statuses) continue;
        TwinHost& host = hosts[name->host];
        const ByteView content =
            as_bytes(entry.value).subspan(name->is_signed() ? kTwinSignatureBytes : 0);
        if (name->kind == service::EntryKind::host) {
            host.description = service::decode_host(content).value();
        } else if (name->kind == service::EntryKind::statuses) {
            host.statuses = service::decode_statuses(content).value();
        } else {
            host.instances[name->id] = service::decode_instance(content).value();
        }
    }
    return hosts;
}

/// `shown`: what the catalogue says of that host, for what the twin cannot know.
std::vector<ServiceInstance> instances_on(const protocol::Node& node, MemberId id, TwinHost host,
                                          const ServiceInstance& shown) {
    control::HostStatus status;
    if (const protocol::Member* const member = node.membership().find(id)) {
        control::MemberView view = member_view_of(*member, {});
        status = view.status;
        host.description = {view.name, view.addresses, view.labels};
    } else if (shown.host_status && !is_present(*shown.host_status)) {
        status = shown.host_status;
    }
    const bool is_present = status && control::is_present(*status);
    const bool may_have_grace = host.statuses.is_restarting ||
                                status == control::MemberStatus::dead ||
                                (status == control::MemberStatus::left && !host.statuses.has_left);
    const bool is_in_grace = !is_present && may_have_grace && shown.is_unwatched;
    const service::HostDescription& described = host.description;
    const bool is_described = !described.addresses.empty();
    std::vector<ServiceInstance> instances;
    for (const auto& [instance_id, published] : host.instances) {
        ServiceInstance& instance = instances.emplace_back();
        instance.id = instance_id;
        instance.name = published.name;
        instance.address = is_described ? ip_to_string(described.addresses.front()) : shown.address;
        instance.port = published.port;
        instance.tags = published.tags;
        instance.metadata = published.metadata;
        instance.weight = published.weight;
        instance.status = host.statuses.status_of(published.number);
        if ((is_present ? host.is_displaced : !is_in_grace) &&
            instance.status != Status::maintenance)
            instance.status = Status::critical;
        instance.is_available = is_available(instance.status);
        instance.is_unwatched = is_in_grace;
        instance.host_id = control::id_text(id);
        instance.host = is_described ? described.name : shown.host;
        instance.host_status = status;
        instance.labels = is_described ? described.labels : shown.labels;
        instance.is_own = id == node.membership().self();
    }
    return instances;
}

std::string text_of(const std::vector<ServiceInstance>& instances) {
    std::string text;
    for (const ServiceInstance& one : instances) {
        text += fmt::format(" [{}/{} {}:{} {}, host {}]", one.host, one.id, one.address, one.port,
                            to_string(one.status), control::host_status_text(one.host_status));
    }
    return text;
}

std::string difference_in_listed_services(const service::Catalogue& catalogue) {
    std::map<std::string, std::set<std::string>> plain;
    for (const auto& [id, host] : catalogue.host_table().records()) {
        if (!host.is_listed() || host.hides_instances()) continue;
        for (const auto& row : catalogue.lists().rows_on(id)) {
            const auto& tags = row->consul ? row->consul->given.tags : row->instance.tags;
            plain[row->instance.name].insert(tags.begin(), tags.end());
        }
    }
    std::map<std::string, std::set<std::string>> kept;
    for (const control::ListedService& each : catalogue.lists().listed_services())
        kept[each.name] = {each.tags.begin(), each.tags.end()};
    return kept == plain ? "" : "the services on listed hosts differ from the plain ones";
}

std::string difference_in_owners(const service::Catalogue& catalogue) {
    std::map<Endpoint, std::set<std::string>> plain;
    for (const auto& [id, host] : catalogue.host_table().records()) {
        for (const auto& row : catalogue.lists().rows_on(id)) {
            const auto address = parse_address(row->instance.address);
            if (!address) continue;
            std::set<std::string>& services = plain[*address];
            if (row->instance.has_own_address && !host.hides_instances())
                services.insert(row->instance.name);
        }
    }
    for (const auto& [address, services] : plain) {
        if (!std::ranges::equal(catalogue.lists().owners_of(address).services, services))
            return fmt::format("the owners of {} differ", ip_to_string(address));
    }
    return {};
}

std::string difference_in_readers(const service::HostTable& table, const std::string& name) {
    const std::array marks{service::read_mark(name), service::read_mark("*")};
    service::HostTable::Turn plain;
    for (const auto& [id, host] : table.records()) {
        const auto& reads = host.statuses.reads;
        if (id == table.self() || !host.is_present() || !reads ||
            std::ranges::find_first_of(*reads, marks) == reads->end())
            continue;
        plain.place += id < table.self() ? 1 : 0;
        ++plain.count;
    }
    const service::HostTable::Turn kept = table.turn_among_readers(name);
    return kept.place == plain.place && kept.count == plain.count
               ? ""
               : fmt::format("the readers of {} differ from the plain ones", name);
}

}  // namespace

std::string difference_to_twin(const protocol::Node& node, Instant now,
                               const service::Catalogue& catalogue) {
    std::map<std::string, std::vector<ServiceInstance>> lists;
    for (auto& [id, host] : hosts_in_map(node, now)) {
        const auto& records = catalogue.host_table().records();
        if (records.contains(id) && records.at(id).hides_instances()) continue;
        host.is_displaced = id != node.membership().self() && records.contains(id) &&
                            records.at(id).retirement && shares_addresses(node, id, records);
        const std::vector<ServiceInstance> shown = catalogue.find_on(id, {});
        for (ServiceInstance& instance : instances_on(
                 node, id, std::move(host), shown.empty() ? ServiceInstance() : shown[0])) {
            lists[instance.name].push_back(std::move(instance));
        }
    }
    const std::vector<control::ServiceSummary> summaries = catalogue.list();
    if (summaries.size() != lists.size())
        return fmt::format("it has {} names, and the twin {}", summaries.size(), lists.size());
    for (const control::ServiceSummary& summary : summaries) {
        std::vector<ServiceInstance>& expected = lists[summary.name];
        std::ranges::sort(expected, {}, [](const ServiceInstance& one) {
            return std::tie(one.host, one.host_id, one.id);
        });
        std::vector<ServiceInstance> listed;
        const auto list = catalogue.find(summary.name);
        for (const auto& row : list->rows()) {
            if (row->instance.reason.empty() != row->instance.is_available)
                return fmt::format("{} has a wrong reason", row->instance.id);
            listed.emplace_back(row->instance).reason.clear();
        }
        const auto available = std::ranges::count(expected, true, &ServiceInstance::is_available);
        if (listed != expected || std::cmp_not_equal(summary.available, available))
            return fmt::format("it lists{}, and the twin{}", text_of(listed), text_of(expected));
        std::set<std::string> tags;
        for (const ServiceInstance& one : expected) tags.insert(one.tags.begin(), one.tags.end());
        if (summary.instances != expected.size() || !std::ranges::equal(summary.tags, tags))
            return fmt::format("its summary of {} is wrong", summary.name);
        if (auto wrong = difference_in_readers(catalogue.host_table(), summary.name);
            !wrong.empty())
            return wrong;
    }
    const std::string wrong = difference_in_listed_services(catalogue);
    return wrong.empty() ? difference_in_owners(catalogue) : wrong;
}

std::string difference_to_plain_status(Instant now, const service::Registry& registry,
                                       const status::Watch& watch) {
    if (!watch.is_following()) return {};
    const status::Overview quick = watch.overview(now);
    status::Overview plain = quick;
    plain.calm = {};
    plain.hosts.clear();
    const service::Catalogue& catalogue = registry.catalogue();
    for (const auto& [id, record] : catalogue.host_table().records()) {
        const auto facts = catalogue.lists().merged(catalogue.host_table().facts_of(id).value());
        status::HostView host =
            status::view_of(facts, registry.time(), registry.selector().zone_label());
        const auto listed = std::ranges::find(quick.hosts, id, &status::HostView::id);
        if (listed == quick.hosts.end() && host.presence == service::Presence::missing &&
            host.instances.empty())
            continue;  // Such a host is left out just after a start.
        // Nothing is calm on a host that is gone, and only the watch knows what is proven there.
        if (listed != quick.hosts.end() && !host.is_present()) host = *listed;
        if (listed != quick.hosts.end() && id == quick.self) host.bulletin = listed->bulletin;
        plain.hosts.push_back(std::move(host));
    }
    apply_dismissals(plain.hosts);
    const control::StatusView derived = find_problems(quick, tally_services(quick));
    const control::StatusView expected = find_problems(plain, tally_services(plain));
    if (derived.services != expected.services) return "the tallies differ from the plain ones";
    return derived == expected ? "" : "the status differs from the plain one";
}

}  // namespace grapevine::sim
