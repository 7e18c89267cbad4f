#include <gtest/gtest.h>
#include <set>

#include "dns/limits.hpp"
#include "dns/testing.hpp"

namespace grapevine::dns::responder_test {
namespace {

using namespace dns::testing;
using Texts = std::vector<std::string>;
using Way = Responder::Way;

struct Client : Bench {
    using Bench::Bench;

    Answer send(const Bytes& question, const Endpoint& from = kHere, Way way = Way::udp) {
        return Answer(Bench::answer(question, from, way));
    }
    Answer ask(std::string_view name, Type type = Type::a, std::uint16_t edns_bytes = 0) {
        return send(question_of(name, type, edns_bytes));
    }
    Texts found(std::string_view name, Type type = Type::a) {
        Answer answer = ask(name, type, 4096);
        EXPECT_EQ(answer.code, Code::no_error) << name;
        EXPECT_EQ(answer.authority.size(), answer.records.empty() ? 1U : 0U) << name;
        std::ranges::sort(answer.records);
        return answer.records;
    }
    void add_many(std::size_t count) {
        for (std::size_t at = 0; at < count; ++at)
            services->add("web", 1, fmt::format("10.1.{}.{}", at / 256, at % 256));
    }
    /// Ends the next lookup, which must be for this name.
    void finish(const std::string& name, std::optional<Texts> addresses) {
        ASSERT_EQ(responder.host_addresses().poll(), name);
        responder.host_addresses().finish(now, name, std::move(addresses));
    }
    bool waits(std::string_view name, Type type = Type::a) {
        return !responder.answer(now, question_of(name, type), kHere, Way::udp,
                                 Responder::Wait::possible);
    }
};
struct Dns : ::testing::Test, Client {};

TEST_F(Dns, a_service_has_each_address_of_its_available_instances_once) {
    services->add("web", 1);
    services->add("web", 1).port = 81;
    services->add("web", 2, "10.9.9.9");
    services->add("web", 3).is_available = false;
    for (const char* name :
         {"web.service.gv.internal", "web.service.prod.consul", "_web._tcp.service.consul",
          "_web._tcp.consul", "_web._tcp.prod.consul"}) {
        EXPECT_EQ(found(name), (Texts{"10.0.0.1", "10.9.9.9"})) << name;
    }
}

TEST_F(Dns, names_select_a_zone_the_nearest_or_all_and_the_plain_one_follows_the_policy) {
    services->add("web", 1).labels = {{"dc", "fra"}};
    services->add("web", 2).labels = {{"dc", "Ams_1"}};
    services->all_zones = {"Ams_1", "fra"};
    services->present_outlook = std::make_shared<control::Outlook>(
        control::Outlook{control::Policy::of_zone("Ams_1"), "dc", "fra"});
    for (const char* name : {"web.query.consul", "web.query.prod.consul", "web.service.fra.consul",
                             "_web._tcp.service.fra.prod.consul"})
        EXPECT_EQ(found(name), Texts{"10.0.0.1"}) << name;
    for (const char* name : {"web.service.consul", "web.service.ams-1.consul"})
        EXPECT_EQ(found(name), Texts{"10.0.0.2"}) << name;
    EXPECT_EQ(found("web.all.consul"), (Texts{"10.0.0.1", "10.0.0.2"}));
    for (const char* name : {"query.consul", "all.consul", "fra.consul", "service.fra.consul"})
        EXPECT_EQ(found(name), Texts()) << name;
    for (const char* name : {"web.service.lon.consul", "db.query.consul", "web.query.fra.consul"})
        EXPECT_EQ(ask(name).code, Code::no_such_name) << name;
}

TEST_F(Dns, an_instance_in_doubt_is_left_out_unless_it_is_the_last_with_its_tag) {
    services->add("web", 1);
    services->add("web", 2).tags = {"primary"};
    EXPECT_EQ(found("web.service.consul").size(), 2U);
    services->present_outlook = std::make_shared<control::Outlook>(
        control::Outlook{.evidence = {{{MemberId(2), services->instances.back().id},
                                       {.daemon = control::Evidence::Daemon::in_doubt}}}});
    EXPECT_EQ(found("web.service.consul"), Texts{"10.0.0.1"});
    EXPECT_EQ(found("primary.web.service.consul"), Texts{"10.0.0.2"});
}

TEST_F(Dns, the_name_one_draws_an_available_instance_by_weight) {
    services->add("web", 1).weight = 1;
    services->add("web", 1).weight = 2;
    services->add("web", 2, "10.9.9.9").weight = 7;
    services->add("web", 3).is_available = false;
    services->add("web", 4).weight = 0;
    std::map<Texts, int> counts;
    for (int count = 0; count < 2000; ++count) ++counts[found("web.one.consul")];
    EXPECT_NEAR(counts[{"10.0.0.1"}], 600, 100);  // Five standard deviations.
    EXPECT_NEAR(counts[{"10.9.9.9"}], 1400, 100);
    EXPECT_EQ(counts.size(), 2U);
    EXPECT_EQ(found("web.one.consul", Type::srv).size(), 1U);
}

TEST_F(Dns, the_addresses_of_a_host_name_share_the_weight_of_their_instance) {
    services->add("web", 1);
    services->add("web", 2, "db.example");
    EXPECT_TRUE(waits("web.one.consul"));
    finish("db.example", Texts{"aaaa", "bbbb", "cccc"});
    std::map<Texts, int> counts;
    for (int count = 0; count < 1600; ++count) ++counts[found("web.one.consul")];
    EXPECT_NEAR(counts[{"10.0.0.1"}], 800, 100);
    EXPECT_EQ(counts.size(), 4U);
}

TEST_F(Dns, the_word_one_keeps_its_meaning_in_the_other_forms) {
    services->add("web", 1).tags = {"one", "blue"};
    services->add("web", 2).tags = {"one"};
    for (const char* name : {"one", "all", "service"}) services->add(name, 1).weight = 0;
    for (const char* name : {"one.web.service.consul", "one.web.all.consul"})
        EXPECT_EQ(found(name).size(), 2U) << name;
    for (const char* name : {"blue.web.one.consul", "blue.web.one.prod.consul", "one.one.consul",
                             "one.service.consul", "all.one.consul", "service.one.consul"})
        EXPECT_EQ(found(name), Texts{"10.0.0.1"}) << name;
    for (const char* name : {"one.consul", "one.prod.consul", "red.web.one.consul"})
        EXPECT_EQ(found(name), Texts()) << name;
    for (const char* name : {"web.service.one.consul", "web.all.one.consul", "_web._tcp.one.consul",
                             "db.one.consul", "web.one.test.consul"})
        EXPECT_EQ(ask(name).code, Code::no_such_name) << name;
}

TEST_F(Dns, the_name_one_has_no_ipv6_address_if_only_ipv4_reaches_all_instances) {
    const auto has_ipv6 = [&] { return !found("web.one.consul", Type::aaaa).empty(); };
    services->add_host(1);
    services->add_host(2).addresses.push_back(parse_address("fd00::2").value());
    services->add("web", 2);
    EXPECT_TRUE(has_ipv6());
    services->add("web", 3);
    EXPECT_FALSE(has_ipv6());
    services->add("web", 4, "fd00::4");
    EXPECT_TRUE(has_ipv6()) << "an instance has only IPv6";
    services->instances.pop_back();
    services->add_host(1).addresses = {parse_address("fd00::1").value()};
    services->touch("web");
    EXPECT_TRUE(has_ipv6()) << "this host has only IPv6";
}

TEST_F(Dns, a_tag_selects_instances) {
    services->add("web", 1).tags = {"V1.2"};
    services->add("web", 2);
    for (const char* name :
         {"v1.2.web.service.consul", "v1-2.web.service.consul", "_web._v1-2.service.consul"}) {
        EXPECT_EQ(found(name), Texts{"10.0.0.1"}) << name;
    }
}

TEST_F(Dns, the_targets_of_srv_records_resolve) {
    services->add("web", 1).weight = 5;
    services->add("web", 2, "10.9.9.9");
    EXPECT_EQ(found("web.service.prod.consul", Type::srv),
              (Texts{"1 1 80 0a090909.addr.prod.consul.", "1 5 80 host-1.node.prod.consul."}));
    Texts additional = ask("web.service.consul", Type::srv).additional;
    std::ranges::sort(additional);
    EXPECT_EQ(additional,
              (Texts{"0a090909.addr.consul. 10.9.9.9", "host-1.node.consul. 10.0.0.1"}));
    EXPECT_EQ(found("0a090909.addr.prod.consul"), Texts{"10.9.9.9"});
    EXPECT_EQ(found("host-1.node.prod.consul"), Texts{"10.0.0.1"});
}

TEST_F(Dns, a_host_has_one_address_of_each_family) {
    for (const char* address : {"10.5.5.5:1", "[fe80::1]:1", "[fd00::1]:1", "[fd00::2]:1"}) {
        services->add_host(1).addresses.push_back(*Endpoint::parse(address));
    }
    services->add("web", 1);
    services->add("db", 1, "10.0.0.1");
    EXPECT_EQ(found("web.service.consul", Type::any), (Texts{"10.0.0.1", "fd00::1"}));
    EXPECT_EQ(found("host-1.node.consul", Type::aaaa), Texts{"fd00::1"});
    EXPECT_EQ(found("db.service.consul", Type::aaaa), Texts{});
}

TEST_F(Dns, a_host_name_gives_its_addresses_and_no_alias) {
    services->add("db", 1, "a.example.com");
    EXPECT_TRUE(waits("db.service.consul"));
    finish("a.example.com", Texts{"\x0a\x07\x07\x07"});
    EXPECT_EQ(found("db.service.consul"), Texts{"10.7.7.7"});
    EXPECT_EQ(found("db.service.consul", Type::aaaa), Texts{});
    EXPECT_EQ(found("db.service.consul", Type::cname), Texts{});
    EXPECT_EQ(ask("db.service.consul", Type::srv).additional, Texts{"a.example.com. 10.7.7.7"});
    now += HostAddresses::kFresh;
    EXPECT_FALSE(waits("db.service.consul"));
    finish("a.example.com", Texts{"\x0a\x07\x07\x08"});
    services->add("db", 2);
    EXPECT_EQ(found("db.service.consul"), (Texts{"10.0.0.2", "10.7.7.8"}));
}

TEST_F(Dns, an_open_or_failed_lookup_denies_nothing_and_srv_is_answered) {
    services->add("db", 1, "a.example.com");
    EXPECT_FALSE(waits("db.service.consul", Type::srv));
    EXPECT_EQ(ask("db.service.consul").code, Code::server_failure);
    finish("a.example.com", std::nullopt);
    EXPECT_FALSE(waits("db.service.consul"));
    EXPECT_EQ(ask("db.service.consul").code, Code::server_failure);
    EXPECT_EQ(found("db.service.consul", Type::srv), Texts{"1 1 80 a.example.com."});
    services->add("db", 2);
    EXPECT_EQ(found("db.service.consul"), Texts{"10.0.0.2"});
    const Answer other_family = ask("db.service.consul", Type::aaaa);
    EXPECT_EQ(other_family.code, Code::no_error);
    EXPECT_EQ(other_family.authority, Texts{}) << "so it is not cached";
}

TEST_F(Dns, a_host_name_that_does_not_exist_gives_no_data) {
    services->add("db", 1, "a.example.com");
    EXPECT_TRUE(waits("db.service.consul"));
    finish("a.example.com", Texts{});
    EXPECT_EQ(found("db.service.consul"), Texts{});
}

TEST_F(Dns, names_of_our_domains_are_followed_in_the_catalogue) {
    services->add("db", 1, "Web.service.gv.internal.");
    services->add("db", 1, "host-3.node.prod.consul");
    services->add("db", 1, "none.service.consul");
    services->add("web", 2);
    services->add("web", 2, "db.service.consul");
    services->add_host(3);
    EXPECT_EQ(found("db.service.consul"), (Texts{"10.0.0.2", "10.0.0.3"}));
    services->add("web", 4);
    EXPECT_EQ(found("db.service.consul"), (Texts{"10.0.0.2", "10.0.0.3", "10.0.0.4"}));
    EXPECT_EQ(responder.host_addresses().poll(), std::nullopt);
}

TEST_F(Dns, the_names_that_are_followed_have_a_limit) {
    for (std::size_t at = 0; at <= kDnsFollowedMax; ++at)
        services->add(fmt::format("s{}", at), 1, fmt::format("s{}.service.consul", at + 1));
    services->add(fmt::format("s{}", kDnsFollowedMax + 1), 2);
    EXPECT_EQ(found("s1.service.consul"), Texts{"10.0.0.2"});
    EXPECT_EQ(ask("s0.service.consul").code, Code::server_failure);
}

TEST_F(Dns, of_similar_names_the_exact_one_wins) {
    services->add("shop_api", 1);
    EXPECT_EQ(found("shop-api.service.consul"), Texts{"10.0.0.1"});
    services->add("Shop.api", 2);
    EXPECT_EQ(ask("shop-api.service.consul").code, Code::server_failure);
    EXPECT_EQ(responder.counters().ambiguous, 1U);
    services->add("Shop-api", 3);
    EXPECT_EQ(found("shop-api.service.consul"), Texts{"10.0.0.3"});
    services->add("shop-api", 4);
    EXPECT_EQ(found("shop-api.service.consul"), Texts{"10.0.0.4"});
    EXPECT_EQ(found("_shop_api._tcp.consul"), Texts{"10.0.0.1"});
}

TEST_F(Dns, of_similar_tags_the_exact_one_wins) {
    services->add("web", 1).tags = {"v1.2"};
    services->add("web", 2).tags = {"V1-2"};
    EXPECT_EQ(found("v1.2.web.service.consul"), Texts{"10.0.0.1"});
    EXPECT_EQ(found("v1-2.web.service.consul"), Texts{"10.0.0.2"});
}

TEST(DnsOptions, similar_names_are_reported_once_and_up_to_a_limit) {
    std::size_t reports = 0;
    Client client({.on_clash = [&](const Texts&) { ++reports; }});
    for (std::size_t at = 0; at <= kDnsClashesMax; ++at) {
        client.services->add(fmt::format("a-{}", at), 1);
        client.services->add(fmt::format("a.{}", at), 2);
        for (const Type type : {Type::a, Type::srv})
            client.ask(fmt::format("a-{}.service.consul", at), type);
        EXPECT_EQ(reports, std::min(at + 1, kDnsClashesMax));
    }
}

TEST(DnsOptions, a_name_with_names_below_it_exists) {
    Client client({.domains = {*parse_name("a.b.consul")},
                   .overlays = [] { return Texts{"prod", "fra.eu"}; }});
    client.services->add_host(1).name = "one.example.org";
    for (const std::string name : {"example.org.node", "org.node.prod", "eu", "b"})
        EXPECT_EQ(client.found(name + ".consul"), Texts{}) << name;
    for (const std::string name : {"example.node", "rg.node", "u", "fra", "service.eu"})
        EXPECT_EQ(client.ask(name + ".consul").code, Code::no_such_name) << name;
}

TEST(DnsOptions, the_addresses_in_an_answer_can_be_limited) {
    Client client({.addresses_max = 8});
    client.add_many(9);
    std::set<std::string> seen;
    for (int round = 0; round < 20; ++round) {
        const Answer answer = client.ask("web.service.consul");
        ASSERT_EQ(answer.records.size(), 8U);
        ASSERT_FALSE(answer.is_truncated);
        seen.insert(answer.records.begin(), answer.records.end());
    }
    EXPECT_EQ(seen.size(), 9U);
    EXPECT_EQ(client.found("web.service.consul", Type::srv).size(), 9U);
}

TEST(DnsOptions, instances_with_a_warning_can_be_left_out) {
    for (const bool is_only_passing : {false, true}) {
        Client client({.is_only_passing = is_only_passing});
        client.services->add("web", 1);
        client.services->add("web", 2).status = control::ServiceStatus::warning;
        for (const Type type : {Type::a, Type::srv})
            EXPECT_EQ(client.found("web.service.consul", type).size(), is_only_passing ? 1U : 2U);
    }
}

TEST(DnsOptions, the_zone_has_a_name_server_that_resolves) {
    Client client({.own_addresses = {kHere, Endpoint::v4(10, 0, 0, 1, 53)}});
    EXPECT_EQ(client.found("gv.internal", Type::ns), Texts{"ns.gv.internal."});
    EXPECT_EQ(client.found("ns.gv.internal"), (Texts{"10.0.0.1", "127.0.0.1"}));
    EXPECT_EQ(client.found("ns.gv.internal", Type::aaaa), Texts{});
    EXPECT_EQ(client.send(question_of("ns.consul", Type::a), kNeighbour, Way::tcp).records,
              Texts{"10.0.0.1"});
}

TEST_F(Dns, the_do_bit_is_copied) {
    Bytes question = question_of("consul", Type::soa, 1232);
    for (const int flags : {0x00, 0x80, 0xff}) {
        *(question.end() - 4) = static_cast<std::uint8_t>(flags);
        const Bytes bytes = send(question).bytes;
        EXPECT_EQ(*(bytes.end() - 4), flags & 0x80);
    }
}

TEST_F(Dns, what_exists_without_such_records_is_empty_and_no_error) {
    services->add("web", 1);
    services->add("db", 1).is_available = false;
    EXPECT_EQ(found("web.service.consul", Type::aaaa), Texts{});
    for (const char* name :
         {"db.service.consul", "red.web.service.consul", "consul", "service.consul", "prod.consul",
          "node.prod.consul", "_tcp.service.consul"}) {
        EXPECT_EQ(found(name), Texts{}) << name;
    }
    EXPECT_EQ(found("consul", Type::soa), Texts{"SOA 1"});
}

TEST_F(Dns, what_does_not_exist_may_be_remembered_for_a_second) {
    services->add("web", 1);
    services->add_host(2).is_up = false;
    services->add_host(2).status = control::MemberStatus::left;
    for (const std::string name :
         {"db.service", "web.service.test", "host-2.node", "0a.addr", "web"}) {
        const Answer answer = ask(name + ".gv.internal");
        EXPECT_EQ(answer.code, Code::no_such_name) << name;
        EXPECT_EQ(answer.authority, Texts{"gv.internal. SOA 1"});
    }
}

TEST_F(Dns, a_daemon_that_does_not_know_yet_denies_nothing) {
    services->has_settled = false;
    EXPECT_EQ(ask("web.service.consul").code, Code::server_failure);
    services = nullptr;
    EXPECT_EQ(ask("web.service.consul").code, Code::server_failure);
}

TEST_F(Dns, other_domains_transfers_and_strangers_are_refused) {
    EXPECT_EQ(ask("example.com").code, Code::refused);
    EXPECT_EQ(ask("internal").code, Code::refused);
    EXPECT_EQ(ask("consul", Type::axfr).code, Code::refused);
    EXPECT_EQ(send(question_of("consul", Type::soa), Endpoint::v4(11, 0, 0, 1, 53)).code,
              Code::refused);
    EXPECT_EQ(responder.counters().refused, 4U);
}

TEST_F(Dns, the_spelling_of_the_question_is_kept) {
    services->add("My_App.v2", 1);
    const Answer answer = ask("mY_aPP-V2.SerVice.CONsul");
    EXPECT_EQ(answer.name, "mY_aPP-V2.SerVice.CONsul.");
    EXPECT_EQ(answer.records, Texts{"10.0.0.1"});
}

TEST_F(Dns, a_truncated_answer_is_full_and_a_fair_sample) {
    add_many(100);
    std::map<std::string, int> times;
    for (int round = 0; round < 300; ++round) {
        const Answer answer = ask("web.service.consul");
        ASSERT_TRUE(answer.is_truncated);
        ASSERT_EQ(std::set(answer.records.begin(), answer.records.end()).size(), (512U - 36) / 16);
        for (const std::string& address : answer.records) ++times[address];
    }
    EXPECT_EQ(times.size(), 100U);
    for (const auto& [address, count] : times) EXPECT_NEAR(count, 87, 35) << address;
    EXPECT_EQ(services->finds, 1U) << "the records are made once";
}

TEST_F(Dns, addresses_of_targets_are_left_out_first_and_without_a_mark) {
    add_many(11);
    const Answer answer = ask("web.service.consul", Type::srv);
    EXPECT_FALSE(answer.is_truncated);
    EXPECT_EQ(answer.records.size(), 11U);
    EXPECT_EQ(answer.additional.size(), 2U);
}

TEST_F(Dns, targets_beyond_the_reach_of_pointers_have_their_addresses) {
    add_many(600);
    const Answer answer = send(question_of("web.service.consul", Type::srv), kHere, Way::tcp);
    ASSERT_EQ(answer.additional.size(), 600U);
    EXPECT_TRUE(answer.additional.back().starts_with(answer.records.back().substr(7)));
}

TEST_F(Dns, one_record_above_each_limit_truncates) {
    const Bytes question = question_of("web.service.consul", Type::a, 65'535);
    for (const auto& [way, bytes] :
         {std::pair(Way::udp, kDnsDatagramBytesMax), std::pair(Way::tcp, kDnsMessageBytesMax)}) {
        services->instances.clear();
        add_many((bytes - question.size()) / 16);
        EXPECT_FALSE(send(question, kHere, way).is_truncated);
        services->add("web", 2);
        EXPECT_TRUE(send(question, kHere, way).is_truncated);
    }
}

TEST_F(Dns, another_host_gets_no_more_bytes_than_it_sent_unless_it_connects) {
    add_many(3);
    for (const char* name : {"web.service.consul", "none.service.consul"}) {
        const Bytes question = question_of(name, Type::a, 4096);
        EXPECT_EQ(send(question, kNeighbour).bytes.size(), question.size());
        EXPECT_TRUE(send(question, kNeighbour).is_truncated);
        EXPECT_FALSE(send(question, kNeighbour, Way::tcp).is_truncated);
    }
}

TEST_F(Dns, texts_of_other_members_cannot_break_an_answer) {
    const std::string value = std::string(509, '\xc0') + '\0' + "\"\\";
    services->add_host(1).name = std::string(64, '\xc0');
    services->add("web", 1).metadata = {{"k", value}};
    for (const std::string& address : Texts{"a..b", ".", "a b", std::string(64, 'x'), "1:2"})
        services->add("web", 1, address);
    EXPECT_EQ(found("web.service.consul", Type::txt), Texts{"k=" + value});
    EXPECT_EQ(found("web.service.consul", Type::srv),
              Texts{"1 1 80 " + std::string(63, '-') + ".node.consul."});
}

TEST_F(Dns, a_malformed_question_gets_an_error_or_nothing) {
    const Bytes whole = question_of("web.service.consul", Type::a, 1232);
    for (Bytes cut(whole.begin(), whole.end() - 1); cut.size() >= kHeaderBytes; cut.pop_back()) {
        EXPECT_EQ(send(cut).code, Code::format_error) << cut.size();
    }
    const auto with = [&](std::size_t at, std::uint8_t value) {
        Bytes changed = whole;
        changed[at] = value;
        return changed;
    };
    EXPECT_EQ(send(with(5, 2)).code, Code::format_error) << "two questions";
    EXPECT_EQ(send(with(12, 0xc0)).code, Code::format_error) << "a pointer";
    EXPECT_EQ(send(with(2, 0x28)).code, Code::not_implemented) << "an update";
    EXPECT_EQ(send(with(whole.size() - 5, 1)).code, Code::bad_version);
    EXPECT_TRUE(Bench::answer(with(2, 0x81), kHere, Way::udp).empty()) << "an answer";
    EXPECT_TRUE(Bench::answer(Bytes(kHeaderBytes - 1), kHere, Way::udp).empty());
    const std::string three = fmt::format("{0}.{0}.{0}.", std::string(63, 'a'));
    EXPECT_EQ(ask(three + std::string(61, 'a')).code, Code::refused);
    EXPECT_EQ(ask(three + std::string(62, 'a')).code, Code::format_error);
}

TEST_F(Dns, the_records_that_are_kept_have_a_limit) {
    services->add_host(1);
    for (std::size_t type = 1000; type < 1000 + kDnsCachedMax; ++type)
        ask("node.consul", static_cast<Type>(type));
    EXPECT_EQ(responder.cached(), kDnsCachedMax);
    EXPECT_EQ(found("host-1.node.consul"), Texts{"10.0.0.1"});
    EXPECT_EQ(responder.cached(), 2U);
}

}  // namespace
}  // namespace grapevine::dns::responder_test
