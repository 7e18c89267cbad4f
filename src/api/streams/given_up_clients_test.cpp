#include "api/streams/given_up_clients.hpp"

#include <gtest/gtest.h>

#include "api/limits.hpp"

namespace grapevine::api::given_up_clients_test {
namespace {

using namespace std::chrono_literals;

constexpr std::int32_t kPid = 7;

struct GivenUpClientsTest : ::testing::Test {
    /// Returns its backlog, which exists for as long as the log counts its losses.
    std::weak_ptr<control::Backlog> add(std::int32_t pid) {
        const auto backlog = std::make_shared<control::Backlog>();
        clients.add(now, "a", {{.program = {.pid = pid}, .reports_progress = true}, {backlog}});
        return backlog;
    }
    std::size_t count_after(Duration time) {
        clients.advance(now += time, [this](std::int32_t /*pid*/) { return is_running; });
        return clients.list(now, "a").size();
    }

    GivenUpClients clients;
    Instant now{};
    bool is_running = true;
};

TEST_F(GivenUpClientsTest, one_whose_process_is_unknown_is_listed_for_some_minutes) {
    EXPECT_TRUE(add(0).expired());
    clients.note_return("a", 0);
    EXPECT_TRUE(clients.list(now, "b").empty());
    EXPECT_EQ(count_after(kGivenUpTime - 1ms), 1U);
    EXPECT_EQ(count_after(1ms), 0U);
}

TEST_F(GivenUpClientsTest, the_losses_of_a_frozen_process_count_until_it_ends) {
    const auto backlog = add(kPid);
    EXPECT_EQ(count_after(1h), 1U);
    backlog.lock()->missed_events = 38;
    EXPECT_EQ(clients.list(now, "a").front().missed_events, 38U);
    is_running = false;
    EXPECT_EQ(count_after(1s), 0U);
    EXPECT_TRUE(backlog.expired());
}

TEST_F(GivenUpClientsTest, one_that_returns_stays_listed_only_with_a_loss) {
    for (const std::uint64_t missed : {0U, 1U}) {
        const auto backlog = add(kPid);
        backlog.lock()->missed_events = missed;
        clients.note_return("a", kPid);
        EXPECT_EQ(count_after(1s), missed);
        EXPECT_TRUE(backlog.expired());
    }
}

TEST_F(GivenUpClientsTest, one_above_the_limit_displaces_the_oldest) {
    const auto oldest = add(kPid);
    for (std::size_t count = 0; count < kGivenUpClientsMax; ++count) add(0);
    EXPECT_EQ(count_after(1s), kGivenUpClientsMax);
    EXPECT_TRUE(oldest.expired());
}

}  // namespace
}  // namespace grapevine::api::given_up_clients_test
