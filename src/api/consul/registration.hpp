#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/consul/failure.hpp"
#include "control/services.hpp"

// The bodies that clients of Consul send, and Consul's files. Field names are compared without case
// and underscores. A field that is null, empty, 0 or false counts as absent, as in Go. Any other
// field that Grapevine cannot obey is refused.
namespace grapevine::api::consul {

struct Registration {
    /// The name of each check is its CheckID. Checks have the defaults of Consul.
    control::ServiceSpec spec;
};

[[nodiscard]] Attempt<Registration> read_service_registration(std::string_view body);

struct CheckRegistration {
    std::string service_id;  ///< Empty: it is a check of the host.
    control::ServiceCheck check;
};
[[nodiscard]] Attempt<CheckRegistration> read_check_registration(std::string_view body);

struct CheckUpdate {
    std::string status;
    std::string output;
};
[[nodiscard]] Attempt<CheckUpdate> read_check_update(std::string_view body);

/// The services and the checks of the host in a file with the keys service, services, check and
/// checks, or with the body of a registration. Only files may have script checks.
[[nodiscard]] Outcome<std::vector<control::ServiceSpec>> read_definitions(std::string_view text);

}  // namespace grapevine::api::consul
