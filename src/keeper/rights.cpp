#include "keeper/rights.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "base/subnet.hpp"
#include "base/text.hpp"
#include "control/remit.hpp"

namespace grapevine::keeper {
namespace {

using control::ServiceCheck;
using control::ServiceSpec;

bool has_check(const ServiceSpec& spec, control::CheckType type) {
    return std::ranges::any_of(spec.checks,
                               [type](const ServiceCheck& check) { return check.type == type; });
}

/// The host that a check connects to. Empty: this one.
Outcome<std::string> host_checked_by(const ServiceCheck& check, const ServiceSpec& spec,
                                     const CheckScope& scope) {
    if (check.type == control::CheckType::http) {
        if (check.target.starts_with('/')) return spec.address;
        return scope.host_of_url(check.target);
    }
    const std::string_view place = std::string_view(check.target).substr(0, check.target.find('/'));
    const std::size_t colon = place.rfind(':');
    if (colon == std::string_view::npos) return spec.address;
    return std::string(trim(place.substr(0, colon), "[]"));
}

bool may_be_checked(const std::string& host, const control::Registrar& by,
                    const CheckScope& scope) {
    if (host.empty() || scope.is_this_host(host)) return true;
    // Not a name, which could stand for another address tomorrow.
    const auto address = parse_address(host);
    if (!address) return false;
    return parse_address(by.address) == address ||
           std::ranges::any_of(scope.networks, [&](const std::string& network) {
               const auto subnet = Subnet::parse(network);
               return subnet && subnet->contains(*address);
           });
}

std::unexpected<Refusal> forbidden(std::string field, std::string message, std::string cure) {
    return std::unexpected(
        Refusal{Refusal::Code::forbidden, std::move(message), std::move(cure), std::move(field)});
}

Outcome<void> check_act(const service::LocalServices& local, const service::Registration& held,
                        const control::Registrar& by, control::ServiceAct act) {
    GV_TRY_VOID(control::permit_service(by.names, held.spec.name));
    if (by.is_admin || act == control::ServiceAct::touch) return {};
    const bool is_its_user = held.by.user && held.by.user == by.applicant.user;
    if (act == control::ServiceAct::ask_to_end) {
        if (is_its_user) return {};
        return forbidden("drain_ms",
                         "only an administrator, or its own user over the Unix socket, may ask a "
                         "program to end",
                         "leave the time (--wait) out: the instance is taken out, and goes on");
    }
    const bool is_its_token = !held.by.token.empty() && held.by.token == by.applicant.token;
    const bool has_owner = held.by != control::Applicant() && local.is_living_program(held.spec.id);
    if (!has_owner || is_its_user || is_its_token) return {};
    return forbidden("service",
                     fmt::format("a program of another user or token runs as '{}'", held.spec.id),
                     "end that program, choose another id, or ask with the scope admin");
}

}  // namespace

Outcome<void> check_rights(const service::LocalServices& local, const std::string& id,
                           const control::Registrar& by, control::ServiceAct act) {
    const std::vector<std::string> ids = local.drains().ids_of(id);
    // Only the drain of an instance that is gone is left, and its name is not known.
    if (ids.empty()) return control::permit_service(by.names, id);
    for (const std::string& each : ids) {
        GV_TRY_VOID(check_act(local, *local.find(each), by, act));
        // The others are meant only by a drain or a report.
        if (act == control::ServiceAct::replace) break;
    }
    return {};
}

Outcome<void> check_rights(const service::LocalServices& local, const ServiceSpec& spec,
                           const control::Registrar& by, const CheckScope& scope) {
    if (spec.is_host_check && by.names) {
        return forbidden("checks", "a check of the host concerns all its services",
                         "give it a ServiceID, or use a token without limits");
    }
    GV_TRY_VOID(control::permit_service(by.names, spec.name));
    if (const service::Registration* const held = local.find(spec.id)) {
        if (!control::permit_service(by.names, held->spec.name)) {
            return forbidden(
                "id",
                fmt::format("the id '{}' is taken by an instance of the service '{}', which this "
                            "token may not change",
                            spec.id, held->spec.name),
                fmt::format("choose another id (--id), or have an administrator run 'grapevine "
                            "service deregister {}'",
                            spec.id));
        }
        GV_TRY_VOID(check_act(local, *held, by, control::ServiceAct::replace));
    }
    if (has_check(spec, control::CheckType::script)) {
        return forbidden("checks", "programs are run for services of files only",
                         "define the service in a file of the folder services.d on the host");
    }
    if (has_check(spec, control::CheckType::process) && !by.process) {
        return forbidden("checks", "the daemon does not know which process asks",
                         "register over the Unix socket and in the daemon's pid namespace, or use "
                         "the check \"connection\"");
    }
    if (by.is_admin) return {};
    for (const ServiceCheck& check : spec.checks) {
        if (!is_probe(check)) continue;
        const auto host = host_checked_by(check, spec, scope);
        if (host && may_be_checked(*host, by, scope)) continue;
        return forbidden("checks", "only this host and the address of the caller may be checked",
                         "check an IP address and name its network in check_networks of the "
                         "configuration, or ask with a token with scope admin");
    }
    return {};
}

}  // namespace grapevine::keeper
