#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <deque>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sstream>

#include "api/sessions/limits.hpp"
#include "api/sessions/session.hpp"
#include "api/testing/bench.hpp"
#include "api/testing/schema_check.hpp"
#include "client/limits.hpp"
#include "client/session_cursor.hpp"

namespace grapevine::api::testing::sessions_test {
namespace {

namespace json = boost::json;
using control::LogItem;
using Texts = std::vector<std::string>;

const std::string kPublisher = "00000000000000aa";

struct Sessions : ::testing::Test {
    Sessions() { open(); }

    void open() {
        stream = bench.ask("POST", "/v1/overlays/a/sessions")->stream;
        path = "/v1/overlays/a/sessions/" + take("id").at(0) + "/";
    }
    int put(const std::string& part, const std::string& body) {
        return bench.ask("PUT", path + part, body)->response->status;
    }
    int resume(const std::string& cursor) {
        return put("subscriptions/1", R"({"topics":["t"],"cursor":")" + cursor + R"("})");
    }
    /// One field of each new item. `items` has all of them.
    Texts take(const char* field = "type") {
        while (stream->pending > 0) stream->drain();
        items.clear();
        Texts values;
        std::istringstream lines(stream->take());
        for (std::string line; std::getline(lines, line);) {
            if (!line.starts_with("data: ")) continue;
            EXPECT_EQ(violation(line.substr(6), "SessionItem"), "");
            items.push_back(json::parse(line.substr(6)));
            values.emplace_back(items.back().at(field).as_string());
        }
        return values;
    }
    void append(std::uint64_t sequence, const char* topic = "t") {
        log.append(LogItem::Event{kPublisher, 3, sequence, {}, SharedBatch::of({topic, {}})});
    }

    Bench bench;
    FakeLog& log = *bench.control.current_log;
    FakeServices& services = *bench.control.current_services;
    std::shared_ptr<FakeStream> stream;
    std::string path;
    std::vector<json::value> items;
};

TEST_F(Sessions, after_a_restart_passed_events_are_left_out) {
    for (const std::uint64_t sequence : {1U, 2U, 3U}) append(sequence);
    resume("at:old-9," + kPublisher + "-3-0:2");
    ASSERT_EQ(take(), (Texts{"missed", "event"}));
    EXPECT_EQ(items[1].at("sequence"), 3);
}

TEST_F(Sessions, a_worker_gets_its_jobs_until_the_overlay_stops) {
    ASSERT_EQ(put("workers/1", R"({"topic":"t","group":"g"})"), 204);
    const control::JobTaker give = bench.control.current_overlay.take_jobs;
    give(std::vector<control::Job>{
        {{kPublisher, 3, 5}, 2, {}, {}, SharedBatch::of({"t", as_bytes(std::string_view("hi"))})}});
    ASSERT_EQ(take("id"), Texts{kPublisher + "-3-5"});
    EXPECT_EQ(items[0].at("attempt"), 2);
    EXPECT_EQ(items[0].at("payload"), "hi");
    give(refuse(Refusal::Code::unavailable, "stopped"));
    EXPECT_EQ(take("reason"), Texts{"unavailable"});
    EXPECT_EQ(std::any_cast<control::WorkerEnd>(bench.control.asked.back()),
              control::WorkerEnd::dismissed);
}

TEST_F(Sessions, a_worker_need_not_read_while_it_has_a_job) {
    ASSERT_EQ(put("workers/1", R"({"topic":"t","group":"g"})"), 204);
    EXPECT_FALSE(stream->is_busy());
    bench.control.current_overlay.take_jobs(
        std::vector<control::Job>{{{kPublisher, 3, 5}, 1, {}, {}, SharedBatch::of({"t", {}})}});
    EXPECT_TRUE(stream->is_busy());
    bench.ask("POST", path + "workers/1/answers", R"({"done":[")" + kPublisher + R"(-3-5"]})");
    EXPECT_FALSE(stream->is_busy());
}

TEST_F(Sessions, a_worker_is_refused_beyond_its_limits) {
    const auto put_worker = [&](const std::string& group, std::size_t slots) {
        return put("workers/1",
                   fmt::format(R"({{"topic":"t","group":"{}","slots":{}}})", group, slots));
    };
    EXPECT_EQ(put_worker(std::string(64, 'g'), kWorkerSlotsMax), 204);
    EXPECT_GE(put_worker(std::string(65, 'g'), 1), 400);
    EXPECT_EQ(put("workers/1", R"({"topic":"a b","group":"g"})"), 400);
    EXPECT_GE(put_worker("g", kWorkerSlotsMax + 1), 400);
    EXPECT_EQ(bench.ask("POST", path + "workers/2/answers", "{}")->response->status, 404);
}

TEST_F(Sessions, a_lookup_sends_nothing_while_members_are_missing) {
    bench.control.view_check = refuse(Refusal::Code::unavailable, "too few");
    put("lookups/1", R"({"name":"web"})");
    EXPECT_EQ(take(), Texts{});
    bench.control.view_check = {};
    append(1);  // The member that completes the view is an item of the log too.
    const Texts types = take();
    ASSERT_FALSE(types.empty());
    EXPECT_EQ(types.front(), "instances");
}

TEST_F(Sessions, a_jump_is_a_gap_whose_cursor_is_before_the_event) {
    append(7);
    resume("at:old-9," + kPublisher + "-3-0:2");
    const Texts cursors = take("cursor");
    EXPECT_EQ(items.at(1).at("first"), 3);
    EXPECT_EQ(items.at(1).at("last"), 6);
    resume(cursors[1]);
    EXPECT_EQ(take(), Texts{"event"});
}

TEST_F(Sessions, a_gap_does_not_name_events_that_the_reader_has) {
    log.append(LogItem::Gap{kPublisher, 3, 1, 2});
    log.append(LogItem::Gap{kPublisher, 3, 3, 9});
    resume("at:life1-1," + kPublisher + "-3-0:4");
    ASSERT_EQ(take(), Texts{"gap"});
    EXPECT_EQ(items[0].at("first"), 5);
}

TEST_F(Sessions, heartbeats_come_as_often_as_the_first_item_says) {
    const std::chrono::milliseconds period(items.at(0).at("heartbeat_ms").as_int64());
    for (int count = 1; count <= 3; ++count) {
        EXPECT_EQ(bench.api.deadline(), bench.now + count * period);
        bench.api.advance(bench.api.deadline());
        EXPECT_EQ(stream->take(), ": heartbeat\n\n");
    }
}

TEST_F(Sessions, other_topics_are_no_gap_and_move_the_cursor_with_a_heartbeat) {
    append(1);
    put("subscriptions/1", R"({"topics":["t"]})");
    append(2, "other");
    append(3);
    append(4, "other");
    EXPECT_EQ(take(), Texts{"event"});
    for (Duration passed = kSessionHeartbeatPeriod; passed <= kHeartbeatPeriod;
         passed += kSessionHeartbeatPeriod)
        bench.api.advance(bench.now + passed);
    EXPECT_EQ(take("cursor"), Texts{"at:life1-5," + kPublisher + "-3-0:4"});
}

TEST_F(Sessions, an_item_names_the_streams_that_were_passed_without_an_item) {
    put("subscriptions/1", R"({"topics":["t"],"records":true})");
    append(1, "other");
    log.append(LogItem::Record{MemberId(0xaa), {}, 1});
    log.append(LogItem::Record{MemberId(0xaa), {}, 2});
    EXPECT_EQ(take("cursor"), (Texts{"at:life1-3," + kPublisher + "-3-0:1", "at:life1-4"}));
}

TEST_F(Sessions, a_position_alone_gets_the_sequences_before_it) {
    for (const std::uint64_t sequence : {1U, 2U, 3U}) append(sequence);
    const auto answer = bench.ask("PUT", path + "subscriptions/1", R"({"cursor":"life1-3"})");
    EXPECT_EQ(json::parse(answer->response->body).at("cursor").as_string(),
              "at:life1-3," + kPublisher + "-3-0:2");
    EXPECT_EQ(take(), Texts{"event"});
}

TEST_F(Sessions, members_that_died_together_come_one_by_one) {
    put("subscriptions/1", R"({"members":true})");
    control::MemberView member;
    member.status = control::MemberStatus::dead;
    log.append(LogItem::Members{control::MemberEvent::died, {member, member}});
    EXPECT_EQ(take("cursor"), (Texts{"at:life1-1", "at:life1-2"}));
}

TEST_F(Sessions, a_subscription_pauses_after_its_window_and_others_continue) {
    put("subscriptions/1", R"({"topics":["t"]})");
    log.append_event("t", std::string(kSubscriptionWindowBytes, 'x'));
    ASSERT_EQ(take(), (Texts{"event", "paused"}));
    const std::string cursor(items[1].at("cursor").as_string());
    put("subscriptions/2", R"({"topics":["t"]})");
    append(2);
    EXPECT_EQ(take("subscription"), Texts{"2"});
    resume(cursor);
    EXPECT_EQ(take("subscription"), Texts{"1"});
}

TEST_F(Sessions, a_subscription_with_batches_gets_the_large_window_when_it_is_put_again) {
    const auto events_until_paused = [this] {
        put("subscriptions/1?batches=true", R"({"topics":["t"]})");
        std::size_t count = 0;
        for (bool is_paused = false; !is_paused && count < 10; ++count) {
            log.append_event("t", std::string(kSubscriptionWindowBytes, 'x'));
            while (stream->pending > 0) stream->drain();
            is_paused = stream->take().contains(R"("type":"paused")");
        }
        return count;
    };
    EXPECT_EQ(events_until_paused(), 1U);
    EXPECT_EQ(events_until_paused(), kBatchWindowBytes / kSubscriptionWindowBytes);
}

TEST_F(Sessions, wrong_cursors_and_patterns_are_refused) {
    for (const char* cursor : {"", "life1", "at:", "at:l-1,x", "at:l-1,a-1-0:1", "at:l-1,:-"}) {
        EXPECT_EQ(resume(cursor), 400) << cursor;
    }
    EXPECT_EQ(put("subscriptions/1", R"({"topics":["a*"]})"), 400);
}

TEST_F(Sessions, parts_have_a_limit) {
    for (std::size_t part = 0; part <= kSessionPartsMax; ++part) {
        ASSERT_EQ(put(fmt::format("subscriptions/{}", part), "{}"),
                  part < kSessionPartsMax ? 200 : 422);
    }
    EXPECT_EQ(put("subscriptions/0", "{}"), 200);
    bench.ask("DELETE", path + "parts/0");
    EXPECT_EQ(put("subscriptions/" + std::string(kSocketIdBytesMax + 1, 'x'), "{}"), 422);
    EXPECT_EQ(put("subscriptions/" + std::string(kSocketIdBytesMax, 'x'), "{}"), 200);
}

TEST_F(Sessions, only_its_token_can_change_a_session) {
    const std::string other = bench.tokens.make({Scope::admin});
    EXPECT_EQ(bench.ask_as(other, "DELETE", path + "parts/1")->response->status, 404);
}

struct Wills : Sessions {
    int put_will(const std::string& payload, const std::string& topic = "gone") {
        const json::object body{{"topic", topic}, {"payload", payload}};
        return bench.ask_as(token, "PUT", path + "wills/1", json::serialize(body))
            ->response->status;
    }
    /// Opens the session with a token that may publish only `gone`, and returns the token's id.
    std::string open_with_token() {
        const auto made =
            bench.tokens.book
                .create("", {Scope::publish}, {"*"}, {.topics = std::vector<std::string>{"gone"}})
                .value();
        token = made.token;
        stream = bench.ask_as(token, "POST", "/v1/overlays/a/sessions")->stream;
        path = "/v1/overlays/a/sessions/" + take("id").at(0) + "/";
        return made.entry.id;
    }
    /// Ends the connection, and returns the payloads of all events.
    Texts published() {
        stream->disconnect();
        Texts payloads;
        for (const std::any& each : bench.control.asked) {
            if (const auto* const event = std::any_cast<control::Publish>(&each))
                payloads.emplace_back(as_text(event->payload));
        }
        return payloads;
    }

    std::string token = bench.root;
};

TEST_F(Wills, the_last_one_is_published_once_when_the_connection_ends) {
    EXPECT_EQ(put_will("first"), 204);
    EXPECT_EQ(put_will("second"), 204);
    EXPECT_EQ(published(), Texts{"second"});
    EXPECT_EQ(published(), Texts{"second"});
}

TEST_F(Wills, one_is_published_if_a_write_notices_the_end_first) {
    put_will("last");
    stream->is_gone = true;
    bench.api.advance(bench.api.deadline());
    EXPECT_EQ(published(), Texts{"last"});
}

TEST_F(Wills, one_that_is_withdrawn_is_not_published) {
    put_will("first");
    bench.ask("DELETE", path + "parts/1");
    EXPECT_EQ(published(), Texts{});
}

TEST_F(Wills, a_daemon_that_stops_publishes_none) {
    put_will("first");
    bench.api.close_streams();
    EXPECT_EQ(published(), Texts{});
}

TEST_F(Wills, a_payload_above_the_limit_or_a_forbidden_topic_leaves_the_earlier_will) {
    open_with_token();
    const std::string longest(kWillBytesMax, 'x');
    EXPECT_EQ(put_will(longest), 204);
    EXPECT_GE(put_will(longest + "x"), 400);
    EXPECT_EQ(put_will("other", "other"), 403);
    EXPECT_EQ(published(), Texts{longest});
}

TEST_F(Wills, a_deleted_token_publishes_none) {
    const std::string id = open_with_token();
    EXPECT_EQ(put_will("first"), 204);
    EXPECT_EQ(bench.ask("DELETE", "/v1/tokens/" + id)->response->status, 204);
    EXPECT_EQ(published(), Texts{});
}

TEST_F(Sessions, all_parts_end_with_the_connection) {
    put("registrations/1", R"({"name":"web","port":80,"status":"warning"})");
    put("handlers/2", R"({"name":"disk"})");
    EXPECT_EQ(services.registered->id, "web-80");
    EXPECT_EQ(services.reported, "warning");
    EXPECT_EQ(services.holders, 1);
    stream->disconnect();
    EXPECT_EQ(services.holders, 0);
    EXPECT_EQ(bench.control.servers_ended, 1U);
    EXPECT_EQ(put("subscriptions/1", "{}"), 404);
}

TEST_F(Sessions, a_client_that_does_not_read_its_queries_is_ended) {
    put("handlers/1", R"({"name":"disk"})");
    control::QueryCall query;
    query.payload.assign(kSocketUnsentBytesMax, 'x');
    bench.control.server(query);
    EXPECT_EQ(bench.control.servers_ended, 0U);
    bench.control.server({});
    EXPECT_EQ(bench.control.servers_ended, 1U);
}

TEST_F(Sessions, a_lookup_waits_for_settled_lists_and_then_sends_differences) {
    services.has_settled = false;
    put("lookups/1", R"({"name":"web"})");
    EXPECT_EQ(take(), Texts{});
    services.has_settled = true;
    services.change();
    take();
    EXPECT_EQ(items.at(0).at("is_whole"), true);
    EXPECT_EQ(items.at(0).at("changed").as_array().size(), 1U);
    services.change();
    EXPECT_EQ(take(), Texts{});
    services.view.instances[0].is_available = false;
    services.change();
    take();
    EXPECT_EQ(items.at(0).at_pointer("/removed/0"), "00000000000000aa/web-1");
}

TEST_F(Sessions, only_a_lookup_that_asks_for_it_is_told_which_instances_fail) {
    const json::array second{"00000000000000bb/web-2"};
    services.failing = {"web-2"};
    put("lookups/1", R"({"name":"web"})");
    EXPECT_EQ(take(), Texts{"instances"});
    put("lookups/2", R"({"name":"web","with_failing":true})");
    ASSERT_EQ(take(), (Texts{"failing", "instances"}));
    EXPECT_EQ(items[0].at("is_whole"), true);
    EXPECT_EQ(items[0].at("added"), second);
    services.change();
    EXPECT_EQ(take(), Texts{});
    services.view.instances.pop_back();
    services.change();
    ASSERT_EQ(take("subscription"), Texts{"2"});
    EXPECT_EQ(items[0].at("removed"), second);
}

TEST_F(Sessions, a_lookup_is_told_of_a_failure_that_changes_no_index) {
    put("lookups/1", R"({"name":"web","with_failing":true})");
    take();
    services.failing = {"web-2"};
    --services.view.index;  // `change` raises it.
    services.change();
    ASSERT_EQ(take(), Texts{"failing"});
    EXPECT_EQ(items[0].at("is_whole"), false);
    EXPECT_EQ(items[0].at("added"), json::array{"00000000000000bb/web-2"});
}

TEST_F(Sessions, a_lookup_of_the_existence_follows_it_and_is_no_reader) {
    put("lookups/1", R"({"name":"legacy","only_existence":true})");
    ASSERT_EQ(take(), Texts{"existence"});
    EXPECT_EQ(items[0].at("is_service"), false);
    services.change();
    EXPECT_EQ(take(), Texts{});
    services.view.name = "legacy";
    services.change();
    ASSERT_EQ(take(), Texts{"existence"});
    EXPECT_EQ(items[0].at("is_service"), true);
    EXPECT_FALSE(services.demand_list);
}

TEST_F(Sessions, a_daemon_with_incomplete_lists_denies_no_service) {
    services.has_settled = false;
    put("lookups/1", R"({"name":"legacy","only_existence":true})");
    put("lookups/2", R"({"name":"web","only_existence":true})");
    EXPECT_EQ(take("subscription"), Texts{"2"});
    services.has_settled = true;
    bench.control.view_check = refuse(Refusal::Code::unavailable, "too few");
    services.change();
    EXPECT_EQ(take(), Texts{});
    bench.control.view_check = {};
    append(1);
    EXPECT_EQ(take("subscription"), Texts{"1"});
}

TEST_F(Sessions, a_lookup_of_the_existence_takes_no_wishes_for_instances) {
    EXPECT_EQ(put("lookups/1", R"({"name":"web","only_existence":true,"tags":["blue"]})"), 400);
    EXPECT_EQ(put("lookups/1", R"({"name":"web","only_existence":true,"with_failing":true})"), 400);
}

TEST_F(Sessions, the_log_leaves_a_changed_list_to_the_lists) {
    put("lookups/1", R"({"name":"web"})");
    take();
    services.view.instances[0].is_available = false;
    ++services.view.index;
    append(1);
    EXPECT_EQ(take(), Texts{});
    services.change();
    EXPECT_EQ(take(), Texts{"instances"});
}

TEST(SessionDistances, new_round_trips_reach_one_session_in_each_turn) {
    std::deque<std::function<void()>> turns;
    Options options;
    options.defer = [&](std::function<void()> turn) { turns.push_back(std::move(turn)); };
    Bench bench(options);
    bench.control.is_holding = true;
    std::vector<std::shared_ptr<FakeStream>> streams;
    for (int count = 0; count < 3; ++count) {
        streams.push_back(bench.ask("POST", "/v1/overlays/a/sessions")->stream);
        const json::value first = json::parse(streams.back()->take().substr(6));
        bench.ask(
            "PUT",
            fmt::format("/v1/overlays/a/sessions/{}/lookups/1", first.at("id").as_string().c_str()),
            R"({"name":"web"})");
    }
    const auto count_new_round_trips = [&] {
        return std::ranges::count_if(
            streams, [](const auto& each) { return each->take().contains(R"("rtt_us":300)"); });
    };
    for (const auto& give_members : std::exchange(bench.control.held, {})) give_members();
    EXPECT_EQ(count_new_round_trips(), 0);
    int told = 0;
    for (; !turns.empty(); turns.pop_front(), ++told) {
        turns.front()();
        EXPECT_EQ(count_new_round_trips(), 1);
    }
    EXPECT_EQ(told, 3);
}

TEST(SessionCursors, idle_streams_are_forgotten_above_the_limit) {
    client::SessionCursor cursor;
    for (std::uint32_t epoch = 1; epoch <= kCursorStreamsMax; ++epoch) {
        cursor.pass({kPublisher, epoch, 5});
    }
    ++cursor.at.offset;
    EXPECT_EQ(cursor.pass({kPublisher, 1, 6}), 5U);
    cursor.pass({kPublisher, kCursorStreamsMax + 1, 1});
    EXPECT_EQ(cursor.pass({kPublisher, 1, 7}), 6U);
    EXPECT_EQ(cursor.pass({kPublisher, 2, 6}), 0U);
}

}  // namespace
}  // namespace grapevine::api::testing::sessions_test
