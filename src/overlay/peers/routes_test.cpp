#include "overlay/peers/routes.hpp"

#include <gtest/gtest.h>

#include "overlay/testing.hpp"

namespace grapevine::overlay::routes_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Wire;

constexpr int kHosts = 6;

Endpoint at(std::string_view text) {
    return Endpoint::parse(text).value();
}

void start(Wire& wire) {
    for (int host = 1; host <= kHosts; ++host) wire.add(host, {"10.0.0.1:9471"});
    wire.run_for(10s);
}

/// A member that was suspected has raised its incarnation.
void expect_never_suspected(Wire& wire, std::size_t alive) {
    for (int host = 1; host <= kHosts; ++host) {
        if (!wire.has(host)) continue;
        EXPECT_EQ(Wire::alive(wire.at(host)), alive) << host;
        EXPECT_EQ(wire.at(host).node().membership().self_record()->incarnation.value(), 1U) << host;
    }
}

TEST(Routes, our_networks_come_first_and_our_own_addresses_last) {
    const std::vector<Subnet> own = {{at("172.17.0.1:0"), 112}, {at("10.1.0.5:0"), 116}};
    EXPECT_EQ(routes_to({at("172.17.0.1:1"), at("10.1.16.1:1"), at("10.1.15.1:1")}, own),
              (std::vector{at("10.1.15.1:1"), at("10.1.16.1:1"), at("172.17.0.1:1")}));
}

TEST(Routes, a_link_local_address_is_tried_on_our_links_up_to_the_limit) {
    std::vector<Subnet> own;
    for (std::uint32_t link = 1; link <= kRoutesMax + 1; ++link)
        own.push_back({{at("[fe80::5]:0").ip, 0, link}, 64});
    const auto routes = routes_to({at("[fe80::1%77]:1")}, own);
    ASSERT_EQ(routes.size(), kRoutesMax);
    EXPECT_EQ(routes[1], at("[fe80::1%2]:1"));
}

TEST(Routes, members_whose_last_address_works_survive_their_seed) {
    Wire wire;
    wire.announced = {3, 2, 1, 0};
    start(wire);
    wire.remove(1);
    wire.run_for(10s);
    expect_never_suspected(wire, kHosts - 1);
}

TEST(Routes, the_failure_of_one_network_of_two_is_no_suspicion) {
    Wire wire;
    wire.announced = {0, 1};
    wire.working = {0, 1};
    start(wire);
    wire.working = {1};
    wire.run_for(10s);
    expect_never_suspected(wire, kHosts);
}

TEST(Routes, while_the_best_address_works_no_other_is_used) {
    Wire wire;
    wire.announced = {0, 1};
    wire.working = {0, 1};
    start(wire);
    wire.carried().clear();
    wire.run_for(10s);
    EXPECT_EQ(std::ranges::count(wire.carried(), address_of(2, 1), &testing::Datagram::to), 0);
}

TEST(Routes, an_error_about_an_unused_address_starts_no_probe) {
    Wire wire;
    wire.announced = {1, 0};
    start(wire);
    wire.at(1).unreachable(wire.now(), address_of(2, 1));
    EXPECT_FALSE(wire.at(1).poll());
    wire.at(1).unreachable(wire.now(), address_of(2, 0));
    EXPECT_TRUE(wire.at(1).poll());
}

}  // namespace
}  // namespace grapevine::overlay::routes_test
