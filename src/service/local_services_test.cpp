#include "service/local_services.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace grapevine::service::local_services_test {
namespace {

using namespace std::chrono_literals;

/// The instances of one host, its disk and its clocks.
struct LocalServicesTest : ::testing::Test {
    std::map<std::string, std::map<std::string, Bytes>> disk;
    bool is_disk_full = false;
    std::size_t stores = 0;
    std::vector<LocalServices::Tell> told;
    TimeBase base{.boot = "first", .uptime = 1h};
    Moment moment{{}, {1'000'000'000}};
    std::vector<std::string> damaged;
    std::unique_ptr<LocalServices> local = load();

    std::unique_ptr<LocalServices> load() {
        const ServiceStore store("demo", base);
        const auto read = [&](const std::string& bucket) {
            std::vector<storage::Entry> entries;
            for (const auto& [key, value] : disk[bucket]) entries.push_back({key, value});
            return entries;
        };
        const StoredServices stored = store.load(
            moment,
            {.instances = read(store.instances_bucket()), .drain = read(store.drain_bucket())});
        damaged = stored.damaged;
        return std::make_unique<LocalServices>(moment.now, store, stored, 1);
    }
    void write(const storage::Batch& batch) {
        ++stores;
        for (const storage::Write& write : batch.writes) {
            if (write.key.empty()) disk.erase(write.bucket);
            disk[write.bucket].erase(write.key);
            if (write.value) disk[write.bucket][write.key] = *write.value;
        }
    }
    void drain() {
        while (const auto action = local->poll()) {
            if (const auto* tell = std::get_if<LocalServices::Tell>(&*action))
                told.push_back(*tell);
            const auto* const store = std::get_if<LocalServices::Store>(&*action);
            if (store == nullptr) continue;
            if (!is_disk_full) write(store->batch);
            local->stored(moment, store->number, !is_disk_full);
        }
    }
    void pass(Duration time) {
        drain();
        moment.now += time;
        moment.wall.unix_ms += time / 1ms;
        local->advance(moment);
        drain();
    }
    /// The daemon crashes, and starts again after this time.
    void restart(Duration away = {}) {
        drain();
        base.uptime += moment.now.time_since_epoch() + away;
        moment = {{}, {moment.wall.unix_ms + away / 1ms}};
        local = load();
    }
    static Registration registration(const std::string& id,
                                     const std::vector<std::string>& checks = {}) {
        control::ServiceSpec spec{.id = id, .name = "web", .port = 80};
        for (const std::string& type : checks)
            spec.checks.push_back({.type = control::parse_check_type(type).value()});
        return {.spec = control::completed(spec).value()};
    }
    void put(const std::string& id, const std::vector<std::string>& checks = {}) {
        ASSERT_TRUE(local->put(moment, registration(id, checks)));
    }
    void report(Status status, control::ServiceOwner owner = control::kUnknownOwner) {
        ASSERT_TRUE(local->report(moment, "web", {.check = {}, .status = status, .owner = owner}));
    }
    void take_out(const std::string& id, std::uint64_t drain_ms = 0) {
        ASSERT_TRUE(local->maintain(moment, id, control::Maintenance{"repairs", drain_ms}));
    }
    [[nodiscard]] control::OwnService view(const std::string& id = "web") const {
        return local->view_of(moment.now, id).value();
    }
    [[nodiscard]] Status status() const { return view().status; }
};

TEST_F(LocalServicesTest, a_listener_is_expected_after_a_reboot_until_the_next_registration) {
    put("web");
    local->listener_seen(moment, "web");
    ASSERT_EQ(view().checks.size(), 1U);
    EXPECT_EQ(status(), Status::passing);
    EXPECT_TRUE(view().spec.checks.empty());
    pass(1s);
    base.boot = "second";
    restart();
    EXPECT_EQ(status(), Status::starting);
    put("web");
    EXPECT_TRUE(view().checks.empty());
    EXPECT_EQ(status(), Status::passing);
    restart();
    EXPECT_TRUE(view().checks.empty());
}

TEST_F(LocalServicesTest, an_instance_with_a_check_gets_none_for_its_listener) {
    put("web", {"ttl"});
    local->listener_seen(moment, "web");
    ASSERT_EQ(view().checks.size(), 1U);
    EXPECT_EQ(view().checks.front().check.type, control::CheckType::ttl);
}

TEST_F(LocalServicesTest, an_instance_that_flaps_is_a_last_resort_only_while_it_passes) {
    put("web", {"ttl"});
    for (std::size_t round = 0; round < Health::kFlapsMax; ++round) {
        report(Status::critical);
        report(Status::passing);
    }
    for (const Status result :
         {Status::critical, Status::warning, Status::critical, Status::passing}) {
        const auto version = local->version();
        report(result);
        EXPECT_EQ(status(), Status::flapping);
        EXPECT_GT(local->version(), version);
        EXPECT_EQ(local->statuses().unconfirmed.size(), is_available(result) ? 1U : 0U);
    }
    take_out("web");
    EXPECT_TRUE(local->statuses().unconfirmed.empty());
}

TEST_F(LocalServicesTest, a_flapping_check_of_the_host_leaves_a_last_resort_while_it_passes) {
    put("web");
    Registration disk_check = registration("disk", {"ttl"});
    disk_check.spec.id.insert(0, control::kHostCheckPrefix);
    disk_check.spec.is_host_check = true;
    ASSERT_TRUE(local->put(moment, disk_check));
    for (std::size_t round = 0; round < Health::kFlapsMax; ++round) {
        ASSERT_TRUE(
            local->report(moment, disk_check.spec.id, {.check = {}, .status = Status::critical}));
        EXPECT_TRUE(local->statuses().unconfirmed.empty());
        ASSERT_TRUE(
            local->report(moment, disk_check.spec.id, {.check = {}, .status = Status::passing}));
    }
    EXPECT_EQ(status(), Status::flapping);
    EXPECT_EQ(local->statuses().unconfirmed.size(), 1U);
}

TEST_F(LocalServicesTest, an_address_that_only_earlier_releases_accepted_outlives_the_daemon) {
    Registration wanted = registration("web");
    wanted.spec.address = "10.0.0.7:80";
    ASSERT_TRUE(local->put(moment, wanted));
    restart();
    EXPECT_TRUE(damaged.empty());
    EXPECT_EQ(view().spec, wanted.spec);
}

TEST_F(LocalServicesTest, every_field_of_a_registration_outlives_the_daemon) {
    Registration wanted = registration("web", {"http"});
    wanted.spec.address = "db.example";
    wanted.spec.tags = {"blue"};
    wanted.spec.metadata = {{"path", "/api"}};
    wanted.spec.weight = 3;
    wanted.spec.needs = 2;
    wanted.spec.policy = "near";
    wanted.spec.is_external = true;
    wanted.spec.checks.push_back({control::CheckType::script,
                                  "own",
                                  "target",
                                  "PUT",
                                  {{"x", "y"}},
                                  true,
                                  {"/bin/true"},
                                  900,
                                  800,
                                  700,
                                  6,
                                  5,
                                  4});
    wanted.process = Process{42, 7, "first"};
    wanted.number = 1;
    ASSERT_TRUE(local->put(moment, wanted));
    restart();
    EXPECT_EQ(*local->find("web"), wanted);
}

TEST_F(LocalServicesTest, the_stored_bytes_of_format_1_stay_readable) {
    disk["instances/demo"]["web"] =
        from_hex(
            "c182b215557ffa4f0105666972737480c0e285e368000000003b9aca0001037765620377656200"
            "50000001010374746c0374746c0000000000d00fe807b0ea010203000100000001077265706169"
            "7273000000003b9aca00010374746c0100000100000000000000000100000006fc23ac0000")
            .value();
    local = load();
    EXPECT_EQ(local->find("web")->spec, registration("web", {"ttl"}).spec);
    EXPECT_EQ(view().maintenance, "repairs");
    EXPECT_EQ(view().checks.at(0).status, Status::warning);
}

/// Programs of the name "web".
struct ProgramsTest : LocalServicesTest {
    /// Returns its id.
    std::string start(std::uint64_t port, std::int64_t pid) {
        Registration wanted = registration("web", {"process"});
        wanted.spec.port = port;
        wanted.spec.id = local->id_for_program(wanted.spec);
        wanted.process = Process{pid, 7, "first"};
        wanted.by = {1000, "token"};
        EXPECT_TRUE(local->put(moment, wanted));
        return wanted.spec.id;
    }
};

TEST_F(ProgramsTest, only_a_living_one_on_another_port_keeps_the_id) {
    EXPECT_EQ(start(81, 1), "web");
    EXPECT_EQ(start(81, 1), "web");
    EXPECT_EQ(start(82, 2), "web-82");
    EXPECT_EQ(local->drains().ids_of("web"), (std::vector<std::string>{"web", "web-82"}));
    EXPECT_EQ(local->drains().ids_of("web-81"), std::vector<std::string>{"web"});
    local->process_ended(moment, "web", "");
    EXPECT_EQ(start(82, 3), "web-82");
    EXPECT_EQ(start(83, 4), "web");
}

TEST_F(ProgramsTest, a_drain_of_the_name_covers_a_later_one_and_no_other_id) {
    start(81, 1);
    put("web-80");
    take_out("web");
    start(82, 2);
    restart();
    EXPECT_EQ(view("web-82").status, Status::maintenance);
    EXPECT_EQ(view("web-80").status, Status::passing);
    EXPECT_EQ(local->maintain(moment, "web-82", std::nullopt).error().code,
              Refusal::Code::conflict);
    take_out("web-82");
    ASSERT_TRUE(local->maintain(moment, "web", std::nullopt));
    EXPECT_EQ(view("web-82").status, Status::passing);
}

TEST_F(ProgramsTest, a_stop_outlives_the_daemon_and_ends_with_its_process) {
    start(81, 1);
    ASSERT_TRUE(local->stop(moment, "web"));
    restart();
    EXPECT_EQ(status(), Status::maintenance);
    EXPECT_EQ(local->find("web")->by, (control::Applicant{1000, "token"}));
    local->process_ended(moment, "web", "");
    ASSERT_TRUE(local->stop(moment, "web"));
    EXPECT_EQ(status(), Status::critical);
    start(81, 2);
    restart();
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(ProgramsTest, programs_that_are_killed_while_they_stop_are_not_flapping) {
    for (std::int64_t pid = 1; pid < 20; ++pid) {
        start(81, pid);
        EXPECT_EQ(status(), Status::passing);
        ASSERT_TRUE(local->stop(moment, "web"));
        local->process_ended(moment, "web", "");
    }
}

TEST_F(ProgramsTest, a_stop_needs_something_that_ends_it) {
    put("web");
    EXPECT_EQ(local->stop(moment, "web").error().code, Refusal::Code::conflict);
    start(81, 1);
    ASSERT_TRUE(local->stop(moment, "web"));
    ASSERT_TRUE(local->maintain(moment, "web", std::nullopt));
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(ProgramsTest, an_instance_ends_with_the_last_process_that_is_remembered) {
    for (std::size_t pid = 0; pid < kServiceProcessesMax + 2; ++pid)
        start(81, static_cast<std::int64_t>(pid));
    for (std::size_t count = 0; count < kServiceProcessesMax; ++count)
        local->process_ended(moment, "web", "");
    EXPECT_EQ(status(), Status::passing);
    EXPECT_EQ(local->find("web")->process, (Process{1, 7, "first"}));
    local->process_ended(moment, "web", "");
    EXPECT_EQ(status(), Status::critical);
}

TEST_F(ProgramsTest, a_holder_stops_and_removes_only_itself) {
    put("web", {"connection"});
    const auto first = local->hold(moment, "web", 1).value();
    ASSERT_TRUE(local->hold(moment, "web", 2));
    ASSERT_TRUE(local->stop(moment, "web", 2));
    ASSERT_TRUE(local->erase(moment, "web", 2));
    EXPECT_EQ(status(), Status::passing);
    local->release(moment, "web", first);
    EXPECT_EQ(status(), Status::maintenance);
    ASSERT_TRUE(local->erase(moment, "web", 2));
    EXPECT_EQ(local->size(), 0U);
}

TEST_F(ProgramsTest, only_a_time_asks_to_end_and_only_those_that_ran_then) {
    put("web", {"connection"});
    const auto first = local->hold(moment, "web", 1).value();
    ASSERT_TRUE(local->maintain(moment, "web", control::Maintenance{"repairs"}));
    pass(1h);
    EXPECT_TRUE(told.empty());
    take_out("web", 1000);
    ASSERT_TRUE(local->hold(moment, "web", 2));
    pass(1s);
    ASSERT_EQ(told.size(), 1U);
    EXPECT_EQ(told[0].holder, first);
}

TEST_F(LocalServicesTest, a_reason_above_the_limit_changes_nothing) {
    put("web");
    const std::string reason(kDrainReasonBytesMax + 1, 'x');
    EXPECT_FALSE(local->maintain(moment, "web", control::Maintenance{reason}));
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(LocalServicesTest, a_file_takes_the_place_of_the_newest_instance_of_the_api) {
    for (std::size_t count = 0; count < kServicesMax; ++count) put(fmt::format("web{}", count));
    Registration wanted = registration("file");
    EXPECT_FALSE(local->put(moment, wanted));
    wanted.is_file = true;
    ASSERT_TRUE(local->put(moment, wanted));
    EXPECT_EQ(local->size(), kServicesMax);
    EXPECT_EQ(local->find(fmt::format("web{}", kServicesMax - 1)), nullptr);
}

TEST_F(LocalServicesTest, a_damaged_row_costs_only_itself_and_is_named) {
    put("db");
    put("web");
    drain();
    disk["instances/demo"]["db"].at(5) ^= 1U;
    restart();
    EXPECT_EQ(damaged, std::vector<std::string>{"db"});
    EXPECT_EQ(local->size(), 1U);
}

TEST_F(LocalServicesTest, a_drain_belongs_to_the_id_until_it_is_restored) {
    put("web");
    take_out("web");
    const WallTime at = moment.wall;
    ASSERT_TRUE(local->erase(moment, "web"));
    restart(1h);
    put("web");
    EXPECT_EQ(status(), Status::maintenance);
    EXPECT_EQ(view().maintenance_at_ms, at.unix_ms);
    ASSERT_TRUE(local->erase(moment, "web"));
    ASSERT_TRUE(local->maintain(moment, "web", std::nullopt));
    restart();
    put("web");
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(LocalServicesTest, of_too_many_drained_ids_without_an_instance_the_oldest_is_dropped) {
    for (std::size_t number = 0; number <= kServicesMax; ++number) {
        const std::string id = std::to_string(number);
        put(id);
        take_out(id);
        ASSERT_TRUE(local->erase(moment, id));
        pass(1ms);
    }
    put("0");
    put("1");
    EXPECT_EQ(view("0").status, Status::passing);
    EXPECT_EQ(view("1").status, Status::maintenance);
}

TEST_F(LocalServicesTest, stopping_ends_with_its_process_and_is_not_stored) {
    put("web", {"connection"});
    const auto first = local->hold(moment, "web", control::kUnknownOwner).value();
    ASSERT_TRUE(local->stop(moment, "web"));
    EXPECT_EQ(status(), Status::maintenance);
    ASSERT_TRUE(local->hold(moment, "web", control::kUnknownOwner));
    EXPECT_EQ(status(), Status::passing) << "its successor runs beside it";
    local->release(moment, "web", first);
    ASSERT_TRUE(local->stop(moment, "web"));
    restart();
    EXPECT_EQ(status(), Status::passing);
    EXPECT_TRUE(told.empty());
}

TEST_F(LocalServicesTest, the_report_of_the_newest_living_owner_counts) {
    put("web", {"connection", "ttl"});
    report(Status::warning, 1);
    const auto first = local->hold(moment, "web", 1).value();
    report(Status::passing, 2);
    const auto second = local->hold(moment, "web", 2).value();
    report(Status::critical, 1);
    EXPECT_EQ(status(), Status::passing);
    local->release(moment, "web", second);
    EXPECT_EQ(status(), Status::critical);
    local->release(moment, "web", first);
    put("web", {"connection", "ttl"});
    EXPECT_EQ(status(), Status::starting) << "the last report has ended with its process";
}

TEST_F(LocalServicesTest, a_holder_is_asked_to_end_once_and_not_after_a_restart) {
    put("web", {"connection"});
    const auto holder = local->hold(moment, "web", control::kUnknownOwner).value();
    take_out("web", 1000);
    pass(999ms);
    EXPECT_TRUE(told.empty());
    pass(1ms);
    restart();
    ASSERT_TRUE(local->hold(moment, "web", control::kUnknownOwner));
    pass(1min);
    ASSERT_EQ(told.size(), 1U);
    EXPECT_EQ(told.front().holder, holder);
}

TEST_F(LocalServicesTest, an_unexpected_end_outlives_a_reboot_until_it_expires) {
    put("web", {"process"});
    local->process_ended(moment, "web", "process 42 has ended");
    pass(1min);
    base = {.boot = "second", .uptime = -2min};
    restart(2min);
    EXPECT_EQ(view().checks.at(0).output, "process 42 has ended");
    EXPECT_EQ(view().checks.at(0).age_ms, 180'000);
    pass(Health::kEndedMax - 3min - 1ms);
    EXPECT_EQ(status(), Status::critical);
    pass(1ms);
    restart();
    EXPECT_EQ(local->size(), 0U);
}

TEST_F(LocalServicesTest, a_ttl_goes_on_over_restarts_whatever_the_civil_clock_does) {
    put("web", {"ttl"});
    report(Status::passing);
    pass(10s);
    moment.wall.unix_ms += 3'600'000;
    restart(20s - 1ms);
    EXPECT_EQ(status(), Status::passing);
    restart(1ms);
    EXPECT_EQ(status(), Status::critical);
}

TEST_F(LocalServicesTest, frequent_reports_are_stored_twice_in_a_ttl_and_at_the_end) {
    put("web", {"ttl"});
    drain();
    stores = 0;
    for (int second = 0; second < 30; ++second) {
        report(Status::passing);
        pass(1s);
    }
    EXPECT_EQ(stores, 2U);
    local->freeze(moment);
    restart(28s);
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(LocalServicesTest, a_removal_that_the_disk_refused_is_written_later) {
    put("web");
    drain();
    is_disk_full = true;
    ASSERT_TRUE(local->erase(moment, "web"));
    pass(PendingWrites::kRetryPause);
    is_disk_full = false;
    pass(PendingWrites::kRetryPause);
    restart();
    EXPECT_EQ(local->size(), 0U);
}

TEST_F(LocalServicesTest, a_crash_stays_known_if_the_disk_refuses_the_successor) {
    put("web", {"process"});
    local->process_ended(moment, "web", "signal 9");
    drain();
    is_disk_full = true;
    for (const char* id : {"web", "another"}) {
        put(id, {"process"});
        drain();
        ASSERT_EQ(local->size(), 1U);
        EXPECT_EQ(status(), Status::critical) << id;
        EXPECT_EQ(view().checks.at(0).output, "signal 9") << id;
    }
}

TEST_F(LocalServicesTest, a_full_host_makes_room_only_with_what_has_ended) {
    for (std::size_t number = 0; number < kServicesMax; ++number)
        put(std::to_string(number), {"process"});
    EXPECT_FALSE(local->put(moment, registration("web")));
    local->process_ended(moment, "7", "ended");
    put("web");
    EXPECT_EQ(local->find("7"), nullptr);
}

Registration host_check(const std::string& name) {
    return {.spec =
                control::completed(control::host_check_of(
                                       {.type = control::CheckType::ttl,
                                        .name = name,
                                        .consul = control::ConsulCheck{.first_status = "passing"}}))
                    .value()};
}

TEST_F(LocalServicesTest, a_check_of_the_host_counts_for_all_instances_and_is_none) {
    put("web");
    for (const char* name : {"disk", "memory"}) ASSERT_TRUE(local->put(moment, host_check(name)));
    EXPECT_EQ(status(), Status::passing);
    for (const Status reported : {Status::warning, Status::critical}) {
        const std::uint64_t version = local->version();
        ASSERT_TRUE(local->report(moment, "_check:memory",
                                  {.check = {}, .status = reported, .output = "full"}));
        EXPECT_GT(local->version(), version);
        EXPECT_EQ(local->statuses().exceptions, (std::vector{std::pair(1U, reported)}));
    }
    restart();
    EXPECT_EQ(local->reason_of(moment.now, "web"),
              "the check 'memory' of its host is critical: full");
    EXPECT_EQ(view("_check:disk").status, Status::passing);
    EXPECT_EQ(local->contents().size(), 1U);
    EXPECT_FALSE(local->maintain(moment, "_check:memory", control::Maintenance{"no"}));
    ASSERT_TRUE(local->erase(moment, "_check:memory"));
    EXPECT_EQ(status(), Status::passing);
}

TEST_F(LocalServicesTest, what_a_client_of_consul_gave_is_stored_and_each_check_published) {
    Registration wanted = registration("web", {"ttl", "ttl", "grpc"});
    wanted.spec.consul = {.tags = {"b", "a"},
                          .warning_weight = 7,
                          .is_tag_override_enabled = true,
                          .addresses = {{"lan", "db", 1}},
                          .socket_path = "/s",
                          .region = "r",
                          .zone = "z"};
    for (control::ServiceCheck& check : wanted.spec.checks)
        check.consul = {"title", "notes", "body", "name", false, 2, 100, ""};
    wanted.spec.checks.back().is_tls = true;
    wanted.spec.checks.back().timeout_ms = 10'000;
    wanted.spec = control::completed(wanted.spec).value();
    ASSERT_TRUE(local->put(moment, wanted));
    const std::uint64_t version = local->version();
    report(Status::passing);
    EXPECT_GT(local->version(), version) << "although the instance is still starting";
    restart();
    EXPECT_EQ(view().spec, wanted.spec);
    EXPECT_EQ(local->statuses().checks_of(1),
              (std::vector{Status::passing, Status::starting, Status::starting}));
}

TEST_F(ProgramsTest, a_crash_is_no_stop_whatever_its_words_are) {
    start(81, 1);
    start(82, 2);
    ASSERT_TRUE(local->stop(moment, "web-82"));
    for (const char* id : {"web", "web-82"}) local->process_ended(moment, id, "it has stopped");
    for (int run = 0; run < 2; ++run) {
        EXPECT_FALSE(local->health().has_stopped("web"));
        EXPECT_TRUE(local->health().has_stopped("web-82"));
        restart();
    }
}

struct SimilarIdsTest : ProgramsTest {
    void run(const std::string& name, const std::string& id, std::uint64_t port) {
        Registration wanted = registration(id, {"process"});
        wanted.spec.name = name;
        wanted.spec.port = port;
        ASSERT_TRUE(local->put(moment, wanted));
    }
};

TEST_F(SimilarIdsTest, a_drain_spares_other_services_also_when_its_instance_is_gone) {
    run("web-82", "web-82", 82);
    EXPECT_TRUE(local->drains().ids_of("web").empty());
    run("cache", "web-83", 83);
    start(81, 1);
    start(84, 2);
    EXPECT_EQ(local->drains().ids_of("web"), (std::vector<std::string>{"web", "web-84"}));
    take_out("web");
    for (const char* id : {"web", "web-84"}) {
        EXPECT_EQ(view(id).status, Status::maintenance);
        ASSERT_TRUE(local->erase(moment, id));
        restart();
        EXPECT_EQ(view("web-82").status, Status::passing);
        EXPECT_EQ(view("web-83").status, Status::passing);
    }
}

TEST_F(SimilarIdsTest, a_drain_outlives_its_registration_and_the_restore_of_another_service) {
    start(81, 1);
    run("cache", "web-81", 90);
    take_out("web-81");
    EXPECT_EQ(status(), Status::passing);
    ASSERT_TRUE(local->erase(moment, "web-81"));
    restart();
    ASSERT_TRUE(local->maintain(moment, "web", std::nullopt));
    run("cache", "web-81", 90);
    EXPECT_EQ(view("web-81").status, Status::maintenance);
}

TEST_F(SimilarIdsTest, another_service_does_not_replace_a_second_program) {
    start(81, 1);
    Registration other = registration(start(82, 2), {"process"});
    other.spec.name = "cache";
    EXPECT_FALSE(local->put(moment, other));
    EXPECT_EQ(view("web-82").spec.name, "web");
}

TEST_F(SimilarIdsTest, a_second_program_does_not_replace_another_service) {
    run("web-82", "web-82", 90);
    start(81, 1);
    const std::string second = start(82, 2);
    EXPECT_EQ(view("web-82").spec.name, "web-82");
    EXPECT_EQ(local->drains().ids_of("web"), (std::vector<std::string>{"web", second}));
}

TEST_F(LocalServicesTest, restore_of_a_shared_id_covers_its_programs_that_have_ended) {
    put("web-80", {"connection"});
    take_out("web-80");
    ASSERT_TRUE(local->erase(moment, "web-80"));
    restart();
    ASSERT_TRUE(local->maintain(moment, "web", std::nullopt));
    put("web-80", {"connection"});
    EXPECT_FALSE(view("web-80").maintenance);
}

TEST_F(LocalServicesTest,
       a_restored_instance_needs_a_new_result_and_a_closed_port_never_fails_open) {
    const auto check = [&](const Health::Result& result, int times) {
        for (; times > 0; --times) {
            local->run_checks(moment, "web");
            while (const auto action = local->poll()) {
                if (const auto* run = std::get_if<Health::Run>(&*action))
                    local->ran(moment, *run, result);
            }
        }
        return status();
    };
    const auto drain_and_restore = [&] {
        take_out("web");
        EXPECT_TRUE(local->maintain(moment, "web", std::nullopt));
        EXPECT_EQ(status(), Status::maintenance);
    };
    put("web", {"http"});
    EXPECT_EQ(check({Status::passing, ""}, 2), Status::passing);
    drain_and_restore();
    EXPECT_EQ(check({Status::passing, ""}, 1), Status::passing);
    drain_and_restore();
    EXPECT_EQ(check({Status::critical, "503"}, 1), Status::starting);
    EXPECT_TRUE(local->statuses().failing.empty());
    EXPECT_EQ(check({Status::critical, "503"}, 2), Status::critical);
    EXPECT_EQ(local->statuses().failing.size(), 1U);
    check({.output = "refused", .is_port_closed = true}, 1);
    EXPECT_TRUE(local->statuses().failing.empty());
}

TEST_F(LocalServicesTest, a_new_port_is_checked_at_once) {
    const auto runs_after = [&](Duration time) {
        moment.now += time;
        local->advance(moment);
        int runs = 0;
        while (const auto action = local->poll()) {
            if (const auto* run = std::get_if<Health::Run>(&*action)) {
                local->ran(moment, *run, Health::Result{Status::passing, ""});
                ++runs;
            }
        }
        return runs;
    };
    Registration wanted = registration("web", {"http"});
    ASSERT_TRUE(local->put(moment, wanted));
    EXPECT_EQ(runs_after(0s), 1);
    EXPECT_EQ(runs_after(1min), 1);
    ASSERT_TRUE(local->put(moment, wanted));
    EXPECT_EQ(runs_after(0s), 0);
    ++wanted.spec.port;
    ASSERT_TRUE(local->put(moment, wanted));
    EXPECT_EQ(status(), Status::passing);
    EXPECT_EQ(runs_after(0s), 1);
}

TEST_F(LocalServicesTest, a_holder_whose_process_has_ended_is_not_listed_after_a_restart) {
    Registration wanted = registration("web", {"connection"});
    wanted.process = Process{42, 7, "first"};
    ASSERT_TRUE(local->put(moment, wanted));
    ASSERT_TRUE(local->hold(moment, "web", 1));
    restart();
    EXPECT_EQ(status(), Status::passing);
    local->process_ended(moment, "web", "");
    EXPECT_EQ(status(), Status::starting);
    ASSERT_TRUE(local->hold(moment, "web", 2));
    local->process_ended(moment, "web", "");
    EXPECT_EQ(status(), Status::passing) << "its child has connected";
}

TEST_F(LocalServicesTest, a_busy_server_stays_a_last_resort_over_a_restart_of_its_daemon) {
    const auto answer = [&](const Health::Result& result) {
        for (int second = 0; second < 10; ++second) {
            moment.now += 1s;
            local->advance(moment);
            while (const auto action = local->poll()) {
                if (const auto* run = std::get_if<Health::Run>(&*action))
                    local->ran(moment, *run, result);
                if (const auto* store = std::get_if<LocalServices::Store>(&*action)) {
                    write(store->batch);
                    local->stored(moment, store->number, true);
                }
            }
        }
    };
    put("web", {"http"});
    answer({.status = Status::passing});
    answer({.status = Status::critical, .has_timed_out = true});
    restart();
    EXPECT_EQ(local->statuses().unconfirmed.size(), 1U);
    answer({.status = Status::critical, .has_timed_out = true});
    EXPECT_EQ(local->statuses().unconfirmed.size(), 1U);
    answer({.status = Status::critical});
    restart();
    EXPECT_TRUE(local->statuses().unconfirmed.empty());
}

TEST_F(LocalServicesTest, an_open_port_keeps_a_missing_program_listed_until_its_successor_is_due) {
    Registration wanted = registration("web", {"process"});
    for (const std::int64_t pid : {1, 2}) {
        wanted.process.emplace().pid = pid;
        ASSERT_TRUE(local->put(moment, wanted));
        pass(1h);
        restart();
        local->process_missing(moment, "web", LocalServices::Port::open);
        pass(LocalServices::kSuccessorTime - 1ms);
        EXPECT_EQ(status(), Status::passing);
        EXPECT_EQ(local->statuses().unconfirmed.size(), 1U) << "it is only a last resort";
    }
    pass(1ms);
    EXPECT_EQ(status(), Status::critical);
}

TEST_F(LocalServicesTest, a_maintenance_outlasts_the_daemon_and_the_end_of_its_program) {
    for (const char* id : {"web", ""}) {
        put("web");
        const std::int64_t until_ms = moment.wall.unix_ms + 5000;
        ASSERT_TRUE(local->maintain(moment, id, control::Maintenance{"disk", {}, 5000}));
        restart();
        EXPECT_EQ(local->drains().windows(),
                  (std::vector{MaintenanceWindow{local->find("web")->number, until_ms}}));
        ASSERT_TRUE(local->erase(moment, "web"));
        restart();
        EXPECT_EQ(local->drains().windows(),
                  (std::vector{MaintenanceWindow{0, until_ms, "web", "disk"}}));
        ASSERT_TRUE(local->maintain(moment, id, control::Maintenance{"disk", {}, 9000}));
        EXPECT_EQ(local->drains().windows().at(0).until_ms, until_ms + 4000);
        ASSERT_TRUE(local->maintain(moment, id, std::nullopt));
        EXPECT_TRUE(local->drains().windows().empty());
    }
}

TEST_F(LocalServicesTest, one_ended_program_more_than_the_limit_has_no_window) {
    for (std::size_t count = 0; count <= kEndedInMaintenanceMax; ++count)
        put(std::to_string(count));
    ASSERT_TRUE(local->maintain(moment, "", control::Maintenance{"disk", {}, 5000}));
    for (std::size_t count = 0; count <= kEndedInMaintenanceMax; ++count)
        ASSERT_TRUE(local->erase(moment, std::to_string(count)));
    EXPECT_EQ(local->drains().windows().size(), kEndedInMaintenanceMax);
}

TEST_F(LocalServicesTest, an_instance_that_fails_only_its_role_check_is_a_standby) {
    Registration wanted = registration("web", {"ttl"});
    wanted.spec.metadata = {{"grapevine_role_check", "tll"}};
    EXPECT_EQ(control::completed(wanted.spec).error().cure, "did you mean ttl?");
    wanted.spec.metadata = {{"grapevine_role_check", "ttl"}};
    ASSERT_TRUE(local->put(moment, wanted));
    report(Status::critical);
    EXPECT_EQ(local->troubles(moment.now).at(0).second.kind, NoteKind::standby);
    EXPECT_TRUE(local->statuses().failing.empty()) << "it must not fail open";
    pass(31s);
    EXPECT_EQ(local->troubles(moment.now).at(0).second.kind, NoteKind::failing);
}

TEST_F(LocalServicesTest, an_application_that_gave_up_on_a_hung_daemon_has_time_to_return) {
    put("web", {"connection"});
    local->release(moment, "web", local->hold(moment, "web", 1).value(),
                   LocalServices::Parting::after_stall);
    pass(Health::kReconnectMax - 1s);
    EXPECT_EQ(status(), Status::passing);
    pass(1s);
    EXPECT_EQ(status(), Status::critical);
}

}  // namespace
}  // namespace grapevine::service::local_services_test
