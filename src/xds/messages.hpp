#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"

// The messages of xDS v3 that the clients of gRPC need, in the wire format of Protocol Buffers.
// Source: gRFC A27, and the files of envoy/service/discovery/v3 and envoy/config.
namespace grapevine::xds {

/// The aggregated service (ADS), in its variant "state of the world".
inline constexpr std::string_view kPath =
    "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";

/// The resources, in the order in which a client asks for them.
enum class Type : std::uint8_t { listener, cluster, assignment };
inline constexpr std::array<std::string_view, 3> kTypeUrls = {
    "type.googleapis.com/envoy.config.listener.v3.Listener",
    "type.googleapis.com/envoy.config.cluster.v3.Cluster",
    "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"};

/// A DiscoveryRequest, as views into its bytes.
struct Request {
    std::optional<Type> type{};                   ///< Nothing: one that we do not serve.
    std::vector<std::string_view> names{};        ///< All that the client wants of this type.
    std::string_view nonce{};                     ///< Of the last response of this type.
    std::optional<std::string_view> rejection{};  ///< Why the client does not use that response.
    std::string_view node_id{};
    std::string_view user_agent{};
};

/// Nothing if it is malformed. Unknown fields are skipped.
[[nodiscard]] std::optional<Request> read_request(std::string_view bytes);

/// At most kXdsEndpointsMax addresses, each with a port and a weight above 0.
using Weights = std::map<Endpoint, std::uint16_t>;
/// By weight: a number that makes the name of its locality a new one, or 0.
using LocalityMarks = std::map<std::uint16_t, std::uint64_t>;

// A DiscoveryResponse is its head, followed by any number of resources of its type.

[[nodiscard]] std::string response_head(Type type, std::uint64_t nonce);
/// Routes all calls to the cluster of the same name.
[[nodiscard]] std::string listener_resource(std::string_view name);
/// Round robin over the assignment of the same name.
[[nodiscard]] std::string cluster_resource(std::string_view name);
/// Clients ignore the weights of endpoints and obey those of localities. So the addresses of each
/// weight form one locality, which weighs their sum. All have the same priority.
[[nodiscard]] std::string assignment_resource(std::string_view name, const Weights& weights,
                                              const LocalityMarks& marks = {});

}  // namespace grapevine::xds
