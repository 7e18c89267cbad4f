#include "cli/status/report.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "cli/json.hpp"
#include "control/conditions.hpp"
#include "runtime/clock.hpp"

namespace grapevine::cli {

namespace {

/// A problem that the command has found itself, with the fields of the daemon's problems.
struct Finding {
    std::string id;
    std::string kind;
    std::string severity = "error";
    std::string text;
    std::string reason;
    std::string cure;
    std::int64_t since_ms = 0;  ///< 0: unknown.

    [[nodiscard]] json::object to_json() const {
        json::object problem{{"id", id},
                             {"kind", kind},
                             {"severity", severity},
                             {"text", text},
                             {"reason", reason},
                             {"cure", cure},
                             {"is_dismissable", false},
                             {"count", 1},
                             {"details", json::array()},
                             {"consequences", json::array()}};
        if (since_ms != 0) problem["since_ms"] = since_ms;
        return problem;
    }
};

json::object unexamined(const std::string& what, const std::string& reason,
                        const std::string& cure) {
    return Finding{.id = "unexamined",
                   .kind = "unexamined",
                   .severity = "warning",
                   .text = what + " could not be examined",
                   .reason = reason,
                   .cure = cure}
        .to_json();
}

json::object dead_member_problem(const json::value& member, const std::string& overlay,
                                 std::int64_t now_ms) {
    const std::string name = name_of(member);
    return Finding{.id = "member:" + name,
                   .kind = "member_dead",
                   .text = name + " is dead",
                   .reason = "it does not answer",
                   .cure = fmt::format("check the host and its daemon; 'grapevine members -o {}' "
                                       "shows its address",
                                       overlay),
                   .since_ms = now_ms - number_at(member, "status_age_ms")}
        .to_json();
}

/// Fails only if the daemon is gone: one overlay that refuses must not hide the others.
Attempt<json::value> status_of_overlay(Remote& remote, const json::value& overlay) {
    const std::string name = text_at(overlay, "name");
    const std::string path = "/v1/overlays/" + percent_encoded(name);
    json::array problems;
    if (text_at(overlay, "protocol") != "gossiperl") {
        auto status = remote.get(path + "/status");
        if (!status && status.error().code == ExitCode::unreachable) return status;
        if (status && value_at(*status, "is_ok").is_bool()) return status;
        const Failure failure =
            status ? Failure{.message = "the answer is no status", .cure = "check --url"}
                   : status.error();
        problems.push_back(
            unexamined("the services and the other hosts", failure.message, failure.cure));
    }
    const std::int64_t now_ms = runtime::wall_now().unix_ms;
    const auto members = remote.get(path + "/members?status=dead");
    if (members) {
        for (const json::value& member : items_at(*members, "members")) {
            problems.push_back(dead_member_problem(member, name, now_ms));
        }
    } else if (members.error().code == ExitCode::unreachable) {
        return members;
    } else if (problems.empty()) {
        problems.push_back(
            unexamined("the members", members.error().message, members.error().cure));
    }
    return json::object{
        {"overlay", name},
        {"now_ms", now_ms},
        {"is_ok", problems.empty()},
        {"members", number_at(overlay, "members_alive") + number_at(overlay, "members_suspect")},
        {"members_dead", number_at(overlay, "members_dead")},
        {"problem_count", problems.size()},
        {"problems", problems}};
}

/// Empty if it concerns the whole daemon.
std::string overlay_of_condition(const json::value& condition) {
    const control::ConditionKind kind = control::condition_kind_of(text_at(condition, "name"));
    if (kind != control::ConditionKind::unknown &&
        rule_of(kind).scope == control::ConditionScope::daemon)
        return {};
    const std::string subject = text_at(condition, "subject");
    return subject.substr(0, subject.find('/'));
}

/// A status that the daemon has made has the conditions of its overlay and of the daemon, some of
/// them as a consequence or as the problem of a service.
bool is_in_statuses(const json::array& statuses, const json::value& condition) {
    const auto is_of_daemon = [](const json::value& status) {
        return !value_at(status, "index").is_null();
    };
    const auto own =
        std::ranges::find(statuses, overlay_of_condition(condition),
                          [](const json::value& status) { return text_at(status, "overlay"); });
    return own != statuses.end() ? is_of_daemon(*own) : std::ranges::any_of(statuses, is_of_daemon);
}

json::object condition_problem(const json::value& condition, const json::value& info) {
    const std::string name = text_at(condition, "name");
    const std::string subject = text_at(condition, "subject");
    json::object problem =
        Finding{.id = fmt::format("condition:{}{}{}", name, subject.empty() ? "" : ":", subject),
                .kind = "condition",
                .severity = text_at(condition, "severity"),
                .text = fmt::format("{} on {}{}{}", name, text_at(info, "node_name"),
                                    subject.empty() ? "" : ": ", subject),
                .reason = text_at(condition, "text"),
                .cure = text_at(condition, "cure"),
                .since_ms = number_at(condition, "since_ms")}
            .to_json();
    problem["condition"] = name;
    return problem;
}

json::value make_report(json::array statuses, json::array problems) {
    auto count = static_cast<std::int64_t>(problems.size());
    for (const json::value& status : statuses) count += number_at(status, "problem_count");
    return json::object{{"is_ok", count == 0},
                        {"problem_count", count},
                        {"now_ms", runtime::wall_now().unix_ms},
                        {"overlays", std::move(statuses)},
                        {"problems", std::move(problems)}};
}

}  // namespace

Attempt<json::value> report_on_daemon(Remote& remote) {
    const json::value listed = GV_TRY(remote.get("/v1/overlays"));
    json::array statuses;
    for (const json::value& overlay : items_at(listed, "overlays")) {
        statuses.push_back(GV_TRY(status_of_overlay(remote, overlay)));
    }
    const json::value info = GV_TRY(remote.get("/v1/info"));
    json::array problems;
    for (const json::value& condition : items_at(info, "conditions")) {
        if (!is_in_statuses(statuses, condition))
            problems.push_back(condition_problem(condition, info));
    }
    const std::int64_t hidden = number_at(info, "overlays") - std::ssize(statuses);
    if (hidden > 0) {
        problems.push_back(unexamined(counted(hidden, "overlay"), "the token does not allow it",
                                      "name an overlay with --overlay, or use a token for all"));
    } else if (statuses.empty()) {
        problems.push_back(
            Finding{.id = "no_overlay",
                    .kind = "no_overlay",
                    .severity = "warning",
                    .text = "this daemon is in no overlay",
                    .reason = "it knows no other host and no service",
                    .cure = "run 'grapevine init NAME' or 'grapevine join INVITATION'"}
                .to_json());
    }
    // Most causes of not being ready are conditions too; a start and a stop are not.
    const auto is_ok = [](const json::value& status) { return truth_at(status, "is_ok"); };
    if (!truth_at(info, "is_ready") && problems.empty() && std::ranges::all_of(statuses, is_ok)) {
        problems.push_back(Finding{.id = "not_ready",
                                   .kind = "not_ready",
                                   .severity = "warning",
                                   .text = "this daemon is not ready",
                                   .reason = text_at(info, "not_ready"),
                                   .cure = "ask again, or wait for its start with --retry 30"}
                               .to_json());
    }
    return make_report(std::move(statuses), std::move(problems));
}

Attempt<json::value> report_on_overlay(Remote& remote, const json::value& overlay) {
    json::array statuses;
    statuses.push_back(GV_TRY(status_of_overlay(remote, overlay)));
    const json::value info = GV_TRY(remote.get("/v1/info"));
    json::array problems;
    for (const json::value& condition : items_at(info, "conditions")) {
        const std::string owner = overlay_of_condition(condition);
        if (!owner.empty() && owner != text_at(overlay, "name")) continue;
        if (!is_in_statuses(statuses, condition))
            problems.push_back(condition_problem(condition, info));
    }
    return make_report(std::move(statuses), std::move(problems));
}

}  // namespace grapevine::cli
