// /v1/catalog, /v1/health and /v1/status: what all hosts have.

#include <algorithm>
#include <map>
#include <set>

#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "api/consul/entries.hpp"
#include "api/consul/offers.hpp"
#include "api/host_walk.hpp"
#include "api/row_texts.hpp"
#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api::consul {
namespace {

using control::ServiceHost;
using control::ServiceInstance;
using control::ServiceRow;
using Progress = LongList::Progress;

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
    control::ServiceRows rows = call.lookup().find_on(host.member());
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

ServiceRow::Form kept_as(Describe form) {
    return form == &Documents::health_entries   ? ServiceRow::Form::consul_health
           : form == &Documents::service_checks ? ServiceRow::Form::consul_check
                                                : ServiceRow::Form::consul_catalog;
}

/// Each row keeps its part of the text for the next reader.
std::string text_of_rows(const Call& call, Describe form,
                         const std::vector<const ServiceRow*>& rows) {
    std::vector<std::string_view> parts;
    std::size_t size = 2;
    for (const ServiceRow* row : rows) {
        const std::string_view list =
            row->text(kept_as(form), [&] { return text_of(entries_of(call, form, *row)); });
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

/// `rows` belong to the list of `view`.
void reply_shared(const Call& call, Describe form, const control::ServiceView& view,
                  const std::function<std::vector<const ServiceRow*>()>& rows) {
    const auto answer = [form, view](const Call& asked, const auto& wanted) {
        asked.reply.shared(view.list->answer(view.now, asked.query.subject(),
                                             [&] { return text_of_rows(asked, form, wanted()); }));
    };
    if (!lacks_many_texts(*view.list, kept_as(form))) return answer(call, rows);
    const auto kept = call.kept();
    const std::vector<const ServiceRow*> wanted = rows();
    make_row_texts(
        *call.tasks.lock(), wanted, kept_as(form),
        [kept, form](const ServiceRow& row) { return text_of(entries_of(*kept, form, row)); },
        [kept, answer, wanted](const Outcome<void>& made) {
            made ? answer(*kept, [&] { return wanted; }) : kept->reply.refuse(made.error());
        });
}

Attempt<void> list_instances(const Call& call, Describe form) {
    const bool must_pass =
        form == &Documents::health_entries && GV_TRY(call.query.truth("passing"));
    const std::vector<std::string> names = spellings_of(call.lookup(), call.query.argument);
    const bool is_daemon = to_lower(call.query.argument) == kDaemonService;
    // A filter of checks can leave out a part of a row.
    const bool is_shared = names.size() == 1 && !is_daemon && call.query.value("near").empty() &&
                           (form != &Documents::service_checks || !call.query.has("filter"));
    std::vector<std::shared_ptr<const void>> owners;
    std::vector<const ServiceRow*> all;
    for (const std::string& name : names) {
        control::ServiceView view = call.services->find(name);
        const bool chooses = must_pass || may_differ_from_its_checks(call.lookup(), *view.list);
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
            reply_shared(call, form, view, rows);
            return {};
        }
        owners.push_back(view.list);
        std::ranges::copy(rows(), std::back_inserter(all));
    }
    if (is_daemon) {
        const control::ServiceRows own{daemon_row(call, GV_TRY(call.own_host()))};
        owners.push_back(own.front());
        std::ranges::copy(wanted_rows(call, own, form), std::back_inserter(all));
    }
    return Entries::reply(call, [form, owners, all, next = std::size_t{0}](
                                    const Call& asked, Entries& entries) mutable {
        for (const std::size_t end = std::min(all.size(), next + kStepEntries); next < end;
             ++next) {
            for (const json::value& entry : entries_of(asked, form, *all[next]))
                entries.add(*all[next]->host, entry);
        }
        return next == all.size() ? Progress::done : Progress::more;
    });
}

template <Describe Form>
constexpr Route instances_route(std::string_view path) {
    return {"GET", path, [](const Call& call) { return list_instances(call, Form); },
            Follows::service, sample_of<Form>};
}

// -- All services and hosts --

/// The services of an answer, each with its tags in the order in which they were added.
class ServiceTags {
public:
    void add(const std::string& name, const std::vector<std::string>& tags) {
        Tags& known = by_name_[name];
        for (const std::string& tag : tags) {
            if (known.seen.insert(tag).second) known.ordered.emplace_back(tag);
        }
    }
    [[nodiscard]] json::object take() {
        json::object services(by_name_.size());
        for (auto& [name, tags] : by_name_) services[name] = std::move(tags.ordered);
        return services;
    }

private:
    struct Tags {
        std::set<std::string> seen;
        json::array ordered;
    };
    std::map<std::string, Tags> by_name_;
};

/// Returns the number of the host's instances.
std::size_t add_services_on(const Call& call, MemberId id, const ServiceHost& own,
                            ServiceTags& found) {
    const auto host = call.lookup().host(id);
    if (!host || !is_wanted(*host, call.query.values("node-meta"))) return 0;
    const bool has_filter = call.query.has("filter");
    const Documents documents{*host, call.datacenters.of(*host), call.index};
    const control::ServiceRows rows = rows_on(call, *host, own);
    for (const auto& row : rows) {
        if (!call.datacenters.has(*host) && !row->instance.is_external) continue;
        if (has_filter && !call.query.filter.keeps(documents.catalog_entries(*row).front()))
            continue;
        found.add(row->instance.name, row->consul ? row->consul->given.tags : row->instance.tags);
    }
    return rows.size();
}

/// The catalogue has counted these already.
void list_all_services(const Call& call, const ServiceHost& own) {
    std::vector<control::ListedService> all = call.lookup().listed_services();
    const control::ServiceRows own_rows = rows_on(call, own, own);
    const auto place =
        std::ranges::lower_bound(all, kDaemonService, {}, &control::ListedService::name);
    const bool has_daemon = std::ranges::any_of(
        own_rows, [](const auto& row) { return row->instance.name == kDaemonService; });
    if (has_daemon && (place == all.end() || place->name != kDaemonService))
        all.insert(place, {std::string(kDaemonService), {}});
    json::object services(all.size());
    for (const auto& [name, tags] : all) services[name] = json::array(tags.begin(), tags.end());
    call.reply.document(std::move(services));
}

Attempt<void> list_services(const Call& call) {
    const ServiceHost own = GV_TRY(call.own_host());
    if (call.query.value("filter").empty() && call.query.values("node-meta").empty() &&
        call.datacenters.asked.empty()) {
        list_all_services(call, own);
        return {};
    }
    const auto kept = call.kept();
    const auto found = std::make_shared<ServiceTags>();
    call.tasks.lock()->run(
        [kept, own, found, walk = HostWalk(call.services)]() mutable {
            return walk.step([&](MemberId id) { return add_services_on(*kept, id, own, *found); });
        },
        [kept, found](const Outcome<void>& made) {
            made ? kept->reply.document(found->take()) : kept->reply.refuse(made.error());
        });
    return {};
}

Attempt<void> list_nodes(const Call& call) {
    return Entries::reply(
        call, [walk = HostWalk(call.services)](const Call& asked, Entries& entries) mutable {
            return walk.step([&](MemberId id) -> std::size_t {
                entries.clear(id);
                if (const auto documents = documents_of(asked, asked.lookup().host(id)))
                    entries.add(documents->host, documents->node());
                return 0;
            });
        });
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

/// Those of one host that have this state. Returns the number of its instances.
std::size_t add_checks(const Call& call, const Offers::OfHost& offered, std::string_view state,
                       Entries& entries) {
    const auto documents = documents_of(call, offered.host);
    if (!documents) return offered.rows.size();
    const auto add = [&](const std::vector<control::ListedCheck>& checks, const ServiceRow* row) {
        for (const control::ListedCheck& check : checks) {
            if (state == "any" || health_of(check.status) == state)
                entries.add(documents->host, documents->check(check, row));
        }
    };
    add(documents->listed_host_checks(), nullptr);
    for (const auto& row : offered.rows) add(documents->listed_checks(*row), row.get());
    return offered.rows.size();
}

Attempt<void> list_node_checks(const Call& call) {
    return Entries::reply(call, [](const Call& asked, Entries& entries) {
        if (const auto host = asked.lookup().host_named(asked.query.argument))
            add_checks(asked, Offers(asked.services).on(host->member()), "any", entries);
        return Progress::done;
    });
}

Attempt<void> list_state_checks(const Call& call) {
    constexpr std::string_view kStates[] = {"any",      "passing", "warning",
                                            "critical", "unknown", "maintenance"};
    GV_TRY_VOID(check_choice("state", call.query.argument, kStates));
    return Entries::reply(call,
                          [walk = HostWalk(call.services), offers = Offers(call.services)](
                              const Call& asked, Entries& entries) mutable -> Outcome<Progress> {
                              const auto visit = [&](MemberId id) {
                                  entries.clear(id);
                                  return add_checks(asked, offers.on(id), asked.query.argument,
                                                    entries);
                              };
                              if (GV_TRY(walk.step(visit)) == Progress::more) return Progress::more;
                              // An instance in reserve may be needed by now, because those on other
                              // hosts have failed.
                              const auto changed = offers.choose_again();
                              for (const MemberId id : changed.value_or(std::set<MemberId>()))
                                  walk.visit_again(id);
                              return changed ? Progress::more : Progress::done;
                          });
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
