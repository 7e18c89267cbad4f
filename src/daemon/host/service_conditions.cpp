#include "daemon/host/service_conditions.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/core.h>
#include <map>

#include "base/subnet.hpp"
#include "base/text.hpp"
#include "control/services_lookup.hpp"
#include "daemon/limits.hpp"
#include "service/publication.hpp"

namespace grapevine::daemon {
namespace {

std::vector<control::Condition> within_limit(std::vector<control::Condition> conditions) {
    if (conditions.size() <= kServiceConditionsMax) return conditions;
    const std::size_t more = conditions.size() - kServiceConditionsMax;
    conditions.resize(kServiceConditionsMax);
    conditions.back().text += fmt::format(" ({} more are not listed)", more);
    return conditions;
}

bool names_loopback(const std::string& address) {
    if (const auto parsed = parse_address(address)) return parsed->is_loopback();
    const std::string name = to_lower(trim(address, "."));
    return name == "localhost" || name.ends_with(".localhost");
}

bool is_on_this_machine(const Endpoint& address,
                        const std::vector<runtime::Interface>& interfaces) {
    const auto has_it = [&](const runtime::Interface& interface) {
        return std::ranges::any_of(interface.addresses,
                                   [&](const Subnet& own) { return own.address.ip == address.ip; });
    };
    return address.is_loopback() || std::ranges::any_of(interfaces, has_it);
}

/// One foreign address is enough, because machines share others, such as that of Docker's bridge.
std::optional<std::string> find_other_machine(const control::ServiceLookup& lookup,
                                              const std::vector<runtime::Interface>& interfaces) {
    const auto own = lookup.own_host();
    const MemberId self = own ? own->member() : kNobody;
    const auto is_foreign = [&](const Endpoint& each) {
        return !is_on_this_machine(each, interfaces);
    };
    std::optional<control::ServiceHost> found;
    lookup.visit_hosts([&](const control::HostBrief& host) {
        if (!found && host.is_up && host.id != self &&
            std::ranges::any_of(host.addresses, is_foreign))
            found = lookup.host(host.id);
    });
    return found ? std::optional(found->name) : std::nullopt;
}

}  // namespace

std::vector<FileProblem> find_unregistered(const std::vector<ServiceFile>& files,
                                           const std::string& overlay,
                                           const control::Services& services) {
    if (files.empty()) return {};
    std::map<std::string, service::PublishedInstance> registered;
    for (const control::OwnService& own : services.list_own()) {
        if (own.origin == "file") registered[own.spec.id] = service::publication_of(own.spec, 0);
    }
    const auto is_registered = [&](const control::ServiceSpec& spec) {
        const auto found = registered.find(spec.id);
        return found != registered.end() && found->second == service::publication_of(spec, 0);
    };
    std::vector<FileProblem> problems;
    for (const ServiceFile& file : files) {
        if (!file.is_for(overlay) || std::ranges::all_of(file.specs, is_registered)) continue;
        problems.push_back(
            {file.path,
             {.message = fmt::format("{}: the other services of this host left no room for it in "
                                     "overlay '{}'",
                                     file.path, overlay),
              .cure = "remove some with 'grapevine service deregister ID'"},
             {overlay}});
    }
    return problems;
}

std::string with_reload(const std::string& cure) {
    if (cure.empty()) return "correct it, then run: grapevine reload";
    return cure + (cure.ends_with('?') ? " Then" : ", then") + " run: grapevine reload";
}

std::vector<control::Condition> file_conditions(const std::vector<FileProblem>& problems) {
    std::vector<control::Condition> found;
    found.reserve(problems.size());
    for (const auto& [path, why, overlays] : problems) {
        found.push_back({control::ConditionKind::service_file_failing,
                         {.item = std::filesystem::path(path).filename()},
                         why.message,
                         with_reload(why.cure)});
        found.back().only_in = overlays;
    }
    return within_limit(std::move(found));
}

std::vector<control::Condition> loopback_conditions(
    const std::string& overlay, const control::Services& services,
    const std::vector<runtime::Interface>& interfaces) {
    const auto own = services.lookup().own_host();
    if (!own) return {};
    std::vector<control::ServiceInstance> instances;
    for (const auto& row : services.lookup().find_on(own->member())) {
        if (names_loopback(row->instance.address)) instances.push_back(row->instance);
    }
    if (instances.empty()) return {};
    const auto other = find_other_machine(services.lookup(), interfaces);
    if (!other) return {};
    std::vector<control::Condition> found;
    found.reserve(instances.size());
    for (const control::ServiceInstance& instance : instances) {
        found.push_back(
            {control::ConditionKind::service_on_loopback,
             {overlay, instance.id},
             fmt::format("other machines, such as '{}', get the address {} and connect to "
                         "themselves",
                         *other, instance.address),
             instance.has_own_address
                 ? "register it without an address, or with one that other machines reach"
                 : "set 'advertise' of the overlay to an address that other machines reach"});
    }
    return within_limit(std::move(found));
}

}  // namespace grapevine::daemon
