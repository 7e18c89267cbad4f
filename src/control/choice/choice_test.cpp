#include "control/choice/choice.hpp"

#include <deque>
#include <gtest/gtest.h>

#include "base/random.hpp"

namespace grapevine::control::choice_test {
namespace {

/// This host is in zone f. Instance "f1" is on a host of that name in zone f; "l" is nearer than
/// "a".
struct ChoiceTest : ::testing::Test {
    Outlook outlook{.zone_label = "dc", .own_zone = "f", .zones = {"l", "a"}};
    std::deque<ServiceRow> rows;

    void add(const std::vector<std::string>& ids, ServiceStatus status = ServiceStatus::passing) {
        for (const std::string& id : ids) {
            ServiceInstance& instance = rows.emplace_back().instance;
            instance.id = instance.host_id = id;
            instance.labels = {{"dc", id.substr(0, 1)}};
            instance.tags = {id.substr(1)};
            instance.status = status;
            instance.is_available = is_available(status);
            instance.host_status = MemberStatus::alive;
        }
    }
    void doubt(const std::string& id) {
        outlook.evidence[{kNobody, id}] = {.daemon = Evidence::Daemon::in_doubt};
    }
    [[nodiscard]] Choice choice(std::string_view policy) const {
        std::vector<const ServiceRow*> all;
        all.reserve(rows.size());
        for (const ServiceRow& row : rows) all.push_back(&row);
        return {outlook, Policy::parse(policy, "").value(), all};
    }
    [[nodiscard]] std::string used(std::string_view policy) const {
        std::string ids;
        for (const ServiceRow* row : choice(policy).used())
            ids += (ids.empty() ? "" : " ") + row->instance.id;
        return ids;
    }
};

TEST_F(ChoiceTest, each_policy_has_its_first_tier) {
    add({"a1", "f1", "f2", "l2"});
    EXPECT_EQ(used("all"), "a1 f1 f2 l2");
    EXPECT_EQ(used("near"), "f1 f2");
    EXPECT_EQ(used("local"), "f1 f2");
    EXPECT_EQ(used("zone:x, zone:a, zone:f"), "a1");
    EXPECT_EQ(used("tag:2,tag:1"), "f2 l2");
    EXPECT_EQ(choice("near").failover(), "");
}

TEST_F(ChoiceTest, without_zones_near_and_local_are_all) {
    add({"a1", "f1"});
    outlook.zone_label.clear();
    EXPECT_EQ(used("near") + used("local"), "a1 f1a1 f1");
}

TEST_F(ChoiceTest, a_zone_without_instances_uses_the_nearest_and_that_is_no_failover) {
    add({"x1", "a1", "l1"});
    EXPECT_EQ(used("near"), "l1");
    EXPECT_EQ(choice("near").failover(), "");
    EXPECT_EQ(used("local"), "");
}

TEST_F(ChoiceTest, the_next_zone_is_added_below_half_and_for_a_single_survivor) {
    add({"f1", "f2", "a1", "a2", "l1", "l2"});
    add({"f3", "f4"}, ServiceStatus::critical);
    EXPECT_EQ(used("near"), "f1 f2");
    add({"f5"}, ServiceStatus::flapping);
    EXPECT_EQ(used("near"), "f1 f2 l1 l2");
    EXPECT_EQ(choice("near").failover(),
              "zone f has 2 of 5 instances that work, so requests go to zone l");
    rows.clear();
    add({"f1", "l1"});
    add({"f2"}, ServiceStatus::critical);
    EXPECT_EQ(used("near"), "f1 l1");
}

TEST_F(ChoiceTest, one_instance_abroad_does_not_get_the_load_of_a_whole_zone) {
    add({"f1", "f2", "f3"}, ServiceStatus::critical);
    add({"l1", "a1"});
    EXPECT_EQ(used("near"), "l1 a1");
}

TEST_F(ChoiceTest, what_is_drained_starts_or_is_retired_is_not_missed) {
    add({"f1", "l1"});
    add({"f2"}, ServiceStatus::maintenance);
    add({"f3"}, ServiceStatus::starting);
    add({"f4"}, ServiceStatus::critical);
    outlook.retired = {{kNobody, "f4"}};
    EXPECT_EQ(used("near"), "f1");
}

TEST_F(ChoiceTest, what_is_in_doubt_is_used_only_if_there_is_nothing_else) {
    add({"f1", "l1"});
    doubt("f1");
    EXPECT_EQ(used("all") + used("near"), "l1l1");
    EXPECT_EQ(choice("all").reason(0), "its host does not answer this host");
    EXPECT_EQ(used("local"), "f1");
    doubt("l1");
    EXPECT_EQ(used("all"), "f1 l1");
    EXPECT_EQ(used("near"), "f1");
}

TEST_F(ChoiceTest, a_primary_that_recovers_is_used_only_after_its_calm_or_if_the_standby_is_gone) {
    add({"f1", "l2"});
    outlook.recovering = {{kNobody, "f1"}};
    EXPECT_EQ(used("tag:1,tag:2"), "l2");
    EXPECT_EQ(used("all"), "f1 l2");
    doubt("l2");
    EXPECT_EQ(used("tag:1,tag:2"), "f1");
}

TEST_F(ChoiceTest, an_external_instance_is_in_the_zones_of_its_checkers) {
    add({"a1", "l1"});
    rows.front().instance.is_external = true;
    outlook.external_zones = {{{kNobody, "a1"}, {"a", "f"}}};
    EXPECT_EQ(used("near"), "a1");
}

TEST_F(ChoiceTest, no_doubt_and_no_recovery_empties_a_list) {
    Random random(1);
    for (int round = 0; round < 2000; ++round) {
        rows.clear();
        outlook.evidence.clear();
        outlook.recovering.clear();
        for (const std::string id : {"f1", "f2", "l1", "l2", "a1", "x1"}) {
            add({id}, static_cast<ServiceStatus>(random.below(6)));
            if (random.chance(0.5) && rows.back().instance.is_available) doubt(id);
            if (random.chance(0.5)) outlook.recovering.emplace(kNobody, id);
        }
        const bool has_any =
            std::ranges::any_of(rows, [](const auto& row) { return row.instance.is_available; });
        for (const char* policy : {"all", "near", "tag:2,*"})
            ASSERT_EQ(used(policy).empty(), !has_any) << round << policy;
    }
}

TEST_F(ChoiceTest, the_short_way_for_ordinary_rows_changes_no_pick) {
    Random random(1);
    for (int round = 0; round < 500; ++round) {
        rows.clear();
        outlook.evidence.clear();
        outlook.recovering.clear();
        for (const std::string id : {"f1", "f2", "l1", "l2", "a1", "x1"}) {
            add({id}, random.chance(0.7) ? ServiceStatus::passing : ServiceStatus::critical);
            rows.back().host_id = MemberId(random.below(4));
            if (random.chance(0.2))
                outlook.evidence[rows.back().key()] = {.daemon = Evidence::Daemon::in_doubt};
            if (random.chance(0.2)) outlook.recovering.insert(rows.back().key());
        }
        const auto plain = std::tuple(used("all"), used("near"), used("tag:2,*"));
        for (ServiceRow& row : rows) row.is_ordinary = row.instance.is_available;
        ASSERT_EQ(std::tuple(used("all"), used("near"), used("tag:2,*")), plain) << round;
    }
}

TEST(Policy, a_text_is_read_or_refused_with_its_forms) {
    EXPECT_EQ(to_string(Policy::parse(" zone: eu-1 ,tag:a:b,*", "").value()),
              "zone:eu-1,tag:a:b,*");
    for (const char* text : {"nearest", "fra,ams", "zone:", "zone:a,", "*x", "near,all"})
        EXPECT_TRUE(Policy::parse(text, "policy").error().cure.contains("zone:fra,zone:ams"))
            << text;
    EXPECT_TRUE(Policy::parse("tag:" + std::string(kPolicyBytesMax - 4, 'x'), ""));
    EXPECT_FALSE(Policy::parse("tag:" + std::string(kPolicyBytesMax - 3, 'x'), ""));
}

}  // namespace
}  // namespace grapevine::control::choice_test
