#include "control/status.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <limits>

#include "api/asking.hpp"
#include "api/routes.hpp"
#include "api/streams/list_read.hpp"
#include "base/nearest.hpp"
#include "base/size.hpp"

// What is wrong in an overlay, and what has happened there.
namespace grapevine::api {

void add_fields(AnswerFields& to, const control::ProblemDetail& detail) {
    to.name("ProblemDetail", "One member, instance or host that has a problem.");
    to.add("host", detail.host);
    to.add("host_id", detail.host_id);
    to.add_optional("instance", detail.instance);
    to.add("reason", detail.reason);
    to.add("since_ms", detail.since_ms);
}

void add_fields(AnswerFields& to, const control::Consequence& consequence) {
    to.name("Consequence");
    to.add("text", consequence.text);
    to.add("severity", consequence.severity, {.one_of = {"warning", "error"}});
    to.add_optional("service", consequence.service);
}

void add_fields(AnswerFields& to, const control::Alert& alert) {
    to.name("Alert");
    to.add("kind", alert.kind,
           {.about = "The kinds that a CriticalAlert can have are critical.",
            .one_of = control::kAlertKindNames});
    to.add_optional("service", alert.service);
    to.add_optional("group", alert.group);
}

void add_fields(AnswerFields& to, const control::CriticalAlert& alert) {
    to.name("CriticalAlert",
            "A service, partition or group of workers that pages if it stays bad.");
    to.add("id", alert.id, {"Such as service_down:web."});
    to.add("kind", alert.kind,
           {.one_of = {"service_down", "service_short", "partition", "group_at_risk"}});
    to.add_optional("service", alert.service);
    to.add_optional("group", alert.group);
    to.add("text", alert.text);
    to.add("since_ms", alert.since_ms);
    to.add("is_due", alert.is_due, {"It has lasted long enough, and pages."});
    to.add_optional("is_testified", alert.is_testified,
                    {"A host says that its callers get no instance."});
    to.add_optional("incident", alert.incident, {"The id of the problem that explains it."});
}

void add_fields(AnswerFields& to, const control::RetiredView& retired) {
    to.name("Retired");
    to.add("hosts", retired.hosts);
    to.add("services", retired.services);
    to.add("skipped", retired.skipped, {"A sentence for each that fits, and still runs."});
    to.add_if(!retired.in_use.empty(), "in_use", retired.in_use,
              {"The instances of these hosts that callers could still use, as 'db on gamma'."});
}

void add_fields(AnswerFields& to, const control::ProblemView& problem) {
    to.name("OverlayProblem", "An incident: one cause, with all that it affects.");
    to.add("id", problem.id, {"That of its first symptom, such as crashed:web."});
    to.add("kind", problem.kind, {.one_of = control::kProblemKindNames});
    to.add("severity", problem.severity, {.one_of = {"warning", "error"}});
    to.add("text", problem.text, {"What is wrong, in one short line."});
    to.add("reason", problem.reason, {"Why; of the oldest of its details."});
    to.add("cure", problem.cure, {"What to do."});
    to.add("since_ms", problem.since_ms, {"Since 1970."});
    to.add_optional("service", problem.service);
    to.add_optional("zone", problem.zone);
    to.add_optional("condition", problem.condition);
    to.add("is_dismissable", problem.is_dismissable);
    to.add("count", problem.count, {"The members, instances or hosts that have it."});
    to.add("details", problem.details, {"The oldest 20 of them."});
    to.add("consequences", problem.consequences);
    to.add_if(!problem.absorbed.empty(), "absorbed", problem.absorbed,
              {"The ids of its other symptoms."});
    to.add_optional("is_due", problem.is_due, {"It has lasted long enough to page somebody."});
    to.add_if(!problem.alerts.empty(), "alerts", problem.alerts);
}

void add_fields(AnswerFields& to, const control::DrainView& drain) {
    to.name("Drain", "What an operator has taken out: an instance, or else all of a host.");
    to.add("host", drain.host);
    to.add("host_id", drain.host_id);
    to.add_optional("service", drain.service);
    to.add_optional("instance", drain.instance);
    to.add("reason", drain.reason);
    to.add("since_ms", drain.since_ms);
    to.add_optional("until_ms", drain.until_ms, {"Its announced end."});
}

void add_fields(AnswerFields& to, const control::FailoverView& failover) {
    to.name("Failover", "This host sends the requests for a service beyond those that it prefers.");
    to.add("service", failover.service);
    to.add("reason", failover.reason);
    to.add("since_ms", failover.since_ms);
}

namespace {

void add_tally(AnswerFields& to, const control::ServiceTally& tally) {
    to.add("name", tally.name);
    to.add("state", tally.verdict,
           {.about = "degraded: enough instances serve, but others are broken or some callers get "
                     "none. short: fewer than it "
                     "needs. down: none is available, and it is broken or expected. idle: none is "
                     "available, and none is missed.",
            .one_of = control::kServiceVerdictNames});
    to.add("needs", tally.needs, {"0: it does not say."});
    to.add("available", tally.available);
    to.add("starting", tally.starting);
    to.add("drained", tally.drained, {"Or stopping."});
    to.add("failing", tally.failing);
    to.add("crashed", tally.crashed);
    to.add("flapping", tally.flapping);
    to.add("lost", tally.lost, {"With a dead host."});
    to.add_optional("warning", tally.warning, {"Of the available ones."});
    to.add_optional("proven", tally.proven,
                    {"Of the lost ones: this daemon has found that they still work."});
    to.add_optional("standby", tally.standby, {"Only their role check fails."});
    to.add_optional("is_optional", tally.is_optional, {"Its loss is never critical."});
}

}  // namespace

void add_fields(AnswerFields& to, const control::ServiceTally& tally) {
    to.name("ServiceState");
    add_tally(to, tally);
}

void add_fields(AnswerFields& to, const control::InstanceDiagnosis& instance) {
    to.name("InstanceState");
    to.add("host", instance.detail.host);
    to.add("host_id", instance.detail.host_id);
    to.add("instance", instance.detail.instance);
    to.add_optional("zone", instance.zone);
    to.add("state", instance.state, {.one_of = control::kInstanceStateNames});
    to.add_optional("reason", instance.detail.reason,
                    {"Of a drain, or the beginning of the output of the check that fails."});
    to.add("since_ms", instance.detail.since_ms);
    to.add_optional("is_tcp", instance.is_tcp, {"Its port is known to be one of TCP."});
}

void add_fields(AnswerFields& to, const control::ServiceDiagnosis& service) {
    to.name("ServiceStatus");
    add_tally(to, service.tally);
    to.add("instances", service.instances);
}

void add_fields(AnswerFields& to, const control::HistoryEntry& entry) {
    to.name("HistoryEntry");
    to.add("at_ms", entry.at_ms, {"Since 1970."});
    to.add("kind", kind_of(entry.event), {.one_of = control::kHistoryKindNames});
    to.add("event", entry.event,
           {.about = "stopped: this daemon was away until last_at_ms. vanished: the same, but from "
                     "an unknown time after at_ms.",
            .one_of = control::kHistoryEventNames});
    to.add("severity", entry.severity, {.one_of = control::kSeverityNames});
    to.add("host", entry.host);
    to.add_optional("zone", entry.zone);
    to.add_optional("service", entry.service);
    to.add_optional("name", entry.name,
                    {"Of the instance, the condition, the template or the key."});
    to.add("text", entry.text);
    to.add_optional("reason", entry.reason);
    to.add("count", entry.count,
           {"Above 1: frequent changes are folded, and event and text are those of the last."});
    to.add("last_at_ms", entry.last_at_ms);
}

void add_fields(AnswerFields& to, const control::HistoryView& history) {
    to.name("History");
    to.add("now_ms", history.now_ms);
    to.add("complete_since_ms", history.complete_since_ms, {"Older changes may be missing."});
    to.add("is_cut", history.is_cut, {"The limit has left out older entries."});
    to.add("entries", history.entries, {"The newest first."});
}

namespace {

constexpr std::uint64_t kStatusWaitDefaultMs = 60'000;
constexpr std::uint64_t kStatusWaitMaxMs = 600'000;
constexpr std::uint64_t kHistoryPageDefault = 200;

template <typename T>
std::vector<T> first_of(const std::vector<T>& all) {
    return {all.begin(),
            all.begin() + static_cast<std::ptrdiff_t>(std::min(all.size(), kProblemsMax))};
}

struct StatusAnswer {
    control::StatusView view;
    std::int64_t now_ms = 0;
};
void add_fields(AnswerFields& to, const StatusAnswer& answer) {
    const control::StatusView& view = answer.view;
    std::uint64_t instances = 0;
    std::uint64_t available = 0;
    for (const control::ServiceTally& tally : view.services) {
        instances += tally.total();
        available += tally.available;
    }
    to.name("OverlayStatus");
    to.add("overlay", view.overlay);
    to.add("host", view.host, {"The name of this member."});
    to.add("index", view.index, {"Rises with each change. Give it as `after` to wait."});
    to.add("now_ms", answer.now_ms, {"The time of the overlay, since 1970."});
    to.add("is_ok", view.problems.empty(), {"There are no problems. Drains do not count."});
    to.add("members", view.members, {"Alive or suspect."});
    to.add("members_dead", view.members_dead);
    to.add("zones", view.zones);
    to.add_optional("zone_label", view.zone_label);
    to.add("instances", instances);
    to.add("available", available);
    to.add("problem_count", static_cast<std::uint64_t>(view.problems.size()));
    to.add("problems", first_of(view.problems), {"At most 200: errors first, then the oldest."});
    to.add_if(true, "alerts", view.alerts, {"At most 1000: those that are due first."});
    to.add("drains", first_of(view.drains), {"The oldest 200."});
    to.add("failovers", view.failovers, {"Of this host only."});
    // They are the last field, and `handle_status` adds them in steps.
    to.add("services", std::vector<control::ServiceTally>());
}

struct DismissalBody {
    std::string problem;
};
void add_fields(BodyFields& from, DismissalBody& body) {
    from.name("DismissalBody");
    from.add("problem", body.problem,
             {.about = "Its id, or the name of a member, zone or service.",
              .max = kServiceValueBytesMax,
              .example = R"("crashed:web")"});
}

struct DismissalAnswer {
    std::vector<std::string> ids;
};
void add_fields(AnswerFields& to, const DismissalAnswer& answer) {
    to.name("Dismissed");
    to.add("dismissed", answer.ids, {"The ids of the problems."});
}

struct RetirementBody {
    std::vector<std::string> names;
    std::string kind;
    bool is_dry_run = false;
};
void add_fields(BodyFields& from, RetirementBody& body) {
    from.name("RetirementBody");
    from.add("names", body.names,
             {.about = "Of hosts or services; * stands for any text.",
              .max = kRetirePatternsMax,
              .example = R"(["auto-*"])"});
    from.add_optional("kind", body.kind,
                      {.about = "host or service. Default: either.",
                       .max = kServiceTextBytesMax,
                       .example = R"("host")"});
    from.add_optional("dry_run", body.is_dry_run, {"Only say what would be retired."});
}

void handle_retirement(Service& service, const CallPointer& call) {
    using Kind = control::RetireRequest::Kind;
    const auto body = decode<RetirementBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    control::RetireRequest request{body->names, Kind::any, body->is_dry_run};
    if (body->kind == "host") request.kind = Kind::host;
    if (body->kind == "service") request.kind = Kind::service;
    if (request.kind == Kind::any && !body->kind.empty())
        return call->refuse(Refusal{Refusal::Code::invalid, "it is neither host nor service",
                                    "write one of these, or leave it out", "kind"});
    read_lists(service, call, [&service, call, request](control::Services& services) {
        control::RetireRequest limited = request;
        limited.remit = remit_of(service, *call);
        services.status().retire(limited, answer(call));
    });
}

void handle_status(Service& service, const CallPointer& call) {
    const auto after = call->query_number("after");
    if (!after) return call->refuse(after.error());
    const auto wait = call->query_number("wait_ms");
    if (!wait) return call->refuse(wait.error());
    read_lists(
        service, call,
        [&service, call](control::Services& services) {
            StatusAnswer answer{services.status().view(), services.status().now_ms()};
            std::string head = encode(answer);
            head.erase(head.rfind("]}"));
            const std::size_t count = answer.view.services.size();
            service.reply_list(
                call, std::move(head), "]}",
                LongList::each_of(count, [all = std::move(answer.view.services)](std::size_t at) {
                    return encode_entry(all[at]);
                }));
        },
        {.name = std::string(control::kStatusChanges),
         .is_satisfied =
             [after = *after](control::Services& services) {
                 return after != services.status().view().index;
             },
         .timeout = std::chrono::milliseconds(wait->value_or(*after ? kStatusWaitDefaultMs : 0)),
         .is_obstacle_answered = true,
         .is_partial_answered = true});
}

void handle_service_status(Service& service, const CallPointer& call) {
    read_lists(service, call,
               [call](control::Services& services) {
                   call->reply(encode(services.status().diagnose(call->path_value("service"))));
               },
               {.is_partial_answered = true});
}

void handle_dismissal(Service& service, const CallPointer& call) {
    auto body = decode<DismissalBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    read_lists(service, call,
               [&service, call, problem = body->problem](control::Services& services) {
                   auto ids = services.status().dismiss(problem, remit_of(service, *call));
                   if (!ids) return call->refuse(ids.error());
                   call->reply(encode(DismissalAnswer{*std::move(ids)}));
               },
               {.is_partial_answered = true});
}

Outcome<control::HistoryQuestion> read_history_question(const Call& call) {
    control::HistoryQuestion question;
    question.since_ms =
        static_cast<std::int64_t>(GV_TRY(call.query_number("since_ms")).value_or(0));
    question.until_ms =
        static_cast<std::int64_t>(GV_TRY(call.query_number("until_ms")).value_or(INT64_MAX));
    question.name = call.query_value("name").value_or("");
    question.kinds = call.query_values("kind");
    for (const std::string& kind : question.kinds) {
        if (std::ranges::count(control::kHistoryKindNames, kind) > 0) continue;
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid kind", kind),
                      nearest_cure(kind, control::kHistoryKindNames), "kind");
    }
    question.limit = to_size(GV_TRY(call.query_number("limit")).value_or(kHistoryPageDefault));
    return question;
}

/// The overlay's thread has the changes of keys. Scripts read the history, so only a request that
/// names their kind gets them.
void reply_with_keys(control::Control& control, const CallPointer& call,
                     control::HistoryQuestion question, control::HistoryView view) {
    // The other kinds are known also while the overlay does not run.
    const bool needs_keys = std::ranges::all_of(
        question.kinds, [](const std::string& kind) { return kind == "key" || kind == "away"; });
    const std::size_t limit = question.limit++;  // One more shows whether the answer is cut.
    control.on(
        call->path_value("overlay"),
        [question](control::OverlayMap& map) { return map.key_changes(question); },
        [call, needs_keys, limit,
         view = std::move(view)](const Outcome<std::vector<control::HistoryEntry>>& keys) mutable {
            if (!keys && needs_keys) return call->refuse(keys.error());
            if (keys) {
                view.entries.insert(view.entries.end(), keys->begin(), keys->end());
                std::ranges::stable_sort(view.entries, std::greater(),
                                         &control::HistoryEntry::at_ms);
            }
            view.is_cut = view.is_cut || view.entries.size() > limit;
            view.entries.resize(std::min(view.entries.size(), limit));
            call->reply(encode(view));
        });
}

void handle_history(Service& service, const CallPointer& call) {
    const auto question = read_history_question(*call);
    if (!question) return call->refuse(question.error());
    read_lists(
        service, call,
        [&control = service.control(), call, asked = *question](control::Services& services) {
            control::HistoryView view = services.status().history(asked);
            if (std::ranges::count(asked.kinds, "key") == 0) return call->reply(encode(view));
            reply_with_keys(control, call, asked, std::move(view));
        },
        {.is_obstacle_answered = true, .is_partial_answered = true});
}

}  // namespace

Routes status_routes() {
    constexpr std::uint64_t kNumberMax = std::numeric_limits<std::int64_t>::max();
    return {
        Route("GET /v1/overlays/{overlay}/status", "getStatus", handle_status)
            .about("Show what is wrong in an overlay",
                   "The problems of all hosts, each with since when, why and what to do; the "
                   "drains; and the state of each service. If the overlay does not run, that is "
                   "the problem.")
            .number("after", 0, kNumberMax, "Wait until the index is another one.")
            .number("wait_ms", 0, kStatusWaitMaxMs,
                    "How long to wait; then it answers with what there is. Default: 60000.")
            .answers<StatusAnswer>(),
        Route("GET /v1/overlays/{overlay}/status/services/{service}", "getServiceStatus",
              handle_service_status)
            .about("Show the state of each instance of a service", "With its time and its reason.")
            .answers<control::ServiceDiagnosis>(),
        Route("POST /v1/overlays/{overlay}/status/dismissals", "dismissProblem", Access::publish,
              handle_dismissal)
            .about("Dismiss a dead member or zone, a crash, or what the callers of this host lack",
                   "A member is retired, unless the token or the role of this host is limited. A "
                   "crashed instance is deregistered, if both include its service.")
            .takes<DismissalBody>()
            .answers<DismissalAnswer>()
            .fails_with({ProblemKind::conflict}),
        Route("POST /v1/overlays/{overlay}/retirements", "retire", Access::admin, handle_retirement)
            .about("Retire hosts or services that have ended",
                   "No host expects them any more, until they return. Those that still run are "
                   "skipped.")
            .takes<RetirementBody>()
            .answers<control::RetiredView>()
            .fails_with({ProblemKind::conflict}),
        Route("GET /v1/overlays/{overlay}/history", "getHistory", handle_history)
            .about("Show what has happened",
                   "What this daemon has seen of members, instances, conditions, drains and "
                   "reconfigurations in the last seven days.")
            .number("since_ms", 0, kNumberMax, "Not before this time, since 1970.")
            .number("until_ms", 0, kNumberMax, "Not after this time.")
            .key("name", "Only of this service or member, and the times when this daemon was away.")
            .keys("kind",
                  "Only entries of this kind. May be repeated. Those of the kind key come only if "
                  "it is named.")
            .number("limit", 1, kHistoryPageMax, "The maximum number of entries. Default: 200.")
            .answers<control::HistoryView>(),
    };
}

}  // namespace grapevine::api
