#pragma once

#include <string>

#include "base/endpoint.hpp"
#include "base/error.hpp"

namespace grapevine::runtime {

/// A refusal of the operating system: "<what>: <text of errno>". errno determines the code (no
/// permission: forbidden; no such file: not found; address in use, locked: conflict; disk full:
/// unavailable; else internal) and, if there is none, the cure.
Refusal system_refusal(std::string_view what, int error_number, std::string cure = {});

/// Why a port of this host could not be taken. `protocol` is "UDP" or "TCP".
Refusal refuse_bind(std::string_view protocol, const Endpoint& bind, int error_number);

}  // namespace grapevine::runtime
