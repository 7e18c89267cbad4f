#include "status/history.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "control/limits.hpp"
#include "status/chronicle.hpp"

namespace grapevine::status::history_test {
namespace {

using control::InstanceState;
using Texts = std::vector<std::string>;

/// The history of a daemon that watches host "a" with the instance "web".
struct HistoryTest : ::testing::Test {
    std::map<std::string, Bytes> disk;
    std::int64_t now_ms = 1'800'000'000'000;
    HostView host{
        .id = MemberId(1), .name = "a", .instances = {{"web", "web", 0, InstanceState::passing}}};
    std::unique_ptr<History> history;
    std::unique_ptr<Chronicle> chronicle;

    HistoryTest() { start(); }
    void start() {
        std::vector<storage::Entry> stored;
        stored.reserve(disk.size());
        for (const auto& [key, value] : disk) stored.push_back({key, value});
        chronicle.reset();
        history = std::make_unique<History>("demo", stored);
        chronicle = std::make_unique<Chronicle>(*history);
        chronicle->compare(now_ms, host, Chronicle::Look::first);
    }
    void save(bool is_written = true) {
        for (const storage::Write& write : history->save(now_ms, false).writes) {
            if (is_written) disk.erase(write.key);
            if (is_written && write.value) disk[write.key] = *write.value;
        }
        history->saved(is_written);
    }
    void look() { chronicle->compare(now_ms += 1000, host, Chronicle::Look::later); }
    void set(InstanceState state) {
        const bool has_note = state != InstanceState::passing && state != InstanceState::starting &&
                              state != InstanceState::stopping;
        host.instances = {{"web", "web", 0, state, has_note ? "why" : "", now_ms + 1000, has_note}};
        look();
    }
    [[nodiscard]] std::vector<control::HistoryEntry> entries() const {
        return history->read(now_ms, {}).entries;
    }
    /// Oldest first.
    [[nodiscard]] Texts texts(const control::HistoryQuestion& question = {}) const {
        Texts all;
        for (const auto& entry : history->read(now_ms, question).entries)
            all.insert(all.begin(), entry.text);
        return all;
    }
};

/// Each host has "everywhere", and nine services of 20 instances.
struct FleetHistoryTest : HistoryTest {
    std::vector<HostView> fleet;

    void add_hosts(std::uint64_t count) {
        for (std::uint64_t number = 0; number < count; ++number) {
            HostView& added = fleet.emplace_back(
                HostView{.id = MemberId(number + 2), .name = fmt::format("host-{}", number)});
            for (std::uint64_t app = 0; app < 10; ++app) {
                const std::string name =
                    app == 9 ? "everywhere" : fmt::format("app-{:03}", (number % 50 * 9) + app);
                added.instances.push_back({name, name, 0, InstanceState::passing});
            }
        }
        look_at_all(Chronicle::Look::later);
    }
    void look_at_all(Chronicle::Look how) {
        for (const HostView& each : fleet) chronicle->compare(now_ms, each, how);
        now_ms += Chronicle::kCatchUpMs;
    }
    void set_third(service::Presence presence, InstanceState state) {
        now_ms += Chronicle::kCalmMs;
        for (std::size_t at = 0; at < fleet.size(); at += 3) {
            fleet[at].presence = presence;
            fleet[at].since_ms = now_ms;
            for (InstanceView& instance : fleet[at].instances) {
                instance.state = state;
                instance.since_ms = now_ms;
            }
        }
        look_at_all(Chronicle::Look::later);
        look_at_all(Chronicle::Look::later);
    }
    [[nodiscard]] std::uint64_t changes(control::HistoryEvent event) const {
        std::uint64_t sum = 0;
        for (const auto& entry : entries()) sum += entry.event == event ? entry.count : 0;
        return sum;
    }
};

TEST_F(FleetHistoryTest, the_start_of_a_thousand_hosts_and_five_outages_of_a_third_fit) {
    add_hosts(1000);
    for (int outage = 0; outage < 5; ++outage) {
        set_third(service::Presence::dead, InstanceState::lost);
        set_third(service::Presence::alive, InstanceState::passing);
    }
    EXPECT_EQ(changes(control::HistoryEvent::joined), 1000U) << "the oldest entries";
    EXPECT_EQ(changes(control::HistoryEvent::lost), 5U * 3340);
    EXPECT_LT(history->bytes(), kHistoryBytesMax * 2 / 3);
    EXPECT_EQ(texts({.name = "host-999", .kinds = {"member"}}).size(), 11U);
}

TEST_F(FleetHistoryTest, repetitions_have_entries_of_their_own_until_the_allowance_is_used) {
    const auto add = [&](std::int64_t number) {
        host.id = MemberId(static_cast<std::uint64_t>(number) + 2);
        chronicle->compare(now_ms, host, Chronicle::Look::later);
    };
    for (std::int64_t number = 0; number <= Repetitions::kAllowance; ++number) add(number);
    EXPECT_EQ(std::ssize(texts({.name = "web"})), Repetitions::kAllowance + 1);
    add(Repetitions::kAllowance + 1);
    EXPECT_EQ(std::ssize(texts({.name = "web"})), Repetitions::kAllowance + 1);
    EXPECT_EQ(texts({.name = "web"}).back(),
              "the same on several hosts; the last one: web on a is available");
}

TEST_F(FleetHistoryTest, a_restart_does_not_record_again_what_was_only_counted) {
    add_hosts(200);
    using State = std::pair<service::Presence, InstanceState>;
    for (const auto& [presence, state] :
         {State(service::Presence::dead, InstanceState::lost),
          State(service::Presence::alive, InstanceState::passing)}) {
        set_third(presence, state);
        const auto before = entries();
        save();
        start();
        look_at_all(Chronicle::Look::first);
        look_at_all(Chronicle::Look::later);
        EXPECT_TRUE(entries() == before);
    }
}

TEST_F(HistoryTest, what_works_at_the_start_and_states_that_pass_are_not_recorded) {
    set(InstanceState::starting);
    set(InstanceState::passing);
    set(InstanceState::stopping);
    EXPECT_EQ(texts(), Texts());
    host.instances.clear();
    look();
    EXPECT_EQ(texts(), Texts{"web on a was deregistered"});
}

TEST_F(HistoryTest, a_restart_repeats_nothing_and_finds_what_has_changed_meanwhile) {
    set(InstanceState::crashed);
    host.bulletin.conditions = {{control::ConditionKind::disk_failing, {}, "full", "", now_ms + 1}};
    look();
    save();
    const auto before = entries();
    start();
    EXPECT_EQ(entries(), before);
    host.instances.at(0) = {"web", "web", 0, InstanceState::passing};
    host.bulletin.conditions.clear();
    start();
    EXPECT_EQ(texts(), (Texts{"web on a crashed", "disk_failing on a", "web on a is available",
                              "disk_failing on a is over"}));
}

TEST_F(HistoryTest, an_outage_of_a_host_does_not_repeat_the_failure_of_its_instance) {
    set(InstanceState::failing);
    const InstanceView failing = host.instances.at(0);
    host.presence = service::Presence::dead;
    host.since_ms = now_ms + 1000;
    set(InstanceState::lost);
    host.presence = service::Presence::alive;
    host.instances = {failing};
    now_ms += Chronicle::kCatchUpMs;
    look();
    EXPECT_EQ(texts(), (Texts{"web on a fails its checks", "a died", "a returned"}));
}

TEST_F(HistoryTest,
       what_crashed_behind_a_partition_has_its_own_time_and_was_not_available_between) {
    host.presence = service::Presence::dead;
    host.since_ms = now_ms + 1000;
    set(InstanceState::lost);
    const std::int64_t crashed_ms = now_ms + 1;
    host.presence = service::Presence::alive;
    set(InstanceState::passing);
    host.instances.at(0) = {"web", "web", 0, InstanceState::crashed, "why", crashed_ms, true};
    now_ms += Chronicle::kCatchUpMs;
    look();
    EXPECT_EQ(texts(), (Texts{"a died", "web on a is lost", "web on a crashed", "a returned"}));
}

TEST_F(HistoryTest, a_comparison_of_some_instances_does_not_miss_the_others) {
    const auto look_at = [&](const std::string& id) {
        chronicle->compare(now_ms += 1000, host, Chronicle::Look::later, std::set{id});
    };
    host.instances = {{"db", "db", 0, InstanceState::passing}};
    look_at("db");
    host.instances.clear();
    look_at("db");
    EXPECT_EQ(texts(), (Texts{"db on a is available", "db on a was deregistered"}));
}

TEST_F(HistoryTest, a_failover_ends_with_its_daemon) {
    chronicle->add(now_ms, host, service::Selector::Shift{"web", true, "why"});
    save();
    start();
    for (int count = 0; count < 2; ++count) chronicle->end_failovers(++now_ms, host);
    EXPECT_EQ(texts(), (Texts{"a failed over for web", "a ended its failover for web"}));
}

TEST_F(HistoryTest, a_drain_is_recorded_apart_from_the_health_of_its_instance) {
    set(InstanceState::drained);
    set(InstanceState::passing);
    EXPECT_EQ(texts({.kinds = {"drain"}}),
              (Texts{"web on a was drained", "web on a was restored"}));
    EXPECT_EQ(texts({.kinds = {"instance"}}), Texts());
}

TEST_F(HistoryTest, flapping_is_folded_into_one_entry_an_hour_until_it_is_calm) {
    constexpr std::uint64_t kChanges = 5000;
    for (std::uint64_t change = 0; change < kChanges; ++change)
        set(change % 2 == 0 ? InstanceState::failing : InstanceState::passing);
    const auto folded = entries();
    ASSERT_EQ(folded.size(), Chronicle::kStreakMax + 2);
    EXPECT_EQ(folded.at(0).count + folded.at(1).count, kChanges - Chronicle::kStreakMax);
    EXPECT_EQ(folded.at(0).last_at_ms, now_ms);
    EXPECT_EQ(folded.at(0).reason, "why");
    now_ms += Chronicle::kCalmMs;
    set(InstanceState::crashed);
    EXPECT_EQ(entries().at(0).count, 1U);
}

TEST_F(HistoryTest, an_announcement_that_comes_again_after_a_restart_is_recorded_once) {
    const Chronicle::Reconfiguration announced{"nginx", "wrote a\nfile", "b is dead", now_ms};
    chronicle->add(now_ms, host, announced);
    save();
    start();
    chronicle->add(now_ms, host, announced);
    EXPECT_EQ(texts(), Texts{"a reconfigured nginx: wrote a file"});
}

TEST_F(HistoryTest, a_question_selects_by_time_name_and_number_and_always_gets_absences) {
    chronicle->add_absence(host, control::HistoryEvent::stopped, now_ms - 9000, now_ms);
    set(InstanceState::failing);
    set(InstanceState::passing);
    EXPECT_EQ(texts({.name = "db"}), Texts{"this daemon was away"});
    EXPECT_EQ(texts({.since_ms = now_ms, .name = "web"}), Texts{"web on a is available"});
    EXPECT_EQ(texts({.until_ms = now_ms - 1, .name = "a"}).size(), 2U);
    EXPECT_TRUE(history->read(now_ms, {.limit = 2}).is_cut);
    EXPECT_FALSE(history->read(now_ms, {.limit = 3}).is_cut);
}

TEST_F(HistoryTest, entries_end_after_seven_days) {
    set(InstanceState::failing);
    save();
    now_ms += History::kAgeMax.count();
    EXPECT_EQ(entries().size(), 1U);
    history->expire(++now_ms);
    save();
    EXPECT_EQ(entries().size(), 0U);
    EXPECT_EQ(disk.size(), 1U);
}

TEST_F(HistoryTest, beyond_the_limit_the_oldest_go_and_the_answer_says_since_when_it_is_complete) {
    save();
    const std::int64_t began_ms = now_ms;
    HistoryRecord record{host.id, "", {.text = std::string(kHistoryBytesMax / 10, 'x')}};
    for (int count = 0; count < 10; ++count) {
        record.entry.at_ms = record.entry.last_at_ms = ++now_ms;
        history->add(record);
        save();
    }
    start();
    EXPECT_EQ(entries().size(), 9U);
    EXPECT_EQ(history->read(now_ms, {}).complete_since_ms, began_ms + 1);
}

/// One failure of "web" on host 1, and then twice as many other entries as there is room for.
struct CrowdedHistory : HistoryTest {
    using Names = std::set<std::string>;
    static constexpr std::uint64_t kEntries = 2000;

    void flood(const std::function<std::pair<std::uint64_t, std::string>(std::uint64_t)>& source) {
        set(InstanceState::failing);
        for (std::uint64_t index = 0; index < kEntries; ++index) {
            const auto [member, service] = source(index);
            history->add({MemberId(member),
                          "",
                          {.at_ms = ++now_ms,
                           .service = service,
                           .text = std::string(2 * kHistoryBytesMax / kEntries, 'x'),
                           .last_at_ms = now_ms}});
            ASSERT_LE(history->bytes(), kHistoryBytesMax);
            if (index % 100 == 0) save(/*is_written=*/index % 300 == 0);
        }
        save();
        EXPECT_EQ(disk.size(), history->size() + 1);
    }
    [[nodiscard]] bool has_failure() const {
        return !texts({.name = "a", .kinds = {"instance"}}).empty();
    }
};

TEST_F(CrowdedHistory, a_loop_loses_its_own_entries_and_is_named_until_it_ends) {
    flood([](std::uint64_t) { return std::pair(1U, "job"); });
    EXPECT_TRUE(has_failure());
    EXPECT_EQ(history->crowding(now_ms, MemberId(2)), Names());
    now_ms += History::kBusyTime.count();
    EXPECT_EQ(history->crowding(now_ms - 1000, host.id), Names{"job"});
    EXPECT_EQ(history->crowding(now_ms, host.id), Names());
}

TEST_F(CrowdedHistory, a_loop_spares_its_own_service_on_other_hosts) {
    flood([](std::uint64_t) { return std::pair(2U, "web"); });
    EXPECT_TRUE(has_failure());
}

TEST_F(CrowdedHistory, a_loop_with_new_names_costs_only_its_host) {
    flood([](std::uint64_t index) { return std::pair(2U, std::to_string(index)); });
    EXPECT_TRUE(has_failure());
    EXPECT_EQ(history->crowding(now_ms, MemberId(2)), Names{""});
}

TEST_F(CrowdedHistory, a_loop_on_all_hosts_costs_only_its_service) {
    flood([](std::uint64_t index) { return std::pair(1 + index % 64, "job"); });
    EXPECT_TRUE(has_failure());
    EXPECT_EQ(history->crowding(now_ms, host.id), Names{"job"});
}

TEST_F(CrowdedHistory, several_loops_are_all_named) {
    flood([](std::uint64_t index) { return std::pair(1U, std::to_string(index % 3)); });
    EXPECT_TRUE(has_failure());
    EXPECT_EQ(history->crowding(now_ms, host.id), (Names{"0", "1", "2"}));
}

TEST_F(CrowdedHistory, without_a_noisy_source_the_oldest_go_and_nothing_is_named) {
    flood([](std::uint64_t index) { return std::pair(1 + index % 64, std::to_string(index)); });
    EXPECT_FALSE(has_failure());
    EXPECT_EQ(history->crowding(now_ms, host.id), Names());
}

TEST_F(HistoryTest, more_deregistered_instances_than_are_kept_are_each_recorded_once) {
    for (std::ptrdiff_t index = 0; index <= Chronicle::kRemovedKept; ++index) {
        host.instances.at(0).id = std::to_string(index);
        look();
    }
    look();
    EXPECT_EQ(std::ssize(*history), 2 * (Chronicle::kRemovedKept + 1));
}

TEST_F(HistoryTest, a_write_that_failed_is_repeated_and_a_damaged_entry_costs_only_itself) {
    set(InstanceState::failing);
    save(/*is_written=*/false);
    set(InstanceState::passing);
    save();
    start();
    EXPECT_EQ(entries().size(), 2U);
    disk.begin()->second.back() ^= 1U;
    start();
    EXPECT_EQ(history->damaged(), 1U);
    EXPECT_EQ(texts(), Texts{"web on a is available"});
}

TEST(ServedServices, outlive_a_failed_write_and_a_restart_up_to_their_limit) {
    History history("prod", {});
    const std::vector<std::string> names(kVanishedServicesMax + 1, "web");
    EXPECT_TRUE(history.set_served(names));
    EXPECT_FALSE(history.set_served(names));
    (void)history.save(1, false);
    history.saved(false);
    std::vector<storage::Entry> rows;
    for (const storage::Write& write : history.save(2, false).writes)
        rows.push_back({write.key, write.value.value()});
    EXPECT_EQ(History("prod", rows).served().size(), kVanishedServicesMax);
}

TEST_F(HistoryTest, the_losses_of_a_host_do_not_push_its_death_out_of_a_page) {
    for (int count = 0; count < 20; ++count)
        host.instances.push_back({"x" + std::to_string(10 + count), "x", 0, InstanceState::lost});
    host.presence = service::Presence::dead;
    look();
    const control::HistoryView page = history->read(now_ms, {.limit = 10});
    EXPECT_TRUE(page.is_cut);
    ASSERT_EQ(page.entries.size(), 10U);
    EXPECT_EQ(page.entries.back().text, "a died");
}

TEST_F(HistoryTest, the_alerts_outlast_the_daemon) {
    EXPECT_FALSE(history->alerts());
    const std::vector<StoredAlert> alerts{{control::AlertKind::service_short, "web", 5, true}};
    EXPECT_TRUE(history->set_served({}, alerts));
    save();
    start();
    EXPECT_EQ(history->alerts(), alerts);
}

}  // namespace
}  // namespace grapevine::status::history_test
