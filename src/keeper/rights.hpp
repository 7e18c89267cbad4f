#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/services.hpp"
#include "service/local_services.hpp"

// Who may do what to the services of this host; docs/reference/service.md has the table.
namespace grapevine::keeper {

/// What is needed to tell where a check leads.
struct CheckScope {
    std::vector<std::string> networks;
    std::function<bool(const std::string& address)> is_this_host;
    /// By the parser that runs the check, so that the two cannot disagree.
    std::function<Outcome<std::string>(const std::string& url)> host_of_url;
};

/// Whether `by` may register `spec`, which is complete. Checks run with the rights and in the
/// network of the daemon, so an application may have no program run, and only these checked:
/// this host, the address that it asks from, and addresses in the networks of `scope`.
[[nodiscard]] Outcome<void> check_rights(const service::LocalServices& local,
                                         const control::ServiceSpec& spec,
                                         const control::Registrar& by, const CheckScope& scope);

/// See control::Services::permit.
[[nodiscard]] Outcome<void> check_rights(const service::LocalServices& local, const std::string& id,
                                         const control::Registrar& by, control::ServiceAct act);

}  // namespace grapevine::keeper
