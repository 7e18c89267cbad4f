#include <boost/json/parse.hpp>
#include <memory>
#include <utility>

#include "api/auth/access.hpp"
#include "api/json/schema.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/lab_messages.hpp"
#include "api/streams/lab_session.hpp"
#include "api/text.hpp"

// The lab: experiments that run in the process of the daemon.
namespace grapevine::api {

namespace json = boost::json;

namespace {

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
            .exchanges({lab_request_schema})
            .fails_with({ProblemKind::busy}),
    };
}

}  // namespace grapevine::api
