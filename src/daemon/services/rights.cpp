#include "daemon/services/rights.hpp"

#include <algorithm>
#include <array>
#include <unistd.h>
#include <utility>

#include "daemon/pump/interfaces.hpp"
#include "daemon/services/prober.hpp"
#include "runtime/http/http_client.hpp"

namespace grapevine::daemon {
namespace {

using control::ServiceCheck;
using control::ServiceSpec;

bool has_check(const ServiceSpec& spec, std::string_view type) {
    return std::ranges::any_of(spec.checks,
                               [type](const ServiceCheck& check) { return check.type == type; });
}

bool is_own_name(const std::string& name) {
    std::array<char, 256> own{};
    return name == "localhost" ||
           (::gethostname(own.data(), own.size() - 1) == 0 && name == own.data());
}

/// Loopback, an address of an interface, or the name of this host.
bool is_of_this_host(const std::string& address) {
    const auto endpoint = Endpoint::parse(join_port(address, 1));
    if (!endpoint) return is_own_name(address);
    if (endpoint->is_loopback()) return true;
    return std::ranges::any_of(interface_addresses(),
                               [&](const Endpoint& own) { return own.ip == endpoint->ip; });
}

/// The check connects to this host, and to no other. Clients of Consul always name the host.
bool is_own_target(const ServiceCheck& check) {
    if (check.type == "http") {
        if (check.target.starts_with('/')) return true;
        const auto url = runtime::HttpUrl::parse(check.target);
        return url && is_of_this_host(url->host);
    }
    const std::size_t colon = check.target.rfind(':');
    if (colon == std::string::npos) return true;
    const auto endpoint = Endpoint::parse(check.target);
    return endpoint ? is_of_this_host(ip_to_string(*endpoint))
                    : is_own_name(check.target.substr(0, colon));
}

std::unexpected<Refusal> forbidden(std::string field, std::string message, std::string cure) {
    return std::unexpected(
        Refusal{Refusal::Code::forbidden, std::move(message), std::move(cure), std::move(field)});
}

}  // namespace

Outcome<void> check_rights(const ServiceSpec& spec, const control::Registrar& by) {
    if (has_check(spec, "script")) {
        return forbidden("checks", "programs are run for services of files only",
                         "define the service in a file of the folder services.d on the host");
    }
    if (has_check(spec, "process") && !by.process) {
        return forbidden("checks", "the daemon does not know which process asks",
                         "register over the Unix socket, or use the check \"connection\"");
    }
    if (by.is_admin) return {};
    const bool is_ours = spec.address.empty() || is_of_this_host(spec.address);
    for (const ServiceCheck& check : spec.checks) {
        const bool is_active = check.type == "http" || check.type == "tcp";
        if (!is_active || (is_ours && is_own_target(check))) continue;
        return forbidden("checks", "only this host may be checked",
                         "leave the host out of the target, or ask with a token with scope admin");
    }
    return {};
}

}  // namespace grapevine::daemon
