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
        const bool is_us = near == "_agent" || near == "_ip";
        // Consul does not sort for a node that it does not know.
        if (near.empty() || (!is_us && !call_.lookup().host_named(near))) {
            call_.reply.document(sorted(by_name_, {}));
            return {};
        }
        if (!is_us && near != GV_TRY(call_.own_host()).name) {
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

using Describe = json::array (Documents::*)(const ServiceRow&) const;

template <Describe Form>
json::value sample_of() {
    return (Documents::sample().*Form)(Documents::sample_row()).front();
}

/// Consul lists its servers under this name. Here each daemon names itself, as in status/leader.
constexpr std::string_view kDaemonService = "consul";

std::shared_ptr<const ServiceRow> daemon_row(const Call& call, const ServiceHost& own) {
    ServiceRow row{.instance = {},
                   .host = std::make_shared<const ServiceHost>(own),
                   .index = call.index,
                   .consul = std::make_shared<const control::ConsulListing>()};
    row.instance.id = row.instance.name = kDaemonService;
    row.instance.port = endpoint_of(own).port;
    row.instance.status = control::ServiceStatus::passing;
    row.instance.is_available = true;
    return std::make_shared<const ServiceRow>(std::move(row));
}

control::ServiceRows rows_on(const Call& call, const ServiceHost& host, const ServiceHost& own) {
    control::ServiceRows rows = call.lookup().find_on(host.id);
    const auto has_its_id = [](const auto& row) { return row->instance.id == kDaemonService; };
    if (host.id == own.id && std::ranges::none_of(rows, has_its_id))
        rows.push_back(daemon_row(call, own));
    return rows;
}

/// Consul compares tags without case.
bool has_tags(const ServiceInstance& instance, const std::vector<std::string>& wanted) {
    return std::ranges::all_of(wanted, [&](const std::string& tag) {
        return std::ranges::count(instance.tags, to_lower(tag), to_lower) > 0;
    });
}

json::array entries_of(const Call& call, Describe form, const ServiceRow& row) {
    return (Documents{*row.host, call.datacenters.of(*row.host), row.index}.*form)(row);
}

/// The rows that the query asks for, by the name of their host. `may_stand_in`: they count as they
/// would be shown if this host used them.
std::vector<const ServiceRow*> wanted_rows(const Call& call, const control::ServiceRows& all,
                                           Describe form, bool may_stand_in = false) {
    const std::vector<std::string> tags = call.query.values("tag");
    const std::vector<std::string> node_meta = call.query.values("node-meta");
    const bool has_filter = !call.query.value("filter").empty();
    const auto is_kept = [&](const json::value& entry) { return call.query.filter.keeps(entry); };
    std::vector<const ServiceRow*> rows;
    for (const auto& listed : all) {
        const auto& row = may_stand_in && listed->stand_in ? listed->stand_in : listed;
        if (!row->host || !is_wanted(*row->host, node_meta) || !has_tags(row->instance, tags))
            continue;
        // An external instance is listed under any one of the hosts that check it.
        if (!call.datacenters.has(*row->host) && !row->instance.is_external) continue;
        if (!has_filter || std::ranges::any_of(entries_of(call, form, *row), is_kept))
            rows.push_back(listed.get());
    }
    return rows;
}

/// Those who ask for passing instances will send requests there. A datacenter replaces the policy.
std::vector<const ServiceRow*> chosen_rows(const Call& call, const control::Outlook& outlook,
                                           const control::ServiceList& list) {
    auto rows = wanted_rows(call, list.rows(), &Documents::health_entries, /*may_stand_in=*/true);
    std::erase_if(rows, [](const ServiceRow* row) {
        return (row->stand_in ? *row->stand_in : *row).instance.status ==
               control::ServiceStatus::warning;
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

bool may_differ_from_its_checks(const Call& call, const control::ServiceList& list) {
    return list.has_fallbacks() || call.lookup().is_probing(list.name()) ||
           std::ranges::any_of(list.rows(),
                               [](const auto& row) { return row->instance.is_unwatched; });
}

/// For clients such as Traefik and Fabio, which read all instances and go by their checks.
/// `chosen`: what this host would use.
control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                    const control::ServiceList& list,
                                    std::vector<const ServiceRow*> chosen) {
    std::ranges::sort(chosen);
    control::ServiceRows rows = list.rows();
    for (auto& row : rows) {
        if (std::ranges::binary_search(chosen, row->stand_in.get())) row = row->stand_in;
    }
    // Its probes from here fail, but its checks still say that it passes.
    std::erase_if(rows, [&](const auto& row) {
        const control::Rank rank = rank_of(outlook.evidence_of(*row));
        return row->instance.is_available && rank > control::Rank::reserve &&
               rank != control::Rank::unverified && !std::ranges::binary_search(chosen, row.get());
    });
    return rows;
}

/// The same for a route whose filters are not about whole instances.
control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                    const control::ServiceList& list) {
    std::vector<const ServiceRow*> rows;
    rows.reserve(list.rows().size());
    for (const auto& row : list.rows()) rows.push_back(row.get());
    return with_stand_ins(outlook, list, control::Choice(outlook, outlook.policy, rows).used());
}

/// Each row keeps its part of the text for the next reader.
std::string text_of_rows(const Call& call, Describe form,
                         const std::vector<const ServiceRow*>& rows) {
    const auto kept_as = form == &Documents::health_entries   ? ServiceRow::Form::consul_health
                         : form == &Documents::service_checks ? ServiceRow::Form::consul_check
                                                              : ServiceRow::Form::consul_catalog;
    std::vector<std::string_view> parts;
    std::size_t size = 2;
    for (const ServiceRow* row : rows) {
        const std::string_view list =
            row->text(kept_as, [&] { return text_of(entries_of(call, form, *row)); });
        if (list == "[]") continue;
        parts.push_back(list.substr(1, list.size() - 2));
        size += list.size();
    }
    std::string body;
    body.reserve(size);
    for (const std::string_view part : parts) (body += body.empty() ? '[' : ',') += part;
    body += body.empty() ? "[]" : "]";
    return body;
}

Attempt<void> list_instances(const Call& call, Describe form) {
    const bool must_pass =
        form == &Documents::health_entries && GV_TRY(call.query.truth("passing"));
    const std::vector<std::string> names = spellings_of(call.lookup(), call.query.argument);
    const bool is_daemon = to_lower(call.query.argument) == kDaemonService;
    // A filter of checks can leave out a part of a row.
    const bool is_shared = names.size() == 1 && !is_daemon && call.query.value("near").empty() &&
                           (form != &Documents::service_checks || !call.query.has("filter"));
    Entries entries(call);
    const auto add = [&](const std::vector<const ServiceRow*>& rows) {
        for (const ServiceRow* row : rows) {
            for (json::value& entry : entries_of(call, form, *row))
                entries.add(*row->host, std::move(entry));
        }
    };
    for (const std::string& name : names) {
        control::ServiceView view = call.services->find(name);
        const bool chooses = must_pass || may_differ_from_its_checks(call, *view.list);
        const auto outlook = chooses ? call.services->outlook(name) : nullptr;
        if (chooses) view = call.services->find(name);  // Its index may have risen.
        const auto rows = [&] {
            if (!chooses) return wanted_rows(call, view.list->rows(), form);
            if (must_pass) return chosen_rows(call, *outlook, *view.list);
            if (form != &Documents::health_entries)
                return wanted_rows(call, with_stand_ins(*outlook, *view.list), form);
            return wanted_rows(
                call, with_stand_ins(*outlook, *view.list, chosen_rows(call, *outlook, *view.list)),
                form);
        };
        if (call.lookup().is_partial() && rows().empty())
            return fail(500, describe(control::partial_view()));
        if (is_shared) {
            call.reply.shared(view.list->answer(view.now, call.query.subject(),
                                                [&] { return text_of_rows(call, form, rows()); }));
            return {};
        }
        add(rows());
    }
    if (is_daemon) {
        const control::ServiceRows own{daemon_row(call, GV_TRY(call.own_host()))};
        add(wanted_rows(call, own, form));
    }
    return entries.reply();
}

template <Describe Form>
constexpr Route instances_route(std::string_view path) {
    return {"GET", path, [](const Call& call) { return list_instances(call, Form); },
            Follows::service, sample_of<Form>};
}

// -- All services and hosts --

Attempt<void> list_services(const Call& call) {
    const bool has_filter = call.query.has("filter");
    const ServiceHost own = GV_TRY(call.own_host());
    struct Tags {
        std::set<std::string> seen;
        json::array ordered;
    };
    std::map<std::string, Tags> by_name;
    const std::vector<std::string> node_meta = call.query.values("node-meta");
    for (const ServiceHost& host : call.lookup().hosts()) {
        if (!is_wanted(host, node_meta)) continue;
        const Documents documents{host, call.datacenters.of(host), call.index};
        for (const auto& row : rows_on(call, host, own)) {
            if (!call.datacenters.has(host) && !row->instance.is_external) continue;
            if (has_filter && !call.query.filter.keeps(documents.catalog_entries(*row).front()))
                continue;
            Tags& tags = by_name[row->instance.name];
            for (const std::string& tag :
                 row->consul ? row->consul->given.tags : row->instance.tags) {
                if (tags.seen.insert(tag).second) tags.ordered.emplace_back(tag);
            }
        }
    }
    json::object services;
    for (auto& [name, tags] : by_name) services[name] = std::move(tags.ordered);
    call.reply.document(std::move(services));
    return {};
}

Attempt<void> list_nodes(const Call& call) {
    Entries entries(call);
    visit_hosts(call,
                [&](const Documents& documents) { entries.add(documents.host, documents.node()); });
    return entries.reply();
}

/// Null for an unknown one, as in Consul. Its services are by id, or for node-services a list.
Attempt<void> show_node(const Call& call) {
    json::value answer;
    if (const auto documents = documents_of(call, call.lookup().host_named(call.query.argument))) {
        const bool is_list = call.query.route->path == "catalog/node-services/";
        json::object by_id;
        json::array list;
        for (const auto& row : rows_on(call, documents->host, GV_TRY(call.own_host()))) {
            json::value service = documents->service(*row);
            if (!call.query.filter.keeps(service)) continue;
            (is_list ? list.emplace_back(nullptr) : by_id[row->instance.id]) = std::move(service);
        }
        json::object& object = answer.emplace_object();
        object["Node"] = documents->node();
        object["Services"] = is_list ? json::value(std::move(list)) : json::value(std::move(by_id));
    }
    call.reply.document(answer);
    return {};
}

/// A host and its instances, as this host offers them.
struct Offered {
    std::optional<ServiceHost> host{};
    std::map<std::string, std::shared_ptr<const ServiceRow>> rows{};  ///< By id.
};

/// By the id of the host. A host with an instance that is used passes serfHealth.
std::map<std::string, Offered> offered_by_host(const Call& call) {
    std::map<std::string, Offered> all;
    for (const ServiceHost& host : call.lookup().hosts()) {
        Offered& offered = all[host.id] = {host};
        for (auto& row : call.lookup().find_on(host.id)) offered.rows[row->instance.id] = row;
    }
    for (const control::ServiceSummary& service : call.services->list()) {
        if (!may_differ_from_its_checks(call, *call.services->find(service.name).list)) continue;
        const auto outlook = call.services->outlook(service.name);
        const auto list = call.services->find(service.name).list;
        for (const auto& row : list->rows())
            all[row->instance.host_id].rows.erase(row->instance.id);
        for (auto& row : with_stand_ins(*outlook, *list)) {
            Offered& offered = all[row->instance.host_id];
            if (row->instance.is_available && row->host) offered.host = *row->host;
            offered.rows[row->instance.id] = std::move(row);
        }
    }
    return all;
}

/// `node`: only of the host with this id; empty: of all.
Attempt<void> list_checks(const Call& call, std::string_view state, const std::string& node) {
    Entries entries(call);
    for (const auto& [id, offered] : offered_by_host(call)) {
        const auto documents = documents_of(call, offered.host);
        if (!documents || (!node.empty() && id != node)) continue;
        const auto add = [&](json::array checks) {
            for (json::value& check : checks) {
                if (state == "any" || check.at("Status").get_string() == state)
                    entries.add(documents->host, std::move(check));
            }
        };
        add(documents->host_checks());
        for (const auto& [unused, row] : offered.rows) add(documents->service_checks(*row));
    }
    return entries.reply();
}

Attempt<void> list_node_checks(const Call& call) {
    const auto host = call.lookup().host_named(call.query.argument);
    return host ? list_checks(call, "any", host->id) : Entries(call).reply();
}

Attempt<void> list_state_checks(const Call& call) {
    constexpr std::string_view kStates[] = {"any",      "passing", "warning",
                                            "critical", "unknown", "maintenance"};
    GV_TRY_VOID(check_choice("state", call.query.argument, kStates));
    return list_checks(call, call.query.argument, "");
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
    instances_route<&Documents::health_entries>("health/service/"),
    instances_route<&Documents::service_checks>("health/checks/"),
    instances_route<&Documents::catalog_entries>("catalog/service/"),
    {"GET", "health/node/", list_node_checks, Follows::all, sample_of<&Documents::service_checks>},
    {"GET", "health/state/", list_state_checks, Follows::all,
     sample_of<&Documents::service_checks>},
    {"GET", "catalog/services", list_services, Follows::registrations,
     sample_of<&Documents::catalog_entries>},
    {"GET", "catalog/nodes", list_nodes, Follows::hosts,
     [] { return json::value(Documents::sample().node()); }},
    {"GET", "catalog/node/", show_node, Follows::registrations, sample_service},
    {"GET", "catalog/node-services/", show_node, Follows::registrations, sample_service},
    {"GET", "catalog/datacenters", list_datacenters},
    {"GET", "status/leader", show_leader},
    {"GET", "status/peers", list_peers},
};

}  // namespace

std::span<const Route> catalog_routes() {
    return kCatalogRoutes;
}

}  // namespace grapevine::api::consul
