#include "containers/registrar.hpp"

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "containers/labels.hpp"
#include "containers/limits.hpp"
#include "control/reported_conditions.hpp"

namespace grapevine::containers::registrar_test {
namespace {

namespace json = boost::json;
using namespace std::chrono_literals;

constexpr Duration kLinger = 9s;

/// A registrar, and a daemon that answers at once.
struct Daemon : ::testing::Test {
    struct Instance {
        std::string engine = "/engine";
        std::string status = "starting";
        std::string output{};
        Instant reported_at{};
        std::string container{};
        std::int64_t port = 0;
    };

    void want(const std::map<std::string, State>& states, bool is_complete = true) {
        Wanted wanted{.is_complete = is_complete};
        for (const auto& [id, state] : states)
            wanted.instances[id] = {
                id,
                state,
                {.id = id, .name = "web", .metadata = {{kContainerKey, container}}},
                created_at};
        registrar.want(wanted);
        settle();
    }

    [[nodiscard]] json::value view(const std::string& id) const {
        const Instance& one = instances.at(id);
        json::array checks;
        checks.push_back(json::object{{"check", json::object{{"name", "container"}}},
                                      {"status", one.status},
                                      {"output", one.output},
                                      {"age_ms", (now - one.reported_at) / 1ms}});
        const json::object metadata{{kEngineKey, one.engine}, {kContainerKey, one.container}};
        json::object own{
            {"service", json::object{{"id", id}, {"port", one.port}, {"metadata", metadata}}},
            {"checks", checks}};
        if (drained_at_ms.contains(id)) {
            own["maintenance"] = "";
            own["maintenance_at_ms"] = drained_at_ms.at(id);
        }
        return own;
    }
    [[nodiscard]] json::value list() const {
        json::array services;
        for (const auto& [id, one] : instances) services.push_back(view(id));
        return json::object{{"services", services}};
    }
    Outcome<json::value> answer(const Registrar::Request& request) {
        const std::string& id = request.instance;
        if (is_away) return refuse(Refusal::Code::unavailable, "away");
        if (request.path == "/local-services") return list();
        if (request.path == "/conditions") return conditions = request.body;
        const std::string check = string_at(request.body, "check");
        done += (check.empty()          ? request.method + request.path
                 : check == "container" ? check
                                        : "lease") +
                " " + id + ", ";
        if (id == refused) return refuse(Refusal::Code::invalid, "too large", "shorten it");
        if (request.method == "PUT") {
            instances[id].container = string_at(value_at(request.body, "metadata"), kContainerKey);
            instances[id].port = number_at(request.body, "port");
            return view(id);
        }
        if (!instances.contains(id)) return refuse(Refusal::Code::not_found, "no such service");
        if (request.path == "/maintenance") drained_at_ms.erase(id);
        if (request.path.empty()) instances.erase(id);
        if (request.method == "DELETE" && is_disk_full)
            return refuse(Refusal::Code::invalid, "full");
        if (check == "container") {
            instances[id] = {.status = string_at(request.body, "status"),
                             .output = string_at(request.body, "output"),
                             .reported_at = now,
                             .container = instances[id].container};
        }
        return json::value();
    }
    void settle() {
        registrar.advance(now);
        while (const auto action = registrar.poll()) {
            if (const auto* const request = std::get_if<Registrar::Request>(&*action))
                registrar.answered(now, answer(*request));
            registrar.advance(now);
        }
    }
    /// Wakes it only when it asks for that.
    void pass(Duration time) {
        const Instant end = now + time;
        while (registrar.deadline() <= end) {
            now = std::max(now, registrar.deadline());
            settle();
            ASSERT_GT(registrar.deadline(), now);
        }
        now = end;
    }
    std::string requests() { return std::exchange(done, {}); }

    Instant now{};
    Registrar registrar{"/engine", kLinger};
    std::map<std::string, Instance> instances;
    json::value conditions;
    std::string done;
    std::string container;  ///< Of the instances that are wanted next, like `created_at`.
    WallTime created_at;
    std::map<std::string, std::int64_t> drained_at_ms;
    bool is_disk_full = false;
    std::string refused;
    bool is_away = false;
};

TEST_F(Daemon, the_state_is_reported_before_the_lease_and_starting_not_at_all) {
    want({{"a", State::paused}, {"b", State::starting}});
    EXPECT_EQ(requests(), "PUT a, container a, lease a, PUT b, lease b, ");
    EXPECT_EQ(instances.at("a").status, "critical");
    want({{"a", State::working}});
    EXPECT_EQ(requests(), "DELETE b, container a, ");
    EXPECT_EQ(instances.at("a").status, "passing");
    want({{"a", State::starting}});
    EXPECT_EQ(instances.at("a").status, "critical");
}

TEST_F(Daemon, the_lease_is_renewed_three_times_in_its_life_and_the_state_hourly) {
    want({{"a", State::working}});
    requests();
    pass(kLinger / 3 - 1ms);
    EXPECT_EQ(requests(), "");
    pass(1ms);
    EXPECT_EQ(requests(), "lease a, ");
    now += 1h;
    settle();
    EXPECT_EQ(requests(), "container a, lease a, ");
}

TEST_F(Daemon, what_an_earlier_run_left_is_removed_only_when_all_containers_are_known) {
    instances["kept"] = {.status = "passing", .output = std::string(text_of(State::working))};
    instances["ended"] = {};
    want({}, false);
    pass(kLinger);
    EXPECT_EQ(requests(), "");
    EXPECT_TRUE(conditions.is_null());
    want({{"kept", State::working}});
    EXPECT_EQ(requests(), "DELETE ended, PUT kept, lease kept, ");
}

TEST_F(Daemon, the_instances_of_others_are_never_changed) {
    want({{"a", State::working}});
    requests();
    pass(Registrar::kListAgeMax + 1ms);
    instances = {{"a", {.engine = ""}}, {"b", {.engine = "/other"}}};
    want({{"b", State::working}});
    pass(kLinger);
    EXPECT_EQ(requests(), "");
    EXPECT_EQ(string_at(items_at(conditions, "conditions").at(0), "text"),
              "container 'b': another program has registered the id 'b'");
    instances.clear();
    pass(kLinger / 3);
    EXPECT_TRUE(instances.contains("b"));
    EXPECT_TRUE(items_at(conditions, "conditions").empty());
}

TEST_F(Daemon, one_that_returns_gets_what_has_changed_and_what_it_has_lost) {
    want({{"a", State::working}, {"b", State::working}, {"c", State::working}});
    is_away = true;
    want({{"a", State::working}, {"c", State::working}});
    requests();
    instances.erase("c");
    is_away = false;
    pass(Registrar::kRetryPause);
    EXPECT_EQ(requests(), "DELETE b, lease a, PUT c, container c, lease c, ");
}

TEST_F(Daemon, a_refused_instance_costs_only_itself_and_is_tried_again) {
    refused = "a";
    want({{"a", State::working}, {"b", State::working}});
    EXPECT_EQ(requests(), "PUT a, PUT b, container b, lease b, ");
    EXPECT_EQ(string_at(items_at(conditions, "conditions").at(0), "cure"), "shorten it");
    refused.clear();
    pass(kLinger / 3);
    EXPECT_EQ(instances.at("a").status, "passing");
    EXPECT_TRUE(items_at(conditions, "conditions").empty());
}

TEST_F(Daemon, an_earlier_port_from_a_backup_is_corrected) {
    want({{"a", State::working}});
    instances.at("a").port = 8080;
    pass(Registrar::kRoundMax);
    EXPECT_EQ(instances.at("a").port, 0);
}

TEST_F(Daemon, a_drain_outlasts_a_restart_but_no_replacement_also_with_a_full_disk) {
    is_disk_full = true;
    want({{"a", State::working}});
    drained_at_ms["a"] = 5;
    want({});
    want({{"a", State::working}});
    EXPECT_TRUE(drained_at_ms.contains("a"));
    requests();
    container = "next";
    want({{"a", State::working}});
    EXPECT_EQ(requests(), "DELETE a, PUT a, DELETE/maintenance a, container a, lease a, ");
    EXPECT_TRUE(items_at(conditions, "conditions").empty());
}

TEST_F(Daemon, a_drain_that_is_older_than_its_container_ends) {
    drained_at_ms = {{"older", 4}, {"own", 5}};
    created_at = {5};
    want({{"older", State::working}, {"own", State::working}});
    EXPECT_FALSE(drained_at_ms.contains("older"));
    EXPECT_TRUE(drained_at_ms.contains("own"));
}

TEST_F(Daemon, the_container_of_a_drain_beyond_the_limit_is_forgotten) {
    for (std::size_t each = 0; each <= kContainerDrainsMax; ++each) {
        drained_at_ms[std::to_string(each)] = static_cast<std::int64_t>(each) + 1;
        want({{std::to_string(each), State::working}});
    }
    container = "next";
    for (const char* id : {"1", "0"}) want({{id, State::working}});
    EXPECT_FALSE(drained_at_ms.contains("1"));
    EXPECT_TRUE(drained_at_ms.contains("0"));
}

TEST_F(Daemon, conditions_keep_to_its_limits_and_are_repeated) {
    Wanted wanted{.is_complete = true};
    std::string text;
    while (text.size() <= control::kConditionTextBytesMax) text += "€";
    for (std::size_t each = 0; each <= control::kReportedConditionsMax; ++each)
        wanted.problems[std::to_string(each)] = {.cure = text};
    registrar.want(wanted);
    settle();
    conditions = nullptr;
    pass(control::kReportLifetime / 3);
    ASSERT_EQ(items_at(conditions, "conditions").size(), control::kReportedConditionsMax);
    EXPECT_EQ(string_at(items_at(conditions, "conditions").at(0), "cure"),
              text.substr(0, text.size() - 3));
}

}  // namespace
}  // namespace grapevine::containers::registrar_test
