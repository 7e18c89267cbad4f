#include "daemon/host/condition_book.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "control/reported_conditions.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon::condition_book_test {
namespace {

control::Condition condition(std::string subject,
                             control::ConditionKind kind = control::ConditionKind::alone) {
    return {kind, {.item = std::move(subject)}, "it is so", "change it", 0};
}

TEST(ConditionBook, a_report_ends_unless_it_is_repeated) {
    ConditionBook book;
    ASSERT_TRUE(book.report(Instant(), "one", {condition("a")}));
    book.expire_reports(Instant(control::kReportLifetime - Duration(1)));
    book.update(WallTime{1000}, {});
    EXPECT_EQ(book.list().size(), 1U);
    book.expire_reports(Instant(control::kReportLifetime));
    book.update(WallTime{2000}, {});
    EXPECT_TRUE(book.list().empty());
}

TEST(ConditionBook, reporters_are_limited_and_do_not_displace_the_daemon) {
    ConditionBook book;
    for (std::size_t index = 0; index < control::kReportersMax; ++index) {
        const std::string name = fmt::format("r{}", index);
        ASSERT_TRUE(book.report(Instant(), name, {condition(name)}));
    }
    EXPECT_FALSE(book.report(Instant(), "more", {condition("a")}));
    EXPECT_TRUE(book.report(Instant(), "r0", {condition("a")}));
    book.update(WallTime{1000}, {condition("own", control::ConditionKind::map_full)});
    EXPECT_EQ(book.list().front().subject, "own");
}

TEST(ConditionBook, remembers_since_when_a_condition_holds) {
    ConditionBook book;
    book.update(WallTime{1000}, {condition("a")});
    book.update(WallTime{2000}, {condition("a"), condition("b")});
    ASSERT_EQ(book.list().size(), 2U);
    EXPECT_EQ(book.list()[0].since_ms, 1000);
    EXPECT_EQ(book.list()[1].since_ms, 2000);
    book.update(WallTime{3000}, {condition("b")});
    ASSERT_EQ(book.list().size(), 1U);
    book.update(WallTime{4000}, {condition("a"), condition("b")});
    EXPECT_EQ(book.list()[0].since_ms, 4000) << "it has begun again";
}

TEST(ConditionBook, errors_come_first) {
    ConditionBook book;
    book.update(WallTime{1}, {condition("a"), condition("b", control::ConditionKind::map_full)});
    EXPECT_EQ(book.list().front().subject, "b");
}

TEST(ConditionBook, has_a_limit) {
    ConditionBook book;
    std::vector<control::Condition> many;
    for (std::size_t index = 0; index <= kConditionsMax; ++index) {
        many.push_back(condition(fmt::format("{:04}", index)));
    }
    book.update(WallTime{1}, many);
    EXPECT_EQ(book.list().size(), kConditionsMax);
}

}  // namespace
}  // namespace grapevine::daemon::condition_book_test
