#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/json/openapi.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"
#include "control/reported_conditions.hpp"

// The daemon itself.
namespace grapevine::api {

namespace json = boost::json;

namespace {

struct Health {};
struct Readiness {
    std::vector<std::string> conditions;
};

void add_fields(AnswerFields& to, const Health&) {
    to.name("Health");
    to.add_constant("status", "alive");
}

void add_fields(AnswerFields& to, const Readiness& readiness) {
    to.name("Readiness");
    to.add_constant("is_ready", true);
    to.add("conditions", readiness.conditions,
           {"The names of conditions that hold now. `getInfo` explains them."});
}

struct ReloadProblem {
    std::string text;
    std::string cure;
};
void add_fields(AnswerFields& to, const ReloadProblem& problem) {
    to.name("ReloadProblem");
    to.add("text", problem.text, {"Names the file or the overlay, and the cause."});
    to.add("cure", problem.cure);
}

struct Reload {
    std::vector<ReloadProblem> problems;
    std::vector<std::string> keys_needing_restart;
};
void add_fields(AnswerFields& to, const Reload& reload) {
    to.name("Reload");
    to.add("is_complete", reload.problems.empty(), {"Nothing was refused or left out."});
    to.add("problems", reload.problems);
    to.add("keys_needing_restart", reload.keys_needing_restart,
           {"Keys that have changed since the start, and take effect at the next one."});
}

std::vector<std::string_view> reportable_names() {
    std::vector<std::string_view> names;
    for (const control::ConditionRule& rule : control::condition_table()) {
        if (rule.scope == control::ConditionScope::client) names.push_back(rule.name);
    }
    return names;
}

struct ReportedCondition {
    std::string name;
    std::string subject;
    std::string text;
    std::string cure;
};
void add_fields(BodyFields& from, ReportedCondition& condition) {
    static const std::vector<std::string_view> names = reportable_names();
    from.name("ReportedCondition");
    from.add("name", condition.name, {.one_of = names});
    from.add("subject", condition.subject, {.max = control::kConditionTextBytesMax});
    from.add("text", condition.text, {.max = control::kConditionTextBytesMax});
    from.add("cure", condition.cure, {.max = control::kConditionTextBytesMax});
}

struct ConditionReport {
    std::string reporter;
    std::vector<ReportedCondition> conditions;
};
void add_fields(BodyFields& from, ConditionReport& report) {
    from.name("ConditionReport");
    from.add("reporter", report.reporter,
             {.max = control::kConditionTextBytesMax, .example = R"("render-1")"});
    from.add_objects("conditions", report.conditions, {.max = control::kReportedConditionsMax});
}

json::object metrics_schema(Schemas& schemas) {
    return schemas.add(
        "Metrics", {{"type", "string"}, {"description", "The text format 0.0.4 of Prometheus."}});
}

json::object document_schema(Schemas& schemas) {
    return schemas.add(
        "OpenApiDocument",
        {{"type", "object"}, {"required", json::array{"openapi", "info", "paths", "components"}}});
}

}  // namespace

void add_fields(AnswerFields& to, const control::InfoView& info) {
    to.name("Info");
    to.add("version", info.version);
    to.add("node_name", info.node_name);
    to.add("uptime_ms", info.uptime_ms);
    to.add("resident_bytes", info.resident_bytes);
    to.add("overlays", info.overlays, {"The number of running overlays."});
    to.add("state_folder", info.state_folder);
    to.add("config_file", info.config_file, {"Empty if there is none."});
    to.add("is_ready", info.is_ready);
    to.add_if(!info.not_ready.empty(), "not_ready", info.not_ready, {"Why it is not ready."});
    to.add("conditions", info.conditions, {"What is wrong now, errors first."});
}

void add_fields(AnswerFields& to, const control::Condition& condition) {
    to.name("Condition", "Something that is wrong with the daemon, or with what it looks after.");
    to.add("name", condition.name, {"For programs, such as disk_failing."});
    to.add_optional("subject", condition.full_subject(),
                    {"An overlay, overlay/service, or a file."});
    to.add("severity", to_string(condition.severity), {.one_of = {"warning", "error"}});
    to.add("text", condition.text);
    to.add("cure", condition.cure);
    to.add("since_ms", condition.since_ms, {"Since 1970."});
}

namespace {

void handle_health(Service&, const CallPointer& call) {
    call->reply(encode(Health()));
}

/// An open route has no caller, so this looks at the token as a closed route would.
bool may_read_all(Service& service, const Call& call) {
    Route closed = *call.route;
    closed.access = Access::read;
    const auto caller = authenticate(call.request, closed, service.tokens(), service.logins(),
                                     call.now, service.options());
    return caller && caller->may_on_all(Scope::read);
}

void refuse_as_not_ready(const Call& call, const std::vector<std::string>& causes) {
    call.refuse(Refusal{Refusal::Code::unavailable,
                        fmt::format("the daemon is not ready: {}", fmt::join(causes, "; ")),
                        "ask again in a second; 'grapevine status' explains it", ""});
}

constexpr const char* kNeverJoined = "it has not met another member yet";

Readiness readiness_of(const std::vector<control::Condition>& conditions) {
    Readiness readiness;
    for (const control::Condition& condition : conditions) {
        if (std::ranges::count(readiness.conditions, condition.name) == 0)
            readiness.conditions.push_back(condition.name);
    }
    return readiness;
}

void handle_overlay_ready(Service& service, const CallPointer& call) {
    const control::InfoView info = service.control().info();
    const std::string& name = call->path_value("overlay");
    const auto own = std::ranges::find(info.readiness, name, &control::OverlayReadiness::name);
    if (own == info.readiness.end()) {
        return call->refuse(
            Refusal{Refusal::Code::not_found, fmt::format("there is no overlay '{}' here", name),
                    "correct GRAPEVINE_OVERLAY, or add this overlay to the daemon", "overlay"});
    }
    std::vector<std::string> causes = own->not_ready;
    if (own->has_never_joined) causes.emplace_back(kNeverJoined);
    if (causes.empty()) {
        return call->reply(
            encode(readiness_of(control::conditions_of_overlay(info.conditions, name))));
    }
    call->refuse(
        Refusal{Refusal::Code::unavailable,
                fmt::format("the daemon is not ready for '{}': {}", name, fmt::join(causes, "; ")),
                "ask again in a second; 'grapevine status' explains it", ""});
}

/// Everybody may ask, so only a caller who may read all overlays learns their names.
void handle_ready(Service& service, const CallPointer& call) {
    const auto is_one_enough = call->query_truth("any_overlay", false);
    if (!is_one_enough) return call->refuse(is_one_enough.error());
    const control::InfoView info = service.control().info();
    std::vector<std::string> strict = call->query_values("without");
    const bool must_join =
        std::erase(strict, rule_of(control::ConditionKind::never_joined).name) > 0;
    // An overlay that has not joined must not take the others out of service.
    const bool has_one = std::ranges::any_of(info.readiness, [&](const auto& overlay) {
        return overlay.not_ready.empty() && !(must_join && overlay.has_never_joined);
    });
    const bool lacks_join =
        must_join && !has_one &&
        std::ranges::any_of(info.readiness, &control::OverlayReadiness::has_never_joined);
    const Readiness readiness = readiness_of(info.conditions);
    const bool is_refused =
        lacks_join || std::ranges::find_first_of(strict, readiness.conditions) != strict.end();
    if ((info.is_ready || (*is_one_enough && has_one)) && !is_refused)
        return call->reply(encode(readiness));
    std::vector<std::string> causes = info.not_ready;
    if (lacks_join) causes.emplace_back(kNeverJoined);
    if (!readiness.conditions.empty()) {
        causes.push_back(fmt::format("conditions: {}", fmt::join(readiness.conditions, ", ")));
    }
    if (!may_read_all(service, *call)) return refuse_as_not_ready(*call, causes);
    for (const control::Condition& condition : info.conditions) {
        if (condition.kind != control::ConditionKind::members_missing) continue;
        causes.push_back(fmt::format("'{}' waits for members", condition.overlay));
    }
    service.control().list_overlays(
        [call, causes](const Outcome<std::vector<control::OverlayView>>& overlays) mutable {
            if (!overlays) return refuse_as_not_ready(*call, causes);
            for (const control::OverlayView& overlay : *overlays) {
                if (overlay.state != "starting" && overlay.state != "failed") continue;
                causes.push_back(
                    fmt::format("'{}' {}", overlay.name,
                                overlay.state == "failed" ? "has failed" : "is starting"));
            }
            refuse_as_not_ready(*call, causes);
        });
}

struct DaemonInfo {
    control::InfoView view;
    Options::Dns dns;
    std::string xds;
};
void add_fields(AnswerFields& to, const DaemonInfo& info) {
    api::add_fields(to, info.view);
    to.add_optional("dns_address", info.dns.address, {"The first address of the DNS server."});
    to.add("dns_domains", info.dns.domains, {"Empty if DNS is off."});
    to.add_optional("xds_address", info.xds, {"The first address of the xDS server."});
}

void handle_info(Service& service, const CallPointer& call) {
    call->reply(encode(
        DaemonInfo{service.control().info(), service.options().dns(), service.options().xds()}));
}

void handle_reload(Service& service, const CallPointer& call) {
    service.control().reload(answer(call, [](const Call& asked, const control::ReloadView& view) {
        Reload reload{{}, view.keys_needing_restart};
        for (const Refusal& problem : view.problems) {
            reload.problems.push_back({problem.message, problem.cure});
        }
        asked.reply(encode(reload));
    }));
}

template <Options::Switch Wanted>
void handle_dns_switch(Service& service, const CallPointer& call) {
    const auto switched = service.options().switch_dns(Wanted);
    if (!switched) return call->refuse(switched.error());
    call->reply({});
}

Outcome<void> take_condition_report(Service& service, const Call& call) {
    constexpr std::size_t kMax = control::kConditionTextBytesMax;
    GV_TRY_VOID(call.caller.limits().permit_conditions());
    ConditionReport report = GV_TRY(decode<ConditionReport>(call.request.body));
    GV_TRY_VOID(check_size("reporter", report.reporter.size(), kMax));
    const std::string& overlay = call.path_value("overlay");
    std::vector<control::Condition> conditions;
    for (const ReportedCondition& condition : report.conditions) {
        GV_TRY_VOID(check_size("conditions.subject", condition.subject.size(), kMax));
        GV_TRY_VOID(check_size("conditions.text", condition.text.size(), kMax));
        GV_TRY_VOID(check_size("conditions.cure", condition.cure.size(), kMax));
        conditions.push_back({control::condition_kind_of(condition.name),
                              {overlay, condition.subject},
                              condition.text,
                              condition.cure});
    }
    // A report replaces the last one of its reporter, so a limited token could end others' alarms.
    if (const auto& token = call.caller.token; token && token->limits.is_limited())
        report.reporter += '\n' + token->id;
    return service.control().report_conditions(overlay, report.reporter, std::move(conditions));
}

void handle_condition_report(Service& service, const CallPointer& call) {
    const auto taken = take_condition_report(service, *call);
    if (!taken) return call->refuse(taken.error());
    call->reply({});
}

void handle_metrics(Service& service, const CallPointer& call) {
    service.control().metrics(answer(call, [](const Call& asked, std::string& text) {
        Response response;
        response.headers.emplace_back("content-type", "text/plain; version=0.0.4; charset=utf-8");
        response.headers.emplace_back("cache-control", "no-store");
        response.body = std::move(text);
        asked.exchange->reply(std::move(response));
    }));
}

void handle_openapi(Service&, const CallPointer& call) {
    call->reply(openapi_document());
}

}  // namespace

Routes daemon_routes() {
    return {
        Route("GET /v1/health", "getHealth", Access::open, handle_health)
            .about("Is the daemon alive?", "Answers 200 while the daemon runs.")
            .answers<Health>(),
        Route("GET /v1/ready", "getReadiness", Access::open, handle_ready)
            .about("Is the daemon ready?",
                   "Answers 200 when all overlays of the configuration run, otherwise 503 with "
                   "the causes. They name the overlays only to a caller who may read all.")
            .keys("without",
                  "Not ready either while this condition holds; `never_joined` counts only while "
                  "no other overlay is ready. May be repeated.")
            .flag("any_overlay", "One overlay that is ready is enough.")
            .answers<Readiness>()
            .fails_with({ProblemKind::unavailable}),
        Route("GET /v1/overlays/{overlay}/ready", "getOverlayReadiness", Access::any,
              handle_overlay_ready)
            .about("Is the daemon ready for this overlay?",
                   "Answers 200 when this overlay runs and has once joined, whatever the others "
                   "do, otherwise 503 with the causes.")
            .on_both_protocols()
            .answers<Readiness>()
            .fails_with({ProblemKind::unavailable}),
        Route("GET /v1/info", "getInfo", handle_info)
            .about("Show the daemon", "Its version, name, memory, files and age.")
            .on(Reach::any_overlay)
            .answers<DaemonInfo>()
            .fails_with({ProblemKind::unavailable}),
        Route("POST /v1/reload", "reloadConfiguration", Access::admin, handle_reload)
            .about("Reload the configuration",
                   "Reads the configuration and the service files again, as SIGHUP does. Answers "
                   "when they are applied, with what was refused or left out.")
            .on(Reach::all_overlays)
            .answers<Reload>()
            .fails_with({ProblemKind::unavailable}),
        Route("PUT /v1/dns", "startDns", Access::admin, handle_dns_switch<Options::Switch::on>)
            .about("Start the DNS server",
                   "On loopback, at the first free port from 8600, also after a restart. `getInfo` "
                   "has the address. Nothing changes if the server runs already.")
            .on(Reach::all_overlays)
            .fails_with({ProblemKind::conflict, ProblemKind::unavailable}),
        Route("DELETE /v1/dns", "stopDns", Access::admin, handle_dns_switch<Options::Switch::off>)
            .about("Stop the DNS server", "It keeps running if the configuration has dns.bind.")
            .on(Reach::all_overlays)
            .fails_with({ProblemKind::unavailable}),
        Route("PUT /v1/overlays/{overlay}/conditions", "reportConditions", Access::publish,
              handle_condition_report)
            .about("Report the conditions of a renderer",
                   "Replaces those of the same reporter. They end after 30 seconds unless they "
                   "are reported again.")
            .takes<ConditionReport>(),
        Route("GET /metrics", "getMetrics", Access::metrics, handle_metrics)
            .about("Metrics for Prometheus",
                   "All counters and gauges, in the text format of Prometheus. Requests over "
                   "loopback need no token, unless the configuration requires one.")
            .for_scrapers()
            .on(Reach::all_overlays)
            .answers_as("text/plain; version=0.0.4; charset=utf-8", metrics_schema)
            .fails_with({ProblemKind::unavailable}),
        Route("GET /v1/openapi.json", "getOpenApi", Access::open, handle_openapi)
            .about("This document", "The OpenAPI 3.1 document of this API.")
            .answers_as("application/json", document_schema),
    };
}

}  // namespace grapevine::api
