#include "containers/inventory.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <set>

#include "base/json.hpp"
#include "containers/limits.hpp"

namespace grapevine::containers::inventory_test {
namespace {

namespace json = boost::json;
using namespace std::chrono_literals;

constexpr Duration kLinger = 15s;
constexpr const char* kEarly = "1970-01-01T00:00:00.001Z";  ///< The tests begin in 1970.

/// An inventory, and an engine that answers at once.
struct Engine : ::testing::Test {
    void start(const std::string& id, int pid = 7, const std::string& name = "web") {
        running[id] =
            json_or_null(R"({"Id": ")" + id + R"(", "Name": "/)" + id +
                         R"(", "State": {"Status": "running", "Pid": )" + std::to_string(pid) +
                         R"(}, "Config": {"Labels": {"grapevine.port": "0", "grapevine.name": ")" +
                         name + "\"}}}");
    }
    void end(const std::string& id, int code, bool is_out_of_memory = false) {
        running[id].at("State") = json::object{{"Status", "exited"},
                                               {"ExitCode", code},
                                               {"OOMKilled", is_out_of_memory},
                                               {"FinishedAt", kEarly}};
        notify(id, "die", code);
    }
    /// `number` is the exit code or the signal.
    void notify(const std::string& id, const std::string& action = "start", int number = 0) {
        const std::string line = fmt::format(
            R"({{"Type": "container", "Action": "{}", "timeNano": {}, "Actor": {{"ID": "{}", )"
            R"("Attributes": {{"{}": "{}"}}}}}})",
            action, now.time_since_epoch().count(), id, action == "kill" ? "signal" : "exitCode",
            number);
        memory[id] += line + "\n";
        inventory.event(now, line);
        settle();
    }
    json::object& part(const std::string& id, const char* name) {
        return running.at(id).at(name).as_object();
    }
    void restart_program(EngineKind kind = EngineKind::docker) {
        inventory = Inventory("/engine", kLinger);
        inventory.set_kind(kind);
        pass(1ms);
    }
    [[nodiscard]] std::string failing() const {
        std::string names;
        for (const auto& [name, why] : wanted.problems) names += name + " ";
        return names;
    }
    void go_away() {
        is_away = true;
        inventory.lost(now, {.message = "away"});
        settle();
    }

    Outcome<json::value> inspection(const std::string& id) {
        if (broken.contains(id)) return refuse(Refusal::Code::unavailable, "broken");
        if (!running.contains(id)) return refuse(Refusal::Code::not_found, "no such container");
        return running.at(id);
    }
    [[nodiscard]] json::value list() const {
        json::array all;
        for (const auto& [id, one] : running) {
            const std::string status = string_at(value_at(one, "State"), "Status");
            all.push_back(json::object{{"Id", id}, {"State", status.empty() ? "running" : status}});
        }
        return all;
    }
    void perform(const Inventory::Action& action) {
        if (const auto* const inspect = std::get_if<Inventory::Inspect>(&action)) {
            asked.push_back(inspect->id);
            if (!is_slow) inventory.inspected(now, inspect->id, inspection(inspect->id));
        } else if (const auto* const watch = std::get_if<Inventory::Watch>(&action)) {
            watched[watch->id] = watch->pid;
            if (watch->pid > 1) inventory.watching(watch->id);
        } else if (const auto* const explain = std::get_if<Inventory::Explain>(&action)) {
            inventory.explained(now, explain->id,
                                explain->question == Ending::Question::past_events
                                    ? memory[explain->id]
                                    : podman_says[explain->id]);
        } else if (std::holds_alternative<Inventory::List>(action)) {
            inventory.listed(now, list());
        } else if (std::holds_alternative<Inventory::ListStops>(action)) {
            inventory.stops_listed(now, list());
        } else if (is_away) {
            inventory.lost(now, {.message = "away"});
        } else {
            inventory.subscribed(now);
        }
    }
    void settle() {
        for (bool is_busy = true; is_busy;) {
            inventory.advance(now);
            is_busy = false;
            for (; const auto action = inventory.poll(); is_busy = true) perform(*action);
        }
        if (auto taken = inventory.take_wanted()) wanted = *std::move(taken);
    }
    /// Wakes it only when it asks for that.
    void pass(Duration time) {
        const Instant until = now + time;
        while (inventory.deadline() <= until) {
            now = std::max(now, inventory.deadline());
            settle();
            ASSERT_GT(inventory.deadline(), now);
        }
        now = until;
    }
    [[nodiscard]] std::string listed() const {
        std::string names;
        for (const auto& [id, instance] : wanted.instances) names += instance.container;
        return names;
    }

    Instant now{};
    Inventory inventory{"/engine", kLinger};
    Wanted wanted;
    std::map<std::string, json::value> running;
    TextMap memory;  ///< The past events of each container.
    TextMap podman_says;
    std::set<std::string> broken;
    std::map<std::string, std::int64_t> watched;  ///< The process 1 cannot be watched.
    std::vector<std::string> asked;
    bool is_away = false;
    bool is_slow = false;
};

TEST_F(Engine, an_event_is_only_a_reason_to_inspect) {
    start("a");
    settle();
    notify("a", "die");
    notify("b", "start");
    EXPECT_EQ(listed(), "a");
    running.clear();
    notify("a", "start");
    EXPECT_EQ(listed(), "");
    EXPECT_EQ(watched.at("a"), 0);
}

TEST_F(Engine, a_state_that_is_stored_after_its_event_is_found) {
    start("a");
    settle();
    notify("a", "health_status");
    running["a"].at("State").as_object()["Health"] = json::object{{"Status", "unhealthy"}};
    pass(Inventory::kSecondLook);
    EXPECT_EQ(wanted.instances.at("a:0").state, State::unhealthy);
}

TEST_F(Engine, changes_without_an_event_are_found_by_the_next_list) {
    start("a");
    settle();
    start("c");  // Before the engine has really subscribed.
    pass(Inventory::kRetryPause);
    EXPECT_EQ(listed(), "ac");
    running.clear();
    start("b");
    pass(Inventory::kListInterval - 1ms);
    EXPECT_EQ(listed(), "ac");
    pass(1ms);
    EXPECT_EQ(listed(), "b");
}

TEST_F(Engine, the_end_of_the_process_counts_although_the_engine_says_running) {
    start("a");
    settle();
    inventory.process_ended(now, "a");
    settle();
    pass(2 * Inventory::kListInterval);
    EXPECT_EQ(listed(), "");
    start("a", 8);
    notify("a");
    EXPECT_EQ(listed(), "a");
    EXPECT_EQ(watched.at("a"), 8);
}

TEST_F(Engine, while_it_is_away_only_watched_containers_stay_for_long) {
    start("a");
    start("b");
    start("c", 1);
    settle();
    go_away();
    EXPECT_TRUE(wanted.engine_problem);
    inventory.process_ended(now, "b");
    running.erase("b");
    settle();
    pass(kLinger - 1ms);
    EXPECT_EQ(listed(), "ac");
    pass(1ms);
    EXPECT_EQ(listed(), "a");
    start("d");
    is_away = false;
    pass(Inventory::kRetryPause);
    EXPECT_EQ(listed(), "acd");
    EXPECT_FALSE(wanted.engine_problem);
}

TEST_F(Engine, a_bad_container_costs_only_itself) {
    start("a", 7, "no name");
    start("b");
    start("c");
    broken = {"b"};
    settle();
    EXPECT_EQ(listed(), "c");
    EXPECT_EQ(wanted.problems.at("a").field, "grapevine.name");
    pass(Inventory::kPatience - 1ms);
    EXPECT_FALSE(wanted.problems.contains("b"));
    pass(1ms);
    EXPECT_EQ(wanted.problems.at("b").message, "the engine does not describe it: broken");
    EXPECT_TRUE(wanted.is_complete);
    broken = {"c"};
    running.erase("a");
    pass(Inventory::kListInterval + Inventory::kPatience);
    EXPECT_EQ(listed(), "bc");
    EXPECT_EQ(wanted.problems.size(), 1U);
}

TEST_F(Engine, a_crash_is_a_problem_until_the_container_is_removed_or_a_day_has_passed) {
    for (const char* id : {"a", "b"}) start(id);
    settle();
    end("a", 3);
    end("b", 137, true);
    EXPECT_EQ(listed(), "");
    pass(Inventory::kPatience);
    EXPECT_EQ(wanted.problems.at("a").message, "it has crashed with exit code 3");
    EXPECT_EQ(wanted.problems.at("b").message, "it has crashed with exit code 137, out of memory");
    running.erase("b");
    notify("b", "destroy");
    pass(Ending::kCrashMemory - Inventory::kPatience - 1ms);
    EXPECT_EQ(wanted.problems.size(), 1U);
    pass(1ms);
    EXPECT_TRUE(wanted.problems.empty());
}

TEST_F(Engine, a_loop_of_crashes_is_a_problem_until_the_container_has_run_for_a_minute) {
    start("a");
    settle();
    for (int pid = 10; pid < 100; ++pid) {
        pass(1s);
        start("a", pid);
        notify("a", "die", 3);
        EXPECT_EQ(wanted.problems.size(), pid < 15 ? 0U : 1U) << pid;
    }
    pass(Ending::kRecovery - 1ms);
    EXPECT_EQ(wanted.problems.size(), 1U);
    pass(1ms);
    EXPECT_TRUE(wanted.problems.empty());
}

TEST_F(Engine, a_crash_under_rm_is_a_problem_until_a_new_container_has_run_for_a_minute) {
    const auto ids = {"crashed", "done", "forced", "killed", "stopped"};
    for (const char* id : ids) {
        start(id, 7, id);
        running[id].as_object()["HostConfig"] = json::object{{"AutoRemove", true}};
    }
    start("sibling", 7, "crashed");
    pass(1min);
    for (const char* id : ids) {
        running.erase(id);
        inventory.process_ended(now, id);
    }
    pass(1s);
    notify("forced", "kill", kSigkill);
    notify("stopped", "kill", kSigterm);
    for (const char* id : {"forced", "killed"}) notify(id, "die", 137);
    for (const char* id : {"crashed", "stopped"}) notify(id, "die", 3);
    notify("done", "die", 0);
    pass(1h);
    start("new", 8, "crashed");
    notify("new");
    pass(Ending::kRecovery - 1ms);
    EXPECT_EQ(failing(), "crashed killed ");
    pass(1ms);
    EXPECT_EQ(failing(), "killed ");
    pass(Ending::kCrashMemory - 1h);
    EXPECT_EQ(failing(), "");
}

TEST_F(Engine, crashes_before_the_first_inspection_count_once_for_a_service_up_to_the_limit) {
    const auto crash = [&](const std::string& id, const std::string& label, std::size_t service) {
        inventory.event(
            now,
            fmt::format(R"({{"Type": "container", "Action": "die", "Actor": {{"ID": "{0}", )"
                        R"("Attributes": {{"name": "{0}", "exitCode": "1", "{1}": "s{2}"}}}}}})",
                        id, label, service));
        pass(Inventory::kPatience);
    };
    settle();
    for (const char* id : {"first", "second"}) crash(id, "grapevine.name", 0);
    crash("plain", "other", 0);
    EXPECT_EQ(failing(), "second ");
    for (std::size_t each = 1; each <= kRemovedCrashesMax; ++each)
        crash(std::to_string(each), "grapevine.name", each);
    EXPECT_EQ(wanted.problems.size(), kRemovedCrashesMax);
    EXPECT_FALSE(wanted.problems.contains("second"));
}

TEST_F(Engine, other_ends_are_no_crashes) {
    for (const char* id : {"0", "130", "143", "early", "late", "removed", "plain"}) start(id);
    running["plain"].at("Config") = nullptr;
    settle();
    for (const int code : {0, 130, 143}) end(std::to_string(code), code);
    notify("early", "stop");
    for (const char* id : {"early", "late", "removed", "plain"}) end(id, 137);
    notify("late", "stop");
    pass(Inventory::kPatience - 1ms);
    EXPECT_TRUE(wanted.problems.empty());
    running.erase("removed");
    pass(Inventory::kListInterval);
    EXPECT_TRUE(wanted.problems.empty());
}

TEST_F(Engine, a_signal_to_stop_takes_it_out_until_it_has_outlived_its_timeout) {
    for (const char* id : {"a", "b"}) start(id);
    part("b", "Config")["StopSignal"] = "SIGQUIT";
    part("b", "Config")["StopTimeout"] = 60;
    settle();
    for (const int reload : {1, 3, 10}) notify("a", "kill", reload);
    EXPECT_EQ(listed(), "ab");
    notify("a", "kill", kSigterm);
    notify("b", "kill", 3);
    EXPECT_EQ(listed(), "");
    pass(kStopTimeoutMin + Ending::kKillTime - 1ms);
    EXPECT_EQ(listed(), "");
    pass(1ms);
    EXPECT_EQ(listed(), "a");
    for (const char* id : {"a", "b"}) end(id, 1);
    pass(Ending::kPatience);
    EXPECT_EQ(failing(), "a ");
    start("b", 8);
    notify("b");
    EXPECT_EQ(listed(), "b");
}

TEST_F(Engine, the_stops_of_podman_are_found_without_an_event) {
    inventory.set_kind(EngineKind::podman);
    for (const char* id : {"slow", "quick", "crashed", "reloaded"}) start(id);
    settle();
    part("slow", "State")["Status"] = "stopping";
    pass(Inventory::kStopPollInterval);
    EXPECT_FALSE(wanted.instances.contains("slow:0"));
    notify("reloaded", "kill");
    podman_says["slow"] = podman_says["quick"] = podman_says["reloaded"] =
        R"({"State": {"StoppedByUser": true}})";
    for (const char* id : {"slow", "quick", "crashed", "reloaded"}) end(id, 137);
    pass(Inventory::kListInterval);
    notify("slow", "rename");
    pass(Inventory::kListInterval);
    EXPECT_EQ(failing(), "crashed reloaded ");
    restart_program(EngineKind::podman);
    EXPECT_EQ(failing(), "crashed reloaded ");
}

TEST_F(Engine, crashes_are_found_again_after_a_restart_of_this_program) {
    for (const char* id : {"failed", "full", "killed", "loop", "stopped"}) start(id);
    settle();
    for (const char* id : {"failed", "loop"}) end(id, 3);
    end("full", 137, true);
    for (const char* id : {"killed", "stopped"}) end(id, 137);
    notify("stopped", "stop");
    start("loop", 8);
    for (const char* key : {"StartedAt", "FinishedAt"}) part("loop", "State")[key] = kEarly;
    notify("loop");
    pass(Ending::kPatience);
    restart_program();
    EXPECT_EQ(failing(), "failed full killed loop ");
    memory.clear();
    restart_program();
    EXPECT_EQ(failing(), "failed full ");
    now += Ending::kCrashMemory;
    restart_program();
    EXPECT_EQ(failing(), "");
}

TEST_F(Engine, what_it_kills_at_its_own_restart_has_not_crashed) {
    start("a");
    settle();
    go_away();
    part("a", "State") = json::object{{"Status", "exited"}, {"ExitCode", 137}};
    is_away = false;
    pass(Inventory::kListInterval);
    EXPECT_EQ(listed() + failing(), "");
}

TEST_F(Engine, a_container_follows_the_owner_of_its_network) {
    for (const char* id : {"a", "owner"}) start(id);
    part("a", "Config")["Labels"].as_object().erase("grapevine.port");
    running["a"].as_object()["HostConfig"] = json::object{{"NetworkMode", "container:owner"}};
    part("owner", "Config").clear();
    for (const unsigned port : {8080U, 8081U}) {
        running["owner"].as_object()["NetworkSettings"] = json_or_null(
            R"({"Ports": {"80/tcp": [{"HostPort": ")" + std::to_string(port) + "\"}]}}");
        inventory.event(now, R"({"Type": "network", "Action": "connect",
            "Actor": {"ID": "n", "Attributes": {"container": "owner"}}})");
        settle();
        EXPECT_EQ(wanted.instances.at("a:80").spec.port, port);
    }
    end("owner", 0);
    pass(Inventory::kPatience - 1ms);
    EXPECT_EQ(listed() + failing(), "");
    pass(1ms);
    EXPECT_EQ(failing(), "a ");
}

TEST_F(Engine, ended_containers_beyond_the_limit_are_not_inspected) {
    for (std::size_t each = 0; each <= kEndedContainersMax; ++each)
        running[std::to_string(each)] = json_or_null(R"({"State": {"Status": "exited"}})");
    pass(Inventory::kListInterval);
    EXPECT_EQ(asked.size(), kEndedContainersMax);
    EXPECT_FALSE(wanted.engine_problem);
}

TEST_F(Engine, a_renamed_container_keeps_its_id_while_it_runs) {
    start("a");
    settle();
    running["a"].at("Name") = "/old";
    notify("a", "rename");
    start("b");
    running["b"].at("Name") = "/a";
    notify("b");
    pass(Inventory::kListInterval);
    EXPECT_EQ(wanted.instances.at("a:0").container, "old");
    EXPECT_EQ(wanted.instances.at("b:0").container, "a");
    running["a"].at("State").at("Pid") = 8;
    notify("a");
    EXPECT_TRUE(wanted.instances.contains("old:0"));
    EXPECT_TRUE(wanted.instances.contains("b:0"));
}

TEST_F(Engine, inspections_beyond_the_limit_wait) {
    for (std::size_t each = 0; each <= kInspectionsMax; ++each) start(std::to_string(each));
    is_slow = true;
    settle();
    EXPECT_EQ(asked.size(), kInspectionsMax);
    inventory.inspected(now, "0", inspection("0"));
    settle();
    EXPECT_EQ(asked.size(), kInspectionsMax + 1);
    EXPECT_FALSE(wanted.is_complete);
}

TEST_F(Engine, a_container_beyond_the_limit_is_a_problem) {
    for (std::size_t each = 0; each < kContainersMax; ++each) running[std::to_string(each)] = {};
    is_slow = true;
    settle();
    EXPECT_FALSE(wanted.engine_problem);
    notify("more");
    EXPECT_TRUE(wanted.engine_problem);
}

}  // namespace
}  // namespace grapevine::containers::inventory_test
