// /v1/catalog, /v1/health and /v1/status: what all hosts have.

#include <algorithm>
#include <map>
#include <set>

#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api::consul {
namespace {

using control::ServiceHost;
using control::ServiceInstance;
using control::ServiceRow;

/// Whether it is listed, and has the labels that `node-meta=KEY:VALUE` asks for.
bool is_wanted(const ServiceHost& host, const std::vector<std::string>& node_meta) {
    return host.is_listed() && std::ranges::all_of(node_meta, [&](const std::string& wanted) {
               const std::size_t colon = wanted.find(':');
               const std::pair label(wanted.substr(0, colon),
                                     colon == std::string::npos ? "" : wanted.substr(colon + 1));
               return std::ranges::count(host.labels, label) > 0;
           });
}

std::optional<Documents> documents_of(const Call& call, std::optional<ServiceHost> host) {
    if (!host || !call.datacenters.has(*host) || !is_wanted(*host, call.query.values("node-meta")))
        return std::nullopt;
    return Documents{*host, call.datacenters.of(*host), call.index};
}

void visit_hosts(const Call& call, const std::function<void(const Documents&)>& visit) {
    for (ServiceHost& host : call.lookup().hosts()) {
        if (const auto documents = documents_of(call, std::move(host))) visit(*documents);
    }
}

/// The entries of an answer that pass its filter, by the name of their host or by its distance.
class Entries {
public:
    explicit Entries(const Call& call) : call_(call) {}

    void add(const ServiceHost& host, json::value entry) {
        if (!call_.query.filter.keeps(entry)) return;
        OfHost& of_host = by_name_[host.name];
        of_host.id = host.id;
        of_host.entries.push_back(std::move(entry));
    }

    Attempt<void> reply() {
        const std::string near = call_.query.value("near");
        if (near.empty()) {
            call_.reply.document(sorted(by_name_, {}));
            return {};
        }
        if (near != "_agent" && near != GV_TRY(call_.own_host()).name) {
            return unsupported("near= with another host",
                               "a daemon sorts by its own round trips; use near=_agent");
        }
        call_.control.on(call_.overlay, control::kListMembers,
                         [reply = call_.reply,
                          by_name = std::move(by_name_)](const Outcome<Members>& members) mutable {
                             if (!members) return reply.refuse(members.error());
                             reply.document(sorted(by_name, *members));
                         });
        return {};
    }

private:
    struct OfHost {
        std::string id;
        json::array entries;
    };
    using Members = std::vector<control::MemberView>;

    /// Hosts without a known distance come last.
    static json::array sorted(std::map<std::string, OfHost>& by_name, const Members& members) {
        std::map<std::string, std::optional<std::int64_t>> rtt_us;
        for (const auto& member : members)
            rtt_us[control::id_text(member.id)] = member.is_self ? -1 : member.rtt_us;
        std::multimap<std::int64_t, OfHost*> by_distance;
        for (auto& [name, host] : by_name)
            by_distance.emplace(rtt_us[host.id].value_or(INT64_MAX), &host);
        json::array all;
        for (const auto& [distance, host] : by_distance) {
            for (json::value& entry : host->entries) all.push_back(std::move(entry));
        }
        return all;
    }

    const Call& call_;
    std::map<std::string, OfHost> by_name_;
};

// -- One service --

using Describe = json::object (Documents::*)(const ServiceInstance&) const;

template <Describe Form>
json::value sample_of() {
    return (Documents::sample().*Form)({});
}

/// Consul compares tags without case.
bool has_tags(const ServiceInstance& instance, const std::vector<std::string>& wanted) {
    return std::ranges::all_of(wanted, [&](const std::string& tag) {
        return std::ranges::count(instance.tags, to_lower(tag), to_lower) > 0;
    });
}

/// The rows that the query asks for, by the name of their host.
std::vector<const ServiceRow*> wanted_rows(
    const Call& call, const control::ServiceList& list,
    const std::function<json::object(const ServiceRow&)>& entry_of) {
    const std::vector<std::string> tags = call.query.values("tag");
    const std::vector<std::string> node_meta = call.query.values("node-meta");
    const bool has_filter = !call.query.value("filter").empty();
    std::vector<const ServiceRow*> rows;
    for (const auto& row : list.rows()) {
        if (!row->host || !is_wanted(*row->host, node_meta) || !has_tags(row->instance, tags))
            continue;
        // An external instance is listed under any one of the hosts that check it.
        if (!call.datacenters.has(*row->host) && !row->instance.is_external) continue;
        if (!has_filter || call.query.filter.keeps(entry_of(*row))) rows.push_back(row.get());
    }
    return rows;
}

/// Those who ask for passing instances will send requests there. A datacenter replaces the policy.
std::vector<const ServiceRow*> chosen_rows(const Call& call, const control::Outlook& outlook,
                                           std::vector<const ServiceRow*> rows) {
    std::erase_if(rows, [](const ServiceRow* row) {
        return row->instance.status == control::ServiceStatus::warning;
    });
    const Datacenters& datacenters = call.datacenters;
    control::Policy policy = outlook.policy;
    const bool is_by_tags = std::ranges::count(policy.order, control::Policy::Tier::By::tag,
                                               &control::Policy::Tier::by) > 0;
    if (!datacenters.asked.empty() && !is_by_tags) {
        const bool is_zone = std::ranges::count(call.lookup().zones(), datacenters.asked) > 0;
        policy = control::Policy::of_zone(is_zone ? datacenters.asked : "");
    }
    return control::Choice(outlook, policy, std::move(rows)).used();
}

Attempt<void> list_instances(const Call& call, Describe form) {
    const bool must_pass = form == &Documents::health_entry && GV_TRY(call.query.truth("passing"));
    const auto outlook = must_pass ? call.services->outlook(call.query.argument) : nullptr;
    const control::ServiceView view = call.services->find(call.query.argument);
    const auto entry_of = [&](const ServiceRow& row) {
        return (Documents{*row.host, call.datacenters.of(*row.host), row.index}.*
                form)(row.instance);
    };
    const auto rows = [&] {
        std::vector<const ServiceRow*> wanted = wanted_rows(call, *view.list, entry_of);
        return outlook ? chosen_rows(call, *outlook, std::move(wanted)) : wanted;
    };
    if (!call.query.value("near").empty()) {
        Entries entries(call);
        for (const ServiceRow* row : rows()) entries.add(*row->host, entry_of(*row));
        return entries.reply();
    }
    const auto kept_as = form == &Documents::health_entry    ? ServiceRow::Form::consul_health
                         : form == &Documents::service_check ? ServiceRow::Form::consul_check
                                                             : ServiceRow::Form::consul_catalog;
    call.reply.shared(view.list->answer(view.now, call.query.subject(), [&] {
        std::vector<const std::string*> texts;
        std::size_t size = 2;
        for (const ServiceRow* row : rows()) {
            texts.push_back(&row->text(kept_as, [&] { return text_of(entry_of(*row)); }));
            size += texts.back()->size() + 1;
        }
        std::string body;
        body.reserve(size);
        for (const std::string* text : texts) (body += body.empty() ? '[' : ',') += *text;
        body += body.empty() ? "[]" : "]";
        return body;
    }));
    return {};
}

template <Describe Form>
constexpr Route instances_route(std::string_view path) {
    return {"GET", path, [](const Call& call) { return list_instances(call, Form); },
            Follows::service, sample_of<Form>};
}

// -- All services and hosts --

Attempt<void> list_services(const Call& call) {
    const bool has_filter = call.query.has("filter");
    std::map<std::string, std::set<std::string>> tags;
    const std::vector<std::string> node_meta = call.query.values("node-meta");
    for (const ServiceHost& host : call.lookup().hosts()) {
        if (!is_wanted(host, node_meta)) continue;
        const Documents documents{host, call.datacenters.of(host), call.index};
        for (const ServiceInstance& instance : call.lookup().find_on(host.id)) {
            if (!call.datacenters.has(host) && !instance.is_external) continue;
            if (has_filter && !call.query.filter.keeps(documents.catalog_entry(instance))) continue;
            tags[instance.name].insert(instance.tags.begin(), instance.tags.end());
        }
    }
    json::object services;
    for (const auto& [name, own] : tags) services[name] = json::array(own.begin(), own.end());
    call.reply.document(std::move(services));
    return {};
}

Attempt<void> list_nodes(const Call& call) {
    Entries entries(call);
    visit_hosts(call,
                [&](const Documents& documents) { entries.add(documents.host, documents.node()); });
    return entries.reply();
}

/// Null for an unknown one, as in Consul.
Attempt<void> show_node(const Call& call) {
    json::value answer;
    if (const auto documents = documents_of(call, call.lookup().host_named(call.query.argument))) {
        json::object& object = answer.emplace_object();
        object["Node"] = documents->node();
        json::object& services = object["Services"].emplace_object();
        for (const ServiceInstance& instance : call.lookup().find_on(documents->host.id)) {
            json::value service = documents->service(instance);
            if (call.query.filter.keeps(service)) services[instance.id] = std::move(service);
        }
    }
    call.reply.document(answer);
    return {};
}

void add_checks(const Call& call, const Documents& documents, std::string_view state,
                Entries& entries) {
    const auto add = [&](json::object check) {
        if (state == "any" || check["Status"].get_string() == state)
            entries.add(documents.host, std::move(check));
    };
    add(documents.host_check());
    for (const ServiceInstance& instance : call.lookup().find_on(documents.host.id))
        add(documents.service_check(instance));
}

Attempt<void> list_node_checks(const Call& call) {
    Entries entries(call);
    const auto documents = documents_of(call, call.lookup().host_named(call.query.argument));
    if (documents) add_checks(call, *documents, "any", entries);
    return entries.reply();
}

Attempt<void> list_state_checks(const Call& call) {
    constexpr std::string_view kStates[] = {"any", "passing", "warning", "critical"};
    const std::string& state = call.query.argument;
    GV_TRY_VOID(check_choice("state", state, kStates));
    Entries entries(call);
    visit_hosts(call,
                [&](const Documents& documents) { add_checks(call, documents, state, entries); });
    return entries.reply();
}

Attempt<void> list_datacenters(const Call& call) {
    // As in Consul, the own one comes first.
    const std::string own = call.datacenters.of(GV_TRY(call.own_host()));
    json::array names(1, json::value(own));
    for (const std::string& zone : call.lookup().zones()) {
        if (!call.datacenters.zone_label.empty() && zone != own) names.emplace_back(zone);
    }
    call.reply.document(std::move(names));
    return {};
}

/// There is no leader. Clients ask for it to see that the daemon works, so each names itself.
Attempt<void> show_leader(const Call& call) {
    call.reply.document(json::value(to_string(endpoint_of(GV_TRY(call.own_host())))));
    return {};
}

Attempt<void> list_peers(const Call& call) {
    const json::value own(to_string(endpoint_of(GV_TRY(call.own_host()))));
    call.reply.document(json::array(1, own));
    return {};
}

constexpr Route kCatalogRoutes[] = {
    instances_route<&Documents::health_entry>("health/service/"),
    instances_route<&Documents::service_check>("health/checks/"),
    instances_route<&Documents::catalog_entry>("catalog/service/"),
    {"GET", "health/node/", list_node_checks, Follows::all, sample_of<&Documents::service_check>},
    {"GET", "health/state/", list_state_checks, Follows::all, sample_of<&Documents::service_check>},
    {"GET", "catalog/services", list_services, Follows::registrations,
     sample_of<&Documents::catalog_entry>},
    {"GET", "catalog/nodes", list_nodes, Follows::hosts,
     [] { return json::value(Documents::sample().node()); }},
    {"GET", "catalog/node/", show_node, Follows::registrations, sample_of<&Documents::service>},
    {"GET", "catalog/datacenters", list_datacenters},
    {"GET", "status/leader", show_leader},
    {"GET", "status/peers", list_peers},
};

}  // namespace

std::span<const Route> catalog_routes() {
    return kCatalogRoutes;
}

}  // namespace grapevine::api::consul
