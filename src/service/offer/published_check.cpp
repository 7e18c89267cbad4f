#include "service/offer/published_check.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/text.hpp"
#include "control/check_secrets.hpp"

namespace grapevine::service {
namespace {

using control::CheckType;

std::optional<Endpoint> endpoint_at(std::string_view address, std::uint64_t port) {
    const auto parsed =
        Endpoint::parse(address.contains(':') ? fmt::format("[{}]:{}", address, port)
                                              : fmt::format("{}:{}", address, port));
    return parsed ? std::optional(*parsed) : std::nullopt;
}

/// `server`: empty, a port, or an IP address with or without a port. False for anything else.
bool set_server(PublishedCheck& check, std::string_view server, const control::ServiceSpec& spec) {
    if (server.empty()) return true;
    if (const auto port = parse_number<std::uint16_t>(server)) {
        check.port = *port == spec.port ? 0 : *port;
        return *port != 0;
    }
    auto endpoint = Endpoint::parse(server);
    if (!endpoint)
        endpoint = Endpoint::parse(fmt::format("{}:{}", server, check.is_tls ? 443 : 80));
    if (!endpoint || endpoint->port == 0) return false;
    check.address = ip_to_string(*endpoint);
    check.port = endpoint->port == spec.port ? 0 : endpoint->port;
    if (spec.address.empty()) return !endpoint->is_loopback() && !endpoint->is_unspecified();
    return endpoint_at(spec.address, endpoint->port) == *endpoint;
}

std::optional<PublishedCheck> published(const control::ServiceCheck& given,
                                        const control::ServiceSpec& spec) {
    PublishedCheck check{.is_grpc = given.type == CheckType::grpc,
                         .is_tls = given.is_tls,
                         .is_certificate_ignored = given.is_certificate_ignored,
                         .is_head = given.method == "HEAD",
                         .server_name = given.consul ? given.consul->server_name : "",
                         .interval_ms = given.interval_ms,
                         .timeout_ms = given.timeout_ms};
    const bool only_reads = given.method.empty() || given.method == "GET" || check.is_head;
    if ((!check.is_grpc && given.type != CheckType::http) || !only_reads ||
        control::has_secrets(given))
        return std::nullopt;
    std::string_view target = given.target;
    if (const std::size_t end = target.find("://"); end != std::string::npos && target[0] != '/') {
        check.is_tls = to_lower(target.substr(0, end)) == "https";
        target.remove_prefix(end + 3);
    }
    const std::size_t slash = std::min(target.find('/'), target.size());
    check.path = target.substr(slash);
    if (std::max(check.path.size(), check.server_name.size()) > kPublishedCheckBytesMax ||
        !set_server(check, target.substr(0, slash), spec))
        return std::nullopt;
    return check;
}

bool is_link_local(const Endpoint& endpoint) {
    constexpr std::size_t kFirstOfV4 = 12;
    return endpoint.is_v4() ? endpoint.ip[kFirstOfV4] == 169 && endpoint.ip[kFirstOfV4 + 1] == 254
                            : endpoint.ip[0] == 0xfe && (endpoint.ip[1] & 0xc0U) == 0x80;
}

}  // namespace

std::optional<PublishedCheck> published_check_of(const control::ServiceSpec& spec) {
    const auto can_exclude = [](const control::ServiceCheck& check) {
        return check.type != CheckType::process && check.type != CheckType::connection;
    };
    for (const control::ServiceCheck& given : spec.checks) {
        auto check = spec.port == 0 ? std::nullopt : published(given, spec);
        if (!check) continue;
        check->is_only = std::ranges::count_if(spec.checks, can_exclude) == 1;
        return check;
    }
    return std::nullopt;
}

bool has_check_of_port(const control::ServiceSpec& spec) {
    return spec.port != 0 && std::ranges::any_of(spec.checks, [](const auto& check) {
               return is_probe(check) && (check.target.empty() || check.target.starts_with('/'));
           });
}

bool has_trusted_address(const control::ServiceRow& row) {
    const control::ServiceInstance& instance = row.instance;
    if (!instance.has_own_address) return true;
    const auto to = endpoint_at(instance.address, 1);
    if (!to || (!to->is_loopback() && !to->is_unspecified() && !is_link_local(*to))) return true;
    // An overlay on one machine has loopback addresses for its members too.
    const auto host = row.stand_in ? row.stand_in->host : row.host;
    return host && std::ranges::count(host->addresses, instance.address, ip_to_string) > 0;
}

std::optional<control::ServiceCheck> runnable(const PublishedCheck& check,
                                              const control::ServiceRow& row) {
    const control::ServiceInstance& instance = row.instance;
    const auto to = endpoint_at(instance.address, check.port == 0 ? instance.port : check.port);
    const auto host = row.stand_in ? row.stand_in->host : row.host;
    if (!to || !host || to->is_unspecified()) return std::nullopt;
    const auto host_has = [&](const std::string& address) {
        return std::ranges::count(host->addresses, address, ip_to_string) > 0;
    };
    const bool is_own = check.address.empty() || check.address == ip_to_string(*to) ||
                        (!instance.has_own_address && host_has(check.address));
    if (!has_trusted_address(row) || !is_own ||
        !(check.path.empty() || check.path.starts_with('/')))
        return std::nullopt;
    const std::string_view scheme = check.is_grpc ? "" : check.is_tls ? "https://" : "http://";
    control::ServiceCheck made{
        .type = check.is_grpc ? CheckType::grpc : CheckType::http,
        .target = fmt::format("{}{}{}", scheme, to_string(*to), check.path),
        .method = check.is_head ? "HEAD" : "GET",
        .is_certificate_ignored = check.is_certificate_ignored,
        .interval_ms = std::min<std::uint64_t>(check.interval_ms, kPublishedCheckMsMax),
        .timeout_ms = std::clamp<std::uint64_t>(check.timeout_ms, 1, kPublishedCheckMsMax),
        .is_tls = check.is_grpc && check.is_tls};
    if (!check.server_name.empty()) {
        made.consul.emplace().server_name = check.server_name;
        made.consul->follows_redirects = false;
    }
    return made;
}

}  // namespace grapevine::service
