#include "base/lifetime.hpp"

#include <functional>
#include <gtest/gtest.h>
#include <memory>

namespace grapevine::lifetime_test {
namespace {

TEST(Lifetime, a_callback_runs_until_its_owner_is_destroyed) {
    int sum = 0;
    auto lifetime = std::make_unique<Lifetime>();
    const std::function<void(int)> add = lifetime->guard([&](int more) { sum += more; });
    add(1);
    add(2);
    lifetime.reset();
    add(4);
    EXPECT_EQ(sum, 3);
}

TEST(Lifetime, ending_stops_earlier_and_later_callbacks) {
    int calls = 0;
    Lifetime lifetime;
    const auto earlier = lifetime.guard([&] { ++calls; });
    lifetime.end();
    earlier();
    lifetime.guard([&] { ++calls; })();
    EXPECT_EQ(calls, 0);
}

TEST(Lifetime, a_callback_may_own_what_cannot_be_copied) {
    const Lifetime lifetime;
    std::unique_ptr<int> taken;
    std::move_only_function<void()> give = lifetime.guard(
        [&, owned = std::make_unique<int>(7)]() mutable { taken = std::move(owned); });
    give();
    ASSERT_NE(taken, nullptr);
    EXPECT_EQ(*taken, 7);
}

}  // namespace
}  // namespace grapevine::lifetime_test
