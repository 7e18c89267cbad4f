#include "service/own_ports.hpp"

#include <gtest/gtest.h>
#include <set>

#include "control/limits.hpp"
#include "service/offer/times.hpp"

namespace grapevine::service::own_ports_test {
namespace {

struct OwnPortsTest : ::testing::Test {
    OwnPorts ports;
    Instant now{};
    std::set<std::string> listeners;
    OwnPorts::Instance web{.id = "web", .number = 1, .address = "192.0.2.1", .port = 80};
    OwnPorts::Kernel kernel{[this](const std::string& address, std::uint64_t /*port*/) {
                                return listeners.contains(address) ||
                                       listeners.contains(address.contains(':') ? "::" : "0.0.0.0");
                            },
                            [](const std::string& address) { return address == "192.0.2.1"; }};

    bool warns_after(int looks) {
        for (; looks > 0; --looks) ports.tick(now += kListenerPause, {web}, kernel);
        std::vector<control::Condition> found;
        ports.add_conditions("demo", found);
        return !found.empty();
    }
};

TEST_F(OwnPortsTest, a_listener_only_on_loopback_is_reported_at_the_second_look) {
    for (const char* loopback : {"127.0.0.1", "127.0.1.1", "::1"}) {
        listeners = {loopback};
        EXPECT_FALSE(warns_after(1));
        EXPECT_TRUE(warns_after(1));
        listeners.insert(web.address);
        EXPECT_FALSE(warns_after(1));
    }
}

TEST_F(OwnPortsTest, a_port_is_tcp_from_its_first_listener_until_it_changes) {
    EXPECT_FALSE(warns_after(2));
    EXPECT_TRUE(ports.tcp_numbers().empty());
    listeners = {"0.0.0.0"};
    EXPECT_FALSE(warns_after(2));
    listeners.clear();
    EXPECT_FALSE(warns_after(2));
    EXPECT_EQ(ports.tcp_numbers().size(), 1U);
    web.port = 53;
    EXPECT_FALSE(warns_after(1));
    EXPECT_TRUE(ports.tcp_numbers().empty());
}

TEST_F(OwnPortsTest, containers_groups_on_loopback_and_excused_instances_get_no_warning) {
    listeners = {"127.0.0.1"};
    web.is_excused = true;
    EXPECT_FALSE(warns_after(3));
    web.is_excused = false;
    web.address = "127.0.0.1";
    EXPECT_FALSE(warns_after(3));
    web.address = "172.17.0.2";
    web.has_own_address = true;
    EXPECT_FALSE(warns_after(3));
    EXPECT_TRUE(ports.tcp_numbers().empty());
}

TEST_F(OwnPortsTest, a_listener_on_all_addresses_of_the_other_family_is_not_on_loopback) {
    listeners = {"0.0.0.0"};
    web.address = "2001:db8::1";
    EXPECT_FALSE(warns_after(3));
    EXPECT_EQ(ports.tcp_numbers().size(), 1U) << "so its readers find that it refuses";
}

TEST_F(OwnPortsTest, instances_beyond_the_limit_wait_for_the_next_tick) {
    listeners = {"0.0.0.0"};
    std::vector<OwnPorts::Instance> all;
    for (; web.number <= kListenerLooksPerTickMax + 1; ++web.number) all.push_back(web);
    ports.tick(now, all, kernel);
    EXPECT_EQ(ports.tcp_numbers().size(), kListenerLooksPerTickMax);
    ports.tick(now + kListenerPause, all, kernel);
    EXPECT_EQ(ports.tcp_numbers().size(), all.size());
}

}  // namespace
}  // namespace grapevine::service::own_ports_test
