#include "xds/messages.hpp"

#include <algorithm>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "xds/limits.hpp"

namespace grapevine::xds {
namespace {

static_assert(kXdsEndpointsMax * UINT16_MAX <= INT32_MAX, "clients add weights in 32 bits");

/// A field with a text or a message. It is written even if that is empty.
std::string field(std::uint32_t number, std::string_view content) {
    std::string bytes;
    protozero::pbf_writer(bytes).add_bytes(number, std::string(content));
    return bytes;
}

std::string number_field(std::uint32_t number, std::uint32_t value) {
    std::string bytes;
    protozero::pbf_writer(bytes).add_uint32(number, value);
    return bytes;
}

/// google.protobuf.Any
std::string any_of_type(std::string_view type_url, std::string_view message) {
    return field(1, type_url) + field(2, message);
}

std::string resource_field(Type type, std::string_view message) {
    return field(2, any_of_type(kTypeUrls.at(static_cast<std::size_t>(type)), message));
}

/// Calls `take` with each field that has a text or a message. Throws if the bytes are malformed.
template <typename Take>
void read_fields(std::string_view bytes, const Take& take) {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    while (reader.next()) {
        if (reader.wire_type() != protozero::pbf_wire_type::length_delimited) {
            reader.skip();
            continue;
        }
        const std::uint32_t number = reader.tag();
        const protozero::data_view content = reader.get_view();
        take(number, std::string_view(content.data(), content.size()));
    }
}

std::string_view text_in(std::string_view message, std::uint32_t wanted) {
    std::string_view text;
    read_fields(message, [&](std::uint32_t number, std::string_view content) {
        if (number == wanted) text = content;
    });
    return text;
}

}  // namespace

std::optional<Request> read_request(std::string_view bytes) {
    enum Field : std::uint8_t { node = 2, resource_name, type_url, nonce, error_detail };
    Request request;
    // The library reports errors by exceptions.
    try {
        read_fields(bytes, [&](std::uint32_t number, std::string_view content) {
            if (number == node) {
                request.node_id = text_in(content, 1);
                request.user_agent = text_in(content, 6);
            }
            if (number == resource_name) request.names.push_back(content);
            if (number == nonce) request.nonce = content;
            if (number == error_detail) request.rejection = text_in(content, 2);
            if (number != type_url) return;
            const auto* const known = std::ranges::find(kTypeUrls, content);
            if (known != kTypeUrls.end())
                request.type = static_cast<Type>(known - kTypeUrls.begin());
        });
    } catch (const protozero::exception&) {
        return std::nullopt;
    }
    return request;
}

std::string response_head(Type type, std::uint64_t nonce) {
    // The nonce is the version too: clients only repeat that.
    const std::string text = std::to_string(nonce);
    return field(1, text) + field(4, kTypeUrls.at(static_cast<std::size_t>(type))) + field(5, text);
}

std::string listener_resource(std::string_view name) {
    const std::string extensions = "type.googleapis.com/envoy.extensions.filters.";
    const std::string any_path = field(1, field(1, ""));
    const std::string to_cluster = field(2, field(1, name));
    const std::string virtual_host = field(2, "*") + field(3, any_path + to_cluster);
    const std::string route_config = field(4, field(2, virtual_host));
    const std::string router =
        field(1, "router") + field(4, any_of_type(extensions + "http.router.v3.Router", ""));
    const std::string manager =
        any_of_type(extensions + "network.http_connection_manager.v3.HttpConnectionManager",
                    route_config + field(5, router));
    const std::string api_listener = field(19, field(1, manager));
    return resource_field(Type::listener, field(1, name) + api_listener);
}

std::string cluster_resource(std::string_view name) {
    const std::string is_of_type_eds = number_field(2, 3);
    const std::string over_this_stream = field(3, field(1, field(3, "")));
    return resource_field(Type::cluster, field(1, name) + is_of_type_eds + over_this_stream);
}

std::string assignment_resource(std::string_view name, const Weights& weights,
                                const LocalityMarks& marks) {
    struct Group {
        std::string endpoints;
        std::uint32_t weight = 0;
    };
    std::map<std::uint16_t, Group> groups;
    for (const auto& [address, weight] : weights) {
        const std::string socket = field(2, ip_to_string(address)) + number_field(3, address.port);
        // LbEndpoint, Endpoint, Address, SocketAddress.
        groups[weight].endpoints += field(2, field(1, field(1, field(1, socket))));
        groups[weight].weight += weight;
    }
    std::string assignment = field(1, name);
    for (const auto& [weight, group] : groups) {
        std::string sub_zone = "weight-" + std::to_string(weight);
        if (const auto mark = marks.find(weight); mark != marks.end() && mark->second != 0)
            sub_zone += '-' + std::to_string(mark->second);
        std::string locality = field(1, field(3, sub_zone));
        locality += group.endpoints;
        locality += field(3, number_field(1, group.weight));
        assignment += field(2, locality);
    }
    return resource_field(Type::assignment, assignment);
}

}  // namespace grapevine::xds
