#include "control/services.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <ranges>
#include <set>

#include "base/endpoint.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "control/choice/policy.hpp"
#include "control/choice/wishes.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::control {
namespace {

constexpr std::uint64_t kIntervalMinMs = 100;
constexpr std::uint64_t kIntervalMaxMs = 24ULL * 3600 * 1000;
constexpr std::uint64_t kRemoveAfterMaxMs = 366 * kIntervalMaxMs;
constexpr std::uint64_t kResultsMax = 100;
/// Consul has no limits for these. A hundred years fit an `Instant`.
constexpr std::uint64_t kConsulTimeMaxMs = 100 * kRemoveAfterMaxMs;
constexpr std::uint64_t kConsulResultsMax = 1'000'000'000;
constexpr std::uint64_t kPortMax = 65'535;
constexpr std::uint64_t kWeightMax = 65'535;

bool is_printable(std::string_view text) {
    return std::ranges::none_of(text, [](char letter) {
        const auto byte = static_cast<unsigned char>(letter);
        return byte < 0x20 || byte == 0x7f;
    });
}

bool is_letter_or_digit(char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9');
}

/// free: a client of Consul has written it for people, and it is escaped wherever it is shown.
enum class TextKind : std::uint8_t { plain, free };

/// Not longer than `max`, and without control characters unless it is free.
Outcome<void> check_text(const std::string& field, const std::string& text, std::size_t max,
                         TextKind kind = TextKind::plain) {
    if (text.size() > max) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} bytes", text.size()),
                      fmt::format("give at most {}", max), field);
    }
    if (kind == TextKind::free ? !text.contains('\0') : is_printable(text)) return {};
    return refuse(Refusal::Code::invalid, "has a control character", "leave it out", field);
}

Outcome<void> check_range(const std::string& field, std::uint64_t value, std::uint64_t min,
                          std::uint64_t max) {
    if (value >= min && value <= max) return {};
    return refuse(Refusal::Code::invalid, fmt::format("{} is out of range", value),
                  fmt::format("give {} to {}", min, max), field);
}

Outcome<void> check_count(const std::string& field, std::size_t count, std::size_t max) {
    if (count <= max) return {};
    return refuse(Refusal::Code::over_limit, fmt::format("has {} entries", count),
                  fmt::format("give at most {}", max), field);
}

/// Names become labels of DNS names and parts of configuration files.
Outcome<void> check_name(const std::string& name) {
    GV_TRY_VOID(check_text("name", name, kServiceNameBytesMax));
    const bool is_right =
        !name.empty() && is_letter_or_digit(name.front()) && is_letter_or_digit(name.back()) &&
        std::ranges::all_of(name, [](char letter) {
            return is_letter_or_digit(letter) || letter == '-' || letter == '_' || letter == '.';
        });
    if (is_right) return {};
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid service name", name),
                  "use letters, digits, '-', '_' and '.', and begin and end with a letter or digit",
                  "name");
}

/// Consul takes any name, and only warns of those that DNS cannot spell.
Outcome<void> check_consul_name(const std::string& name) {
    GV_TRY_VOID(check_text("name", name, kServiceNameBytesMax));
    if (!name.empty() && name != "*" && name != "." && name != "..") return {};
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid service name", name),
                  "give one with a letter or digit", "name");
}

bool is_digits(std::string_view text) {
    return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

/// Of a host name or an interface. Container platforms use '_', which RFC 1123 does not have.
bool is_name_letter(char letter) {
    return is_letter_or_digit(letter) || letter == '-' || letter == '_' || letter == '.';
}

bool is_ip_address(std::string_view text) {
    if (!text.contains(':')) return Endpoint::parse(fmt::format("{}:1", text)).has_value();
    const std::size_t percent = text.find('%');
    if (percent != std::string_view::npos) {
        const std::string_view zone = text.substr(percent + 1);
        if (zone.empty() || !std::ranges::all_of(zone, is_name_letter)) return false;
    }
    return Endpoint::parse(fmt::format("[{}]:1", text.substr(0, percent))).has_value();
}

bool is_host_name(std::string_view text) {
    if (!std::ranges::all_of(text, is_name_letter)) return false;
    if (text.ends_with('.')) text.remove_suffix(1);
    for (;;) {
        const std::string_view label = text.substr(0, text.find('.'));
        if (label.empty() || label.size() > kDnsLabelBytes || label.starts_with('-')) return false;
        // RFC 1123, section 2.1: the last label is no number. So 10.0.0.256 is no name.
        if (label.size() == text.size()) return !is_digits(label);
        text.remove_prefix(label.size() + 1);
    }
}

bool is_host(std::string_view text) {
    return is_ip_address(text) || is_host_name(text);
}

bool is_port(std::string_view text) {
    return parse_number<std::uint16_t>(text).has_value();
}

/// "db:80" or "[::1]:80". The resolver judges the host, which knows forms such as "127.1" too.
bool is_host_and_port(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == std::string_view::npos || !is_port(text.substr(colon + 1))) return false;
    const std::string_view host = text.substr(0, colon);
    return host.starts_with('[')
               ? host.ends_with(']')
               : !host.empty() && host.find_first_of(":/") == std::string_view::npos;
}

/// A target that no run could connect to. It is not quoted, because it can have a password.
Outcome<void> check_target(const ServiceCheck& check, const std::string& field) {
    std::string_view target = check.target;
    if (check.type == CheckType::grpc) target = target.substr(0, target.find('/'));
    const bool has_port = check.type == CheckType::tcp || check.type == CheckType::grpc;
    if (has_port && !target.empty() && !is_port(target) && !is_host_and_port(target)) {
        return refuse(Refusal::Code::invalid, "is neither a port nor a host with a port",
                      "write it like 5432 or localhost:5432", field);
    }
    if (check.type != CheckType::http || target.starts_with('/')) return {};
    target.remove_prefix(target.find("//") + 2);
    target = target.substr(0, target.find_first_of("/?#"));
    target.remove_prefix(target.rfind('@') + 1);
    if (target.ends_with(':')) target.remove_suffix(1);
    if (is_host_and_port(target) || is_host_and_port(fmt::format("{}:1", target))) return {};
    return refuse(Refusal::Code::invalid, "has no valid host and port",
                  "write it like http://localhost:8080/health, and percent-encode the characters "
                  "/ ? # of a password",
                  field);
}

Outcome<void> check_address(std::string_view address) {
    const bool is_wildcard = address == "0.0.0.0" || address == "::";
    if (address.empty() || (is_host(address) && !is_wildcard)) return {};
    const auto because = [&](std::string_view cause, std::string cure) {
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" {}", address, cause),
                      std::move(cure), "address");
    };
    if (is_wildcard) return because("is no address to connect to", "leave it out for the host's");
    // Not quoted, because a URL can have a password.
    if (address.contains("://") || address.contains('@')) {
        return refuse(Refusal::Code::invalid, "is a URL, not an address",
                      "give only its host, such as db.example, and its port as the port",
                      "address");
    }
    if (address.contains(' ')) return because("has a blank", "give one address, without blanks");
    const std::size_t colon = address.rfind(':');
    const std::string_view host = address.substr(0, colon);
    const std::string_view bare = trim(host, "[]");
    const bool has_port = colon != std::string_view::npos && is_digits(address.substr(colon + 1)) &&
                          (host.ends_with(']') || !host.contains(':'));
    if (has_port && is_host(bare)) {
        return because("has a port", fmt::format("give the address {} and the port {}", bare,
                                                 address.substr(colon + 1)));
    }
    if (is_ip_address(trim(address, "[]")))
        return because("has brackets", fmt::format("write {}", trim(address, "[]")));
    return because(
        "is neither an IP address nor a host name",
        "give an address without port, such as 10.0.0.7, or leave it out for the host's");
}

Outcome<void> complete_http(ServiceCheck& check, const ServiceSpec& spec, const std::string& at) {
    if (check.method.empty()) check.method = "GET";
    const bool is_path = check.target.empty() || check.target.starts_with('/');
    if (check.target.empty()) check.target = "/";
    if (!is_path && !check.target.starts_with("http://") && !check.target.starts_with("https://")) {
        // Not quoted: it can have a password, and the refusal of a file is logged.
        return refuse(Refusal::Code::invalid, "is neither a path nor a URL",
                      "write it like /health or http://localhost:8080/health", at + ".target");
    }
    if (check.target.find(' ') != std::string::npos) {
        return refuse(Refusal::Code::invalid, "has a blank", "write it as %20", at + ".target");
    }
    if (!std::ranges::all_of(check.method, is_letter_or_digit)) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("\"{}\" is not a valid method", check.method),
                      "leave it out for GET", at + ".method");
    }
    if (is_path && spec.port == 0) {
        return refuse(Refusal::Code::invalid, "a path needs the port of the service",
                      "give the service a port, or the check a URL", at + ".target");
    }
    return {};
}

Outcome<void> complete_type(ServiceCheck& check, const ServiceSpec& spec, const std::string& at) {
    if (check.is_tls && check.type != CheckType::grpc) {
        return refuse(Refusal::Code::invalid, "is only for checks of the type grpc",
                      "leave it out; an http check takes a URL with https", at + ".tls");
    }
    if (check.type == CheckType::http) return complete_http(check, spec, at);
    const bool needs_port =
        check.target.empty() || (check.type == CheckType::grpc && check.target[0] == '/');
    if (is_probe(check) && needs_port && spec.port == 0) {
        return refuse(Refusal::Code::invalid, "there is no port to connect to",
                      "give the service a port, or the check an address with a port",
                      at + ".target");
    }
    if (check.type == CheckType::script && check.command.empty()) {
        return refuse(Refusal::Code::invalid, "a script needs a program",
                      "give the program and its arguments: [\"/usr/bin/check\", \"-v\"]",
                      at + ".command");
    }
    return {};
}

Outcome<void> check_by_consul(const ServiceCheck& check, const ConsulCheck& given,
                              const std::string& at) {
    GV_TRY_VOID(check_text(at + ".Name", given.title, kCheckNameBytesMax, TextKind::free));
    GV_TRY_VOID(check_text(at + ".TLSServerName", given.server_name, kCheckNameBytesMax));
    // These two may have several lines.
    for (const auto& [name, size] :
         {std::pair(".Notes", given.notes.size()), std::pair(".Body", given.body.size())}) {
        if (size <= kCheckNotesBytesMax) continue;
        return refuse(Refusal::Code::over_limit, fmt::format("has {} bytes", size),
                      fmt::format("give at most {}", kCheckNotesBytesMax), at + name);
    }
    for (const auto& [name, time_ms] :
         {std::pair(".Interval", check.interval_ms), std::pair(".Timeout", check.timeout_ms),
          std::pair(".TTL", check.ttl_ms),
          std::pair(".DeregisterCriticalServiceAfter", check.remove_after_ms)}) {
        if (time_ms <= kConsulTimeMaxMs) continue;
        return refuse(Refusal::Code::invalid, "is too long", "give at most 100 years", at + name);
    }
    GV_TRY_VOID(check_range(at + ".SuccessBeforePassing", check.rise, 1, kConsulResultsMax));
    return check_range(at + ".FailuresBeforeCritical", check.fall, 1, kConsulResultsMax);
}

/// The native tags follow from those that were given.
Outcome<void> complete_by_consul(ServiceSpec& spec, const ConsulService& given) {
    GV_TRY_VOID(check_consul_name(spec.name));
    GV_TRY_VOID(check_count("tags", given.tags.size(), kServiceTagsMax));
    spec.tags = given.tags;
    std::erase(spec.tags, "");
    GV_TRY_VOID(check_count("TaggedAddresses", given.addresses.size(), kServiceTagsMax));
    for (const TaggedAddress& tagged : given.addresses) {
        GV_TRY_VOID(check_text("TaggedAddresses", tagged.name, kServiceTextBytesMax));
        GV_TRY_VOID(check_text("TaggedAddresses", tagged.address, kServiceValueBytesMax));
    }
    GV_TRY_VOID(check_text("SocketPath", given.socket_path, kServiceValueBytesMax));
    GV_TRY_VOID(check_text("Locality", given.region, kServiceTextBytesMax));
    return check_text("Locality", given.zone, kServiceTextBytesMax);
}

Outcome<void> complete(ServiceCheck& check, const ServiceSpec& spec, const std::string& at) {
    GV_TRY_VOID(complete_type(check, spec, at));
    GV_TRY_VOID(check_text(at + ".name", check.name, kCheckNameBytesMax));
    GV_TRY_VOID(check_text(at + ".target", check.target, kCheckTextBytesMax));
    GV_TRY_VOID(check_count(at + ".headers", check.headers.size(), kServiceTagsMax));
    for (const auto& [key, value] : check.headers) {
        GV_TRY_VOID(check_text(at + ".headers", key, kServiceTextBytesMax));
        GV_TRY_VOID(check_text(at + ".headers", value, kCheckTextBytesMax));
    }
    GV_TRY_VOID(check_count(at + ".command", check.command.size(), kServiceTagsMax));
    for (const std::string& argument : check.command) {
        if (argument.size() > kCheckTextBytesMax || argument.find('\0') != std::string::npos) {
            return refuse(Refusal::Code::invalid, "an argument is too long or has a zero byte",
                          fmt::format("give at most {} bytes", kCheckTextBytesMax),
                          at + ".command");
        }
    }
    if (check.interval_ms == 0) check.interval_ms = kCheckIntervalMs;
    if (check.timeout_ms == 0) check.timeout_ms = std::min(kCheckTimeoutMs, check.interval_ms);
    if (check.consul) return check_by_consul(check, *check.consul, at);
    GV_TRY_VOID(
        check_range(at + ".interval_ms", check.interval_ms, kIntervalMinMs, kIntervalMaxMs));
    if (check.timeout_ms > check.interval_ms) {
        return refuse(Refusal::Code::invalid, "the timeout is longer than the interval",
                      "a check must end before it runs again: raise the interval",
                      at + ".timeout_ms");
    }
    GV_TRY_VOID(check_range(at + ".ttl_ms", check.ttl_ms, kIntervalMinMs, kIntervalMaxMs));
    GV_TRY_VOID(check_range(at + ".remove_after_ms", check.remove_after_ms, 0, kRemoveAfterMaxMs));
    GV_TRY_VOID(check_range(at + ".rise", check.rise, 1, kResultsMax));
    return check_range(at + ".fall", check.fall, 1, kResultsMax);
}

/// "http", "http-2", ... for checks without a name.
Outcome<void> name_checks(std::vector<ServiceCheck>& checks) {
    std::set<std::string> names;
    for (const ServiceCheck& check : checks) {
        if (check.name.empty() || names.insert(check.name).second) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("two checks are named \"{}\"", check.name),
                      "give each another name", "checks");
    }
    for (ServiceCheck& check : checks) {
        if (!check.name.empty()) continue;
        check.name = to_string(check.type);
        for (int number = 2; !names.insert(check.name).second; ++number) {
            check.name = fmt::format("{}-{}", to_string(check.type), number);
        }
    }
    return {};
}

Outcome<void> check_role_check(const ServiceSpec& spec) {
    const std::string_view wanted = role_check_of(spec.metadata);
    if (wanted.empty() || std::ranges::count(spec.checks, wanted, &ServiceCheck::name) > 0)
        return {};
    std::vector<std::string_view> names;
    names.reserve(spec.checks.size());
    for (const ServiceCheck& check : spec.checks) names.emplace_back(check.name);
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} is \"{}\", and no check has that name", kRoleCheckKey, wanted),
                  names.empty() ? "add the check that passes only on the primary"
                                : nearest_cure(wanted, names),
                  "metadata");
}

}  // namespace

std::string dns_label(std::string_view text) {
    std::string label = to_lower(text.substr(0, kDnsLabelBytes));
    for (char& letter : label) {
        if (!is_letter_or_digit(letter)) letter = '-';
    }
    return label;
}

Outcome<CheckType> parse_check_type(std::string_view text) {
    const auto found = std::ranges::find(kCheckTypes, text);
    if (found != std::ranges::end(kCheckTypes))
        return static_cast<CheckType>(found - std::ranges::begin(kCheckTypes));
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid type of check", text),
                  nearest_cure(text, kCheckTypes), "type");
}

std::optional<ServiceStatus> parse_service_status(std::string_view text) {
    const auto found = std::ranges::find(kServiceStatuses, text);
    if (found == std::ranges::end(kServiceStatuses)) return std::nullopt;
    return static_cast<ServiceStatus>(found - std::ranges::begin(kServiceStatuses));
}

Outcome<ServiceStatus> check_result_of(std::string_view text) {
    const auto status = parse_service_status(text);
    if (status && *status <= ServiceStatus::critical) return *status;
    return refuse(Refusal::Code::invalid,
                  fmt::format("\"{}\" is not a valid result of a check", text),
                  "report passing, warning or critical", "status");
}

std::string address_of(const ServiceInstance& instance) {
    if (instance.port == 0) return instance.address;
    const bool is_v6 = instance.address.find(':') != std::string::npos;
    return is_v6 ? fmt::format("[{}]:{}", instance.address, instance.port)
                 : fmt::format("{}:{}", instance.address, instance.port);
}

ServiceSpec host_check_of(ServiceCheck check) {
    ServiceSpec spec{.id = std::string(kHostCheckPrefix) + check.name,
                     .name = "_check",
                     .consul = ConsulService(),
                     .is_host_check = true};
    check.remove_after_ms = 0;  // It removes services only.
    spec.checks.push_back(std::move(check));
    return spec;
}

ServiceCheck within_native_ranges(ServiceCheck check) {
    for (std::uint64_t* time_ms : {&check.interval_ms, &check.ttl_ms})
        *time_ms = std::clamp(*time_ms, kIntervalMinMs, kIntervalMaxMs);
    for (std::uint64_t* count : {&check.rise, &check.fall}) *count = std::min(*count, kResultsMax);
    check.timeout_ms = std::min(check.timeout_ms, check.interval_ms);
    check.remove_after_ms = std::min(check.remove_after_ms, kRemoveAfterMaxMs);
    return check;
}

ListedCheck listing_of(const ServiceCheck& check) {
    const bool is_run = is_probe(check) || check.type == CheckType::script;
    return {.id = check.name,
            .title = check.consul ? check.consul->title : check.name,
            .type = std::string(to_string(check.type)),
            .notes = check.consul ? check.consul->notes : "",
            .interval_ms = is_run ? check.interval_ms : 0,
            .timeout_ms = is_run ? check.timeout_ms : 0,
            .status = ServiceStatus::starting};
}

Outcome<ServiceSpec> completed(ServiceSpec spec) {
    spec = GV_TRY(completed_as_stored(std::move(spec)));
    if (spec.id.starts_with(kHostCheckPrefix) && !spec.is_host_check) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("ids that begin with \"{}\" are those of the checks of the host",
                                  kHostCheckPrefix),
                      "choose another one", "id");
    }
    GV_TRY_VOID(check_address(spec.address));
    if (!spec.policy.empty()) spec.policy = to_string(GV_TRY(Policy::parse(spec.policy, "policy")));
    GV_TRY_VOID(read_wishes(spec.metadata));
    GV_TRY_VOID(check_role_check(spec));
    if (spec.is_external && spec.address.empty()) {
        return refuse(Refusal::Code::invalid, "an external service has no address",
                      "give the address at which it runs, the same on all hosts that check it",
                      "address");
    }
    for (std::size_t index = 0; index < spec.checks.size(); ++index) {
        const ServiceCheck& check = spec.checks[index];
        GV_TRY_VOID(check_target(check, fmt::format("checks[{}].target", index)));
        GV_TRY_VOID(
            check_text(fmt::format("checks[{}].method", index), check.method, kCheckTextBytesMax));
    }
    return spec;
}

Outcome<ServiceSpec> completed_as_stored(ServiceSpec spec) {
    GV_TRY_VOID(spec.consul ? complete_by_consul(spec, *spec.consul) : check_name(spec.name));
    if (spec.id.empty()) spec.id = spec.name;
    GV_TRY_VOID(
        check_text("id", spec.id, spec.consul ? kServiceConsulIdBytesMax : kServiceTextBytesMax));
    // Browsers and HTTP clients treat these as relative path segments.
    if (spec.id == "." || spec.id == "..")
        return refuse(Refusal::Code::invalid, "is not a valid id", "choose another one", "id");
    GV_TRY_VOID(check_text("address", spec.address, kServiceTextBytesMax));
    GV_TRY_VOID(check_range("port", spec.port, 0, kPortMax));
    GV_TRY_VOID(check_range("weight", spec.weight, 1, kWeightMax));
    GV_TRY_VOID(check_range("needs", spec.needs, 0, kServiceNeedsMax));
    GV_TRY_VOID(check_count("tags", spec.tags.size(), kServiceTagsMax));
    const TextKind kind = spec.consul ? TextKind::free : TextKind::plain;
    for (const std::string& tag : spec.tags) {
        if (tag.empty())
            return refuse(Refusal::Code::invalid, "a tag is empty", "leave it out", "tags");
        GV_TRY_VOID(check_text("tags", tag, kServiceTagBytesMax, kind));
    }
    std::ranges::sort(spec.tags);
    const auto repeated = std::ranges::unique(spec.tags);
    spec.tags.erase(repeated.begin(), repeated.end());
    GV_TRY_VOID(check_count("metadata", spec.metadata.size(), kServiceTagsMax));
    for (const auto& [key, value] : spec.metadata) {
        GV_TRY_VOID(check_text("metadata", key, kServiceTextBytesMax));
        GV_TRY_VOID(check_text("metadata." + key, value, kServiceValueBytesMax, kind));
    }
    GV_TRY_VOID(check_count("checks", spec.checks.size(), kServiceChecksMax));
    for (std::size_t index = 0; index < spec.checks.size(); ++index) {
        GV_TRY_VOID(complete(spec.checks[index], spec, fmt::format("checks[{}]", index)));
    }
    GV_TRY_VOID(name_checks(spec.checks));
    return spec;
}

}  // namespace grapevine::control
