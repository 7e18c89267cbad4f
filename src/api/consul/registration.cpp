#include "api/consul/registration.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <optional>

#include "api/json/json_value.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "control/go_duration.hpp"

namespace grapevine::api::consul {
namespace json = boost::json;
namespace {

// Both as in Consul.
constexpr std::uint64_t kTimeoutDefaultMs = 10'000;
constexpr std::uint64_t kDeregisterLeastMs = 60'000;

bool is_absent(const json::value& value) {
    if (const json::object* const object = value.if_object()) {
        // An empty object inside asks for something with its defaults: {"SidecarService": {}}.
        return std::ranges::all_of(*object, [](const auto& field) {
            return !field.value().is_object() && is_absent(field.value());
        });
    }
    if (value.is_array()) return value.get_array().empty();
    if (value.is_string()) return value.get_string().empty();
    if (value.is_bool()) return !value.get_bool();
    return value.is_null() || value.to_number<double>() == 0;
}

/// Reads an object field by field. It keeps the first failure for `end`, and gives empty values
/// for fields that are absent or wrong. The object must outlive it.
class Fields {
public:
    /// `value` may be null.
    Fields(const json::value* value, std::string_view name) {
        if (value == nullptr || !expect(value->is_object(), name, "an object")) return;
        for (const json::key_value_pair& field : value->get_object()) {
            // An object can be metadata, whose empty values count.
            if (!field.value().is_object() && is_absent(field.value())) continue;
            if (unread_.emplace(plain(field.key()), &field).second) continue;
            refuse(grapevine::refuse(Refusal::Code::invalid, "is given twice", "give it once",
                                     field.key())
                       .error());
        }
    }

    const json::value* take(std::string_view name) {
        known_.push_back(name);
        const auto field = unread_.extract(plain(name));
        return field ? &field.mapped()->value() : nullptr;
    }
    std::string text(std::string_view name) { return text_of(take(name), name); }
    bool truth(std::string_view name) {
        const json::value* const value = take(name);
        return value != nullptr && expect(value->is_bool(), name, "true or false");
    }
    std::uint64_t number(std::string_view name, std::uint64_t otherwise) {
        const json::value* const value = take(name);
        return value == nullptr ? otherwise : number_of(*value, name);
    }
    /// A text, or a number of nanoseconds.
    std::uint64_t duration_ms(std::string_view name) {
        const json::value* const value = take(name);
        if (value == nullptr) return 0;
        if (!value->is_string()) return (number_of(*value, name) + 999'999) / 1'000'000;
        const auto parsed = control::parse_go_duration_ms(value->get_string());
        return expect(parsed.has_value(), name, "a duration such as \"10s\"") ? *parsed : 0;
    }
    std::span<const json::value> list(std::string_view name) {
        const json::value* const value = take(name);
        if (value == nullptr || !expect(value->is_array(), name, "a list")) return {};
        return {value->get_array().data(), value->get_array().size()};
    }
    /// Texts by key. Lists of texts are joined, as HTTP does it with headers.
    control::Labels labels(std::string_view name) {
        const json::value* const value = take(name);
        if (value == nullptr || !expect(value->is_object(), name, "an object")) return {};
        std::map<std::string, std::string> sorted;
        for (const auto& field : value->get_object()) {
            std::string& text = sorted[std::string(field.key())];
            if (!field.value().is_array()) {
                text = text_of(&field.value(), name);
                continue;
            }
            for (const json::value& part : field.value().get_array()) {
                text.append(text.empty() ? "" : ", ").append(text_of(&part, name));
            }
        }
        return {sorted.begin(), sorted.end()};
    }
    std::string text_of(const json::value* value, std::string_view name) {
        if (value == nullptr || value->is_null() || !expect(value->is_string(), name, "a text"))
            return {};
        return std::string(value->get_string());
    }

    void forbid(std::initializer_list<std::string_view> names, std::string_view why) {
        for (const std::string_view name : names) {
            const auto field = unread_.extract(plain(name));
            if (field && !is_absent(field.mapped()->value()))
                refuse(unsupported(fmt::format("the field {}", name), why).error());
        }
    }
    /// The fields that Consul's free edition takes with this value only.
    void take_tenancy() {
        for (const std::string_view name : {"Namespace", "Partition"}) {
            const std::string value = text(name);
            expect(value.empty() || value == "default", name, "\"default\"");
        }
    }

    Attempt<void> end() const {
        if (failure_) return std::unexpected(*failure_);
        for (const auto& [name, field] : unread_) {
            if (!is_absent(field->value()))
                return grapevine::refuse(Refusal::Code::invalid, "unknown field",
                                         nearest_cure(field->key(), known_), field->key());
        }
        return {};
    }

private:
    static std::string plain(std::string_view name) {
        std::string text = to_lower(name);
        std::erase(text, '_');
        return text;
    }
    void refuse(const Failure& failure) {
        if (!failure_) failure_ = failure;
    }
    bool expect(bool holds, std::string_view name, std::string_view form) {
        if (!holds)
            refuse(grapevine::refuse(Refusal::Code::invalid, "has an invalid value",
                                     fmt::format("give {}", form), name)
                       .error());
        return holds;
    }
    std::uint64_t number_of(const json::value& value, std::string_view name) {
        const bool is_whole = value.is_int64() && value.get_int64() > 0;
        return expect(is_whole, name, "a positive whole number")
                   ? static_cast<std::uint64_t>(value.get_int64())
                   : 0;
    }

    std::map<std::string, const json::key_value_pair*> unread_;
    std::vector<std::string_view> known_;
    std::optional<Failure> failure_;
};

void forbid_other_checks(Fields& fields) {
    fields.forbid(
        {"Args", "ScriptArgs", "Script", "Shell", "DockerContainerID"},
        "it runs no programs for clients of its API; define the service in a file of services.d");
    fields.forbid({"GRPC", "GRPCUseTLS", "H2PING", "H2PingUseTLS", "UDP", "TCPUseTLS", "OSService",
                   "AliasNode", "AliasService"},
                  "it has no such check; use HTTP, TCP or TTL");
    fields.forbid({"Body", "TLSServerName"}, "its HTTP checks do not send this; leave it out");
}

/// Reads the rest of `fields`.
Attempt<void> add_check(Fields& fields, std::string id, Registration& registration) {
    forbid_other_checks(fields);
    // They do not decide whether an instance is critical. Redirects are never followed.
    for (const std::string_view name :
         {"Name", "Notes", "OutputMaxSize", "FailuresBeforeWarning", "DisableRedirects"})
        fields.take(name);
    const std::string http = fields.text("HTTP");
    const std::string tcp = fields.text("TCP");
    const std::uint64_t ttl_ms = fields.duration_ms("TTL");
    const std::string status = fields.text("Status");
    control::ServiceCheck check;
    check.name = std::move(id);
    check.type = ttl_ms != 0 ? "ttl" : http.empty() ? "tcp" : "http";
    // For Go an address without a host means this host.
    check.target = tcp.starts_with(':') ? "127.0.0.1" + tcp : http + tcp;
    check.method = fields.text("Method");
    check.headers = fields.labels("Header");
    check.is_certificate_ignored = fields.truth("TLSSkipVerify");
    check.interval_ms = fields.duration_ms("Interval");
    check.timeout_ms = fields.duration_ms("Timeout");
    check.rise = fields.number("SuccessBeforePassing", 1);
    check.fall = fields.number("FailuresBeforeCritical", 1);
    if (const std::uint64_t after_ms = fields.duration_ms("DeregisterCriticalServiceAfter")) {
        check.remove_after_ms = std::max(after_ms, kDeregisterLeastMs);
    }
    GV_TRY_VOID(fields.end());

    const int kinds = int{!http.empty()} + int{!tcp.empty()} + int{ttl_ms != 0};
    if (kinds != 1 || (ttl_ms != 0) == (check.interval_ms != 0)) {
        return refuse(Refusal::Code::invalid, "is not of exactly one kind",
                      "give HTTP or TCP with an Interval, or TTL without one", "Check");
    }
    constexpr std::string_view kResults[] = {"passing", "warning", "critical"};
    if (!status.empty()) GV_TRY_VOID(check_choice("Status", status, kResults));
    if (ttl_ms != 0) {
        check.ttl_ms = ttl_ms;
        check.timeout_ms = 0;
        // Other checks need no first status: they run at once.
        if (!status.empty()) registration.first_statuses.emplace_back(check.name, status);
    } else if (check.timeout_ms == 0) {
        check.timeout_ms = std::min(kTimeoutDefaultMs, check.interval_ms);
    }
    registration.spec.checks.push_back(std::move(check));
    return {};
}

Attempt<void> add_service_checks(std::vector<const json::value*> checks,
                                 Registration& registration) {
    std::erase_if(checks,
                  [](const json::value* check) { return check == nullptr || is_absent(*check); });
    for (std::size_t index = 0; index < checks.size(); ++index) {
        Fields fields(checks[index], "Check");
        std::string id = fields.text("CheckID");
        if (id.empty()) {
            // Clients compute this id themselves, and report to it.
            id = "service:" + registration.spec.id;
            if (checks.size() > 1) id += fmt::format(":{}", index + 1);
        }
        GV_TRY_VOID(add_check(fields, std::move(id), registration));
    }
    return {};
}

}  // namespace

Attempt<Registration> read_service_registration(std::string_view body) {
    const json::value document = GV_TRY(parse_json(body));
    Fields fields(&document, "body");
    fields.forbid({"Kind", "Connect", "Proxy", "Locality"}, kNoMesh);
    fields.forbid({"TaggedAddresses", "SocketPath", "Ports"},
                  "an instance has one Address and Port; put others into Meta");
    fields.take_tenancy();
    fields.take("EnableTagOverride");  // It allows writes to the catalog, which are refused.
    Registration registration;
    control::ServiceSpec& spec = registration.spec;
    spec.name = fields.text("Name");
    spec.id = fields.text("ID");
    if (spec.id.empty()) spec.id = spec.name;
    spec.address = fields.text("Address");
    spec.port = fields.number("Port", 0);
    for (const json::value& tag : fields.list("Tags")) {
        if (!is_absent(tag)) spec.tags.push_back(fields.text_of(&tag, "Tags"));
    }
    spec.metadata = fields.labels("Meta");
    Fields weights(fields.take("Weights"), "Weights");
    spec.weight = weights.number("Passing", 1);
    weights.take("Warning");
    std::vector<const json::value*> checks(1, fields.take("Check"));
    for (const json::value& check : fields.list("Checks")) checks.push_back(&check);
    GV_TRY_VOID(fields.end());
    GV_TRY_VOID(weights.end());

    if (spec.name.empty())
        return refuse(Refusal::Code::invalid, "is missing", "give the name of the service", "Name");
    if (spec.address == "0.0.0.0" || spec.address == "::" || spec.address == "[::]") {
        return refuse(Refusal::Code::invalid, "other hosts cannot connect to it",
                      "leave it out for that of the host", "Address");
    }
    GV_TRY_VOID(add_service_checks(std::move(checks), registration));
    return registration;
}

Attempt<Registration> read_check_registration(std::string_view body) {
    const json::value document = GV_TRY(parse_json(body));
    Fields fields(&document, "body");
    fields.take_tenancy();
    Registration registration;
    registration.spec.id = fields.text("ServiceID");
    std::string id;
    for (const std::string_view name : {"Name", "CheckID", "ID"}) {
        if (std::string given = fields.text(name); !given.empty()) id = std::move(given);
    }
    GV_TRY_VOID(add_check(fields, id, registration));
    if (id.empty())
        return refuse(Refusal::Code::invalid, "is missing", "give the check a Name or an ID",
                      "Name");
    if (registration.spec.id.empty())
        return unsupported("checks of a whole node",
                           "each check belongs to a service; give a ServiceID");
    return registration;
}

Attempt<CheckUpdate> read_check_update(std::string_view body) {
    const json::value document = GV_TRY(parse_json(body));
    Fields fields(&document, "body");
    CheckUpdate update{fields.text("Status"), fields.text("Output")};
    GV_TRY_VOID(fields.end());
    return update;
}

}  // namespace grapevine::api::consul
