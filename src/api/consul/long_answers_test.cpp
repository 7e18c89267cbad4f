#include <deque>
#include <gtest/gtest.h>

#include "api/consul/testing.hpp"
#include "api/host_walk.hpp"

namespace grapevine::api::consul::long_answers_test {
namespace {

constexpr std::uint8_t kHosts = 250;

/// An overlay whose lists take several steps, which wait until the test takes them.
struct LongAnswers : ::testing::Test, testing::Bench {
    LongAnswers() {
        for (std::uint8_t host = 2; host <= kHosts; ++host) services.add("web", host);
    }

    std::shared_ptr<api::testing::FakeExchange> ask(const std::string& path) {
        services.index_of_readers.reset();
        auto exchange = std::make_shared<api::testing::FakeExchange>();
        stepped.handle(now, make("GET", path), exchange);
        EXPECT_FALSE(exchange->response) << path;
        return exchange;
    }
    void take_steps() {
        for (; !steps.empty(); steps.pop_front()) steps.front()();
    }

    std::deque<std::function<void()>> steps;
    Api stepped{daemon,
                tokens.book,
                {.overlay = [] { return Outcome<std::string>("a"); },
                 .on_due = [] {},
                 .anonymous = Anonymous::read,
                 .defer = [this](auto step) { steps.push_back(std::move(step)); }}};
};

TEST_F(LongAnswers, a_reader_has_a_list_only_when_it_is_sent) {
    for (const std::string path : {"health/service/web?index=1", "health/state/any"}) {
        const auto exchange = ask(path);
        EXPECT_EQ(services.index_of_readers, 0U) << path;
        take_steps();
        EXPECT_EQ(exchange->response.value_or(Response{.status = 0}).status, 200) << path;
        EXPECT_EQ(services.index_of_readers, services.index_of("web")) << path;
    }
}

TEST_F(LongAnswers, a_reader_that_is_refused_does_not_have_the_list) {
    const auto exchange = ask("health/state/any");
    services.has_settled = false;
    take_steps();
    EXPECT_GE(exchange->response.value_or(Response{.status = 0}).status, 500);
    EXPECT_EQ(services.index_of_readers, 0U);
}

TEST_F(LongAnswers, a_walk_ends_with_the_present_although_all_hosts_change_between_its_steps) {
    HostWalk walk(daemon.listed);
    std::map<MemberId, std::uint64_t> seen;
    const auto visit = [&](MemberId host) {
        seen[host] = services.index_of("web");
        return std::size_t{1};
    };
    while (walk.step(visit) == HostWalk::Progress::more) services.touch("web");
    ASSERT_EQ(seen.size(), kHosts);
    for (const auto& [host, index] : seen) EXPECT_EQ(index, services.index_of("web"));
}

}  // namespace
}  // namespace grapevine::api::consul::long_answers_test
