#pragma once

#include <string>

#include "control/services.hpp"

namespace grapevine::daemon {

/// The JSON that another host gets about an instance of this one, without secrets.
///
/// It is shortened until it fits kQueryAnswerBytesMax: the past of the checks first, then their
/// outputs and definitions. Every check stays, with its status. What is cut ends with "...".
[[nodiscard]] std::string remote_view_of(control::OwnService service);

}  // namespace grapevine::daemon
