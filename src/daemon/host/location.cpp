#include "daemon/host/location.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <tuple>

#include "base/limits.hpp"
#include "daemon/host/resolver_link.hpp"
#include "daemon/settings/address_rule.hpp"
#include "protocol/find.hpp"

namespace grapevine::daemon {
namespace {

using runtime::Interface;
using Interfaces = std::vector<Interface>;

/// How likely other hosts reach an address, best first. From `passing` on, addresses are
/// announced only if there is no better one.
enum class Reach : std::uint8_t {
    seeds,
    network,
    doubtful,
    passing,
    link_local,
    containers,
    loopback
};

struct OwnAddress {
    const Interface* interface = nullptr;
    Endpoint address;
    Reach reach = Reach::network;
    bool is_further = false;  ///< Its interface has an earlier one that is as good.
};

Reach reach_of_bridge(const Interface& bridge, const Interfaces& interfaces) {
    // Docker names its networks "br-" and 12 digits; routers have br-lan.
    constexpr std::array kOfContainers = {"docker", "podman", "cni",    "virbr",
                                          "lxcbr",  "lxdbr",  "incusbr"};
    bool has_ports = false;
    for (const Interface& port : interfaces) {
        if (port.master != bridge.index) continue;
        if (port.kind != "veth" && port.kind != "tun") return Reach::network;
        has_ports = true;
    }
    const bool is_known = (bridge.name.starts_with("br-") && bridge.name.size() == 15) ||
                          std::ranges::any_of(kOfContainers, [&](const char* name) {
                              return bridge.name.starts_with(name);
                          });
    return is_known || !has_ports ? Reach::containers : Reach::doubtful;
}

Reach reach_of(const Subnet& subnet, const Interface& interface, const Interfaces& interfaces,
               const std::vector<std::string>& seeds) {
    const Subnet link_local_v4{Endpoint::v4(169, 254, 0, 0, 0), Subnet::kMappedBits + 16};
    const Endpoint& address = subnet.address;
    if (address.is_loopback()) return Reach::loopback;
    const Reach usual =
        interface.kind == "bridge" ? reach_of_bridge(interface, interfaces) : Reach::network;
    if (needs_scope(address) || link_local_v4.contains(address))
        return std::max(usual, Reach::link_local);
    if (contains(interface.passing, address)) return std::max(usual, Reach::passing);
    const bool has_seed = std::ranges::any_of(seeds, [&](const std::string& seed) {
        const auto parsed = Endpoint::parse(seed);
        return parsed && subnet.contains(*parsed);
    });
    if (has_seed) return Reach::seeds;
    // Every machine of VirtualBox and QEMU has this address, behind a NAT of its own.
    const bool is_doubtful = address == Endpoint::v4(10, 0, 2, 15, 0) || !interface.has_carrier ||
                             interface.is_loopback || interface.kind == "dummy";
    return is_doubtful ? std::max(usual, Reach::doubtful) : usual;
}

/// Best first.
std::vector<OwnAddress> own_addresses(const Interfaces& interfaces,
                                      const std::vector<std::string>& seeds) {
    std::vector<OwnAddress> all;
    for (const Interface& interface : interfaces) {
        if (!interface.is_up || interface.name == kResolverBridge ||
            interface.name == kResolverPort)
            continue;
        std::vector<std::pair<Reach, bool>> seen;
        for (const Subnet& subnet : interface.addresses) {
            const Reach reach = reach_of(subnet, interface, interfaces, seeds);
            const std::pair sort(reach, subnet.address.is_v4());
            const bool is_further = contains(seen, sort);
            if (!is_further) seen.push_back(sort);
            all.push_back({&interface, subnet.address, reach, is_further});
        }
    }
    // Many addresses of one interface must not displace the only address of another.
    std::ranges::stable_sort(all, {}, [](const OwnAddress& own) {
        return std::tuple(std::max(own.reach, Reach::doubtful), own.is_further, own.reach,
                          !own.address.is_v4());
    });
    return all;
}

/// Those that `is_wanted` accepts, without the last resorts if there are others.
std::vector<Endpoint> best_of(const std::vector<OwnAddress>& all, auto is_wanted) {
    std::vector<Endpoint> best;
    Reach worst = Reach::loopback;
    for (const OwnAddress& own : all) {
        if (own.reach > worst || !is_wanted(own)) continue;
        if (best.empty()) worst = std::max(own.reach, Reach::doubtful);
        best.push_back(own.address);
    }
    return best;
}

bool is_interface(const AddressRule& rule, const Interfaces& interfaces) {
    return std::ranges::find(interfaces, rule.host, &Interface::name) != interfaces.end();
}

std::unexpected<Refusal> no_address(
    std::string message,
    std::string cure = "`ip address` shows the interfaces and addresses of this host") {
    return refuse(Refusal::Code::unavailable, std::move(message), std::move(cure));
}

/// Never empty. The ports are not those of the rule yet.
Outcome<std::vector<Endpoint>> addresses_by(const AddressRule& rule, const Surroundings& around,
                                            const std::vector<OwnAddress>& all) {
    if (rule.kind == AddressRule::Kind::address) return std::vector{rule.subnet.address};
    if (rule.kind == AddressRule::Kind::network) {
        auto found =
            best_of(all, [&](const OwnAddress& own) { return rule.subnet.contains(own.address); });
        if (found.empty())
            return no_address(fmt::format("this host has no address in {}", rule.host));
        return found;
    }
    if (is_interface(rule, around.interfaces)) {
        auto found =
            best_of(all, [&](const OwnAddress& own) { return own.interface->name == rule.host; });
        if (found.empty())
            return no_address(fmt::format("the interface {} is down or has no address", rule.host));
        return found;
    }
    auto found = around.names.at(rule.host);
    if (!found)
        return no_address(
            fmt::format("there is no interface {}, and {}", rule.host, found.error().message));
    // Debian gives the name of the host itself the address 127.0.1.1.
    if (rule.host != "localhost") std::erase_if(*found, std::mem_fn(&Endpoint::is_loopback));
    if (found->empty()) {
        return no_address(
            fmt::format("on this host {} is a loopback address, which other hosts cannot reach",
                        rule.host),
            "correct /etc/hosts, or name an interface");
    }
    // Name servers vary the order, which must not look like a change.
    std::ranges::sort(*found, {}, [](const Endpoint& one) { return std::pair(!one.is_v4(), one); });
    return found;
}

bool can_receive(const Endpoint& bind, const Endpoint& address) {
    return bind.is_v4() == address.is_v4() || (!bind.is_v4() && bind.is_unspecified());
}

Outcome<Endpoint> find_bind(const std::string& text, const Surroundings& around,
                            const std::vector<OwnAddress>& all) {
    const AddressRule rule = GV_TRY(AddressRule::parse(text, kDefaultOverlayPort));
    std::vector<Endpoint> found = GV_TRY(addresses_by(rule, around, all));
    if (rule.kind != AddressRule::Kind::address) {
        std::erase_if(found, [&](const Endpoint& one) {
            return std::ranges::none_of(
                all, [&](const OwnAddress& own) { return own.address.ip == one.ip; });
        });
        if (found.empty())
            return no_address(fmt::format("{} is not an address of this host", rule.host));
    }
    // IPv6 often comes before DHCP has answered, so the family does not stay.
    const auto kept = std::ranges::find(found, around.bound.ip, &Endpoint::ip);
    Endpoint bind =
        kept != found.end() && kept->is_v4() == found.front().is_v4() ? *kept : found.front();
    bind.port = rule.port;
    return bind;
}

/// The first address of every rule comes before the second of any.
Outcome<std::vector<Endpoint>> find_advertised(const std::vector<std::string>& texts,
                                               const Endpoint& bind, const Surroundings& around,
                                               const std::vector<OwnAddress>& all) {
    std::vector<Endpoint> first;
    std::vector<Endpoint> further;
    Outcome<std::vector<Endpoint>> found;
    for (const std::string& text : texts) {
        const AddressRule rule = GV_TRY(AddressRule::parse(text, 0));
        found = addresses_by(rule, around, all);
        if (!found) continue;
        const std::size_t before = first.size();
        for (Endpoint address : *found) {
            if (rule.kind != AddressRule::Kind::address && !can_receive(bind, address)) continue;
            address.port = rule.port;
            (first.size() == before ? first : further).push_back(address);
        }
        if (first.size() > before) continue;
        found = no_address(
            fmt::format("{} has no {} address", rule.host, bind.is_v4() ? "IPv4" : "IPv6"),
            "bind to [::], which takes both families");
    }
    if (first.empty()) return found;
    first.insert(first.end(), further.begin(), further.end());
    return first;
}

}  // namespace

std::vector<std::string> names_to_resolve(const control::OverlaySpec& spec,
                                          const Interfaces& interfaces) {
    std::vector<std::string> texts = spec.advertise.value_or(std::vector<std::string>{});
    texts.push_back(*spec.bind);
    std::vector<std::string> names;
    for (const std::string& text : texts) {
        const AddressRule rule = AddressRule::parse(text, 0).value();
        if (rule.kind == AddressRule::Kind::name && !is_interface(rule, interfaces))
            names.push_back(rule.host);
    }
    return names;
}

bool needs_ipv6(const std::vector<std::string>& seeds, const Interfaces& interfaces) {
    bool has_v4 = false;
    bool has_v6 = false;
    for (const OwnAddress& own : own_addresses(interfaces, seeds)) {
        if (own.reach <= Reach::passing) (own.address.is_v4() ? has_v4 : has_v6) = true;
    }
    const auto is_v6 = [](const std::string& seed) { return seed.starts_with('['); };
    return has_v6 && (!has_v4 || std::ranges::any_of(seeds, is_v6));
}

std::string default_bind(const control::OverlaySpec& spec, const Interfaces& interfaces,
                         std::uint16_t port) {
    const bool has_both = needs_ipv6(spec.seeds.value_or(std::vector<std::string>()), interfaces);
    return fmt::format("{}:{}", has_both ? "[::]" : "0.0.0.0", port);
}

Outcome<Location> find_location(const control::OverlaySpec& spec, const Surroundings& around) {
    const std::vector<OwnAddress> all = own_addresses(around.interfaces, *spec.seeds);
    Location location;
    location.bind = GV_TRY(find_bind(*spec.bind, around, all));
    std::vector<Endpoint> addresses = {location.bind};
    if (spec.advertise && !spec.advertise->empty()) {
        addresses = GV_TRY(find_advertised(*spec.advertise, location.bind, around, all));
    } else if (location.bind.is_unspecified()) {
        addresses = best_of(
            all, [&](const OwnAddress& own) { return can_receive(location.bind, own.address); });
        if (addresses.empty()) addresses = {Endpoint::v4(127, 0, 0, 1, 0)};
        location.is_offline = addresses.front().is_loopback();
        // A scope is a number of this host. Others try a link-local address on each of their links.
        for (Endpoint& address : addresses) address.scope = 0;
    }
    for (const Endpoint& address : addresses) {
        if (location.addresses.size() == kMemberAddressesMax) break;
        if (!contains(location.addresses, address)) location.addresses.push_back(address);
    }
    for (const Interface& interface : around.interfaces) {
        // The ports of a bridge come and go with containers, and lead nowhere by themselves.
        if (!interface.is_up || interface.master != 0) continue;
        location.subnets.insert(location.subnets.end(), interface.addresses.begin(),
                                interface.addresses.end());
    }
    return location;
}

}  // namespace grapevine::daemon
