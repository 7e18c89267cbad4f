#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "api/json/schema.hpp"
#include "base/error.hpp"
#include "control/lab.hpp"

// The messages between a viewer and a run of the lab, as JSON. They are the same on the daemon's
// WebSocket and in the worker of a browser.
namespace grapevine::api {

/// {"type":"start","link":"..."}, play {speed}, pause {}, step {}, seek {at_ms}, and act {do, ...}
/// with what the action needs: member, members, from, to, for_ms, count.
[[nodiscard]] Outcome<control::LabCommand> decode_lab_message(std::string_view text);
[[nodiscard]] boost::json::object lab_request_schema(Schemas& schemas);

/// A refusal becomes {"type":"error","problem":{...}}.
[[nodiscard]] std::string encode_lab_message(const control::LabMessage& message);

}  // namespace grapevine::api
