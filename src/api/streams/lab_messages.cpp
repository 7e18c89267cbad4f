#include "api/streams/lab_messages.hpp"

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <utility>

#include "api/json/body_fields.hpp"
#include "api/limits.hpp"
#include "api/problem.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"

namespace grapevine::api {
namespace {

constexpr std::uint64_t kLabTimeMaxMs = 3'600'000;

/// All keys of all types of messages.
struct LabRequest {
    std::string type;
    std::optional<std::string> link;
    double speed = 1;
    std::optional<std::uint64_t> at_ms;
    std::optional<std::string> action;
    std::optional<std::uint64_t> member;
    std::optional<std::vector<std::uint64_t>> members;
    std::optional<std::uint64_t> from;
    std::optional<std::uint64_t> to;
    std::optional<std::uint64_t> for_ms;
    std::optional<std::uint64_t> count;
    bool is_dry_run = false;
};
void add_fields(BodyFields& from, LabRequest& request) {
    const Rules member{.max = kLabMembersMax, .is_max_unstated = true};
    from.name("LabRequest", "A message from the client of the lab's stream.");
    from.add(
        "type", request.type,
        {.one_of = {"start", "play", "pause", "step", "act", "seek"}, .example = R"("start")"});
    from.add_optional("link", request.link, {"For start: experiment, settings and actions."});
    from.add_optional(
        "speed", request.speed,
        {.about = "For play: simulated time per real time.", .min = 0.01, .max = 1000});
    from.add_optional("at_ms", request.at_ms,
                      {.about = "For seek, and optional for act.", .max = kLabTimeMaxMs});
    from.add_optional("do", request.action, {"For act: one of the actions of the experiment."});
    from.add_optional("member", request.member, member);
    from.add_optional("members", request.members, member);
    from.add_optional("from", request.from, member);
    from.add_optional("to", request.to, member);
    from.add_optional("for_ms", request.for_ms, {.max = kLabTimeMaxMs});
    from.add_optional("count", request.count, {.max = kLabMembersMax});
    from.add_optional("dry_run", request.is_dry_run, {"For act: only check the action."});
}

/// The action in the format of a link, such as kill:3. The run checks names and members.
Outcome<std::string> action_text_of(const LabRequest& request) {
    if (!request.action) return missing("do", R"("kill")");
    const std::string& action = *request.action;
    if (action.size() > kSocketIdBytesMax || action.contains(':')) {
        return refuse(Refusal::Code::invalid, "is not an action", "give one such as kill", "do");
    }
    using Number = std::pair<std::string_view, std::optional<std::uint64_t>>;
    std::vector<Number> numbers;
    if (action == "clog") {
        numbers = {{"from", request.from}, {"to", request.to}, {"for_ms", request.for_ms}};
    } else if (action == "add") {
        numbers = {{"count", request.count}};
    } else if (action == "rumor" || action == "kill" || action == "restart") {
        numbers = {{"member", request.member}};
    } else if (action == "partition") {
        if (!request.members) return missing("members", "[0, 1, 2]");
        return fmt::format("partition:{}", fmt::join(*request.members, ","));
    }
    std::string text = action;
    for (const auto& [key, number] : numbers) {
        if (!number) return missing(key, "3");
        text += fmt::format(":{}", *number);
    }
    return text;
}

Outcome<control::LabAct> act_of(const LabRequest& request) {
    std::string action = GV_TRY(action_text_of(request));
    control::LabAct act{.action = std::move(action), .is_dry_run = request.is_dry_run};
    if (request.at_ms) act.at_ms = static_cast<std::int64_t>(*request.at_ms);
    return act;
}

}  // namespace

Outcome<control::LabCommand> decode_lab_message(std::string_view text) {
    LabRequest request = GV_TRY(decode<LabRequest>(text));
    if (request.type == "start") {
        if (!request.link) {
            return missing("link", R"("experiment=rumor&members=200")");
        }
        return control::LabStart{*std::move(request.link)};
    }
    if (request.type == "play") return control::LabPlay{request.speed};
    if (request.type == "pause") return control::LabPause{};
    if (request.type == "step") return control::LabStep{};
    if (request.type == "act") return GV_TRY(act_of(request));
    if (!request.at_ms) return missing("at_ms", "1000");
    return control::LabSeek{static_cast<std::int64_t>(*request.at_ms)};
}

boost::json::object lab_request_schema(Schemas& schemas) {
    return schema_of_body<LabRequest>(schemas);
}

std::string encode_lab_message(const control::LabMessage& message) {
    if (message) return *message;
    return fmt::format(R"({{"type":"error","problem":{}}})", to_json(to_problem(message.error())));
}

}  // namespace grapevine::api
