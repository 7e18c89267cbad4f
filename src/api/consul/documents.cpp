#include "api/consul/documents.hpp"

#include <fmt/core.h>

namespace grapevine::api::consul {
namespace {

json::array tags_of(const control::ServiceInstance& instance) {
    return json::array(instance.tags.begin(), instance.tags.end());
}

json::object weights_of(const control::ServiceInstance& instance) {
    json::object weights;
    weights["Passing"] = instance.weight;
    weights["Warning"] = instance.weight;
    return weights;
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

Documents Documents::sample() {
    Documents documents;
    documents.host.id.assign(16, '0');
    return documents;
}

json::object Documents::node() const {
    const std::string address = ip_to_string(endpoint_of(host));
    json::object node = indexed(index);
    node["ID"] = node_id_of(host);
    node["Node"] = host.name;
    node["Address"] = address;
    node["Datacenter"] = datacenter;
    node["TaggedAddresses"] = object_of({{"lan", address}, {"wan", address}});
    node["Meta"] = object_of(host.labels);
    return node;
}

json::object Documents::service(const control::ServiceInstance& instance) const {
    json::object service = indexed(index);
    service["ID"] = instance.id;
    service["Service"] = instance.name;
    service["Kind"] = "";
    service["Tags"] = tags_of(instance);
    service["Address"] = instance.has_own_address ? instance.address : "";
    service["Port"] = instance.port;
    service["Meta"] = object_of(instance.metadata);
    service["Weights"] = weights_of(instance);
    service["EnableTagOverride"] = false;
    service["Datacenter"] = datacenter;
    return service;
}

json::object Documents::catalog_entry(const control::ServiceInstance& instance) const {
    json::object entry = node();
    entry.erase("Meta");
    entry["NodeMeta"] = object_of(host.labels);
    entry["ServiceName"] = instance.name;
    json::object fields = service(instance);
    for (const std::string_view key :
         {"ID", "Kind", "Tags", "Address", "Port", "Meta", "Weights", "EnableTagOverride"}) {
        entry[std::string("Service").append(key)] = std::move(fields[key]);
    }
    return entry;
}

json::object Documents::health_entry(const control::ServiceInstance& instance) const {
    json::object entry;
    entry["Node"] = node();
    entry["Service"] = service(instance);
    json::array& checks = entry["Checks"].emplace_array();
    checks.push_back(host_check());
    checks.push_back(service_check(instance));
    return entry;
}

json::object Documents::host_check() const {
    json::object check = indexed(index);
    check["Node"] = host.name;
    check["CheckID"] = "serfHealth";
    check["Name"] = "Serf Health Status";
    check["Status"] = host.is_up ? "passing" : "critical";
    check["Output"] = host.is_up ? "" : "the host is dead";
    for (const std::string_view key : {"Notes", "Type", "ServiceID", "ServiceName"})
        check[key] = "";
    check["ServiceTags"].emplace_array();
    return check;
}

json::object Documents::service_check(const control::ServiceInstance& instance) const {
    const bool is_out = instance.status == control::ServiceStatus::maintenance;
    json::object check = host_check();
    // Clients recognise maintenance by this id.
    check["CheckID"] = (is_out ? "_service_maintenance:" : "service:") + instance.id;
    check["Name"] =
        is_out ? "Service Maintenance Mode" : fmt::format("Service '{}' check", instance.name);
    check["Status"] = instance.is_available ? health_of(instance.status) : "critical";
    check["Output"] = instance.reason;
    check["ServiceID"] = instance.id;
    check["ServiceName"] = instance.name;
    check["ServiceTags"] = tags_of(instance);
    return check;
}

}  // namespace grapevine::api::consul
