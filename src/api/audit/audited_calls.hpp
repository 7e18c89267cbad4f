#pragma once

#include <string_view>

#include "api/service.hpp"

// Which calls of the native API get a line in the `AuditLog`. Both functions replace the exchange
// of the call, so they must run before its answer.
namespace grapevine::api {

/// Decides by the route: all changes with `Access::admin`, and what `removals` names. The line has
/// the operation, the values in the path, and those fields of the body that name a target.
void audit_by_route(Service& service, Call& call);

/// For the end of a part of a session: only its handler knows that it deregisters an instance.
void audit_deregistration(Service& service, Call& call, std::string_view instance);

}  // namespace grapevine::api
