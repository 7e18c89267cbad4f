#include "protocol/aggregate/aggregates.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <gtest/gtest.h>
#include <memory>
#include <span>

#include "base/overloaded.hpp"
#include "protocol/limits.hpp"
#include "protocol/machine.hpp"
#include "protocol/network_testing.hpp"
#include "protocol/testing.hpp"
#include "wire/rules.hpp"

namespace grapevine::protocol::aggregates_test {
namespace {

using namespace std::chrono_literals;
using testing::drain;
using testing::only;
using Method = Aggregates::Method;
using Of = Aggregates::Of;
using Step = Aggregates::Step;

static_assert(Machine<Aggregates>);

constexpr MemberId kSelf{1};
constexpr Duration kRound = 100ms;

class Others final : public Peers {
public:
    Others(MemberId self, std::uint64_t count) : self_(self), count_(count) {}
    [[nodiscard]] std::size_t peer_count() const override { return count_ - 1; }
    [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                             MemberId) const override {
        std::vector<MemberId> picked;
        while (count_ > 1 && picked.size() < count) {
            const MemberId peer(random.below(count_) + 1);
            if (peer != self_) picked.push_back(peer);
        }
        return picked;
    }
    [[nodiscard]] std::vector<MemberId> neighbours(std::size_t) const override { return {}; }
    void resize(std::uint64_t count) { count_ = count; }

private:
    MemberId self_;
    std::uint64_t count_;
};

struct Host {
    Host(MemberId self, std::uint64_t count, Aggregates::ValueOf value_of)
        : id(self),
          peers(self, count),
          aggregates(self, peers, kRound, std::move(value_of), self.value()) {}

    MemberId id;
    Others peers;
    Aggregates aggregates;
    bool is_up = true;

    Aggregates& machine() { return aggregates; }
};

class Net final : public testing::Network<Host, Step> {
public:
    explicit Net(std::uint64_t count) : Network(3) {
        faults.delay_max = faults.delay_min;
        for (std::uint64_t id = 1; id <= count; ++id) {
            const auto value_of = [id](std::string_view key) -> std::optional<double> {
                if (key == "load") return load(id);
                if (key == "rare" && id % 10 == 0) return 5.0;
                if (key == "huge" && id == 1) return kAggregateNumberMax;
                if (key == "huge")
                    return id == 2 ? -1e308 : std::nextafter(kAggregateNumberMax, 1e308);
                return std::nullopt;
            };
            members_.push_back(std::make_unique<Host>(MemberId(id), count, value_of));
        }
    }
    [[nodiscard]] static double load(std::uint64_t id) { return static_cast<double>(id % 7); }

    /// `fault` happens after ten rounds.
    Aggregates::Estimate ask(Method method, Of of, std::string key,
                             const std::function<void()>& fault = {}) {
        const auto run_id = at(kSelf).aggregates.begin(now(), method, of, std::move(key));
        EXPECT_TRUE(run_id);
        estimates.clear();
        settle(at(kSelf));
        run_for(1s);
        if (fault) fault();
        run_for(5s);
        EXPECT_EQ(estimates.size(), 1U);
        return estimates.empty() ? Aggregates::Estimate{} : estimates.front();
    }

    void restart(std::uint64_t id) {
        members_[id - 1] = std::make_unique<Host>(MemberId(id), members_.size(),
                                                  [id](std::string_view) { return load(id); });
    }

    std::vector<Aggregates::Estimate> estimates;

private:
    void deliver(Host& to, MemberId from, const Step& step) override {
        EXPECT_TRUE(wire::check(wire::Section(step)));
        to.aggregates.handle(now(), from, step);
    }
    void settle(Host& host) override {
        protocol::drain(
            host.aggregates,
            Overloaded{
                [&](const Aggregates::Send& sent) { send(host.id, sent.to, sent.step); },
                [&](const Aggregates::Estimate& told) { estimates.push_back(told); },
            });
        host.aggregates.check_invariants();
    }
};

double mean_load(std::uint64_t count) {
    double sum = 0;
    for (std::uint64_t id = 1; id <= count; ++id) sum += Net::load(id);
    return sum / static_cast<double>(count);
}

TEST(Aggregates, push_pull_counts_and_sums_and_finds_the_mean) {
    for (const double loss : {0.0, 0.1}) {
        Net net(100);
        net.faults.loss = loss;
        const auto count = net.ask(Method::push_pull, Of::count, "");
        EXPECT_NEAR(*count.value / 100, 1, count.error) << loss;
        EXPECT_LT(count.error, 0.01);
        const auto mean = net.ask(Method::push_pull, Of::mean, "load");
        EXPECT_NEAR(*mean.value / mean_load(100), 1, mean.error) << loss;
        const auto sum = net.ask(Method::push_pull, Of::sum, "load");
        EXPECT_NEAR(*sum.value / mean_load(100) / 100, 1, sum.error) << loss;
    }
}

TEST(Aggregates, take_those_only_that_have_the_number) {
    Net net(100);
    const auto mean = net.ask(Method::push_pull, Of::mean, "rare");
    EXPECT_NEAR(*mean.value, 5, 0.05);
    EXPECT_NEAR(*mean.contributors, 10, 0.1);
    const auto count = net.ask(Method::push_pull, Of::count, "rare");
    EXPECT_NEAR(*count.value, 10, 0.1);
    const auto sum = net.ask(Method::push_sum, Of::mean, "rare");
    EXPECT_NEAR(*sum.value, 5, 0.05);
}

TEST(Aggregates, of_what_nobody_has_have_no_value) {
    Net net(30);
    for (const Method method : {Method::push_pull, Method::push_sum}) {
        EXPECT_FALSE(net.ask(method, Of::mean, "nothing").value);
    }
    EXPECT_FALSE(net.ask(Method::extrema, Of::max, "nothing").value);
    EXPECT_EQ(net.ask(Method::extrema, Of::sum, "nothing").value, 0);
}

TEST(Aggregates, push_sum_finds_the_mean_and_says_how_wrong_it_may_be) {
    double squares = 0;
    double error = 0;
    constexpr int kTrials = 20;
    for (int trial = 0; trial < kTrials; ++trial) {
        Net net(100);
        net.random = Random(static_cast<std::uint64_t>(trial) + 1);
        net.faults.loss = 0.1;
        const auto mean = net.ask(Method::push_sum, Of::mean, "load");
        squares += std::pow(*mean.value / mean_load(100) - 1, 2);
        error += mean.error / kTrials;
    }
    const double deviation = std::sqrt(squares / kTrials);
    EXPECT_LT(2 * deviation, error);
    EXPECT_GT(deviation, error / 12) << "stated far too large";
    EXPECT_LT(error, 0.1);
}

TEST(Aggregates, extrema_count_sum_and_find_extremes) {
    for (const double loss : {0.0, 0.1}) {
        Net net(100);
        net.faults.loss = loss;
        const auto count = net.ask(Method::extrema, Of::count, "");
        EXPECT_NEAR(*count.value / 100, 1, 2 * count.error);
        EXPECT_NEAR(count.error, 0.15, 0.001);
        const auto sum = net.ask(Method::extrema, Of::sum, "load");
        EXPECT_NEAR(*sum.value / mean_load(100) / 100, 1, 2 * sum.error);
        EXPECT_EQ(net.ask(Method::extrema, Of::max, "load").value, 6);
        EXPECT_EQ(net.ask(Method::extrema, Of::min, "load").value, 0);
    }
}

// The view does not change, so only the instances show that amounts were destroyed.
TEST(Aggregates, are_refused_if_a_member_restarts_during_the_run) {
    Net net(12);
    const auto told = net.ask(Method::push_pull, Of::mean, "load", [&] { net.restart(5); });
    EXPECT_FALSE(told.value);
    ASSERT_TRUE(told.refusal);
    EXPECT_EQ(told.refusal->code, Refusal::Code::unavailable);
    EXPECT_NE(told.refusal->message.find("restarted"), std::string::npos);
}

TEST(Aggregates, are_refused_if_more_than_one_member_in_200_comes_or_goes) {
    for (const std::uint64_t members : {200U, 202U}) {
        Net net(members);
        const auto told = net.ask(Method::extrema, Of::max, "load",
                                  [&] { net.at(kSelf).peers.resize(members - 1); });
        EXPECT_EQ(told.refusal.has_value(), members == 200);
        EXPECT_EQ(told.value.has_value(), members == 202);
    }
}

TEST(Aggregates, of_any_method_are_refused_if_a_member_is_not_reached) {
    for (const auto& [method, of] : {std::pair(Method::push_pull, Of::mean),
                                     {Method::push_sum, Of::mean},
                                     {Method::extrema, Of::max}}) {
        Net net(12);
        net.at(6).is_up = false;
        EXPECT_TRUE(net.ask(method, of, "load").refusal);
    }
}

TEST(Aggregates, state_a_larger_error_after_a_worse_run) {
    Net net(100);
    const double calm = net.ask(Method::push_pull, Of::mean, "load").error;
    net.faults.loss = 0.2;
    const auto lossy = net.ask(Method::push_pull, Of::mean, "load");
    ASSERT_TRUE(lossy.value);
    EXPECT_GT(lossy.error, 10 * calm);
    EXPECT_NEAR(*lossy.value / mean_load(100), 1, lossy.error);
}

TEST(Averaging, a_reply_after_giving_up_still_moves_its_amount_once) {
    Averaging ours({{4}, {}});
    Averaging theirs({{8}, {}});
    const auto offer = ours.begin(MemberId(2)).value();
    ours.give_up();
    ASSERT_TRUE(ours.begin(MemberId(3)));
    const auto reply = theirs.handle(kSelf, offer).value();
    ours.handle(MemberId(2), reply);
    ours.handle(MemberId(2), reply);
    EXPECT_EQ(ours.now(), theirs.now());
    EXPECT_EQ(ours.open_with(), MemberId(3));
}

TEST(Aggregates, alone_estimate_at_once_what_they_have) {
    Net net(1);
    EXPECT_EQ(net.ask(Method::push_pull, Of::count, "").value, 1);
    EXPECT_EQ(net.ask(Method::push_pull, Of::mean, "load").value, 1);
    EXPECT_EQ(net.ask(Method::push_sum, Of::mean, "load").value, 1);
    EXPECT_EQ(net.ask(Method::extrema, Of::max, "load").value, 1);
}

TEST(Aggregates, are_forgotten_everywhere_some_rounds_later) {
    Net net(20);
    net.ask(Method::push_pull, Of::count, "");
    net.run_for(3s);
    for (std::uint64_t id = 1; id <= 20; ++id) {
        EXPECT_EQ(net.at(id).aggregates.run_count(), 0U);
        EXPECT_EQ(net.at(id).aggregates.deadline(), kNever);
    }
}

TEST(Aggregates, refuse_what_a_method_cannot_do) {
    Others others(kSelf, 10);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    const auto refused = [&](Method method, Of of, std::string key) {
        const auto run = aggregates.begin(Instant{}, method, of, std::move(key));
        return !run && run.error().code == Refusal::Code::invalid;
    };
    EXPECT_TRUE(refused(Method::push_sum, Of::count, ""));
    EXPECT_TRUE(refused(Method::push_sum, Of::sum, "load"));
    EXPECT_TRUE(refused(Method::push_pull, Of::max, "load"));
    EXPECT_TRUE(refused(Method::extrema, Of::mean, "load"));
    EXPECT_TRUE(refused(Method::push_pull, Of::mean, ""));
    EXPECT_EQ(aggregates.run_count(), 0U);
}

TEST(Aggregates, as_many_run_at_once_as_the_limit_says) {
    Others others(kSelf, 10);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    for (std::size_t count = 0; count < kAggregateRunsMax; ++count) {
        if (count + 1 == kAggregateRunsMax) {
            EXPECT_FALSE(aggregates.begin(Instant{}, Method::extrema, Of::count, ""))
                << "its check is a run too";
        }
        ASSERT_TRUE(aggregates.begin(Instant{}, Method::push_pull, Of::count, ""));
        drain(aggregates);
    }
    EXPECT_EQ(aggregates.begin(Instant{}, Method::push_pull, Of::count, "").error().code,
              Refusal::Code::over_limit);
    // Those of others are passed over, and they do not wait for us.
    Step step;
    step.starter = MemberId(2);
    step.run = 5;
    step.rounds = 40;
    step.sequence = 3;
    step.values = {0, 1};
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.run_count(), kAggregateRunsMax);
    const auto sends = only<Aggregates::Send>(drain(aggregates));
    ASSERT_EQ(sends.size(), 1U);
    EXPECT_EQ(sends[0].step.part, Step::Part::reply);
    EXPECT_EQ(sends[0].step.sequence, 3U);
    EXPECT_EQ(sends[0].step.values, (std::vector<double>{0, 0}));
}

TEST(Aggregates, that_have_spread_are_not_joined_any_more) {
    Others others(kSelf, 10);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    Step step;
    step.starter = MemberId(2);
    step.run = 5;
    step.rounds = static_cast<std::uint8_t>(Aggregates::rounds_for(Method::push_pull, 10));
    // The last 22 rounds are for mixing.
    step.round = static_cast<std::uint8_t>(step.rounds - 21);
    step.values = {0, 1};
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.run_count(), 0U);
    drain(aggregates);
    --step.round;
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.run_count(), 1U);
}

TEST(Aggregates, drop_steps_that_fit_no_run) {
    Others others(kSelf, 10);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    const auto run = aggregates.begin(Instant{}, Method::push_pull, Of::count, "");
    drain(aggregates);
    Step step;
    step.starter = kSelf;
    step.run = *run;
    step.rounds = static_cast<std::uint8_t>(Aggregates::rounds_for(Method::push_pull, 10));
    step.method = Method::push_sum;
    aggregates.handle(Instant{}, MemberId(2), step);
    step.method = Method::push_pull;
    step.values = {1, 2, 3};
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.counters().dropped, 2U);
    // We do not join a run of ours that we do not know (any more).
    step.run = *run + 1;
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.run_count(), 1U);
}

TEST(Aggregates, leave_out_numbers_that_are_too_large_to_add) {
    const auto ask = [](Method method, Of of) {
        return Net(10).ask(method, of, "huge").value.value_or(0);
    };
    EXPECT_NEAR(ask(Method::push_sum, Of::mean) / kAggregateNumberMax, 1, 0.01);
    EXPECT_NEAR(ask(Method::push_pull, Of::sum) / kAggregateNumberMax, 1, 0.01);
    EXPECT_NEAR(ask(Method::extrema, Of::sum) / kAggregateNumberMax, 1, 0.3);
    EXPECT_EQ(ask(Method::extrema, Of::min), -1e308);
}

TEST(Aggregates, drop_steps_whose_sum_could_be_infinite) {
    Others others(kSelf, 10);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    Step step;
    step.starter = MemberId(2);
    step.method = Method::push_sum;
    step.of = Of::mean;
    step.key = "load";
    step.rounds = static_cast<std::uint8_t>(Aggregates::rounds_for(Method::push_sum, 10));
    step.values = {1e154, 1, 1e308, 1};
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.counters().dropped, 1U);
    step.values = {1, 1, 1, 1};
    aggregates.handle(Instant{}, MemberId(2), step);
    EXPECT_EQ(aggregates.counters().dropped, 1U);
}

TEST(Aggregates, go_on_when_a_partner_does_not_reply) {
    Others others(kSelf, 2);
    Aggregates aggregates(kSelf, others, kRound, [](std::string_view) { return 1.0; }, 1);
    ASSERT_TRUE(aggregates.begin(Instant{}, Method::push_pull, Of::count, ""));
    std::vector<std::uint32_t> sequences;
    for (std::uint32_t round = 0; round < 2 * Aggregates::kOffersMax; ++round) {
        for (const auto& send : only<Aggregates::Send>(drain(aggregates))) {
            sequences.push_back(send.step.sequence);
        }
        aggregates.advance(aggregates.deadline());
    }
    ASSERT_EQ(sequences.size(), 2 * Aggregates::kOffersMax);
    EXPECT_EQ(sequences[Aggregates::kOffersMax - 1], 1U);
    EXPECT_EQ(sequences[Aggregates::kOffersMax], 2U);
    EXPECT_GE(aggregates.counters().given_up, 1U);
}

}  // namespace
}  // namespace grapevine::protocol::aggregates_test
