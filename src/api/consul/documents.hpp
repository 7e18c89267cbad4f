#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "control/services_lookup.hpp"

// Hosts, instances and checks as the JSON of Consul.
namespace grapevine::api::consul {
namespace json = boost::json;

/// Clients recognise maintenance by these ids. The first is followed by the id of the instance.
inline constexpr std::string_view kServiceMaintenance = "_service_maintenance:";
inline constexpr std::string_view kNodeMaintenance = "_node_maintenance";

/// passing, warning or critical.
[[nodiscard]] std::string_view health_of(control::ServiceStatus status);
/// The best one; unspecified if it has none.
[[nodiscard]] Endpoint endpoint_of(const control::ServiceHost& host);
/// The member id in the form of a UUID.
[[nodiscard]] std::string node_id_of(const control::ServiceHost& host);
[[nodiscard]] json::object object_of(const control::Labels& labels);

/// An instance of this host as a row, without its checks.
[[nodiscard]] control::ServiceRow row_of(const control::OwnService& own);
/// Changes with all that `Documents::service` shows of it.
[[nodiscard]] std::string content_hash_of(const control::OwnService& own);
/// The check that stands for a drain: of the instance with this id, or without one of the host.
[[nodiscard]] control::ListedCheck maintenance_check(const std::string& id,
                                                     const std::string& reason);

/// The documents about one host.
struct Documents {
    /// For the fields alone, with `sample_row`.
    static Documents sample();
    static control::ServiceRow sample_row();

    [[nodiscard]] json::object node() const;
    [[nodiscard]] json::object service(const control::ServiceRow& row) const;
    /// `row` is null for a check of the host.
    [[nodiscard]] json::object check(const control::ListedCheck& listed,
                                     const control::ServiceRow* row) const;
    /// "serfHealth", then its maintenance and the checks that were registered for it.
    [[nodiscard]] std::vector<control::ListedCheck> listed_host_checks() const;
    [[nodiscard]] json::array host_checks() const;
    /// Those of `service_checks`.
    [[nodiscard]] std::vector<control::ListedCheck> listed_checks(
        const control::ServiceRow& row) const;

    // -- What the routes of one service have for each instance --
    /// A native registration has one check for all of its own: only their result is published.
    [[nodiscard]] json::array service_checks(const control::ServiceRow& row) const;
    [[nodiscard]] json::array catalog_entries(const control::ServiceRow& row) const;
    [[nodiscard]] json::array health_entries(const control::ServiceRow& row) const;

    control::ServiceHost host;
    std::string datacenter;
    std::uint64_t index = 0;
    bool is_sample = false;
};

/// For filters of services.
[[nodiscard]] inline json::value sample_service() {
    return Documents::sample().service(Documents::sample_row());
}

}  // namespace grapevine::api::consul
