#include "control/owners.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <map>

namespace grapevine::control::owners_test {
namespace {

MemberView member(int number, Labels labels = {}) {
    MemberView view;
    view.id = MemberId(static_cast<std::uint64_t>(number));
    view.name = fmt::format("m{}", number);
    view.labels = std::move(labels);
    return view;
}

std::vector<MemberView> group(int count) {
    std::vector<MemberView> members;
    for (int number = 1; number <= count; ++number) members.push_back(member(number));
    return members;
}

std::string owner_of(int key, const std::vector<MemberView>& members) {
    return owners_of({fmt::format("key {}", key)}, members).owners.at(0).name;
}

std::map<std::string, int> shares(int keys, const std::vector<MemberView>& members) {
    std::map<std::string, int> shares;
    for (int key = 0; key < keys; ++key) ++shares[owner_of(key, members)];
    return shares;
}

TEST(Owners, a_member_that_goes_moves_its_share_only) {
    const auto before = group(10);
    auto after = before;
    after.erase(after.begin() + 3);
    int moved = 0;
    for (int key = 0; key < 1000; ++key) {
        const std::string was = owner_of(key, before);
        if (was == owner_of(key, after)) continue;
        EXPECT_EQ(was, "m4");
        ++moved;
    }
    EXPECT_NEAR(moved, 100, 40);
}

TEST(Owners, a_weight_gives_as_many_times_more_keys) {
    auto members = group(4);
    members[0].labels = {{"weight", "3"}};
    members[1].labels = {{"weight", "0"}};
    auto counts = shares(5000, members);
    EXPECT_NEAR(counts["m1"], 3000, 150);
    EXPECT_EQ(counts["m2"], 0);
    EXPECT_NEAR(counts["m3"], 1000, 150);
}

TEST(Owners, large_weights_keep_their_ratio) {
    const std::vector members{member(1, {{"weight", "900"}}), member(2, {{"weight", "100"}})};
    EXPECT_NEAR(shares(2000, members)["m1"], 1800, 70);
}

// Computed apart, by the formula of clients/conformance/README.md.
TEST(Owners, of_weights_up_to_100_never_change) {
    const std::vector members{member(1, {{"weight", "100"}}), member(2, {{"weight", "99"}}),
                              member(3, {{"weight", "37"}}), member(4)};
    std::string owners;
    for (int key = 0; key < 40; ++key) owners += owner_of(key, members).back();
    EXPECT_EQ(owners, "2113212112332121212411112222221111121121");
}

TEST(Owners, a_weight_that_is_no_number_counts_as_one) {
    const auto fingerprint = [](const char* weight) {
        return owners_of({"k"}, {member(1, {{"weight", weight}})}).fingerprint;
    };
    EXPECT_EQ(fingerprint("many"), fingerprint("1"));
    EXPECT_NE(fingerprint("2"), fingerprint("1"));
}

TEST(Owners, the_sum_of_the_weights_has_a_limit) {
    const auto with = [](const std::string& weight) {
        return checked_owners_of({"k"}, std::vector{member(1), member(2, {{"weight", weight}})});
    };
    EXPECT_TRUE(with(std::to_string(kOwnerWeightSumMax - 1)));
    const auto refused = with(std::to_string(kOwnerWeightSumMax));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().message,
              "the weights add up to more than 2000000; 'm2' has the largest");
    EXPECT_FALSE(with("99999999999999999999999"));
}

TEST(Owners, a_spread_over_a_label_that_nobody_has_is_refused) {
    std::vector members{member(1), member(2, {{"rack", "a"}})};
    members[1].status = MemberStatus::dead;
    EXPECT_TRUE(checked_owners_of({"k", 2, "rack"}, members)) << "a dead member has it";
    const auto refused = checked_owners_of({"k", 2, "rakc"}, members);
    ASSERT_FALSE(refused);
    EXPECT_EQ(describe(refused.error()),
              "spread: no member has the label 'rakc'; did you mean rack?");

    std::vector<ServiceInstance> instances(1);
    instances[0].labels = {{"rack", "a"}};
    EXPECT_TRUE(checked_owners_of({"k", 2, "rack"}, instances));
    EXPECT_TRUE(checked_owners_of({"k", 2, "weight"}, instances));
    EXPECT_FALSE(checked_owners_of({"k", 2, "rakc"}, instances));
}

TEST(Owners, suggested_labels_have_a_limit_and_valid_ones_have_none) {
    std::vector<MemberView> members;
    for (std::size_t index = 0; index < kSpreadHintsMax; ++index) {
        members.push_back(member(1, {{fmt::format("l{}", index), "a"}}));
    }
    members.push_back(member(2, {{"rack", "a"}}));
    EXPECT_TRUE(checked_owners_of({"k", 2, "rack"}, members));
    EXPECT_FALSE(checked_owners_of({"k", 2, "rakc"}, members).error().cure.contains("rack"));
}

TEST(Owners, they_are_spread_over_zones_as_long_as_there_are_some) {
    std::vector<MemberView> members;
    for (int number = 1; number <= 9; ++number) {
        members.push_back(member(number, {{"dc", number == 9 ? "b" : "a"}}));
    }
    const auto view = owners_of({"k", 3, "dc"}, members);
    ASSERT_EQ(view.owners.size(), 3U);
    EXPECT_NE(view.owners[0].zone, view.owners[1].zone);
    EXPECT_EQ(view.owners[2].zone, "a");
    EXPECT_EQ(owners_of({"k", 20}, members).owners.size(), 9U);
}

TEST(Owners, equal_members_in_any_order_give_equal_answers) {
    auto members = group(20);
    members[5].status = MemberStatus::dead;
    members[6].status = MemberStatus::suspect;
    const auto one = owners_of({"k", 3}, members);
    std::ranges::reverse(members);
    members.erase(members.begin() + 14);  // The dead one.
    const auto other = owners_of({"k", 3}, members);
    EXPECT_EQ(one.fingerprint, other.fingerprint);
    for (std::size_t at = 0; at < 3; ++at) EXPECT_EQ(one.owners[at].id, other.owners[at].id);
}

}  // namespace
}  // namespace grapevine::control::owners_test
