#pragma once

#include <string>

#include "cli/remote.hpp"

// How a gRPC client finds the xDS server of its daemon (gRFC A27).
namespace grapevine::cli {

/// Holds the text of `xds_bootstrap`.
inline constexpr const char* kXdsVariable = "GRPC_XDS_BOOTSTRAP_CONFIG";
/// Names a file with it.
inline constexpr const char* kXdsFileVariable = "GRPC_XDS_BOOTSTRAP";

/// One line of JSON. A drain names the client by its `id`.
[[nodiscard]] std::string xds_bootstrap(const std::string& address, const std::string& id);

/// Empty if the daemon does not serve xDS.
[[nodiscard]] Attempt<std::string> xds_address_of(Remote& remote);

}  // namespace grapevine::cli
