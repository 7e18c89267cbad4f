#include <gtest/gtest.h>

#include "dns/testing.hpp"

namespace grapevine::dns::reverse_test {
namespace {

using namespace dns::testing;
using Texts = std::vector<std::string>;
using Way = Responder::Way;

struct Reverse : ::testing::Test, Bench {
    Reverse() : Bench({.default_overlay = [] { return "prod"; }}) {
        services->add("web", 1);
        services->add("Shop.Api", 2, "10.9.9.9");
        services->add("zoo", 2, "10.9.9.9");
        services->add("db", 2, "10.0.0.1");
    }
    Answer ask(std::string_view name, Type type = Type::ptr, const Endpoint& from = kHere,
               Way way = Way::udp) {
        return Answer(answer(question_of(name, type), from, way));
    }
};

TEST_F(Reverse, a_member_wins_over_an_instance_and_both_names_lead_back) {
    EXPECT_EQ(ask("1.0.0.10.IN-ADDR.arpa").records, Texts{"host-1.node.prod.gv.internal."});
    EXPECT_EQ(ask("host-1.node.prod.gv.internal", Type::a).records, Texts{"10.0.0.1"});
    EXPECT_EQ(ask("9.9.9.10.in-addr.arpa").records, Texts{"shop-api.service.prod.gv.internal."});
    EXPECT_EQ(ask("shop-api.service.prod.gv.internal", Type::a).records, Texts{"10.9.9.9"});
}

TEST_F(Reverse, an_address_of_ipv6_is_found) {
    services->add("six", 2, "2001:db8::a7");
    EXPECT_EQ(
        ask("7.a.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa").records,
        Texts{"six.service.prod.gv.internal."});
}

TEST_F(Reverse, other_addresses_are_left_to_other_servers) {
    for (const char* name : {"7.0.0.10.in-addr.arpa", "01.0.0.10.in-addr.arpa",
                             "256.0.0.10.in-addr.arpa", "1.1.0.0.10.in-addr.arpa",
                             "0.10.in-addr.arpa", "in-addr.arpa", "g.ip6.arpa", "1.home.arpa"}) {
        EXPECT_EQ(ask(name).code, Code::refused) << name;
    }
    const Answer empty = ask("1.0.0.10.in-addr.arpa", Type::a);
    EXPECT_EQ(empty.code, Code::no_error);
    EXPECT_EQ(empty.records, Texts{});
    services->has_settled = false;
    EXPECT_EQ(ask("7.0.0.10.in-addr.arpa").code, Code::server_failure);
}

TEST_F(Reverse, a_change_shows_at_once_and_no_list_is_read) {
    EXPECT_EQ(ask("8.9.9.10.in-addr.arpa").code, Code::refused);
    services->finds = 0;
    EXPECT_EQ(ask("7.9.9.10.in-addr.arpa").code, Code::refused);
    services->add("web", 1, "10.9.9.8");
    std::erase_if(services->instances, [](const auto& each) { return each.name == "Shop.Api"; });
    ++services->present.registrations;
    EXPECT_EQ(ask("8.9.9.10.in-addr.arpa").records, Texts{"web.service.prod.gv.internal."});
    EXPECT_EQ(ask("9.9.9.10.in-addr.arpa").records, Texts{"zoo.service.prod.gv.internal."});
    EXPECT_EQ(services->finds, 0U);
    services->all_hosts.erase("0000000000000001");
    ++services->present.hosts;
    EXPECT_EQ(ask("1.0.0.10.in-addr.arpa").records, Texts{"db.service.prod.gv.internal."});
}

TEST_F(Reverse, other_hosts_get_no_more_than_they_sent_and_strangers_nothing) {
    const std::string name = "1.0.0.10.in-addr.arpa";
    const Answer small = ask(name, Type::ptr, kNeighbour);
    EXPECT_TRUE(small.is_truncated);
    EXPECT_LE(small.bytes.size(), question_of(name, Type::ptr).size());
    EXPECT_EQ(ask(name, Type::ptr, kNeighbour, Way::tcp).records.size(), 1U);
    EXPECT_EQ(ask(name, Type::ptr, Endpoint::v4(192, 0, 2, 1, 53)).code, Code::refused);
}

}  // namespace
}  // namespace grapevine::dns::reverse_test
