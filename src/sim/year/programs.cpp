#include "sim/year/programs.hpp"

#include <algorithm>

#include "control/choice/wishes.hpp"

namespace grapevine::sim::year {
namespace {

using control::CheckType;

constexpr HostIndex kPrimaryHost = 2;

control::ServiceCheck health_check_of(Service service) {
    return {.type = CheckType::http, .target = "/health/" + name_of(service)};
}

std::vector<control::ServiceCheck> any_checks(Service service, Random& random) {
    const control::ServiceCheck process{.type = CheckType::process};
    const std::array<std::vector<control::ServiceCheck>, 5> choices{{
        {health_check_of(service)},
        {health_check_of(service), process},
        {{.type = CheckType::http, .target = "/"}, process},
        {{.type = CheckType::connection}},
        {process},
    }};
    return choices.at(random.below(choices.size()));
}

}  // namespace

std::string name_of(Service service) {
    constexpr std::array kNames = {"web", "api", "db", "cache", "queue"};
    return kNames.at(static_cast<std::size_t>(service));
}

std::uint64_t port_of(Service service) {
    constexpr std::uint64_t kFirstPort = 8000;
    return kFirstPort + static_cast<std::uint64_t>(service);
}

bool runs_on(Service service, HostIndex host) {
    if (host == 0) return true;
    if (service == Service::cache) return host == 1 || host == 4;
    if (service == Service::queue) return host == kPrimaryHost || host == 5;
    return host % 3 == static_cast<HostIndex>(service) + 1;
}

Plan::Plan(Service service, Random& random)
    : service_(service),
      spec_{.id = name_of(service), .name = name_of(service), .port = port_of(service)} {
    if (service == Service::web) {
        spec_.checks = {health_check_of(service)};
        spec_.metadata.emplace_back(control::kFailOpenKey, "true");
    } else if (service == Service::api) {
        spec_.checks = {{.type = CheckType::connection}};
    } else if (service == Service::db) {
        spec_.checks = {{.type = CheckType::process}};
        spec_.needs = 1;
    } else {
        spec_.checks = any_checks(service, random);
        if (random.chance(0.25)) spec_.metadata.emplace_back(control::kWhenSilentKey, "prefer");
        if (service == Service::cache) spec_.needs = 2;
        if (service == Service::queue && random.chance(0.5))
            spec_.policy = "tag:primary,tag:standby";
    }
}

control::ServiceSpec Plan::spec_on(HostIndex host) const {
    control::ServiceSpec spec = spec_;
    if (service_ == Service::queue) spec.tags = {host == kPrimaryHost ? "primary" : "standby"};
    return spec;
}

bool Plan::has_check(CheckType type) const {
    return std::ranges::count(spec_.checks, type, &control::ServiceCheck::type) > 0;
}

bool Plan::prefers(HostIndex host) const {
    return !spec_.policy.empty() && host == kPrimaryHost;
}

bool Plan::has_telling_check() const {
    return std::ranges::count(spec_.checks, health_check_of(service_)) > 0;
}

}  // namespace grapevine::sim::year
