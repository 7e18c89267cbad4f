// /v1/agent: this host, its services and their checks.

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <map>

#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "api/consul/registration.hpp"
#include "api/text.hpp"
#include "control/check_secrets.hpp"

namespace grapevine::api::consul {
namespace {

using control::OwnService;
using control::ServiceCheck;
using control::ServiceSpec;

/// Some clients choose features by the version. This one filters the list of services.
constexpr std::string_view kConsulVersion = "1.14.0+grapevine";

// -- Members --

json::object member_of(const Call& call, const control::ServiceHost& host) {
    constexpr int kAlive = 1;
    constexpr int kLeft = 3;
    constexpr int kFailed = 4;
    json::object tags = object_of(host.labels);
    tags["role"] = "node";
    tags["dc"] = call.datacenters.of(host);
    tags["id"] = node_id_of(host);
    // Nomad and `consul members` read these. Labels of the same names stay.
    tags.emplace("build", fmt::format("{}:", kConsulVersion));
    tags.emplace("vsn", "2");
    tags.emplace("segment", "");
    json::object member;
    member["Name"] = host.name;
    member["Addr"] = ip_to_string(endpoint_of(host));
    member["Port"] = endpoint_of(host).port;
    member["Tags"] = std::move(tags);
    member["Status"] = host.is_up ? kAlive : host.is_listed() ? kFailed : kLeft;
    // Versions of Serf's protocol, which Java clients require.
    for (const std::string_view key :
         {"ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax", "DelegateCur"})
        member[key] = 0;
    return member;
}

/// All values are texts. `consul info` prints them.
json::object stats_of(const Call& call, const control::ServiceHost& own) {
    std::map<std::string, std::size_t> counts;
    std::map<control::CheckType, std::size_t> checks;
    for (const OwnService& service : call.services->list_own()) {
        if (!service.spec.is_host_check) ++counts["services"];
        for (const ServiceCheck& check : service.spec.checks) {
            ++counts["checks"];
            ++checks[check.type];
        }
    }
    std::size_t& members = counts["members"];
    call.lookup().visit_hosts([&](const control::HostBrief& host) {
        if (!host.is_known) return;
        ++members;
        if (!host.is_up) ++counts[host.is_listed ? "failed" : "left"];
    });
    const auto count = [&](const char* name) { return std::to_string(counts[name]); };
    json::object stats;
    stats["agent"] =
        object_of({{"check_monitors", std::to_string(checks[control::CheckType::script])},
                   {"check_ttls", std::to_string(checks[control::CheckType::ttl])},
                   {"checks", count("checks")},
                   {"services", count("services")}});
    stats["build"] =
        object_of({{"prerelease", ""}, {"revision", ""}, {"version", std::string(kConsulVersion)}});
    stats["consul"] = object_of({{"acl", "disabled"},
                                 {"known_servers", "1"},
                                 {"leader_addr", to_string(endpoint_of(own))},
                                 {"server", "false"}});
    stats["serf_lan"] = object_of({{"encrypted", "true"},
                                   {"failed", count("failed")},
                                   {"left", count("left")},
                                   {"members", count("members")}});
    return stats;
}

Attempt<void> show_self(const Call& call) {
    const control::ServiceHost host = GV_TRY(call.own_host());
    json::object self;
    json::object& config = self["Config"].emplace_object();
    config["Datacenter"] = call.datacenters.of(host);
    config["PrimaryDatacenter"] = call.datacenters.of(host);
    config["NodeName"] = host.name;
    config["NodeID"] = node_id_of(host);
    config["Server"] = false;
    config["Version"] = kConsulVersion;
    config["Revision"] = "";
    // These values tell Nomad that the service mesh is switched off.
    json::object& debug = self["DebugConfig"].emplace_object();
    debug["ConnectEnabled"] = false;
    for (const std::string_view port : {"GRPCPort", "GRPCTLSPort"}) debug[port] = -1;
    self["Member"] = member_of(call, host);
    self["Meta"] = object_of(host.labels);
    self["Stats"] = stats_of(call, host);
    // Clients expect these keys. coordinate/node has the coordinate, and there are no proxies.
    self["Coord"] = nullptr;
    self["xDS"] = nullptr;
    call.reply.document(std::move(self));
    return {};
}

Attempt<void> show_version(const Call& call) {
    // The date is that of Consul's own builds without one.
    call.reply.document(object_of({{"SHA", ""},
                                   {"BuildDate", "1970-01-01T00:00:01Z"},
                                   {"HumanVersion", std::string(kConsulVersion)},
                                   {"FIPS", ""}}));
    return {};
}

Attempt<void> list_members(const Call& call) {
    if (GV_TRY(call.query.truth("wan"))) {
        // These are the servers, and each daemon names itself.
        control::ServiceHost own = GV_TRY(call.own_host());
        own.name += "." + call.datacenters.of(own);
        call.reply.document(json::array(1, json::value(member_of(call, own))));
        return {};
    }
    std::vector<MemberId> ids;
    call.lookup().visit_hosts([&](const control::HostBrief& host) { ids.push_back(host.id); });
    call.reply.list(*call.tasks.lock(),
                    LongList::each_of(ids.size(), [kept = call.kept(), ids](std::size_t at) {
                        const auto host = kept->lookup().host(ids[at]);
                        const bool is_wanted = host && kept->datacenters.has(*host);
                        return is_wanted ? text_of(member_of(*kept, *host)) : "";
                    }));
    return {};
}

// -- Reading services --

Attempt<Documents> own_documents(const Call& call) {
    // The agent routes of Consul have no indexes.
    const control::ServiceHost host = GV_TRY(call.own_host());
    return Documents{host, call.datacenters.of(host), 0};
}

/// Without the checks of the host.
std::vector<OwnService> own_services(const Call& call) {
    std::vector<OwnService> all = call.services->list_own();
    std::erase_if(all, [](const OwnService& own) { return own.spec.is_host_check; });
    return all;
}

Attempt<OwnService> own_service(const Call& call, const std::string& id) {
    OwnService own = GV_TRY(call.services->find_own(id));
    if (!own.spec.is_host_check) return own;
    return fail(404, fmt::format("\"{}\" is a check of the host; use /v1/agent/check", id));
}

/// Grapevine has named it: "http", "http-2".
bool has_default_name(const ServiceCheck& check) {
    const std::string_view type = to_string(check.type);
    if (check.consul || !check.name.starts_with(type)) return false;
    const std::string_view rest = std::string_view(check.name).substr(type.size());
    return rest.empty() || (rest.front() == '-' && parse_whole(rest.substr(1)));
}

/// Ids of checks are unique on a host, and default names only in their service.
std::string check_id_of(const ServiceSpec& spec, const ServiceCheck& check) {
    return has_default_name(check) ? fmt::format("service:{}:{}", spec.id, check.name) : check.name;
}

json::array own_checks(const Documents& documents, const OwnService& own) {
    const OwnService service = control::without_secrets(own);
    const control::ServiceRow row = row_of(service);
    json::array checks;
    if (service.maintenance && !service.is_drained_with_host)
        checks.push_back(
            documents.check(maintenance_check(service.spec.id, *service.maintenance), &row));
    for (const control::CheckView& view : service.checks) {
        const ServiceCheck& rule = view.check;
        control::ListedCheck listed = control::listing_of(rule);
        listed.id = check_id_of(service.spec, rule);
        if (!rule.consul) listed.title = fmt::format("Service '{}' check", service.spec.name);
        listed.status = view.status;
        listed.output = view.output;
        json::object check = documents.check(listed, service.spec.is_host_check ? nullptr : &row);
        if (is_probe(rule)) {
            const char* const kind = rule.type == control::CheckType::http  ? "HTTP"
                                     : rule.type == control::CheckType::tcp ? "TCP"
                                                                            : "GRPC";
            check["Definition"] = object_of({{kind, rule.target}, {"Method", rule.method}});
        }
        checks.push_back(std::move(check));
    }
    return checks;
}

/// Its maintenance, and those that were registered.
json::array own_host_checks(const Call& call, const Documents& documents) {
    json::array checks;
    if (const auto reason = call.services->host_drain())
        checks.push_back(documents.check(maintenance_check("", *reason), nullptr));
    for (const OwnService& own : call.services->list_own()) {
        if (own.spec.is_host_check) checks.push_back(own_checks(documents, own).front());
    }
    return checks;
}

Attempt<void> list_own_services(const Call& call) {
    const Documents documents = GV_TRY(own_documents(call));
    json::object services;
    for (const OwnService& own : own_services(call)) {
        json::value service = documents.service(row_of(own));
        if (call.query.filter.keeps(service)) services[own.spec.id] = std::move(service);
    }
    call.reply.document(std::move(services));
    return {};
}

Attempt<void> show_own_service(const Call& call) {
    const OwnService own = GV_TRY(own_service(call, call.query.argument));
    json::object service = GV_TRY(own_documents(call)).service(row_of(own));
    service["ContentHash"] = content_hash_of(own);
    Reply reply = call.reply;
    reply.headers.emplace_back("x-consul-contenthash", content_hash_of(own));
    reply.document(std::move(service));
    return {};
}

Attempt<void> list_own_checks(const Call& call) {
    const Documents documents = GV_TRY(own_documents(call));
    json::object by_id;
    const auto add = [&](json::array checks, const std::string& service) {
        for (json::value& check : checks) {
            if (!call.query.filter.keeps(check)) continue;
            std::string id(check.at("CheckID").get_string());
            // Grapevine's own API lets two services give their checks the same name.
            if (by_id.contains(id)) id = fmt::format("service:{}:{}", service, id);
            by_id[id] = std::move(check);
        }
    };
    add(own_host_checks(call, documents), "");
    for (const OwnService& own : own_services(call)) add(own_checks(documents, own), own.spec.id);
    call.reply.document(std::move(by_id));
    return {};
}

/// For the probes of load balancers: the status of the answer is that of the worst instance.
Attempt<void> show_own_health(const Call& call) {
    static constexpr std::array<std::string_view, 4> kBestFirst = {"passing", "warning", "critical",
                                                                   "maintenance"};
    const bool is_by_id = call.query.route->path.ends_with("/id/");
    const Documents documents = GV_TRY(own_documents(call));
    const json::array host_checks = own_host_checks(call, documents);
    json::array entries;
    const auto* worst = kBestFirst.begin();
    for (const OwnService& own : own_services(call)) {
        if ((is_by_id ? own.spec.id : own.spec.name) != call.query.argument) continue;
        const std::string_view health = own.maintenance ? "maintenance" : health_of(own.status);
        worst = std::max(worst, std::ranges::find(kBestFirst, health));
        json::array checks = own_checks(documents, own);
        checks.insert(checks.end(), host_checks.begin(), host_checks.end());
        json::object entry;
        entry["AggregatedStatus"] = health;
        entry["Service"] = documents.service(row_of(own));
        entry["Checks"] = std::move(checks);
        entries.push_back(std::move(entry));
    }
    if (entries.empty()) {
        return fail(404,
                    fmt::format("this host has no service \"{}\"; /v1/agent/services lists them",
                                call.query.argument));
    }
    const int status = *worst == "passing" ? 200 : *worst == "warning" ? 429 : 503;
    if (call.query.value("format") == "text") {
        call.reply.text(std::string(*worst), status);
    } else {
        call.reply.document(is_by_id ? entries.front() : json::value(entries), status);
    }
    return {};
}

// -- Changing services --

/// Adds the checks of `old` that `spec` does not replace. The caller becomes their registrant, and
/// must not get at the secrets of somebody else in this way.
Outcome<void> keep_checks(const Call& call, const OwnService& old, ServiceSpec& spec) {
    for (const ServiceCheck& check : old.spec.checks) {
        if (std::ranges::count(spec.checks, check.name, &ServiceCheck::name) > 0) continue;
        // No caller can replace the service of a file, and `put` says so.
        if (old.origin != "file" && control::has_secrets(check) &&
            !control::may_see_secrets(old, call.by)) {
            return refuse(
                Refusal::Code::forbidden,
                fmt::format("somebody else has registered the check \"{}\" of \"{}\", and it has "
                            "headers, a password or a query",
                            check.name, old.spec.id),
                "use that token or one with the scope admin, or register the service with "
                "?replace-existing-checks=true");
        }
        spec.checks.push_back(check);
    }
    return {};
}

/// A report names only the check, so its id must lead to one service.
Attempt<void> check_ids_are_free(const Call& call, const ServiceSpec& spec) {
    if (spec.checks.empty()) return {};
    std::string taken;
    call.services->visit_own([&](const ServiceSpec& other) {
        for (const ServiceCheck& check : spec.checks) {
            const auto has_its_id = [&](const ServiceCheck& each) {
                return check_id_of(other, each) == check.name;
            };
            if (!taken.empty() || other.id == spec.id ||
                std::ranges::none_of(other.checks, has_its_id))
                continue;
            const std::string owner =
                other.is_host_check ? "the host" : fmt::format("the service \"{}\"", other.id);
            taken = fmt::format("{} has a check \"{}\" already", owner, check.name);
        }
    });
    if (taken.empty()) return {};
    return refuse(Refusal::Code::invalid, taken, "choose another id, or leave it out", "CheckID");
}

Attempt<void> put_service(const Call& call, ServiceSpec spec) {
    call.services->put(std::move(spec), call.by,
                       [reply = call.reply](const Outcome<OwnService>& own) {
                           if (!own) return reply.refuse(own.error());
                           reply({});
                       });
    return {};
}

Attempt<void> register_service(const Call& call) {
    Registration wanted = GV_TRY(read_service_registration(call.body));
    const bool replaces_checks = GV_TRY(call.query.truth("replace-existing-checks"));
    GV_TRY_VOID(check_ids_are_free(call, wanted.spec));
    if (auto old = call.services->find_own(wanted.spec.id); old && !replaces_checks) {
        // The client does not know those of an import, and could not remove them.
        std::erase_if(old->spec.checks, has_default_name);
        GV_TRY_VOID(keep_checks(call, *old, wanted.spec));
    }
    return put_service(call, std::move(wanted.spec));
}

Attempt<void> deregister_service(const Call& call) {
    // In Consul, maintenance ends with the registration. Only `services` calls the function.
    GV_TRY_VOID(call.services->permit(call.query.argument, call.by, control::ServiceAct::replace));
    call.services->erase(
        call.query.argument, control::kUnknownOwner,
        [reply = call.reply, &services = *call.services,
         id = call.query.argument](const Outcome<void>& erased) {
            if (!erased) return reply(erased);
            services.maintain(id, std::nullopt, [reply](const Outcome<void>& restored) {
                const bool had_none =
                    !restored && restored.error().code == Refusal::Code::not_found;
                reply(had_none ? Outcome<void>() : restored);
            });
        });
    return {};
}

/// Without an id, of the whole host.
Attempt<void> maintain(const Call& call, const std::string& id,
                       std::optional<control::Maintenance> wanted) {
    // Where `consul.anonymous` allows writes, callers are trusted as Consul without ACLs trusts
    // them.
    if (id.empty() && !call.by.is_admin && !call.by.applicant.token.empty()) {
        return fail(403,
                    "Permission denied: this concerns all services of the host; send a token with "
                    "the scope admin");
    }
    GV_TRY_VOID(call.services->permit(id, call.by, control::ServiceAct::touch));
    call.services->maintain(id, std::move(wanted), call.reply);
    return {};
}

Attempt<void> set_maintenance(const Call& call) {
    if (!call.query.has("enable"))
        return refuse(Refusal::Code::invalid, "is missing", "add ?enable=true or ?enable=false",
                      "enable");
    std::optional<control::Maintenance> wanted;
    if (GV_TRY(call.query.truth("enable")))
        wanted = control::Maintenance{call.query.value("reason")};
    return maintain(call, call.query.argument, std::move(wanted));
}

// -- Changing checks --

struct FoundCheck {
    ServiceSpec spec;
    std::string name;
};

Attempt<FoundCheck> find_check(const Call& call) {
    const std::string& id = call.query.argument;
    for (const OwnService& own : call.services->list_own()) {
        for (const ServiceCheck& check : own.spec.checks) {
            if (check.name == id || check_id_of(own.spec, check) == id)
                return FoundCheck{own.spec, check.name};
        }
    }
    return fail(
        404,
        fmt::format("Unknown check ID \"{}\"; register its service again, or see /v1/agent/checks",
                    id));
}

Attempt<void> register_check(const Call& call) {
    CheckRegistration wanted = GV_TRY(read_check_registration(call.body));
    if (wanted.service_id.empty()) {
        ServiceSpec spec = control::host_check_of(std::move(wanted.check));
        GV_TRY_VOID(check_ids_are_free(call, spec));
        return put_service(call, std::move(spec));
    }
    const OwnService old = GV_TRY(own_service(call, wanted.service_id));
    ServiceSpec spec = old.spec;
    spec.checks = {std::move(wanted.check)};
    GV_TRY_VOID(check_ids_are_free(call, spec));
    GV_TRY_VOID(keep_checks(call, old, spec));
    // The new one goes last.
    std::ranges::rotate(spec.checks, spec.checks.begin() + 1);
    return put_service(call, std::move(spec));
}

Attempt<void> deregister_check(const Call& call) {
    const std::string& id = call.query.argument;
    if (id == kNodeMaintenance) return maintain(call, "", std::nullopt);
    if (id.starts_with(kServiceMaintenance) && id != kServiceMaintenance)
        return maintain(call, id.substr(kServiceMaintenance.size()), std::nullopt);
    FoundCheck found = GV_TRY(find_check(call));
    if (found.spec.is_host_check) {
        GV_TRY_VOID(call.services->permit(found.spec.id, call.by, control::ServiceAct::replace));
        call.services->erase(found.spec.id, control::kUnknownOwner, call.reply);
        return {};
    }
    OwnService old = GV_TRY(call.services->find_own(found.spec.id));
    old.spec.checks.erase(std::ranges::find(old.spec.checks, found.name, &ServiceCheck::name));
    found.spec.checks.clear();
    GV_TRY_VOID(keep_checks(call, old, found.spec));
    return put_service(call, std::move(found.spec));
}

Attempt<void> report(const Call& call, const CheckUpdate& update) {
    const FoundCheck found = GV_TRY(find_check(call));
    const control::ServiceStatus status = GV_TRY(control::check_result_of(update.status));
    GV_TRY_VOID(call.services->permit(found.spec.id, call.by, control::ServiceAct::touch));
    GV_TRY_VOID(call.services->report(found.spec.id, {found.name, status, update.output}));
    call.services->when_stored([reply = call.reply] { reply({}); });
    return {};
}

Attempt<void> report_with_note(const Call& call, const char* status) {
    return report(call, {status, call.query.value("note")});
}

Attempt<void> update_check(const Call& call) {
    return report(call, GV_TRY(read_check_update(call.body)));
}

constexpr Route kAgentRoutes[] = {
    {"GET", "agent/self", show_self},
    {"GET", "agent/version", show_version},
    {"GET", "agent/members", list_members},
    {"PUT", "agent/maintenance", set_maintenance},
    {"GET", "agent/services", list_own_services, Follows::nothing, sample_service},
    {"PUT", "agent/service/register", register_service},
    {"PUT", "agent/service/deregister/", deregister_service},
    {"PUT", "agent/service/maintenance/", set_maintenance},
    {"GET", "agent/service/", show_own_service, Follows::own_service},
    {"GET", "agent/health/service/id/", show_own_health},
    {"GET", "agent/health/service/name/", show_own_health},
    {"GET", "agent/checks", list_own_checks, Follows::nothing,
     [] { return json::value(Documents::sample().check({}, nullptr)); }},
    {"PUT", "agent/check/register", register_check},
    {"PUT", "agent/check/deregister/", deregister_check},
    {"PUT", "agent/check/pass/",
     [](const Call& call) { return report_with_note(call, "passing"); }},
    {"PUT", "agent/check/warn/",
     [](const Call& call) { return report_with_note(call, "warning"); }},
    {"PUT", "agent/check/fail/",
     [](const Call& call) { return report_with_note(call, "critical"); }},
    {"PUT", "agent/check/update/", update_check},
};

}  // namespace

std::span<const Route> agent_routes() {
    return kAgentRoutes;
}

}  // namespace grapevine::api::consul
