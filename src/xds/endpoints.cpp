#include "xds/endpoints.hpp"

#include <algorithm>
#include <expected>
#include <fmt/core.h>
#include <utility>

#include "base/subnet.hpp"
#include "xds/limits.hpp"

namespace grapevine::xds {
namespace {

/// The error says what the instance has instead.
std::expected<Endpoint, std::string_view> endpoint_of(const control::ServiceInstance& instance) {
    auto address = parse_address(instance.address);
    if (!address) return std::unexpected("no IP address");
    if (address->is_unspecified()) return std::unexpected("a wildcard address");
    if (needs_scope(*address) || address->scope != 0)
        return std::unexpected("a link-local address");
    if (instance.port == 0 || instance.port > UINT16_MAX) return std::unexpected("no port");
    address->port = static_cast<std::uint16_t>(instance.port);
    return *address;
}

}  // namespace

Endpoints endpoints_of(const control::ServiceList& list, const control::Outlook& outlook,
                       const dns::Subject& subject) {
    Endpoints found;
    const auto report = [&](const control::ServiceInstance& one, std::string_view flaw,
                            std::string_view result) {
        if (!one.is_available || found.unfit_count++ > 0) return;
        found.first_unfit = fmt::format("'{}' on '{}' ({}) has {}, so {}", one.id, one.host,
                                        control::address_of(one), flaw, result);
    };
    auto rows = dns::rows_with_tag(list.rows(), subject.tag);
    std::erase_if(rows, [&](const control::ServiceRow* row) {
        const auto endpoint = endpoint_of(row->instance);
        if (!endpoint) report(row->instance, endpoint.error(), "it is left out");
        return !endpoint;
    });
    const control::Choice choice(outlook, subject.policy.value_or(outlook.policy), std::move(rows));
    for (const control::ServiceRow* row : choice.used()) {
        const Endpoint endpoint = *endpoint_of(row->instance);
        const std::uint16_t weight = dns::weight_of(*row);
        if (found.weights.contains(endpoint)) {
            report(row->instance, "the address of another instance", "the two count as one");
        } else if (found.weights.size() == kXdsEndpointsMax) {
            report(row->instance, "too many instances before it", "it is left out");
            continue;
        } else if (weight == 0) {
            report(row->instance, "the weight 0", "it gets the weight 1");
        }
        std::uint16_t& kept = found.weights[endpoint];
        kept = std::max<std::uint16_t>({kept, weight, 1});
    }
    return found;
}

}  // namespace grapevine::xds
