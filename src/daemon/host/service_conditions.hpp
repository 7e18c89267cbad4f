#pragma once

#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "control/services.hpp"
#include "daemon/settings/service_files.hpp"
#include "runtime/net/interfaces.hpp"

// What is wrong with the definitions of this host's services. Each function that makes conditions
// makes at most kServiceConditionsMax.
namespace grapevine::daemon {

/// The files for this overlay that it has not registered as they are.
[[nodiscard]] std::vector<FileProblem> find_unregistered(const std::vector<ServiceFile>& files,
                                                         const std::string& overlay,
                                                         const control::Services& services);

/// The cure of a mistake in a file, which ends only with the next reload.
[[nodiscard]] std::string with_reload(const std::string& cure);

[[nodiscard]] std::vector<control::Condition> file_conditions(
    const std::vector<FileProblem>& problems);

/// Instances of this host with a loopback address, while a living member has an address that is not
/// one of `interfaces`.
[[nodiscard]] std::vector<control::Condition> loopback_conditions(
    const std::string& overlay, const control::Services& services,
    const std::vector<runtime::Interface>& interfaces);

}  // namespace grapevine::daemon
