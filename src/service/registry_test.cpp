#include "service/registry.hpp"

#include <array>
#include <deque>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <utility>

#include "base/overloaded.hpp"
#include "control/reported_conditions.hpp"
#include "crypto/signed_bytes.hpp"

namespace grapevine::service::registry_test {
namespace {

using Texts = std::vector<std::string>;

crypto::Identity identity_of(std::uint8_t number) {
    return crypto::Identity::from_seed(std::array<std::uint8_t, 32>{number});
}

control::MemberView member_of(const crypto::Identity& identity) {
    return {.id = identity.member(),
            .name = "member",
            .addresses = {Endpoint::v4(10, 0, 0, 1, 9471)},
            .labels = {}};
}

/// One daemon. Its disk answers when it is told to, and the map outlives it as on other members.
struct RegistryTest : ::testing::Test {
    crypto::Identity self = identity_of(1);
    Moment moment{{}, {1'000'000'000}};
    ServiceStore store{"demo", {.boot = "first"}};
    std::map<std::string, Bytes> disk;  ///< The bucket of the instances.
    std::deque<LocalServices::Store> storing;
    std::map<std::string, control::StateEntryView> map;
    std::size_t map_writes = 0;
    std::vector<Health::Run> runs;
    Stamp stamp{1};
    std::unique_ptr<Registry> registry;

    RegistryTest() { start(); }

    /// Also after a crash: what the disk has not answered is lost.
    void start() {
        storing.clear();
        ServiceStore::Buckets buckets;
        for (const auto& [key, value] : disk) buckets.instances.push_back({key, value});
        registry =
            std::make_unique<Registry>(moment, "demo", store, store.load(moment, buckets), 1);
        registry->start(moment.now, self.member(), /*has_seeds=*/false);
        drain();
    }
    void note(const control::LogItem::What& news) {
        std::vector<control::LogItem> items{{0, moment.wall, news}};
        registry->follower().take_news(moment.now, items);
    }
    void write(const crypto::Identity& signer, const EntryName& name,
               const std::optional<Bytes>& content) {
        control::LogItem::State news{key_of(name), std::nullopt};
        map.erase(news.key);
        if (content) {
            const std::string place = signed_place("demo", news.key);
            const Bytes value =
                name.is_signed() ? crypto::sign_bytes(signer, place, *content) : *content;
            control::StateEntryView& entry = map[news.key];
            entry.key = news.key;
            entry.version = stamp = stamp.next();
            entry.value = as_text(value);
            news.entry = entry;
        }
        note(news);
    }
    void perform(const Registry::Action& action) {
        Follower& follower = registry->follower();
        std::visit(Overloaded{
                       [&](const LocalServices::Store& wanted) { storing.push_back(wanted); },
                       [&](const Publisher::Write& wanted) {
                           ++map_writes;
                           for (const auto& [name, content] : wanted.entries)
                               write(self, name, content);
                           registry->publisher().written(moment.now, {});
                       },
                       [&](const Follower::ReadMembers& read) {
                           follower.take_members(moment.now, read.reading,
                                                 std::vector{member_of(self)});
                       },
                       [&](const Follower::ReadEntries& read) {
                           EntryPage page;
                           for (const auto& [key, entry] : map) page.entries.push_back(entry);
                           follower.take_page(moment.now, read.reading, page);
                       },
                       [&](const Health::Run& run) { runs.push_back(run); },
                       [](const auto& /*for readers and the log*/) {},
                   },
                   action);
    }
    void drain() {
        for (registry->advance(moment); const auto action = registry->poll();
             registry->advance(moment)) {
            perform(*action);
        }
    }
    /// The disk answers the oldest write.
    void answer(bool is_written) {
        const LocalServices::Store oldest = storing.at(0);
        storing.pop_front();
        for (const storage::Write& each : oldest.batch.writes) {
            if (!is_written || each.bucket != store.instances_bucket()) continue;
            disk.erase(each.key);
            if (each.value) disk[each.key] = *each.value;
        }
        registry->local().stored(moment, oldest.number, is_written);
        drain();
    }
    void put(std::uint16_t port, const std::string& check = "") {
        control::ServiceSpec spec{.id = "web", .name = "web", .port = port};
        if (!check.empty())
            spec.checks.push_back({.type = control::parse_check_type(check).value()});
        ASSERT_TRUE(registry->local().put(moment, {.spec = control::completed(spec).value()}));
        drain();
    }
    /// What follows from the map, so what all members list.
    [[nodiscard]] Texts listed() const {
        Texts texts;
        registry->catalogue().visit(moment.now, [&](const control::ServiceInstance& instance) {
            texts.push_back(fmt::format("{} {}", instance.port, to_string(instance.status)));
        });
        return texts;
    }
    /// The disk works again, and then the daemon restarts.
    void recover() {
        moment.now += PendingWrites::kRetryPause;
        drain();
        while (!storing.empty()) answer(/*is_written=*/true);
        start();
    }
};

TEST_F(RegistryTest, a_registration_is_one_write_of_the_map_beside_one_flush) {
    put(80);
    EXPECT_EQ(listed(), Texts{"80 passing"}) << "before the disk has answered";
    EXPECT_EQ(storing.at(0).batch.durability, storage::Durability::flush);
    answer(/*is_written=*/true);
    EXPECT_EQ(map_writes, 1U);
    EXPECT_TRUE(storing.empty());
    ASSERT_TRUE(registry->local().erase(moment, "web"));
    drain();
    EXPECT_EQ(listed(), Texts());
    EXPECT_EQ(map_writes, 2U);
    ASSERT_EQ(storing.size(), 1U);
    EXPECT_EQ(storing.front().batch.durability, storage::Durability::flush);
}

TEST_F(RegistryTest, what_was_published_and_not_stored_is_removed_after_a_crash) {
    put(80);
    start();
    EXPECT_EQ(listed(), Texts());
    put(80);
    answer(/*is_written=*/true);
    put(81);
    start();
    EXPECT_EQ(listed(), Texts{"80 passing"});
}

TEST_F(RegistryTest, a_registration_that_the_disk_refuses_is_taken_back) {
    put(80);
    answer(/*is_written=*/false);
    EXPECT_EQ(listed(), Texts());
    recover();
    EXPECT_EQ(listed(), Texts());
}

TEST_F(RegistryTest, what_a_refused_registration_has_replaced_returns_with_its_status) {
    put(80, "ttl");
    ASSERT_TRUE(registry->local().report(moment, "web", {.check = {}, .status = Status::warning}));
    recover();
    put(81);
    answer(/*is_written=*/false);
    EXPECT_EQ(listed(), Texts{"80 warning"});
    recover();
    EXPECT_EQ(listed(), Texts{"80 warning"});
}

TEST_F(RegistryTest, of_registrations_under_way_the_last_that_the_disk_takes_stays) {
    for (unsigned taken = 0; taken < 4; ++taken) {
        put(80);
        recover();
        put(81);
        put(82);
        answer((taken & 1U) != 0);
        answer((taken & 2U) != 0);
        const Texts expected{fmt::format("{} passing", 80 + std::min(taken, 2U))};
        EXPECT_EQ(listed(), expected) << taken;
        recover();
        EXPECT_EQ(listed(), expected) << taken;
    }
}

TEST_F(RegistryTest, a_refused_registration_does_not_undo_a_later_deregistration) {
    put(80);
    recover();
    put(81);
    ASSERT_TRUE(registry->local().erase(moment, "web"));
    drain();
    answer(/*is_written=*/false);
    EXPECT_EQ(listed(), Texts());
}

TEST_F(RegistryTest, an_instance_that_a_connection_holds_goes_on_without_the_disk) {
    put(80, "connection");
    answer(/*is_written=*/false);
    ASSERT_TRUE(registry->local().hold(moment, "web", 1));
    drain();
    EXPECT_EQ(listed(), Texts{"80 passing"});
}

TEST_F(RegistryTest, a_description_that_its_host_has_not_signed_is_never_used) {
    const crypto::Identity other = identity_of(2);
    for (const crypto::Identity* signer : {&std::as_const(self), &other}) {
        control::LogItem::Member news{control::MemberEvent::updated, member_of(other)};
        note(news);
        write(other, {other.member(), EntryKind::statuses}, encode(PublishedStatuses()).value());
        write(*signer, {other.member(), EntryKind::host},
              encode(HostDescription{"described"}).value());
        news.kind = control::MemberEvent::forgotten;
        note(news);
        EXPECT_EQ(registry->catalogue().host_table().description_of(other.member())->name,
                  signer == &other ? "described" : "member");
    }
}

TEST_F(RegistryTest, a_lease_of_a_container_that_is_not_renewed_is_a_condition) {
    control::ServiceSpec spec{.name = "web"};
    spec.checks.push_back(
        {.type = control::CheckType::ttl, .name = control::kContainerLease, .ttl_ms = 86'400'000});
    ASSERT_TRUE(registry->local().put(moment, {.spec = control::completed(spec).value()}));
    moment.now += std::chrono::minutes(1);
    ASSERT_TRUE(registry->local().report(moment, "web", {.check = {}, .status = Status::passing}));
    std::vector<control::Condition> found;
    registry->add_conditions(moment.now + control::kContainerSilenceMax - Duration(1), found);
    EXPECT_TRUE(found.empty());
    registry->add_conditions(moment.now + control::kContainerSilenceMax, found);
    EXPECT_EQ(found.at(0).kind, control::ConditionKind::container_engine_failing);
}

TEST_F(RegistryTest, a_stored_good_result_is_checked_at_once_after_a_restart) {
    put(80, "http");
    for (int round = 0; round < 2; ++round) {
        moment.now += std::chrono::seconds(1);
        drain();
        for (const Health::Run& run : std::exchange(runs, {}))
            registry->local().ran(moment, run, Health::Result{Status::passing, ""});
    }
    recover();
    runs.clear();
    start();
    EXPECT_EQ(listed(), Texts{"80 passing"});
    EXPECT_EQ(runs.size(), 1U);
}

}  // namespace
}  // namespace grapevine::service::registry_test
