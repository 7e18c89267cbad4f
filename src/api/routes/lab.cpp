#include <boost/json/parse.hpp>
#include <fmt/core.h>
#include <fmt/ranges.h>
#include <memory>
#include <utility>

#include "api/auth/access.hpp"
#include "api/json/body_fields.hpp"
#include "api/limits.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/lab_session.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"

// The lab: experiments that run in the process of the daemon.
namespace grapevine::api {

namespace json = boost::json;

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
    from.add_optional("at_ms", request.at_ms, {.about = "For seek.", .max = kLabTimeMaxMs});
    from.add_optional("do", request.action, {"For act: one of the actions of the experiment."});
    from.add_optional("member", request.member, member);
    from.add_optional("members", request.members, member);
    from.add_optional("from", request.from, member);
    from.add_optional("to", request.to, member);
    from.add_optional("for_ms", request.for_ms, {.max = kLabTimeMaxMs});
    from.add_optional("count", request.count, {.max = kLabMembersMax});
}

/// The action in the format of a link, such as kill:3. The run checks names and members.
Outcome<control::LabAct> act_of(const LabRequest& request) {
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
        return control::LabAct{fmt::format("partition:{}", fmt::join(*request.members, ","))};
    }
    std::string text = action;
    for (const auto& [key, number] : numbers) {
        if (!number) return missing(key, "3");
        text += fmt::format(":{}", *number);
    }
    return control::LabAct{std::move(text)};
}

/// Schemas of what the lab itself writes, as JSON.
json::object catalogue_schema(Schemas& schemas) {
    const json::value written = json::parse(R"json({
"LabSetting": {
  "type": "object", "additionalProperties": false,
  "required": ["name", "title", "type", "unit", "about", "default"],
  "properties": {
    "name": {"type": "string", "description": "The name in a link."},
    "title": {"type": "string"},
    "type": {"type": "string", "enum": ["integer", "number", "boolean", "choice"]},
    "unit": {"type": "string", "description": "ms, share, or empty."},
    "about": {"type": "string"},
    "default": {"description": "A number, true or false, or the value of a choice."},
    "min": {"type": "number"},
    "max": {"type": "number"},
    "choices": {"type": "array", "items": {
      "type": "object", "additionalProperties": false, "required": ["value", "title"],
      "properties": {"value": {"type": "string"}, "title": {"type": "string"}}
    }}
  }
},
"LabExperiment": {
  "type": "object", "additionalProperties": false,
  "required": ["name", "title", "about", "actions", "settings"],
  "properties": {
    "name": {"type": "string"},
    "title": {"type": "string"},
    "about": {"type": "string"},
    "actions": {"type": "array", "items": {"type": "string"}},
    "settings": {"type": "array", "items": {"$ref": "#/components/schemas/LabSetting"}}
  }
},
"LabCatalogue": {
  "type": "object", "additionalProperties": false,
  "required": ["experiments", "drawn_max", "runs_max"],
  "properties": {
    "experiments": {"type": "array", "items": {"$ref": "#/components/schemas/LabExperiment"}},
    "drawn_max": {"type": "integer", "description": "The members that a page can draw."},
    "runs_max": {"type": "integer", "description": "The number of runs at the same time."}
  }
},
"LabReply": {
  "type": "object", "required": ["type"],
  "description": "A message from the daemon on the lab's stream; see docs/reference/lab.md.",
  "properties": {
    "type": {"type": "string",
             "enum": ["started", "frame", "acted", "paused", "playing", "ended", "error",
                      "heartbeat", "closed"]}
  }
}})json");
    for (const auto& [name, schema] : written.get_object()) schemas.add(name, schema.get_object());
    return reference_to("LabCatalogue");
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

namespace {

Refusal no_lab() {
    return {Refusal::Code::unavailable, "this daemon has no lab",
            "run experiments with: grapevine lab run", ""};
}

void handle_lab(Service& service, const CallPointer& call) {
    const control::Lab* const lab = service.control().lab();
    if (lab == nullptr) return call->refuse(no_lab());
    call->reply(lab->catalogue());
}

void handle_lab_stream(Service& service, const CallPointer& call) {
    const auto subprotocol = check_websocket(call->request, "run: grapevine lab run LINK");
    if (!subprotocol) return call->refuse(subprotocol.error());
    control::Lab* const lab = service.control().lab();
    if (lab == nullptr) return call->refuse(no_lab());
    const auto room = service.check_room_for_stream();
    if (!room) return call->refuse(room.error());
    // The desk first: with no place left the client gets an answer that it can read.
    auto session = std::make_shared<LabSession>(call->caller);
    auto desk = lab->open(session->taker());
    if (!desk) return call->refuse(desk.error());
    session->start(*std::move(desk), call->exchange->accept_websocket(*subprotocol));
    service.add_stream(call->now, session);
}

}  // namespace

Routes lab_routes() {
    return {
        Route("GET /v1/lab", "getLab", handle_lab)
            .about("List the experiments of the lab",
                   "With their settings, ranges and actions. The page makes its controls from "
                   "this list.")
            .on(Reach::any_overlay)
            .answers_as("application/json", catalogue_schema)
            .fails_with({ProblemKind::unavailable}),
        Route("GET /v1/lab/stream", "openLab", handle_lab_stream)
            .about("Run an experiment and watch it",
                   "A WebSocket with one run. Text messages, each with one JSON object: LabRequest "
                   "from the client, LabReply from the daemon. A slow client receives fewer "
                   "frames. Browsers cannot set headers: they offer the subprotocols "
                   "\"grapevine.v1\" and \"grapevine.token.TOKEN\".")
            .on(Reach::any_overlay)
            .exchanges({schema_of_body<LabRequest>})
            .fails_with({ProblemKind::busy}),
    };
}

}  // namespace grapevine::api
