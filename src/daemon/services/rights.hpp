#pragma once

#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/services.hpp"
#include "service/local_services.hpp"

// Who may do what to the services of this host; docs/guide/security.md has the table.
namespace grapevine::daemon {

/// Whether `by` may register `spec`, which is complete. Checks run with the rights and in the
/// network of the daemon, so an application may have no program run, and only these checked:
/// this host, the address that it asks from, and addresses in `networks`.
[[nodiscard]] Outcome<void> check_rights(const service::LocalServices& local,
                                         const control::ServiceSpec& spec,
                                         const control::Registrar& by,
                                         const std::vector<std::string>& networks);

/// See control::Services::permit.
[[nodiscard]] Outcome<void> check_rights(const service::LocalServices& local, const std::string& id,
                                         const control::Registrar& by, control::ServiceAct act);

}  // namespace grapevine::daemon
