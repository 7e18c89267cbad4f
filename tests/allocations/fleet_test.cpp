// What a change or a question costs must not grow with the fleet. Work is counted in allocations,
// which a busy machine does not change. `bench/crowd.py` measures the times among 5,000 hosts.

#include "fleet.hpp"

#include <boost/json/parse.hpp>
#include <gtest/gtest.h>
#include <numeric>
#include <set>

#include "api/consul/route_pauses.hpp"
#include "api/consul/testing.hpp"

namespace grapevine::keeper::fleet_test {
namespace {

using namespace std::chrono_literals;
using service::Status;

/// Consul's API in front of the keeper of a fleet.
struct Served : api::testing::FakeControl {
    explicit Served(std::size_t hosts) : fleet(hosts) {}

    Outcome<std::shared_ptr<control::Services>> services(const std::string& /*overlay*/) override {
        return fleet.keeper;
    }
    /// The answer comes with the next turns of the fleet.
    std::shared_ptr<api::testing::FakeExchange> get(const std::string& path) {
        auto exchange = std::make_shared<api::testing::FakeExchange>();
        fleet.defer([this, path, exchange] {
            (void)consul.handle(fleet.now(), api::consul::testing::Bench::make("GET", path),
                                exchange);
        });
        return exchange;
    }
    void finish() {
        fleet.run([] {});
    }

    Fleet fleet;
    api::testing::FakeTokens tokens;
    api::consul::Api consul{*this,
                            tokens.book,
                            {.overlay = [] { return Outcome<std::string>("a"); },
                             .on_due = [] {},
                             .anonymous = api::consul::Anonymous::read,
                             .allowed_hosts = {},
                             .started = {},
                             .defer = [this](Driver::Task step) { fleet.defer(std::move(step)); }}};
};

/// The longest turn that `act` causes among four times as many hosts is at most a third longer.
void expect_no_growth(const std::function<void(Served&)>& act) {
    static Served small(100);
    static Served large(400);
    for (Served* each : {&small, &large}) {
        each->fleet.longest_turn = 0;
        act(*each);
        each->finish();
    }
    EXPECT_GT(small.fleet.longest_turn, 0U);
    EXPECT_LE(large.fleet.longest_turn, small.fleet.longest_turn * 4 / 3);
}

void flip(Fleet& fleet) {
    for (const Status status : {Status::critical, Status::passing}) {
        fleet.report({fleet.put_statuses(7, status)});
        fleet.run([&] {
            const bool is_failing = !fleet.keeper->status().view().problems.empty();
            EXPECT_EQ(is_failing, status == Status::critical);
        });
    }
}

TEST(Fleet, the_status_after_a_change_costs_nothing_for_calm_hosts) {
    expect_no_growth([](Served& served) { flip(served.fleet); });
}

TEST(Fleet, an_audit_takes_short_turns_and_finds_no_difference) {
    expect_no_growth([](Served& served) {
        served.fleet.pass(service::Follower::kAuditInterval + 5s);
        EXPECT_EQ(served.fleet.keeper->registry().follower().repairs(), 0U);
    });
}

TEST(Fleet, an_unknown_id_and_the_list_of_services_read_no_instance) {
    expect_no_growth([](Served& served) {
        served.fleet.run([&keeper = *served.fleet.keeper] {
            const auto unknown = keeper.find_own("1");
            EXPECT_TRUE(keeper.with_hint(unknown.error(), "1").cure.ends_with("has it: ask there"));
            EXPECT_EQ(keeper.list().size(), Fleet::kNames + 1);
        });
    });
}

TEST(Fleet, answers_about_all_hosts_take_short_turns) {
    for (const char* path : {"health/state/any", "health/state/critical", "health/node/host-7",
                             "catalog/services", "catalog/services?filter=ServicePort==80",
                             "catalog/nodes", "agent/members", "agent/self"}) {
        SCOPED_TRACE(path);
        expect_no_growth([path](Served& served) {
            const auto exchange = served.get(path);
            served.finish();
            EXPECT_EQ(exchange->response.value_or(api::Response{0, {}, {}}).status, 200);
        });
    }
}

std::multiset<std::string> services_in(const api::testing::FakeExchange& exchange) {
    std::multiset<std::string> names;
    const auto checks = boost::json::parse(exchange.response.value_or(api::Response()).body);
    for (const auto& check : checks.as_array()) names.emplace(check.at("ServiceName").as_string());
    return names;
}

TEST(Fleet, an_instance_that_moves_while_all_checks_are_listed_is_not_missing) {
    Served served(100);
    Fleet& fleet = served.fleet;
    std::vector<std::size_t> by_id(99);
    std::iota(by_id.begin(), by_id.end(), std::size_t{1});
    std::ranges::sort(by_id, {}, [&](std::size_t host) { return fleet.id_of(host); });
    fleet.report({fleet.put_instance(by_id.back(), 11, "single")});
    const auto exchange = served.get("health/state/any");
    for (int turn = 0; turn < 3; ++turn) ASSERT_TRUE(fleet.take_turn());
    fleet.report({fleet.put_instance(by_id.front(), 11, "single"),
                  fleet.put_instance(by_id.back(), 11, "")});
    ASSERT_FALSE(exchange->response);
    served.finish();
    EXPECT_EQ(services_in(*exchange).count("single"), 1U);
    EXPECT_EQ(services_in(*exchange).count("everywhere"), 99U);
}

TEST(Fleet, a_watcher_of_all_checks_waits_after_a_long_answer_and_others_do_not) {
    Served served(100);
    (void)served.get("health/state/any");
    served.finish();
    served.consul.advance(served.fleet.now());
    const Instant end = served.consul.deadline();
    EXPECT_GT(end, served.fleet.now());
    EXPECT_LE(end, served.fleet.now() + api::consul::RoutePauses::kPauseMax);
    const auto watcher = served.get("health/state/any?index=5");
    const auto other = served.get("health/service/app-3?index=5");
    served.finish();
    served.consul.advance(end - 1ms);
    served.finish();
    EXPECT_TRUE(other->response);
    EXPECT_FALSE(watcher->response);
    served.consul.advance(end);
    served.finish();
    EXPECT_EQ(services_in(*watcher).count("everywhere"), 99U);
}

TEST(Fleet, the_death_of_a_third_is_taken_in_short_turns) {
    std::vector<std::uint64_t> longest;
    for (const std::size_t hosts : {100U, 400U}) {
        Fleet fleet(hosts);
        fleet.report({fleet.kill_third()});
        fleet.longest_turn = 0;
        fleet.run([] {});
        longest.push_back(fleet.longest_turn);
        EXPECT_EQ(fleet.keeper->status().view().members_dead, hosts / 3);
    }
    EXPECT_LE(longest[1], longest[0] * 4 / 3);
}

TEST(Fleet, a_backlog_above_the_limit_is_replaced_by_a_reading) {
    Fleet fleet(3);
    std::vector<control::LogItem::What> news{fleet.put_instance(1, 11, "first")};
    news.resize(kBacklogMax + 1, fleet.put_instance(2, 12, ""));
    fleet.report(std::move(news));
    ASSERT_TRUE(fleet.take_turn());
    EXPECT_TRUE(fleet.keeper->find("first").list->rows().empty());
    fleet.run([] {});
    EXPECT_EQ(fleet.keeper->find("first").list->rows().size(), 1U);
}

}  // namespace
}  // namespace grapevine::keeper::fleet_test
