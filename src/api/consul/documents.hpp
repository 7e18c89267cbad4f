#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "control/services_lookup.hpp"

// Hosts, instances and checks as the JSON of Consul.
namespace grapevine::api::consul {
namespace json = boost::json;

/// passing, warning or critical.
[[nodiscard]] std::string_view health_of(control::ServiceStatus status);
/// The best one; unspecified if it has none.
[[nodiscard]] Endpoint endpoint_of(const control::ServiceHost& host);
/// The member id in the form of a UUID.
[[nodiscard]] std::string node_id_of(const control::ServiceHost& host);
[[nodiscard]] json::object object_of(const control::Labels& labels);

/// The documents about one host.
struct Documents {
    /// For the fields alone.
    static Documents sample();

    [[nodiscard]] json::object node() const;
    [[nodiscard]] json::object service(const control::ServiceInstance& instance) const;
    /// An entry of /v1/catalog/service.
    [[nodiscard]] json::object catalog_entry(const control::ServiceInstance& instance) const;
    /// An entry of /v1/health/service.
    [[nodiscard]] json::object health_entry(const control::ServiceInstance& instance) const;

    /// "serfHealth"
    [[nodiscard]] json::object host_check() const;
    /// One check for all that the instance has: only its status travels between hosts.
    [[nodiscard]] json::object service_check(const control::ServiceInstance& instance) const;

    control::ServiceHost host;
    std::string datacenter;
    std::uint64_t index = 0;
};

}  // namespace grapevine::api::consul
