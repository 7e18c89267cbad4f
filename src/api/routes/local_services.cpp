#include <fmt/core.h>
#include <limits>

#include "api/asking.hpp"
#include "api/consul/registration.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "api/streams/hold_stream.hpp"
#include "base/query_names.hpp"
#include "control/check_secrets.hpp"

// Services of this host: registration, checks, maintenance.
namespace grapevine::api {

using control::OwnService;
using control::ServiceCheck;
using control::ServiceSpec;

// -- Bodies --

void add_fields(BodyFields& from, ServiceCheck& check) {
    from.name("ServiceCheck");
    std::string type;
    from.add("type", type, {.one_of = control::kCheckTypes, .example = R"("http")"});
    from.set(check.type, control::parse_check_type(type));
    from.add_optional("name", check.name, {"Unique in the service. Default: the type."});
    from.add_optional("target", check.target,
                      {"http: a path or URL. tcp: a port, or an address with a port; default: the "
                       "port of the service. grpc: as tcp, and then perhaps /SERVICE. process: its "
                       "id; default: the caller."});
    from.add_optional("method", check.method, {.about = "http.", .default_json = R"("GET")"});
    from.add_optional("headers", check.headers, {.about = "http.", .max = kServiceTagsMax});
    from.add_optional("insecure", check.is_certificate_ignored,
                      {"With TLS: accept any certificate."});
    from.add_optional("tls", check.is_tls, {"grpc: connect with TLS."});
    from.add_optional("command", check.command,
                      {.about = "script: the program and its arguments. Only in files of the host.",
                       .max = kServiceTagsMax});
    from.add_optional("interval_ms", check.interval_ms, {.default_json = "2000"});
    from.add_optional("timeout_ms", check.timeout_ms,
                      {.about = "At most the interval.", .default_json = "1000"});
    from.add_optional(
        "ttl_ms", check.ttl_ms,
        {.about = "ttl: the longest time between two reports.", .default_json = "30000"});
    from.add_optional("rise", check.rise,
                      {.about = "Good results in a row until it passes.", .default_json = "2"});
    from.add_optional("fall", check.fall,
                      {.about = "Bad results in a row until it is critical.", .default_json = "3"});
    from.add_optional("remove_after_ms", check.remove_after_ms,
                      {.about = "Deregister the instance when the check has been critical for this "
                                "time. 0: never.",
                       .default_json = "0"});
}

void add_fields(BodyFields& from, ServiceSpec& spec) {
    from.name("ServiceSpec");
    from.add_optional("id", spec.id, {"Unique on the host. Default: the id in the path."});
    from.add_optional("name", spec.name,
                      {"The same for all instances, such as web. Default: the id."});
    from.add_optional("address", spec.address, {"Default: that of the host."});
    from.add_optional("port", spec.port);
    from.add_optional("tags", spec.tags, {.max = kServiceTagsMax});
    from.add_optional("metadata", spec.metadata, {.max = kServiceTagsMax});
    from.add_optional("weight", spec.weight,
                      {.about = "Of its share of requests.", .default_json = "1"});
    from.add_optional("needs", spec.needs,
                      {.about = "Fewer available instances of the service are a problem. The "
                                "highest number of its instances counts.",
                       .max = kServiceNeedsMax});
    from.add_optional(
        "policy", spec.policy,
        {.about = "Which instances readers use: all, near, local, or an order such as "
                  "tag:primary,tag:standby. Default: that of the reader's overlay.",
         .max = kPolicyBytesMax});
    from.add_optional(
        "external", spec.is_external,
        {"It runs at `address`, and this host only checks it. Hosts that check the same "
         "name, address and port are listed as one instance."});
    from.add_objects(
        "checks", spec.checks,
        {.about = "None: it passes as long as its host is there.", .max = kServiceChecksMax});
}

namespace {

struct ReportBody {
    std::string check;
    std::string status = "passing";
    std::string output;
};
void add_fields(BodyFields& from, ReportBody& body) {
    from.name("ServiceReport");
    from.add_optional("check", body.check,
                      {"The name of a check of type ttl. Default: the first."});
    from.add_optional(
        "status", body.status,
        {.one_of = {"passing", "warning", "critical"}, .default_json = R"("passing")"});
    from.add_optional("output", body.output, {"An explanation for people."});
}

struct ImportBody {
    std::string registration;
    bool has_tcp = false;
    bool is_dry_run = false;
};
void add_fields(BodyFields& from, ImportBody& body) {
    from.name("ServiceImport");
    from.add("registration", body.registration,
             {.about = "The JSON that Consul's agent/service/register takes, as a text.",
              .example = R"("{\"Name\": \"web\"}")"});
    from.add_optional("tcp", body.has_tcp, {"Add a check of its port."});
    from.add_optional("dry_run", body.is_dry_run, {"Only say whether it would be refused."});
}

struct EndBody {
    std::string reason;
};
void add_fields(BodyFields& from, EndBody& body) {
    from.name("EndBody");
    from.add("reason", body.reason,
             {.max = kServiceValueBytesMax, .example = R"("ended with signal 9")"});
}

struct MaintenanceBody {
    control::Maintenance wanted;
};
void add_fields(BodyFields& from, MaintenanceBody& body) {
    from.name("MaintenanceBody");
    from.add_optional("reason", body.wanted.reason, {.max = kDrainReasonBytesMax});
    from.add_optional("drain_ms", body.wanted.drain_ms,
                      {.about = "After this time connected applications are asked to end. Only "
                                "for an administrator, and for their own user over the Unix "
                                "socket. Default: they are not asked.",
                       .max = 24 * 3600 * 1000});
    from.add_optional("ends_in_ms", body.wanted.ends_in_ms,
                      {.about = "For this time the instance is not missed, and nobody is paged. It "
                                "stays drained until it is restored.",
                       .min = 1,
                       .max = kMaintenanceMsMax});
}

}  // namespace

// -- Answers --

void add_fields(AnswerFields& to, const ServiceCheck& check) {
    to.name("ServiceCheckView",
            "The values of headers, the arguments of a script, and the password and query of a "
            "URL are shown as ***. Administrators of its host and its registrant see them.");
    to.add("type", to_string(check.type), {.one_of = control::kCheckTypes});
    to.add("name", check.name);
    to.add_optional("target", check.target);
    to.add_optional("method", check.method);
    to.add_optional("headers", check.headers);
    to.add_optional("insecure", check.is_certificate_ignored);
    to.add_optional("tls", check.is_tls);
    to.add_optional("command", check.command);
    to.add("interval_ms", check.interval_ms);
    to.add("timeout_ms", check.timeout_ms);
    to.add("ttl_ms", check.ttl_ms);
    to.add("rise", check.rise);
    to.add("fall", check.fall);
    to.add_if(check.remove_after_ms != 0, "remove_after_ms", check.remove_after_ms);
}

void add_fields(AnswerFields& to, const ServiceSpec& spec) {
    to.name("ServiceDefinition");
    to.add("id", spec.id);
    to.add("name", spec.name);
    to.add("address", spec.address, {"Empty: that of the host."});
    to.add("port", spec.port);
    to.add("tags", spec.tags);
    to.add("metadata", spec.metadata);
    to.add("weight", spec.weight);
    to.add_optional("needs", spec.needs);
    to.add_optional("policy", spec.policy);
    to.add_optional("external", spec.is_external);
    to.add("checks", spec.checks);
}

void add_fields(AnswerFields& to, const control::CheckChange& change) {
    to.name("CheckChange");
    to.add("status", change.status);
    to.add("output", change.output);
    to.add("age_ms", change.age_ms);
}

void add_fields(AnswerFields& to, const control::CheckView& view) {
    to.name("CheckState");
    to.add("check", view.check);
    to.add("status", view.status, {.one_of = {"passing", "warning", "critical", "starting"}});
    to.add("output", view.output, {"Of the last run."});
    to.add_optional("age_ms", view.age_ms, {"Of the last result. Absent: there is none."});
    to.add("history", view.history, {"Changes of its status, the newest first."});
}

void add_fields(AnswerFields& to, const OwnService& service) {
    to.name("LocalService", "An instance on the host of this daemon, with its checks.");
    to.add("service", service.spec);
    to.add("status", service.status, {.one_of = control::kServiceStatuses});
    to.add("origin", service.origin, {.one_of = {"api", "file"}});
    to.add_optional("maintenance", service.maintenance, {"Why an operator has taken it out."});
    to.add_optional("maintenance_at_ms", service.maintenance_at_ms, {"When; since 1970."});
    to.add("checks", service.checks);
}

void add_fields(AnswerFields& to, const std::vector<OwnService>& services) {
    to.name("LocalServiceList");
    to.add("services", services);
}

namespace {

/// The data of the events of a held connection.
boost::json::object held_schema(Schemas& /*schemas*/) {
    return {{"type", "object"}};
}

/// What the caller may see of it.
OwnService shown_to(const Call& call, OwnService own) {
    if (control::may_see_secrets(own, registrar_of(call))) return own;
    return control::without_secrets(std::move(own));
}

/// Every answer with an instance of this host goes through this.
auto answer_own(const CallPointer& call) {
    return answer(call, [](const Call& asked, OwnService& own) {
        asked.reply(encode(shown_to(asked, std::move(own))));
    });
}

/// The instances that the path names, and the services of their overlay.
struct Meant {
    std::shared_ptr<control::Services> services;
    std::vector<std::string> ids;  ///< At least one; see control::Services::ids_of.
};

/// Nothing if it has replied with a refusal.
std::optional<Meant> meant_by(Service& service, const Call& call, control::ServiceAct act) {
    auto services = services_of(service, call);
    if (!services) return std::nullopt;
    const std::string& id = call.path_value("service");
    if (const auto permitted = services->permit(id, registrar_of(call), act); !permitted) {
        call.refuse(permitted.error());
        return std::nullopt;
    }
    std::vector<std::string> ids = services->ids_of(id);
    return Meant{std::move(services), std::move(ids)};
}

void put_instance(control::Services& services, ServiceSpec spec, const CallPointer& call) {
    control::Registrar by = registrar_of(*call);
    const auto repeats = call->query_truth("repeated", false);
    if (!repeats) return call->refuse(repeats.error());
    by.repeats = *repeats;
    services.put(std::move(spec), by, answer_own(call));
}

void handle_add_program(Service& service, const CallPointer& call) {
    auto spec = decode<ServiceSpec>(call->request.body);
    if (!spec) return call->refuse(spec.error());
    const auto services = services_of(service, *call);
    if (!services) return;
    spec->id = services->id_for_program(*spec);
    put_instance(*services, *std::move(spec), call);
}

void handle_put_service(Service& service, const CallPointer& call) {
    auto spec = decode<ServiceSpec>(call->request.body);
    if (!spec) return call->refuse(spec.error());
    const std::string& id = call->path_value("service");
    if (spec->id.empty()) spec->id = id;
    if (spec->name.empty()) spec->name = id;
    if (spec->id != id) {
        return call->refuse(Refusal{Refusal::Code::invalid,
                                    fmt::format("the path names \"{}\"", id),
                                    "leave the id out of the body", "id"});
    }
    const auto services = services_of(service, *call);
    if (services) put_instance(*services, *std::move(spec), call);
}

void handle_import_service(Service& service, const CallPointer& call) {
    const auto body = decode<ImportBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    auto read = consul::read_service_registration(body->registration);
    if (!read) {
        return call->refuse(Refusal{Refusal::Code::invalid, read.error().text,
                                    "change it in Consul, or register it again", "registration"});
    }
    if (body->has_tcp) read->spec.checks.push_back({.type = control::CheckType::tcp});
    const auto services = services_of(service, *call);
    if (!services) return;
    if (body->is_dry_run) return answer(call)(services->check_put(read->spec, registrar_of(*call)));
    services->put(std::move(read->spec), registrar_of(*call),
                  [done = answer(call)](const Outcome<OwnService>& own) {
                      done(own ? Outcome<void>() : std::unexpected(own.error()));
                  });
}

/// Calls `Services::erase` or `Services::stop`.
template <auto Act>
void handle_for_holder(Service& service, const CallPointer& call) {
    const auto holder = call->query_number("holder");
    if (!holder) return call->refuse(holder.error());
    const auto meant = meant_by(service, *call, control::ServiceAct::replace);
    if (!meant) return;
    // A holder knows its id, and must not hit another program when its own is gone.
    const std::string& id = *holder ? call->path_value("service") : meant->ids.front();
    (*meant->services.*Act)(id, holder->value_or(control::kUnknownOwner), answer(call));
}

void handle_explain_end(Service& service, const CallPointer& call) {
    const auto holder = call->query_number("holder");
    if (!holder) return call->refuse(holder.error());
    const auto body = decode<EndBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    const auto meant = meant_by(service, *call, control::ServiceAct::touch);
    if (!meant) return;
    answer(call)(meant->services->explain_end(
        call->path_value("service"), holder->value_or(control::kUnknownOwner), body->reason));
}

void handle_list_own(Service& service, const CallPointer& call) {
    const auto services = services_of(service, *call);
    if (!services) return;
    std::vector<OwnService> all = services->list_own();
    for (OwnService& own : all) own = shown_to(*call, std::move(own));
    call->reply(encode(all));
}

/// A request to another host about its service. Ends itself with the answer.
struct RemoteLook {
    CallPointer call;
    std::string answer;
    std::shared_ptr<void> query;

    void take(const Outcome<control::QueryItem>& item) {
        if (!item) return call->refuse(item.error());
        if (const auto* const one = std::get_if<control::QueryAnswer>(&*item)) {
            answer = as_text(one->payload);
            return;
        }
        if (!answer.empty()) return call->reply(answer);
        call->refuse(Refusal{Refusal::Code::not_found,
                             "this host has no such service, or is silent",
                             "'grapevine service show NAME' lists hosts and ids", "host"});
    }
};

void handle_show_own(Service& service, const CallPointer& call) {
    const auto services = services_of(service, *call);
    if (!services) return;
    const std::string& id = call->path_value("service");
    const auto host = call->query_value("host");
    if (!host) {
        const auto own = services->find_own(services->ids_of(id).front());
        return own ? answer_own(call)(own) : call->refuse(services->with_hint(own.error(), id));
    }
    const ByteView payload = as_bytes(id);
    std::vector<std::string> filter{"name=" + *host};
    if (const auto host_id = call->query_value("host_id")) filter.push_back("id=" + *host_id);
    control::AskQuery ask{std::string(kServiceQuery), Bytes(payload.begin(), payload.end()),
                          std::move(filter)};
    const auto look = std::make_shared<RemoteLook>(RemoteLook{call, {}, {}});
    look->query = service.control().query(
        call->path_value("overlay"), std::move(ask),
        [look](const Outcome<control::QueryItem>& item) {
            const bool is_end = !item || std::holds_alternative<control::QueryEnd>(*item);
            look->take(item);
            if (is_end) look->query.reset();
        });
}

void handle_check(Service& service, const CallPointer& call) {
    const auto meant = meant_by(service, *call, control::ServiceAct::touch);
    if (meant) meant->services->check_now(meant->ids.front(), answer_own(call));
}

void handle_report(Service& service, const CallPointer& call) {
    const std::string& text = call->request.body;
    const auto body = text.empty() ? ReportBody() : decode<ReportBody>(text);
    if (!body) return call->refuse(body.error());
    const auto meant = meant_by(service, *call, control::ServiceAct::touch);
    if (!meant) return;
    const auto status = control::check_result_of(body->status);
    if (!status) return call->refuse(status.error());
    std::optional<Outcome<OwnService>> first;
    for (const std::string& id : meant->ids) {
        auto reported = meant->services->report(id, {body->check, *status, body->output});
        if (!first || (!*first && reported)) first = std::move(reported);
    }
    meant->services->when_stored(
        [call, reported = *std::move(first)] { answer_own(call)(reported); });
}

void handle_hold(Service& service, const CallPointer& call) {
    const auto meant = meant_by(service, *call, control::ServiceAct::touch);
    if (!meant) return;
    const std::string& id = call->path_value("service");
    if (const auto known = meant->services->find_own(id); !known)
        return call->refuse(meant->services->with_hint(known.error(), id));
    if (const auto room = service.check_room_for_stream(); !room) return call->refuse(room.error());
    const auto stream = std::make_shared<HoldStream>(call->path_value("overlay"),
                                                     call->caller.token_id(), call->start_events());
    service.add_stream(call->now, stream);
    const control::ServiceOwner owner = service.new_owner();
    stream->start(owner, [&](control::Services::TellHolder tell) {
        return meant->services->hold(id, owner, std::move(tell)).value_or(nullptr);
    });
}

void maintain(Service& service, const CallPointer& call, const std::string& id, bool is_on) {
    std::optional<control::Maintenance> wanted;
    if (is_on) {
        const std::string& text = call->request.body;
        auto body = text.empty() ? MaintenanceBody() : decode<MaintenanceBody>(text);
        if (!body) return call->refuse(body.error());
        wanted = std::move(body->wanted);
    }
    if (id.empty()) {
        const auto services = services_of(service, *call);
        if (services) services->maintain(id, std::move(wanted), answer(call));
        return;
    }
    using enum control::ServiceAct;
    const auto act = wanted && wanted->drain_ms ? ask_to_end : touch;
    const auto meant = meant_by(service, *call, act);
    if (!meant) return;
    meant->services->maintain(id, std::move(wanted), answer(call));
}
void handle_maintain(Service& service, const CallPointer& call) {
    maintain(service, call, call->path_value("service"), true);
}
void handle_end_maintenance(Service& service, const CallPointer& call) {
    maintain(service, call, call->path_value("service"), false);
}
void handle_maintain_host(Service& service, const CallPointer& call) {
    maintain(service, call, "", true);
}
void handle_end_host_maintenance(Service& service, const CallPointer& call) {
    maintain(service, call, "", false);
}

}  // namespace

Routes local_service_routes() {
    constexpr std::uint64_t kHolderMax = std::numeric_limits<std::int64_t>::max();
    constexpr std::string_view kRepeated =
        "1: the caller registers it again whenever the daemon lacks it. So it is listed even if "
        "the disk does not take it.";
    return {
        Route("POST /v1/overlays/{overlay}/services", "addProgram", Access::publish,
              handle_add_program)
            .about("Register a program on this host",
                   "As putService, and the name is required. If a living program on another port "
                   "has the id, this one gets ID-PORT. Each of the two then answers to ID, and to "
                   "ID with its own port.")
            .flag("repeated", kRepeated)
            .takes<ServiceSpec>()
            .answers<OwnService>(),
        Route("PUT /v1/overlays/{overlay}/services/{service}", "putService", Access::publish,
              handle_put_service)
            .about("Register an instance on this host",
                   "Adds it, or replaces the one with this id. To repeat it is harmless. Answers "
                   "when all members are about to know it.")
            .flag("repeated", kRepeated)
            .takes<ServiceSpec>()
            .answers<OwnService>(),
        Route("POST /v1/overlays/{overlay}/service-imports", "importService", Access::publish,
              handle_import_service)
            .about("Register an instance as a client of Consul would",
                   "As putService, with the fields and the rules of Consul.")
            .takes<ImportBody>(),
        Route("DELETE /v1/overlays/{overlay}/services/{service}", "eraseService", Access::publish,
              handle_for_holder<&control::Services::erase>)
            .about("Deregister an instance of this host", "By its id.")
            .number("holder", 1, kHolderMax,
                    "Of the event `held`. The instance stays if another connection holds it."),
        Route("PUT /v1/overlays/{overlay}/services/{service}/stopping", "stopService",
              Access::publish, handle_for_holder<&control::Services::stop>)
            .about("Say that an instance of this host is stopping",
                   "It is out of all lists until its process or connection ends, or it is "
                   "registered again. It stays in them while another connection holds it.")
            .number("holder", 1, kHolderMax, "Of the event `held`. Default: the oldest."),
        Route("PUT /v1/overlays/{overlay}/services/{service}/ended", "explainServiceEnd",
              Access::publish, handle_explain_end)
            .about(
                "Say why the program of an instance has crashed",
                "When the connection that holds it ends, the instance is shown with this reason.")
            .number("holder", 1, kHolderMax, "Of the event `held`.")
            .takes<EndBody>(),
        Route("POST /v1/overlays/{overlay}/services/{service}/check", "checkService",
              Access::publish, handle_check)
            .about("Run the checks of an instance of this host now", "Answers with their results.")
            .answers<OwnService>(),
        Route("POST /v1/overlays/{overlay}/services/{service}/report", "reportService",
              Access::publish, handle_report)
            .about("Report how an instance is",
                   "For its check of type ttl. Without a body: it passes.")
            .takes<ReportBody>(Body::optional_json)
            .answers<OwnService>(),
        Route("GET /v1/overlays/{overlay}/services/{service}/hold", "holdService", Access::publish,
              handle_hold)
            .never_ends()
            .about("Hold a connection for an instance of this host",
                   "For its check of type connection: it passes while a connection is open. "
                   "Server-sent events: held (with its number as `holder`), drain (end when you "
                   "have finished) and ended "
                   "(connect again).")
            .answers_as("text/event-stream", held_schema),
        Route("PUT /v1/overlays/{overlay}/services/{service}/maintenance", "maintainService",
              Access::publish, handle_maintain)
            .about("Take an instance of this host out of all lists",
                   "Until it is put back, also if it is deregistered and registered again. Its "
                   "checks go on. To wait until its readers have let go, use "
                   "confirmService.")
            .takes<MaintenanceBody>(Body::optional_json),
        Route("DELETE /v1/overlays/{overlay}/services/{service}/maintenance",
              "endServiceMaintenance", Access::publish, handle_end_maintenance)
            .about("Put an instance back into the lists", ""),
        Route("PUT /v1/overlays/{overlay}/maintenance", "maintainHost", Access::admin,
              handle_maintain_host)
            .about("Take all instances of this host out of all lists", "As for one.")
            .takes<MaintenanceBody>(Body::optional_json),
        Route("DELETE /v1/overlays/{overlay}/maintenance", "endHostMaintenance", Access::admin,
              handle_end_host_maintenance)
            .about("Put the instances of this host back into the lists",
                   "But those that were taken out by themselves."),
        Route("GET /v1/overlays/{overlay}/local-services", "listLocalServices", handle_list_own)
            .about("List the services of this host", "With their checks and their last results.")
            .answers<std::vector<OwnService>>(),
        Route("GET /v1/overlays/{overlay}/local-services/{service}", "getLocalService",
              handle_show_own)
            .about("Show a service of this host", "By its id, with its checks and their results.")
            .key("host", "Ask the member with this name about its service instead.")
            .key("host_id", "With host: the id of that member, if several have its name.")
            .answers<OwnService>(),
    };
}

}  // namespace grapevine::api
