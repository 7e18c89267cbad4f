// /v1/agent: this host, its services and their checks.

#include <algorithm>
#include <fmt/core.h>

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
    self["DebugConfig"].emplace_object();
    self["Member"] = member_of(call, host);
    self["Meta"] = object_of(host.labels);
    call.reply.document(std::move(self));
    return {};
}

Attempt<void> list_members(const Call& call) {
    json::array members;
    for (const auto& host : call.lookup().hosts()) {
        if (call.datacenters.has(host)) members.push_back(member_of(call, host));
    }
    call.reply.document(std::move(members));
    return {};
}

// -- Reading services --

Attempt<Documents> own_documents(const Call& call) {
    // The agent routes of Consul have no indexes.
    const control::ServiceHost host = GV_TRY(call.own_host());
    return Documents{host, call.datacenters.of(host), 0};
}

control::ServiceInstance instance_of(const OwnService& service) {
    control::ServiceInstance instance;
    instance.id = service.spec.id;
    instance.name = service.spec.name;
    instance.address = service.spec.address;
    instance.has_own_address = !instance.address.empty();
    instance.port = service.spec.port;
    instance.tags = service.spec.tags;
    instance.metadata = service.spec.metadata;
    instance.weight = service.spec.weight;
    instance.status = service.status;
    return instance;
}

/// Grapevine has named it: "http", "http-2".
bool has_default_name(const ServiceCheck& check) {
    if (!check.name.starts_with(check.type)) return false;
    const std::string_view rest = std::string_view(check.name).substr(check.type.size());
    return rest.empty() || (rest.front() == '-' && parse_whole(rest.substr(1)));
}

/// Ids of checks are unique on a host, and default names only in their service.
std::string check_id_of(const ServiceSpec& spec, const ServiceCheck& check) {
    return has_default_name(check) ? fmt::format("service:{}:{}", spec.id, check.name) : check.name;
}

json::array own_checks(const Documents& documents, const OwnService& own) {
    const OwnService service = control::without_secrets(own);
    control::ServiceInstance instance = instance_of(service);
    json::array checks;
    if (service.maintenance) {
        json::object check = documents.service_check(instance);
        check["Type"] = "maintenance";
        check["Notes"] = *service.maintenance;
        checks.push_back(std::move(check));
    }
    for (const control::CheckView& view : service.checks) {
        const ServiceCheck& rule = view.check;
        instance.status = view.status;
        json::object check = documents.service_check(instance);
        check["CheckID"] = check_id_of(service.spec, rule);
        check["Status"] = health_of(view.status);
        check["Output"] = view.output;
        check["Type"] = rule.type;
        if (rule.type == "http" || rule.type == "tcp") {
            check["Interval"] = fmt::format("{}ms", rule.interval_ms);
            check["Timeout"] = fmt::format("{}ms", rule.timeout_ms);
            check["Definition"] = object_of(
                {{rule.type == "http" ? "HTTP" : "TCP", rule.target}, {"Method", rule.method}});
        }
        checks.push_back(std::move(check));
    }
    return checks;
}

Attempt<void> list_own_services(const Call& call) {
    const Documents documents = GV_TRY(own_documents(call));
    json::object services;
    for (const OwnService& own : call.services->list_own()) {
        json::value service = documents.service(instance_of(own));
        if (call.query.filter.keeps(service)) services[own.spec.id] = std::move(service);
    }
    call.reply.document(std::move(services));
    return {};
}

Attempt<void> show_own_service(const Call& call) {
    const OwnService own = GV_TRY(call.services->find_own(call.query.argument));
    json::object service = GV_TRY(own_documents(call)).service(instance_of(own));
    service["ContentHash"] = "";  // Java clients require the field.
    call.reply.document(std::move(service));
    return {};
}

Attempt<void> list_own_checks(const Call& call) {
    const Documents documents = GV_TRY(own_documents(call));
    json::object checks;
    for (const OwnService& own : call.services->list_own()) {
        for (json::value& check : own_checks(documents, own)) {
            if (!call.query.filter.keeps(check)) continue;
            std::string id(check.at("CheckID").get_string());
            // Grapevine's own API lets two services give their checks the same name.
            if (checks.contains(id)) id = fmt::format("service:{}:{}", own.spec.id, id);
            checks[id] = std::move(check);
        }
    }
    call.reply.document(std::move(checks));
    return {};
}

/// For the probes of load balancers: the status of the answer is that of the worst instance.
Attempt<void> show_own_health(const Call& call) {
    const bool is_by_id = call.query.route->path.ends_with("/id/");
    const Documents documents = GV_TRY(own_documents(call));
    json::array entries;
    std::string_view worst = "passing";
    for (const OwnService& own : call.services->list_own()) {
        if ((is_by_id ? own.spec.id : own.spec.name) != call.query.argument) continue;
        const std::string_view health = health_of(own.status);
        if (worst == "passing" || health == "critical") worst = health;
        json::object entry;
        entry["AggregatedStatus"] = own.maintenance ? "maintenance" : health;
        entry["Service"] = documents.service(instance_of(own));
        entry["Checks"] = own_checks(documents, own);
        entries.push_back(std::move(entry));
    }
    if (entries.empty()) {
        return fail(404,
                    fmt::format("this host has no service \"{}\"; /v1/agent/services lists them",
                                call.query.argument));
    }
    const int status = worst == "passing" ? 200 : worst == "warning" ? 429 : 503;
    if (call.query.value("format") == "text") {
        call.reply.text(std::string(worst), status);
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
Attempt<void> check_ids_are_free(const std::vector<OwnService>& all, const ServiceSpec& spec) {
    for (const OwnService& other : all) {
        if (other.spec.id == spec.id) continue;
        for (const ServiceCheck& check : spec.checks) {
            if (std::ranges::count(other.spec.checks, check.name, &ServiceCheck::name) == 0)
                continue;
            return refuse(Refusal::Code::invalid,
                          fmt::format("the service \"{}\" has a check \"{}\" already",
                                      other.spec.id, check.name),
                          "choose another id, or leave it out", "CheckID");
        }
    }
    return {};
}

/// A check that has a result already keeps it.
Outcome<void> report_first(control::Services& services, const OwnService& own,
                           const control::Labels& statuses) {
    for (const control::CheckView& view : own.checks) {
        for (const auto& [name, status] : statuses) {
            if (name == view.check.name && view.status == control::ServiceStatus::starting)
                GV_TRY_VOID(
                    services.report(own.spec.id, {name, GV_TRY(control::check_result_of(status))}));
        }
    }
    return {};
}

Attempt<void> put_service(const Call& call, ServiceSpec spec, control::Labels first_statuses = {}) {
    // Only `services` calls the function, so the reference is valid then.
    call.services->put(std::move(spec), call.by,
                       [reply = call.reply, &services = *call.services,
                        statuses = std::move(first_statuses)](const Outcome<OwnService>& own) {
                           if (!own) return reply.refuse(own.error());
                           reply(report_first(services, *own, statuses));
                       });
    return {};
}

Attempt<void> register_service(const Call& call) {
    Registration wanted = GV_TRY(read_service_registration(call.body));
    const bool replaces_checks = GV_TRY(call.query.truth("replace-existing-checks"));
    std::vector<OwnService> all = call.services->list_own();
    GV_TRY_VOID(check_ids_are_free(all, wanted.spec));
    for (OwnService& old : all) {
        if (replaces_checks || old.spec.id != wanted.spec.id) continue;
        // The client does not know those of an import, and could not remove them.
        std::erase_if(old.spec.checks, has_default_name);
        GV_TRY_VOID(keep_checks(call, old, wanted.spec));
    }
    return put_service(call, std::move(wanted.spec), std::move(wanted.first_statuses));
}

Attempt<void> deregister_service(const Call& call) {
    GV_TRY_VOID(call.services->permit(call.query.argument, call.by, control::ServiceAct::replace));
    // In Consul, maintenance ends with the registration. Only `services` calls the function.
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

/// Of the service in the path, or without one of the whole host.
Attempt<void> set_maintenance(const Call& call) {
    if (call.query.argument.empty() && !call.by.is_admin) {
        return fail(403,
                    "Permission denied: this concerns all services of the host; send a token with "
                    "the scope admin");
    }
    if (!call.query.has("enable"))
        return refuse(Refusal::Code::invalid, "is missing", "add ?enable=true or ?enable=false",
                      "enable");
    std::optional<control::Maintenance> wanted;
    if (GV_TRY(call.query.truth("enable")))
        wanted = control::Maintenance{call.query.value("reason")};
    GV_TRY_VOID(call.services->permit(call.query.argument, call.by, control::ServiceAct::touch));
    call.services->maintain(call.query.argument, std::move(wanted), call.reply);
    return {};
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
    Registration wanted = GV_TRY(read_check_registration(call.body));
    GV_TRY_VOID(check_ids_are_free(call.services->list_own(), wanted.spec));
    const OwnService old = GV_TRY(call.services->find_own(wanted.spec.id));
    ServiceSpec spec = old.spec;
    spec.checks = std::move(wanted.spec.checks);
    GV_TRY_VOID(keep_checks(call, old, spec));
    return put_service(call, std::move(spec), std::move(wanted.first_statuses));
}

Attempt<void> deregister_check(const Call& call) {
    FoundCheck found = GV_TRY(find_check(call));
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
    {"GET", "agent/members", list_members},
    {"PUT", "agent/maintenance", set_maintenance},
    {"GET", "agent/services", list_own_services, Follows::nothing,
     [] { return json::value(Documents::sample().service({})); }},
    {"PUT", "agent/service/register", register_service},
    {"PUT", "agent/service/deregister/", deregister_service},
    {"PUT", "agent/service/maintenance/", set_maintenance},
    {"GET", "agent/service/", show_own_service},
    {"GET", "agent/health/service/id/", show_own_health},
    {"GET", "agent/health/service/name/", show_own_health},
    {"GET", "agent/checks", list_own_checks, Follows::nothing,
     [] { return json::value(Documents::sample().host_check()); }},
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
