#include "api/consul/registration.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "api/consul/fields.hpp"
#include "api/json/json_value.hpp"
#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api::consul {
namespace {

using control::ServiceCheck;
using control::ServiceSpec;

// All as in Consul.
constexpr std::uint64_t kTimeoutDefaultMs = 10'000;
constexpr std::uint64_t kScriptTimeoutDefaultMs = 30'000;
constexpr std::uint64_t kDeregisterLeastMs = 60'000;

enum class Author : std::uint8_t { request, file };

/// Sets type, target and command. Of several kinds Consul runs the first, and so does this.
void read_kind(Fields& fields, Author author, ServiceCheck& check) {
    check.type = control::CheckType::ttl;  // Unless a field names something to run.
    if (author == Author::request) {
        fields.forbid({"Args", "ScriptArgs", "Script"},
                      "it runs no programs for clients of its API; define the service in a file of "
                      "services.d");
    }
    fields.forbid({"Script", "DockerContainerID"},
                  "it runs a program by its arguments; write args = [\"/bin/sh\", \"-c\", \"...\"] "
                  "in a file of services.d");
    fields.forbid(
        {"H2PING", "H2PingUseTLS", "UDP", "TCPUseTLS", "OSService", "AliasNode", "AliasService"},
        "it has no such check; use HTTP, TCP, GRPC or TTL");
    fields.take("Shell");  // Of Docker's checks only.
    for (const auto& [field, type] : {std::pair("HTTP", control::CheckType::http),
                                      {"TCP", control::CheckType::tcp},
                                      {"GRPC", control::CheckType::grpc}}) {
        const std::string target = fields.text(field);
        if (target.empty() || check.type != control::CheckType::ttl) continue;
        check.type = type;
        // For Go an address without a host means this host.
        check.target = target.starts_with(':') ? "127.0.0.1" + target : target;
    }
    for (const std::string_view name : {"Args", "ScriptArgs"}) {
        std::vector<std::string> command = fields.texts(name);
        if (command.empty() || check.type != control::CheckType::ttl) continue;
        check.type = control::CheckType::script;
        check.command = std::move(command);
    }
    check.is_tls = fields.truth("GRPCUseTLS") && check.type == control::CheckType::grpc;
}

/// Reads all fields but those that name the check and its service.
Attempt<ServiceCheck> read_check(Fields& fields, Author author, std::string id, std::string title) {
    ServiceCheck check;
    check.name = std::move(id);
    read_kind(fields, author, check);
    check.method = fields.text("Method");
    check.headers = fields.labels("Header");
    check.is_certificate_ignored = fields.truth("TLSSkipVerify");
    check.interval_ms = fields.duration_ms("Interval");
    check.timeout_ms = fields.duration_ms("Timeout");
    check.rise = fields.number("SuccessBeforePassing", 1);
    check.fall = fields.number("FailuresBeforeCritical", 1);
    if (const std::uint64_t after_ms = fields.duration_ms("DeregisterCriticalServiceAfter"))
        check.remove_after_ms = std::max(after_ms, kDeregisterLeastMs);
    const std::uint64_t ttl_ms = fields.duration_ms("TTL");
    const std::string status = fields.text("Status");
    check.consul =
        control::ConsulCheck{.title = std::move(title),
                             .notes = fields.text("Notes"),
                             .body = fields.text("Body"),
                             .server_name = fields.text("TLSServerName"),
                             .follows_redirects = !fields.truth("DisableRedirects"),
                             .failures_before_warning = fields.number("FailuresBeforeWarning", 0),
                             .output_bytes_max = fields.number("OutputMaxSize", 0),
                             .first_status = status == "critical" ? "" : status};
    fields.take("Token");  // For Consul's servers.
    fields.take_tenancy();
    GV_TRY_VOID(fields.end());

    const bool is_run = check.type != control::CheckType::ttl;
    if (is_run == (ttl_ms != 0) || is_run == (check.interval_ms == 0)) {
        return refuse(Refusal::Code::invalid, "is not of exactly one kind",
                      "give HTTP, TCP or GRPC with an Interval, or only a TTL", "Check");
    }
    constexpr std::string_view kResults[] = {"passing", "warning", "critical"};
    if (!status.empty()) GV_TRY_VOID(check_choice("Status", status, kResults));
    if (!is_run) {
        check.ttl_ms = ttl_ms;
        check.timeout_ms = 0;
    } else if (check.timeout_ms == 0) {
        check.timeout_ms =
            check.type == control::CheckType::script ? kScriptTimeoutDefaultMs : kTimeoutDefaultMs;
    }
    return check;
}

/// Files call it id, and requests CheckID or ID.
std::string read_check_id(Fields& fields) {
    const std::string id = fields.text("ID");
    const std::string check_id = fields.text("CheckID");
    return id.empty() ? check_id : id;
}

Attempt<void> add_service_checks(const std::vector<const json::value*>& checks, Author author,
                                 ServiceSpec& spec) {
    for (std::size_t index = 0; index < checks.size(); ++index) {
        Fields fields(checks[index], "Check");
        std::string id = read_check_id(fields);
        if (id.empty()) {
            // Clients compute this id themselves, and report to it.
            id = "service:" + spec.id;
            if (checks.size() > 1) id += fmt::format(":{}", index + 1);
        }
        std::string title = fields.text("Name");
        if (title.empty()) title = fmt::format("Service '{}' check", spec.name);
        fields.take("ServiceID");
        spec.checks.push_back(GV_TRY(read_check(fields, author, std::move(id), std::move(title))));
    }
    return {};
}

Attempt<std::vector<control::TaggedAddress>> read_addresses(const json::value* tagged) {
    GV_TRY_VOID(
        Fields(tagged != nullptr && !tagged->is_object() ? tagged : nullptr, "TaggedAddresses")
            .end());
    std::vector<control::TaggedAddress> addresses;
    if (tagged == nullptr) return addresses;
    for (const json::key_value_pair& each : tagged->get_object()) {
        Fields fields(&each.value(), "TaggedAddresses");
        addresses.push_back({.name = std::string(each.key()),
                             .address = fields.text("Address"),
                             .port = fields.short_number("Port")});
        GV_TRY_VOID(fields.end());
    }
    std::ranges::sort(addresses, {}, &control::TaggedAddress::name);
    return addresses;
}

Attempt<ServiceSpec> read_service(const json::value& definition, Author author) {
    Fields fields(&definition, "service");
    if (const std::string kind = fields.text("Kind"); !kind.empty() && kind != "typical")
        return unsupported("the field Kind", kNoMesh);
    fields.forbid({"Connect", "Proxy"}, kNoMesh);
    fields.forbid({"Ports"}, "an instance has one Port; put others into TaggedAddresses or Meta");
    fields.take_tenancy();
    fields.take("Token");
    ServiceSpec spec;
    spec.name = fields.text("Name");
    spec.id = fields.text("ID");
    if (spec.id.empty()) spec.id = spec.name;
    spec.address = fields.text("Address");
    spec.port = fields.number("Port", 0);
    spec.metadata = fields.labels("Meta");
    Fields weights(fields.take("Weights"), "Weights");
    const std::uint16_t passing_weight = weights.short_number("Passing");
    const std::uint16_t warning_weight = weights.short_number("Warning");
    spec.weight = std::max<std::uint64_t>(passing_weight, 1);
    Fields locality(fields.take("Locality"), "Locality");
    spec.consul = control::ConsulService{
        .tags = fields.texts("Tags"),
        .warning_weight =
            passing_weight == 0 && warning_weight == 0 ? std::uint16_t{1} : warning_weight,
        .is_tag_override_enabled = fields.truth("EnableTagOverride"),
        .socket_path = fields.text("SocketPath"),
        .region = locality.text("Region"),
        .zone = locality.text("Zone")};
    spec.consul->addresses = GV_TRY(read_addresses(fields.take("TaggedAddresses")));
    const std::vector<const json::value*> checks = fields.objects({"Check", "Checks"});
    for (const Fields* read : {&fields, &weights, &locality}) GV_TRY_VOID(read->end());

    if (spec.name.empty())
        return refuse(Refusal::Code::invalid, "is missing", "give the name of the service", "Name");
    if (spec.address == "0.0.0.0" || spec.address == "::" || spec.address == "[::]") {
        return refuse(Refusal::Code::invalid, "other hosts cannot connect to it",
                      "leave it out for that of the host", "Address");
    }
    GV_TRY_VOID(add_service_checks(checks, author, spec));
    return spec;
}

Attempt<CheckRegistration> read_lone_check(const json::value& definition, Author author) {
    Fields fields(&definition, "check");
    CheckRegistration registration{.service_id = fields.text("ServiceID"), .check = {}};
    const std::string title = fields.text("Name");
    const std::string id = read_check_id(fields);
    registration.check =
        GV_TRY(read_check(fields, author, id.empty() ? title : id, title.empty() ? id : title));
    if (!registration.check.name.empty()) return registration;
    return refuse(Refusal::Code::invalid, "is missing", "give the check a Name or an ID", "Name");
}

Attempt<std::vector<ServiceSpec>> read_definition_file(const json::value& document) {
    Fields fields(&document, "file");
    if (fields.take("Name") != nullptr)
        return std::vector{GV_TRY(read_service(document, Author::file))};
    const std::vector<const json::value*> services = fields.objects({"service", "services"});
    const std::vector<const json::value*> checks = fields.objects({"check", "checks"});
    if (const auto read = fields.end(); !read) {
        return fail(400,
                    fmt::format("{}; a file here has only the keys service, services, check and "
                                "checks, and settings of the agent belong into grapevine.toml",
                                read.error().text.substr(0, read.error().text.find(';'))));
    }
    std::vector<ServiceSpec> specs;
    specs.reserve(services.size() + checks.size());
    for (const json::value* service : services)
        specs.push_back(GV_TRY(read_service(*service, Author::file)));
    for (const json::value* check : checks) {
        CheckRegistration lone = GV_TRY(read_lone_check(*check, Author::file));
        const auto service = std::ranges::find(specs, lone.service_id, &ServiceSpec::id);
        if (lone.service_id.empty()) {
            specs.push_back(control::host_check_of(std::move(lone.check)));
        } else if (service != specs.end()) {
            service->checks.push_back(std::move(lone.check));
        } else {
            return refuse(Refusal::Code::invalid,
                          fmt::format("this file has no service \"{}\"", lone.service_id),
                          "move the check into the file of its service", "service_id");
        }
    }
    return specs;
}

}  // namespace

Attempt<Registration> read_service_registration(std::string_view body) {
    const json::value document = GV_TRY(parse_json(body));
    return Registration{GV_TRY(read_service(document, Author::request))};
}

Attempt<CheckRegistration> read_check_registration(std::string_view body) {
    return read_lone_check(GV_TRY(parse_json(body)), Author::request);
}

Attempt<CheckUpdate> read_check_update(std::string_view body) {
    const json::value document = GV_TRY(parse_json(body));
    Fields fields(&document, "body");
    CheckUpdate update{fields.text("Status"), fields.text("Output")};
    GV_TRY_VOID(fields.end());
    return update;
}

Outcome<std::vector<ServiceSpec>> read_definitions(std::string_view text) {
    auto specs = read_definition_file(GV_TRY(parse_json(text)));
    if (specs) return *std::move(specs);
    const std::string_view said = specs.error().text;
    const std::size_t end = std::min(said.find("; "), said.size());
    return refuse(Refusal::Code::invalid, std::string(said.substr(0, end)),
                  std::string(said.substr(std::min(end + 2, said.size()))));
}

}  // namespace grapevine::api::consul
