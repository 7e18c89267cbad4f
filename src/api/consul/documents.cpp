#include "api/consul/documents.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>
#include <memory>
#include <utility>

#include "base/bytes.hpp"
#include "base/checksum.hpp"
#include "base/subnet.hpp"
#include "control/go_duration.hpp"

namespace grapevine::api::consul {
namespace {

using control::ListedCheck;
using control::ServiceRow;
using control::ServiceStatus;

json::array tags_of(const ServiceRow& row) {
    const auto& tags = row.consul ? row.consul->given.tags : row.instance.tags;
    return json::array(tags.begin(), tags.end());
}

json::object weights_of(const ServiceRow& row) {
    json::object weights;
    weights["Passing"] = row.instance.weight;
    weights["Warning"] = row.consul ? row.consul->given.warning_weight : row.instance.weight;
    return weights;
}

/// The names under which Consul repeats an IP address among the tagged ones.
std::vector<std::string> names_of_family(const std::string& address) {
    if (!parse_address(address)) return {};
    if (address.contains(':')) return {"lan_ipv6", "wan_ipv6"};
    return {"lan_ipv4", "wan_ipv4"};
}

json::object tagged_addresses_of(const ServiceRow& row) {
    json::object all;
    const auto add = [&](const std::string& name, const std::string& address, std::uint64_t port) {
        json::object& tagged = all[name].emplace_object();
        tagged["Address"] = address;
        tagged["Port"] = port;
    };
    const control::ServiceInstance& instance = row.instance;
    for (const std::string& name :
         names_of_family(instance.has_own_address ? instance.address : ""))
        add(name, instance.address, instance.port);
    for (const control::TaggedAddress& given : row.consul->given.addresses)
        add(given.name, given.address, given.port);
    return all;
}

/// One check for the status of the whole instance.
ListedCheck merged_check(const control::ServiceInstance& instance, std::string_view id_prefix) {
    ListedCheck check{.id = std::string(id_prefix) + instance.id,
                      .title = fmt::format("Service '{}' check", instance.name)};
    if (instance.status == ServiceStatus::maintenance) check = maintenance_check(instance.id, "");
    // One that fails open is available with any status.
    check.status = is_available(instance.status) ? instance.status : ServiceStatus::passing;
    if (!instance.is_available) check.status = ServiceStatus::critical;
    check.output = instance.reason;
    return check;
}

bool has_failing(const std::vector<ListedCheck>& checks) {
    return std::ranges::any_of(
        checks, [](const ListedCheck& check) { return !is_available(check.status); });
}

/// Answers omit these fields, but filters name them to leave out proxies and peers.
void add_mesh_fields(json::object& service) {
    service["PeerName"] = "";
    service["Connect"].emplace_object()["Native"] = false;
    json::object& proxy = service["Proxy"].emplace_object();
    for (const char* name :
         {"DestinationServiceName", "DestinationServiceID", "LocalServiceAddress", "Mode"})
        proxy[name] = "";
    proxy["LocalServicePort"] = 0;
    proxy["Upstreams"].emplace_array();
    proxy["MeshGateway"].emplace_object()["Mode"] = "";
}

/// With the fields that all documents have.
json::object indexed(std::uint64_t index) {
    json::object object(20);  // Room for the largest one.
    // When it was created is not known, so this is the lower bound.
    object["CreateIndex"] = 1;
    object["ModifyIndex"] = index;
    return object;
}

}  // namespace

std::string_view health_of(control::ServiceStatus status) {
    return is_available(status) ? to_string(status) : "critical";
}

Endpoint endpoint_of(const control::ServiceHost& host) {
    return host.addresses.empty() ? Endpoint() : host.addresses.front();
}

std::string node_id_of(const control::ServiceHost& host) {
    const std::string_view id = host.id;
    return fmt::format("{}-{}-{}-0000-000000000000", id.substr(0, 8), id.substr(8, 4),
                       id.substr(12));
}

json::object object_of(const control::Labels& labels) {
    json::object object;
    for (const auto& [key, value] : labels) object[key] = value;
    return object;
}

ServiceRow row_of(const control::OwnService& own) {
    const control::ServiceSpec& spec = own.spec;
    ServiceRow row;
    row.instance.id = spec.id;
    row.instance.name = spec.name;
    row.instance.address = spec.address;
    row.instance.has_own_address = !spec.address.empty();
    row.instance.port = spec.port;
    row.instance.tags = spec.tags;
    row.instance.metadata = spec.metadata;
    row.instance.weight = spec.weight;
    if (spec.consul)
        row.consul =
            std::make_shared<control::ConsulListing>(control::ConsulListing{.given = *spec.consul});
    return row;
}

std::string content_hash_of(const control::OwnService& own) {
    return fmt::format("{:016x}",
                       fnv1a(as_bytes(json::serialize(Documents().service(row_of(own))))));
}

ListedCheck maintenance_check(const std::string& id, const std::string& reason) {
    const bool is_host = id.empty();
    return {.id = is_host ? std::string(kNodeMaintenance) : std::string(kServiceMaintenance) + id,
            .title = is_host ? "Node Maintenance Mode" : "Service Maintenance Mode",
            .type = "maintenance",
            .notes = !reason.empty()
                         ? reason
                         : fmt::format("Maintenance mode is enabled for this {}, but no reason was "
                                       "provided. This is a default message.",
                                       is_host ? "node" : "service"),
            .status = ServiceStatus::critical};
}

Documents Documents::sample() {
    Documents documents;
    documents.is_sample = true;
    documents.host.id.assign(16, '0');
    return documents;
}

ServiceRow Documents::sample_row() {
    control::ConsulListing listing{.given = {.socket_path = "/", .region = "any"},
                                   .checks = {{.id = "any"}}};
    for (const char* name :
         {"lan", "lan_ipv4", "lan_ipv6", "wan", "wan_ipv4", "wan_ipv6", "virtual"})
        listing.given.addresses.push_back({.name = name, .address = "any", .port = 1});
    ServiceRow row;
    row.consul = std::make_shared<control::ConsulListing>(std::move(listing));
    return row;
}

json::object Documents::node() const {
    const std::string address = ip_to_string(endpoint_of(host));
    json::object node = indexed(index);
    node["ID"] = node_id_of(host);
    node["Node"] = host.name;
    node["Address"] = address;
    node["Datacenter"] = datacenter;
    json::object& tagged = node["TaggedAddresses"].emplace_object();
    // Without keys in the sample, so that a filter may name any.
    if (!is_sample) {
        tagged = object_of({{"lan", address}, {"wan", address}});
        for (const std::string& name : names_of_family(address)) tagged[name] = address;
    }
    node["Meta"] = object_of(host.labels);
    if (is_sample) node["PeerName"] = "";
    return node;
}

json::object Documents::service(const ServiceRow& row) const {
    const control::ServiceInstance& instance = row.instance;
    json::object service = indexed(index);
    service["ID"] = instance.id;
    service["Service"] = instance.name;
    service["Kind"] = "";
    service["Tags"] = tags_of(row);
    service["Address"] = instance.has_own_address ? instance.address : "";
    service["Port"] = instance.port;
    service["Meta"] = object_of(instance.metadata);
    service["Weights"] = weights_of(row);
    service["EnableTagOverride"] = row.consul && row.consul->given.is_tag_override_enabled;
    service["Datacenter"] = datacenter;
    if (is_sample) add_mesh_fields(service);
    if (!row.consul) return service;
    const control::ConsulService& given = row.consul->given;
    if (json::object tagged = tagged_addresses_of(row); !tagged.empty())
        service["TaggedAddresses"] = std::move(tagged);
    if (!given.socket_path.empty()) service["SocketPath"] = given.socket_path;
    if (!given.region.empty() || !given.zone.empty())
        service["Locality"] = object_of({{"Region", given.region}, {"Zone", given.zone}});
    return service;
}

json::object Documents::check(const ListedCheck& listed, const ServiceRow* row) const {
    json::object check = indexed(index);
    check["Node"] = host.name;
    check["CheckID"] = listed.id;
    check["Name"] = listed.title;
    check["Status"] = health_of(listed.status);
    check["Notes"] = listed.notes;
    check["Output"] = listed.output;
    check["ServiceID"] = row != nullptr ? row->instance.id : "";
    check["ServiceName"] = row != nullptr ? row->instance.name : "";
    check["ServiceTags"] = row != nullptr ? tags_of(*row) : json::array();
    check["Type"] = listed.type;
    const bool is_run = listed.interval_ms != 0;
    check["Interval"] = is_run ? control::go_duration_text(listed.interval_ms) : "";
    check["Timeout"] = is_run ? control::go_duration_text(listed.timeout_ms) : "";
    check["Definition"].emplace_object();
    if (is_sample) check["PeerName"] = "";
    return check;
}

std::vector<ListedCheck> Documents::listed_host_checks() const {
    std::vector<ListedCheck> listed{
        {.id = "serfHealth",
         .title = "Serf Health Status",
         .status = host.is_up ? ServiceStatus::passing : ServiceStatus::critical,
         .output = host.is_up ? "Agent alive and reachable" : "Agent not live or unreachable"}};
    if (host.drain) listed.push_back(maintenance_check("", *host.drain));
    listed.insert(listed.end(), host.checks.begin(), host.checks.end());
    return listed;
}

json::array Documents::host_checks() const {
    json::array checks;
    for (const ListedCheck& each : listed_host_checks()) checks.push_back(check(each, nullptr));
    return checks;
}

std::vector<ListedCheck> Documents::listed_checks(const ServiceRow& row) const {
    const control::ServiceInstance& instance = row.instance;
    std::vector<ListedCheck> listed =
        row.consul ? row.consul->checks : std::vector{merged_check(instance, "service:")};
    // Consul leaves them as they were, and clients that read only these then use a dead host.
    for (ListedCheck& each : listed) {
        if (host.is_up) continue;
        each.status = ServiceStatus::critical;
        each.output = instance.reason;
    }
    if (row.consul && row.consul->drain)
        listed.push_back(maintenance_check(instance.id, *row.consul->drain));
    // The status can arrive before the entry that explains it. Clients go by the checks alone.
    const bool is_explained =
        !host.is_up || host.drain || has_failing(host.checks) || has_failing(listed);
    if (!instance.is_available && !is_explained)
        listed.push_back(merged_check(instance, "_service_status:"));
    return listed;
}

json::array Documents::service_checks(const ServiceRow& row) const {
    json::array checks;
    for (const ListedCheck& each : listed_checks(row)) checks.push_back(check(each, &row));
    return checks;
}

json::array Documents::catalog_entries(const ServiceRow& row) const {
    json::object entry = node();
    entry.erase("Meta");
    entry["NodeMeta"] = object_of(host.labels);
    entry["ServiceName"] = row.instance.name;
    json::object fields = service(row);
    for (const std::string_view key :
         {"ID", "Kind", "Tags", "Address", "TaggedAddresses", "Port", "SocketPath", "Meta",
          "Weights", "EnableTagOverride", "Locality", "Connect", "Proxy"}) {
        if (json::value* const value = fields.if_contains(key))
            entry[std::string("Service").append(key)] = std::move(*value);
    }
    json::array entries;
    entries.push_back(std::move(entry));
    return entries;
}

json::array Documents::health_entries(const ServiceRow& row) const {
    json::object entry;
    entry["Node"] = node();
    entry["Service"] = service(row);
    json::array checks = host_checks();
    for (json::value& each : service_checks(row)) checks.push_back(std::move(each));
    entry["Checks"] = std::move(checks);
    json::array entries;
    entries.push_back(std::move(entry));
    return entries;
}

}  // namespace grapevine::api::consul
