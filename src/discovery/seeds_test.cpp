#include "discovery/seeds.hpp"

#include <algorithm>
#include <gtest/gtest.h>

#include "base/limits.hpp"

namespace grapevine::discovery::seeds_test {
namespace {

using namespace std::chrono_literals;

Instant at(Duration since_start) {
    return Instant{} + since_start;
}

struct Drained {
    std::vector<std::string> lookups;
    std::vector<Endpoint> contacts;
};

Drained drain(Seeds& seeds) {
    Drained drained;
    while (auto action = seeds.poll()) {
        if (auto* resolve = std::get_if<Seeds::Resolve>(&*action)) {
            drained.lookups.push_back(resolve->name);
        } else {
            drained.contacts.push_back(std::get<Seeds::Contact>(*action).endpoint);
        }
    }
    return drained;
}

bool nobody(const Endpoint&) {
    return false;
}

const Endpoint kFirst = Endpoint::v4(10, 0, 0, 1, 9471);
const Endpoint kSecond = Endpoint::v4(10, 0, 0, 2, 9471);

TEST(Seeds, a_list_replaces_the_last_list_and_no_other_seed) {
    Seeds seeds({"10.0.0.1:9471"}, {}, nobody, 1);
    seeds.replace_listed(at(0s), {"10.0.0.1:9471", "10.0.0.3:9471", "10.0.0.4:9471"});
    seeds.add(at(0s), {"10.0.0.4:9471"});
    seeds.advance(at(0s));
    drain(seeds);
    seeds.replace_listed(at(1ms), {"10.0.0.2:9471"});
    EXPECT_EQ(seeds.names(),
              (std::vector<std::string>{"10.0.0.1:9471", "10.0.0.4:9471", "10.0.0.2:9471"}));
    seeds.advance(at(1ms));
    EXPECT_EQ(std::ranges::count(drain(seeds).contacts, kSecond), 1);
}

TEST(Seeds, alone_everybody_known_is_tried_at_once) {
    Seeds seeds({"10.0.0.1:9471"}, {kSecond}, nobody, 1);
    seeds.advance(at(0ms));
    EXPECT_EQ(drain(seeds).contacts, (std::vector{kFirst, kSecond}));
}

TEST(Seeds, an_obstacle_is_reported_until_it_has_not_repeated_for_a_while) {
    Seeds seeds({"10.0.0.1:9471"}, {}, nobody, 1);
    seeds.note(at(0s), kFirst, Obstacle::port_closed);
    seeds.note(at(0s), kSecond, Obstacle::prohibited);
    EXPECT_EQ(seeds.reports(at(Seeds::kObstacleLife))[0].finding,
              Seeds::Finding(Obstacle::port_closed));
    EXPECT_EQ(seeds.reports(at(Seeds::kObstacleLife + 1ms))[0].finding,
              Seeds::Finding(Seeds::Reaction::silent));
}

TEST(Seeds, with_company_an_added_seed_is_tried_often_until_it_answers) {
    Seeds seeds({"10.0.0.1:9471"}, {}, nobody, 1);
    seeds.company(at(0s), Seeds::Company::some);
    seeds.add(at(0s), {"10.0.0.2:9471"});
    drain(seeds);
    for (const Duration time : {0s, 1s, 2s}) {
        seeds.advance(at(time));
        EXPECT_EQ(drain(seeds).contacts, std::vector{kSecond});
    }
    seeds.note(at(2s), kSecond, Seeds::Reaction::answered);
    seeds.advance(at(4s));
    EXPECT_GT(seeds.deadline(), at(20s));
}

TEST(Seeds, pauses_double_up_to_the_longest) {
    Seeds seeds({"10.0.0.1:9471"}, {}, nobody, 1);
    Instant now{};
    Duration last{};
    for (int turn = 0; turn < 12; ++turn) {
        seeds.advance(now);
        EXPECT_EQ(drain(seeds).contacts.size(), 1U);
        last = seeds.deadline() - now;
        EXPECT_LE(last, Seeds::kRetryMax * 5 / 4);
        seeds.advance(seeds.deadline() - 1ns);
        EXPECT_TRUE(drain(seeds).contacts.empty()) << "not before the pause is over";
        now = seeds.deadline();
    }
    EXPECT_GE(last, Seeds::kRetryMax * 3 / 4);
}

TEST(Seeds, in_company_only_strangers_are_tried_and_rarely) {
    const auto is_first = [](const Endpoint& endpoint) { return endpoint == kFirst; };
    Seeds seeds({"10.0.0.1:9471", "10.0.0.2:9471"}, {}, is_first, 1);
    seeds.advance(at(0ms));
    drain(seeds);
    seeds.company(at(10ms), Seeds::Company::some);
    EXPECT_EQ(seeds.deadline(), at(10ms) + Seeds::kRejoinInterval);
    seeds.advance(seeds.deadline());
    EXPECT_EQ(drain(seeds).contacts, std::vector{kSecond});
}

TEST(Seeds, names_are_looked_up_and_tried_when_the_answer_comes) {
    Seeds seeds({"seed.example.org:9471"}, {}, nobody, 1);
    seeds.advance(at(0ms));
    EXPECT_EQ(drain(seeds).lookups, std::vector<std::string>{"seed.example.org:9471"});
    seeds.resolved(at(5ms), "seed.example.org:9471", {kFirst});
    seeds.advance(at(5ms));
    EXPECT_EQ(drain(seeds).contacts, std::vector{kFirst});
}

TEST(Seeds, a_name_is_looked_up_again_and_its_new_address_tried) {
    Seeds seeds({"seed.example.org:9471"}, {}, nobody, 1);
    seeds.advance(at(0ms));
    drain(seeds);
    seeds.resolved(at(1ms), "seed.example.org:9471", {kFirst});
    int lookups = 0;
    for (Instant now = at(1ms); now < at(3min); now = seeds.deadline()) {
        seeds.advance(now);
        lookups += static_cast<int>(drain(seeds).lookups.size());
    }
    EXPECT_GE(lookups, 2);
    EXPECT_LE(lookups, 3);
    seeds.resolved(at(4min), "seed.example.org:9471", {kSecond});
    seeds.advance(at(4min));
    EXPECT_EQ(drain(seeds).contacts, std::vector{kSecond});
}

/// The lookups in the first minute of a member at kFirst, whose seed has these addresses.
int lookups_of(const std::vector<Endpoint>& addresses, Seeds::Company company) {
    Seeds seeds({"pods:9471"}, {}, nobody, 1, [](const Endpoint& each) { return each == kFirst; });
    seeds.company(at(0ms), company);
    int lookups = 0;
    for (Instant now = at(0ms); now < at(1min); now = std::max(now, seeds.deadline())) {
        seeds.advance(now);
        for (const std::string& name : drain(seeds).lookups) {
            ++lookups;
            seeds.resolved(now, name, addresses);
        }
    }
    return lookups;
}

TEST(Seeds, a_member_that_is_alone_looks_the_name_of_a_group_up_again_soon) {
    for (const auto& addresses : {std::vector{kFirst}, std::vector{kFirst, kSecond}}) {
        EXPECT_GE(lookups_of(addresses, Seeds::Company::none), 5);
        EXPECT_LE(lookups_of(addresses, Seeds::Company::none), 15);
        EXPECT_EQ(lookups_of(addresses, Seeds::Company::some), 1);
    }
}

TEST(Seeds, a_name_that_is_gone_keeps_its_last_address) {
    Seeds seeds({"seed.example.org:9471"}, {}, nobody, 1);
    seeds.advance(at(0ms));
    drain(seeds);
    seeds.resolved(at(1ms), "seed.example.org:9471", {kFirst});
    seeds.resolved(at(2ms), "seed.example.org:9471", {});
    seeds.advance(at(2ms));
    EXPECT_EQ(drain(seeds).contacts, std::vector{kFirst});
}

TEST(Seeds, seeds_added_later_are_tried_at_once_and_their_number_is_limited) {
    Seeds seeds({}, {}, nobody, 1);
    EXPECT_EQ(seeds.deadline(), kNever);
    seeds.add(at(1s), {"10.0.0.1:9471"});
    EXPECT_EQ(drain(seeds).contacts, std::vector{kFirst});
    for (std::size_t index = 0; index <= kSeedsMax; ++index) {
        seeds.add(at(2s),
                  {"10.0.1." + std::to_string(index % 250) + ":" + std::to_string(index + 1)});
    }
    EXPECT_EQ(seeds.names().size(), kSeedsMax);
}

}  // namespace
}  // namespace grapevine::discovery::seeds_test
