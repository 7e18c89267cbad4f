#include <gtest/gtest.h>
#include <set>

#include "dns/limits.hpp"
#include "dns/testing.hpp"

namespace grapevine::dns::responder_test {
namespace {

using namespace dns::testing;
using Texts = std::vector<std::string>;
using Way = Responder::Way;

struct Dns : ::testing::Test, Bench {
    Answer send(const Bytes& question, const Endpoint& from = kHere, Way way = Way::udp) {
        return Answer(responder.answer(question, from, way));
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
};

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

TEST_F(Dns, host_names_give_one_alias_unless_there_are_addresses) {
    services->add("db", 1, "a.example.com");
    EXPECT_EQ(found("db.service.consul"), Texts{"a.example.com."});
    services->add("db", 1, "b.example.com");
    EXPECT_EQ(found("db.service.consul").size(), 1U);
    services->add("db", 2);
    EXPECT_EQ(found("db.service.consul"), Texts{"10.0.0.2"});
    EXPECT_EQ(found("db.service.consul", Type::srv).size(), 3U);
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
    EXPECT_TRUE(responder.answer(with(2, 0x81), kHere, Way::udp).empty()) << "an answer";
    EXPECT_TRUE(responder.answer(Bytes(kHeaderBytes - 1), kHere, Way::udp).empty());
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
