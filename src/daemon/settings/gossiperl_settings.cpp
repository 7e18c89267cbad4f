#include "daemon/settings/gossiperl_settings.hpp"

#include <array>
#include <chrono>
#include <fmt/core.h>
#include <limits>

#include "api/limits.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/text/encoding.hpp"
#include "client/gossiperl/uuid.hpp"
#include "daemon/limits.hpp"
#include "daemon/pump/interfaces.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/net/multicast.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

using control::gossiperl::Settings;

/// The groups of multicast = "on", in the administrative (IPv4) and the site scope (IPv6).
constexpr const char* kGroupV4 = "239.255.94.72";
constexpr const char* kGroupV6 = "ff15::5e48";

/// Collects the rules that `Settings` violate.
struct Rules {
    void require(bool is_kept, std::string_view field, std::string problem, std::string cure) {
        if (is_kept) return;
        refusals.push_back(
            refuse(Refusal::Code::invalid, std::move(problem), std::move(cure), field).error());
    }
    void require_ip(std::string_view field, const std::string& text) {
        require(endpoint_of(text, 1).has_value(), field,
                fmt::format("'{}' is not an IP address", printable(text)),
                "write one such as 192.0.2.7 or 2001:db8::7");
    }
    void require_range(std::string_view field, std::int64_t value, std::int64_t min,
                       std::int64_t max) {
        require(value >= min && value <= max, field, fmt::format("{} is out of range", value),
                fmt::format("write a whole number from {} to {}", min, max));
    }
    std::vector<Refusal> refusals;
};

void check_multicast(Rules& rules, const control::gossiperl::Multicast& multicast) {
    rules.require_ip("multicast", multicast.ip);
    rules.require_ip("multicast", multicast.local_iface_address);
    rules.require_range("multicast", multicast.local_port, 0, 65'535);
    const auto group = endpoint_of(multicast.ip, 1);
    const auto local = endpoint_of(multicast.local_iface_address, 1);
    if (!group || !local) return;
    rules.require(runtime::is_multicast(*group), "multicast",
                  fmt::format("'{}' is not a multicast group", multicast.ip),
                  "write one such as 239.255.94.72");
    rules.require(group->is_v4() == local->is_v4(), "multicast",
                  "the group and local_iface_address are of different families",
                  "write both as IPv4 or both as IPv6");
}

}  // namespace

std::vector<Refusal> check_gossiperl_settings(const Settings& settings) {
    Rules rules;
    // The longest name whose digestAck still fits what a client can read;
    // client/gossiperl/sessions.hpp.
    const std::size_t name_bytes = settings.member_name.value_or("x").size();
    rules.require(name_bytes > 0 && name_bytes <= kOldNameBytesMax, "member_name",
                  fmt::format("has {} bytes", name_bytes),
                  fmt::format("write 1 to {} bytes", kOldNameBytesMax));
    rules.require_range("port", settings.port, 0, 65'535);
    rules.require(settings.multicast || settings.ip || settings.iface, "ip",
                  "there is no address to listen on", "write one, such as 0.0.0.0");
    if (settings.multicast) check_multicast(rules, *settings.multicast);
    if (settings.ip) rules.require_ip("ip", *settings.ip);
    if (settings.ip_hint) rules.require_ip("ip_hint", *settings.ip_hint);
    std::size_t seeds = 0;
    for (const auto& [rack, ips] : settings.racks) {
        for (const std::string& ip : ips) rules.require_ip("racks", ip);
        seeds += ips.size();
    }
    rules.require(seeds <= kOldSeedsMax, "racks",
                  fmt::format("{} seeds, more than {}", seeds, kOldSeedsMax),
                  "name a few: one that answers introduces all others");
    rules.require(settings.racks.contains(settings.rack_name), "rack_name",
                  fmt::format("there is no rack '{}'", printable(settings.rack_name)),
                  "name one of the racks");
    Config config;
    control::OverlaySpec spec;
    spec.gossiperl = settings;
    for (const OwnKey& own : gossiperl_keys()) {
        const auto value = own.value(config, &spec);
        const auto checked = value ? check_key_value(own.key, *value) : Outcome<void>();
        if (checked) continue;
        rules.require(false, own.key.last_name(), checked.error().message, checked.error().cure);
    }
    constexpr std::int64_t kBufferMax = std::numeric_limits<std::int32_t>::max();
    rules.require_range("incoming_data_buffer_size", settings.incoming_data_buffer_size, 4096,
                        kBufferMax);
    rules.require_range("outgoing_data_buffer_size", settings.outgoing_data_buffer_size, 4096,
                        kBufferMax);
    return std::move(rules.refusals);
}

std::vector<Refusal> check_gossiperl_spec(const control::OverlaySpec& spec) {
    Rules rules;
    const auto refuse_foreign = [&rules](bool is_given, std::string_view field) {
        rules.require(!is_given, field, "does not exist in the gossiperl protocol", "leave it out");
    };
    refuse_foreign(spec.keys.has_value(), "keys");
    refuse_foreign(spec.operators.has_value(), "operators");
    refuse_foreign(spec.admission.has_value(), "admission");
    refuse_foreign(spec.ticket.has_value(), "ticket");
    refuse_foreign(spec.advertise.has_value(), "advertise");
    refuse_foreign(spec.client_key.has_value(), "client_key");
    refuse_foreign(spec.samples.has_value(), "samples");
    rules.require(spec.gossiperl.has_value(), "symmetric_key", "is missing",
                  "copy it from the other daemons");
    if (!spec.gossiperl) return std::move(rules.refusals);
    const auto others = check_gossiperl_settings(*spec.gossiperl);
    rules.refusals.insert(rules.refusals.end(), others.begin(), others.end());
    return std::move(rules.refusals);
}

Outcome<Settings> gossiperl_settings_of(const control::OverlaySpec& spec) {
    Settings settings = spec.gossiperl.value_or(Settings{});
    settings.member_name = spec.member_name;
    settings.is_local_delivery = spec.is_local_delivery.value_or(false);
    const auto bind = Endpoint::parse(spec.bind.value_or(""));
    if (!bind) {
        return refuse(Refusal::Code::invalid, "is not an address with a port",
                      "write one such as 0.0.0.0:6666", "bind");
    }
    settings.ip = ip_to_string(*bind);
    settings.port = bind->port;
    auto& rack = (settings.racks = {})[settings.rack_name];
    for (const std::string& seed : spec.seeds.value_or(std::vector<std::string>{})) {
        const auto address = Endpoint::parse(seed);
        if (!address && !endpoint_of(seed, 1)) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' is not an IP address", printable(seed)),
                          "seeds of the gossiperl protocol are IP addresses: 192.0.2.7", "seeds");
        }
        if (address && address->port != bind->port) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' has another port than the overlay", printable(seed)),
                          "use the same port for all daemons of a gossiperl overlay", "seeds");
        }
        rack.push_back(address ? ip_to_string(*address) : seed);
    }
    if (spec.multicast && *spec.multicast != "off") {
        if (!settings.multicast) settings.multicast.emplace();
        settings.multicast->ip = *spec.multicast != "on" ? *spec.multicast
                                 : bind->is_v4()         ? kGroupV4
                                                         : kGroupV6;
        settings.multicast->local_iface_address = *settings.ip;
        settings.multicast->local_port = spec.client_port.value_or(0);
    } else if (settings.multicast || spec.client_port) {
        return refuse(Refusal::Code::invalid, "is for overlays that gossip by multicast",
                      "set multicast to the group's address too, or leave it out",
                      spec.client_port ? "client_port" : "multicast_ttl");
    }
    return settings;
}

Outcome<Settings> completed(const std::string& overlay, Settings settings) {
    if (settings.iface && !settings.multicast) {
        const auto address = first_address_of(*settings.iface);
        if (!address) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("this host has no interface '{}' with an address",
                                      printable(*settings.iface)),
                          "name one that `ip address` shows, or give the address as ip", "iface");
        }
        settings.ip = ip_to_string(*address);
    }
    if (settings.multicast) {
        settings.ip = settings.multicast->local_iface_address;
        if (settings.multicast->local_port == 0 && settings.port != 0) {
            settings.multicast->local_port = settings.port + 1;
        }
    }
    if (!settings.member_name) {
        std::array<std::uint8_t, 16> bits{};
        runtime::os_random(bits);
        const std::string end =
            fmt::format("{}:{}@{}", *settings.ip, settings.port, client::uuid_text(bits));
        const std::string begin = overlay.substr(0, kOldNameBytesMax - end.size());
        settings.member_name = begin.substr(0, utf8_prefix_bytes(begin)) + end;
    }
    return settings;
}

Endpoint bind_of(const Settings& settings) {
    return endpoint_of(*settings.ip, settings.port).value();
}

Endpoint group_of(const Settings& settings) {
    return endpoint_of(settings.multicast->ip, settings.port).value();
}

gossiperl::NodeConfig node_config_of(const Settings& settings, const Endpoint& bound) {
    using std::chrono::seconds;
    gossiperl::NodeConfig config;
    config.member_name = *settings.member_name;
    config.secret = settings.secret;
    config.bind = bound;
    for (const std::string& ip : settings.racks.at(settings.rack_name)) {
        config.seeds.push_back(endpoint_of(ip, bound.port).value());
    }
    config.own_addresses = interface_addresses();
    if (settings.ip_hint) {
        config.own_addresses.push_back(endpoint_of(*settings.ip_hint, bound.port).value());
    }
    if (settings.multicast) config.group = group_of(settings);
    config.gossip_round_every = seconds(settings.gossip_round_every);
    config.drop_stale_subscriptions_after = seconds(settings.drop_stale_subscriptions_after);
    config.times = {seconds(settings.quarantine_after), seconds(settings.max_quarantined),
                    seconds(settings.drop_unreachable_after)};
    config.redelivery = {seconds(settings.redelivery_retry_every),
                         static_cast<std::uint32_t>(settings.redelivery_retry_max)};
    config.is_local_delivery = settings.is_local_delivery;
    config.is_exit_announced = settings.is_exit_announced;
    config.handover = client::kHandover;
    return config;
}

}  // namespace grapevine::daemon
