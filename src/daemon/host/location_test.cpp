#include "daemon/host/location.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "daemon/settings/address_rule.hpp"

namespace grapevine::daemon::location_test {
namespace {

using Texts = std::vector<std::string>;

struct Machine {
    Machine() { spec.seeds.emplace(); }

    runtime::Interface& add(std::string name, std::string kind, const Texts& addresses) {
        const auto index = static_cast<std::uint32_t>(around.interfaces.size() + 1);
        around.interfaces.push_back({index, std::move(name), std::move(kind)});
        for (const std::string& text : addresses)
            around.interfaces.back().addresses.push_back(AddressRule::parse(text, 0)->subnet);
        return around.interfaces.back();
    }

    /// The announced addresses, or the refusal.
    std::string announced(const std::string& bind = "0.0.0.0:1", const Texts& advertise = {}) {
        spec.bind = bind;
        spec.advertise = advertise;
        const auto location = find_location(spec, around);
        if (!location) return location.error().message;
        std::string text;
        for (const Endpoint& address : location->addresses) text += " " + to_string(address);
        return text.substr(1);
    }

    control::OverlaySpec spec;
    Surroundings around;
};

TEST(Location, a_temporary_address_is_announced_only_if_there_is_no_other) {
    Machine host;
    runtime::Interface& lan = host.add("eth0", "", {"2001:db8::7/64", "2001:db8::1/64"});
    lan.passing = {lan.addresses.front().address};
    host.spec.seeds = {"[2001:db8::9]:9471"};
    EXPECT_EQ(host.announced("[::]:1"), "[2001:db8::1]:0");
    lan.addresses.pop_back();
    EXPECT_EQ(host.announced("[::]:1"), "[2001:db8::7]:0");
}

TEST(Location, a_new_overlay_takes_ipv6_only_if_the_host_or_a_seed_needs_it) {
    Machine host;
    host.add("grapevine-dns", "veth", {"169.254.86.53/32"});
    EXPECT_FALSE(needs_ipv6({"[2001:db8::9]:9471"}, host.around.interfaces));
    host.add("eth0", "", {"2001:db8::1/64"});
    EXPECT_TRUE(needs_ipv6({}, host.around.interfaces));
    host.add("eth1", "", {"192.0.2.1/24"});
    EXPECT_FALSE(needs_ipv6({"192.0.2.9:9471"}, host.around.interfaces));
    EXPECT_TRUE(needs_ipv6({"192.0.2.9:9471", "[2001:db8::9]:9471"}, host.around.interfaces));
}

TEST(Location, the_address_for_the_resolver_is_not_even_a_last_resort) {
    Machine host;
    host.add("br-grapevinedns", "bridge", {"203.0.113.253/32"});
    host.add("grapevine-dns", "veth", {"169.254.86.53/32"});
    EXPECT_EQ(host.announced(), "127.0.0.1:0");
    host.add("eth0", "", {"169.254.1.2/16"});
    EXPECT_EQ(host.announced(), "169.254.1.2:0");
}

TEST(Location, a_bridge_with_a_physical_port_comes_before_others) {
    Machine host;
    for (int number = 0; number < 4; ++number) {
        const auto bridge =
            host.add("net", "bridge", {fmt::format("172.2{}.0.1/16", number)}).index;
        host.add("port", "veth", {}).master = bridge;
    }
    const auto lan = host.add("br0", "bridge", {"192.168.1.7/24"}).index;
    host.add("eth0", "", {}).master = lan;
    EXPECT_EQ(host.announced(), "192.168.1.7:0 172.20.0.1:0 172.21.0.1:0 172.22.0.1:0");
}

TEST(Location, many_addresses_of_one_interface_displace_no_other) {
    Machine host;
    host.add("eth0", "", {"fe80::1/64", "fd00::1/64", "fd00::2/64", "fd00::3/64", "fd00::4/64"});
    host.add("eth1", "", {"fd01::1/64"});
    EXPECT_EQ(host.announced("[::]:1"), "[fd00::1]:0 [fd01::1]:0 [fd00::2]:0 [fd00::3]:0");
}

TEST(Location, the_network_of_the_seeds_comes_first_and_the_nat_of_a_virtual_machine_last) {
    Machine host;
    host.add("eth0", "", {"10.0.2.15/24"});
    host.add("eth1", "", {"10.1.0.7/24"});
    host.add("eth2", "", {"10.2.0.7/24"});
    host.spec.seeds = {"10.2.0.1:9471"};
    EXPECT_EQ(host.announced(), "10.2.0.7:0 10.1.0.7:0 10.0.2.15:0");
}

TEST(Location, interfaces_networks_and_names_stand_for_addresses) {
    Machine host;
    host.add("eth0", "", {"fd00::7/64", "10.1.0.7/24"});
    host.add("wg0", "wireguard", {});
    host.around.names["nat.example"] = std::vector{Endpoint::v4(192, 0, 2, 7, 0)};
    host.around.names["myself"] = std::vector{Endpoint::v4(127, 0, 1, 1, 0)};
    EXPECT_EQ(host.announced("eth0"), "10.1.0.7:9471");
    EXPECT_EQ(host.announced("10.0.0.0/8:5"), "10.1.0.7:5");
    EXPECT_EQ(host.announced("[fd00::/8]:5"), "[fd00::7]:5");
    EXPECT_EQ(host.announced("eth0", {"nat.example:6", "wg0", "eth0"}), "192.0.2.7:6 10.1.0.7:0");
    EXPECT_EQ(host.announced("wg0"), "the interface wg0 is down or has no address");
    EXPECT_EQ(host.announced("nat.example"), "nat.example is not an address of this host");
    EXPECT_EQ(host.announced("eth0", {"fd00::/8"}), "fd00::/8 has no IPv4 address");
    EXPECT_TRUE(host.announced("eth0", {"myself"}).contains("is a loopback address"));
}

TEST(Location, malformed_rules_are_refused) {
    for (const char* text :
         {"", ":1", "9471", "10.0.0.1", "10.0.0.256:1", "10.0.0.0/33", "eth0:65536", "eth 0",
          "[fd00::/129]:1", "[fd00::1%eth0]:1", "[fe80::1%]:1"}) {
        EXPECT_FALSE(AddressRule::parse(text, 0)) << text;
    }
}

}  // namespace
}  // namespace grapevine::daemon::location_test
