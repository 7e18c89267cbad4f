// The commands against a daemon that answers what a test tells it to.

#include <filesystem>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include "cli/remote.hpp"
#include "cli/testing.hpp"
#include "daemon/operator_key.hpp"
#include "runtime/files/files.hpp"
#include "support/users.hpp"

namespace grapevine::cli::daemon_commands_test {
namespace {

constexpr std::string_view kOneOverlay = R"({"overlays":[{"name":"demo"}]})";

TEST(DaemonCommands, members_are_a_table_of_the_only_overlay) {
    FakeDaemon daemon;
    daemon.on("GET /v1/overlays", 200, std::string(kOneOverlay));
    daemon.on("GET /v1/overlays/demo/members", 200, R"({"members":[
        {"id":"00000000000000aa","name":"web-1","status":"alive","incarnation":3,
         "addresses":["127.0.0.1:9471"],"labels":{"rack":"r1"},"status_age_ms":61000,
         "is_self":true},
        {"id":"00000000000000bb","name":"web-2","status":"dead","incarnation":1,
         "addresses":["127.0.0.1:9472"],"labels":{},"status_age_ms":500,"is_self":false,
         "rtt_us":840,"is_rtt_measured":true,"path":"udp in only"}],
        "matched":2})");
    EXPECT_EQ(ask(daemon, {"members"}).out,
              "NAME          STATUS     FOR  ADDRESS            RTT  PATH         LABELS\n"
              "web-1 (here)  alive     61 s  127.0.0.1:9471                       rack=r1\n"
              "web-2         dead    500 ms  127.0.0.1:9472  840 us  udp in only\n");
    const Ended outcome = ask(daemon, {"members", "--wide"});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_EQ(
        outcome.out,
        "NAME          STATUS     FOR  ADDRESS         LIFE     RTT  PATH         LABELS   ID\n"
        "web-1 (here)  alive     61 s  127.0.0.1:9471     3                       rack=r1  "
        "00000000000000aa\n"
        "web-2         dead    500 ms  127.0.0.1:9472     1  840 us  udp in only           "
        "00000000000000bb\n");
    EXPECT_EQ(daemon.asked().front().authorization, "Bearer gv_secret");
}

TEST(DaemonCommands, several_overlays_must_be_told_apart) {
    FakeDaemon daemon;
    daemon.on("GET /v1/overlays", 200, R"({"overlays":[{"name":"a"},{"name":"b"}]})");
    const Ended outcome = ask(daemon, {"members"});
    EXPECT_EQ(outcome.code, 2);
    EXPECT_EQ(outcome.err,
              "error: this daemon is in several overlays: a, b\n  cure: say which with --overlay "
              "NAME\n");
    daemon.on("GET /v1/overlays", 200, R"({"overlays":[]})");
    EXPECT_EQ(ask(daemon, {"members"}).code, 4);
}

TEST(DaemonCommands, a_payload_is_sent_as_it_is) {
    FakeDaemon daemon;
    daemon.on("POST /v1/overlays/demo/events?topic=a.b%3E", 202,
              R"({"publisher":"aa","epoch":1,"sequence":2,"id":"aa-1-2"})");
    const std::string bytes("\0\xff\n", 3);
    EXPECT_EQ(ask(daemon, {"publish", "a.b>", "-o", "demo"}, bytes).code, 0);
    EXPECT_EQ(daemon.asked().back().body, bytes);
    const Ended outcome = ask(daemon, {"publish", "a.b>", "hello", "-o", "demo", "--json"});
    EXPECT_EQ(daemon.asked().back().body, "hello");
    EXPECT_NE(outcome.out.find("\"sequence\": 2"), std::string::npos);
}

TEST(DaemonCommands, a_traced_publish_prints_the_id_that_trace_takes) {
    FakeDaemon daemon;
    daemon.on(
        "POST /v1/overlays/demo/events?topic=t&trace=1&after=00000000000000aa-1-1", 202,
        R"({"publisher":"00000000000000aa","epoch":1,"sequence":2,"id":"00000000000000aa-1-2"})");
    const Ended published = ask(
        daemon, {"publish", "t", "x", "--trace", "--after", "00000000000000aa-1-1", "-o", "demo"});
    EXPECT_EQ(published.code, 0) << published.err;
    EXPECT_EQ(published.out, "00000000000000aa-1-2\n");

    daemon.on("GET /v1/overlays/demo/events/00000000000000aa/1/2/trace?patience_ms=2000", 200,
              R"({"id":"00000000000000aa-1-2","duplicates":0,"repairs":0,"nodes":[
                  {"id":"00000000000000aa","name":"web-1","after_us":0,"repair":"none",
                   "clock":"agreed"},
                  {"id":"00000000000000bb","name":"web-2","from":"00000000000000aa",
                   "after_us":420,"hop_us":420,"repair":"none","clock":"agreed"}]})");
    const Ended traced = ask(daemon, {"trace", "00000000000000aa-1-2", "-o", "demo"});
    EXPECT_EQ(traced.code, 0) << traced.err;
    EXPECT_NE(traced.out.find("└─ web-2  0.42 ms"), std::string::npos) << traced.out;
}

TEST(DaemonCommands, what_is_no_event_is_not_traced) {
    FakeDaemon daemon;
    EXPECT_EQ(ask(daemon, {"trace", "42", "-o", "demo"}).code, 2);
    EXPECT_TRUE(daemon.asked().empty());
}

TEST(DaemonCommands, a_payload_above_the_limit_is_never_sent) {
    FakeDaemon daemon;
    const Ended outcome =
        ask(daemon, {"publish", "t", "-o", "demo"}, std::string(1024 * 1024 + 1, 'x'));
    EXPECT_EQ(outcome.code, 1);
    EXPECT_EQ(
        outcome.err,
        "error: the payload is longer than 1048576 bytes\n  cure: store it elsewhere, and publish "
        "where to get it\n");
    EXPECT_TRUE(daemon.asked().empty());
}

TEST(DaemonCommands, overlay_settings_are_sent_in_the_units_of_the_api) {
    FakeDaemon daemon;
    daemon.on("POST /v1/overlays", 201, R"({"name":"demo","bind":"0.0.0.0:9471"})");
    const Ended outcome =
        ask(daemon, {"overlay", "create", "demo", "--seed", "a:1,b:2", "--seed", "c:3", "--label",
                     "rack=r1", "--retention-age", "2m", "--retention-bytes", "1MiB"});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_EQ(daemon.asked().back().body,
              R"({"seeds":["a:1","b:2","c:3"],"labels":{"rack":"r1"},"retention_age_ms":120000,)"
              R"("retention_bytes":1048576,"name":"demo"})");
    EXPECT_EQ(ask(daemon, {"overlay", "create", "demo", "--subscriber-topic", "metrics.>,a.*",
                           "--subscriber-topic", "b"})
                  .code,
              0);
    EXPECT_EQ(daemon.asked().back().body,
              R"({"subscriber_topics":["metrics.>","a.*","b"],"name":"demo"})");
    EXPECT_EQ(ask(daemon, {"overlay", "create", "demo", "--detector", "phi", "--phi-pause", "2s",
                           "--phi-threshold", "12"})
                  .code,
              0);
    EXPECT_EQ(daemon.asked().back().body,
              R"({"detector":"phi","phi_threshold":12,"phi_pause_ms":2000,"name":"demo"})");
    EXPECT_EQ(ask(daemon, {"overlay", "create", "demo", "--phi-threshold", "101"}).code, 2);
}

TEST(DaemonCommands, joining_tells_a_token_from_seeds) {
    FakeDaemon daemon;
    daemon.on("POST /v1/join", 200, R"({"name":"demo","member_name":"m","bind":"0.0.0.0:1"})");
    EXPECT_EQ(ask(daemon, {"join", "gv1.AAAA"}).out, "in overlay demo as m, bound to 0.0.0.0:1\n");
    EXPECT_EQ(daemon.asked().back().body, R"({"token":"gv1.AAAA"})");
    daemon.on("POST /v1/overlays/demo/join", 204, "");
    EXPECT_EQ(ask(daemon, {"join", "gv1-host:1", "b:2", "-o", "demo", "--timeout", "0"}).code, 0);
    EXPECT_EQ(daemon.asked().back().body, R"({"seeds":["gv1-host:1","b:2"]})");
}

TEST(DaemonCommands, a_record_of_bytes_is_printed_as_bytes) {
    FakeDaemon daemon;
    daemon.on("GET /v1/overlays/demo/record/k", 200, R"({"key":"k","value":"v","version":1})");
    EXPECT_EQ(ask(daemon, {"record", "get", "k", "-o", "demo"}).out, "v\n");
    daemon.on(
        "GET /v1/overlays/demo/members/m/record", 200,
        R"({"member":"m","version":1,"items":[{"key":"k","value_base64":"/w==","version":1}]})");
    EXPECT_EQ(ask(daemon, {"record", "get", "k", "-m", "m", "-o", "demo"}).out, "\xff\n");
    EXPECT_EQ(ask(daemon, {"record", "get", "z", "-m", "m", "-o", "demo"}).code, 4);
}

TEST(DaemonCommands, a_subscription_prints_whole_cursors_and_ends_after_its_count) {
    FakeDaemon daemon;
    daemon.on("POST /v1/overlays/demo/sessions", 200, R"(data: {"type":"session","id":"s"}

data: {"type":"event","cursor":"at:l-2,a:1","subscription":"events","payload":"one"}

data: {"type":"missed","reason":"unknown_position","cursor":"at:l-3,b:6"}

data: {"type":"paused","cursor":"at:l-4,a:1,b:7"}

data: {"type":"event","cursor":"at:l-5,a:2"}

data: {"type":"event","cursor":"at:l-6,a:3"}

)",
              "text/event-stream");
    daemon.on("PUT /v1/overlays/demo/sessions/s/subscriptions/events", 200,
              R"({"cursor":"at:l-1,b:3"})");
    const Ended outcome = ask(
        daemon, {"subscribe", "a.*", "--from", "oldest", "--count", "2", "--json", "-o", "demo"});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_EQ(outcome.out, R"({"type":"event","cursor":"at:l-2,a:1,b:3","payload":"one"}
{"type":"missed","reason":"unknown_position","cursor":"at:l-3,b:6,a:1"}
{"type":"event","cursor":"at:l-5,a:2,b:3"}
)");
    EXPECT_EQ(daemon.asked().back().body,
              R"({"from":"oldest","topics":["a.*"],"cursor":"at:l-4,b:7,a:1"})");
}

TEST(DaemonCommands, a_subscription_with_a_count_fails_after_a_loss) {
    for (const char* loss : {R"({"type":"gap"})", R"({"type":"missed","reason":"overrun"})"}) {
        FakeDaemon daemon;
        const std::string event = R"(data: {"type":"event","payload":"one"})";
        daemon.on("POST /v1/overlays/demo/sessions", 200,
                  fmt::format("{0}\n\ndata: {1}\n\n{0}\n\n", event, loss), "text/event-stream");
        const Ended outcome = ask(daemon, {"subscribe", "--count", "2", "--lines", "-o", "demo"});
        EXPECT_EQ(outcome.code, 1);
        EXPECT_EQ(outcome.out, "one\n");
        EXPECT_TRUE(outcome.err.contains("events were lost after 1 of 2")) << outcome.err;
    }
}

TEST(DaemonCommands, an_overlay_that_is_removed_ends_the_subscription) {
    FakeDaemon daemon;
    daemon.on("POST /v1/overlays/demo/sessions", 200,
              "data: {\"type\":\"ended\",\"reason\":\"overlay_removed\"}\n\n", "text/event-stream");
    const Ended outcome = ask(daemon, {"subscribe", "-o", "demo"});
    EXPECT_EQ(outcome.code, 4);
    EXPECT_EQ(outcome.err, "error: the overlay was removed\n");
}

TEST(DaemonCommands, an_answer_that_is_no_json_is_not_believed) {
    FakeDaemon daemon;
    daemon.on("GET /v1/info", 200, "<html>", "text/html");
    const Ended outcome = ask(daemon, {"info"});
    EXPECT_EQ(outcome.code, 1);
    EXPECT_NE(outcome.err.find("is not JSON"), std::string::npos);
}

/// What `info` says with the token of `file`.
Ended ask_with_file(const FakeDaemon& daemon, const std::filesystem::path& file) {
    return run_command({"info", "--url", daemon.url(), "--token-file", file.string()});
}

TEST(TokensAsRoot, of_a_daemon_are_not_sent_to_a_listener_of_another_user) {
    if (!::grapevine::testing::can_be_other_user()) GTEST_SKIP() << "cannot act as another user";
    constexpr uid_t kStranger = ::grapevine::testing::kOtherUser;
    ::setfsuid(kStranger);
    FakeDaemon stranger;
    ::setfsuid(0);
    stranger.on("GET /v1/info", 200, "{}");
    const auto folder = runtime::TemporaryDirectory::make("grapevine-tokens").value();
    const auto file = folder.path() / "token";
    const auto store = folder.path() / "state.db";
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes("gv_secret\n")));
    ASSERT_TRUE(runtime::write_file_atomic(store, {}));

    const Ended refused = ask_with_file(stranger, file);
    EXPECT_EQ(refused.code, 3) << "no daemon answers";
    EXPECT_NE(refused.err.find("cure: start the daemon"), std::string::npos) << refused.err;
    EXPECT_NE(refused.err.find("belongs to user 65534"), std::string::npos) << refused.err;
    EXPECT_TRUE(stranger.asked().empty());

    ASSERT_EQ(::chown(store.c_str(), kStranger, kStranger), 0);
    ask_with_file(stranger, file);
    ASSERT_FALSE(stranger.asked().empty()) << "the daemon may run as a user of its own";
    EXPECT_EQ(stranger.asked().back().authorization, "Bearer gv_secret");
}

TEST(TokensAsRoot, that_were_copied_out_of_the_state_folder_are_sent_where_the_user_says) {
    if (!::grapevine::testing::can_be_other_user()) GTEST_SKIP() << "cannot act as another user";
    ::setfsuid(::grapevine::testing::kOtherUser);
    FakeDaemon daemon;
    ::setfsuid(0);
    const auto folder = runtime::TemporaryDirectory::make("grapevine-tokens").value();
    const auto file = folder.path() / "token";
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes("gv_copy\n")));
    ask_with_file(daemon, file);
    ASSERT_EQ(daemon.asked().size(), 1U);
    EXPECT_EQ(daemon.asked().back().authorization, "Bearer gv_copy");
}

TEST(Tokens, are_read_from_a_file_as_windows_saves_it) {
    FakeDaemon daemon;
    const auto folder = runtime::TemporaryDirectory::make("grapevine-tokens").value();
    const auto file = folder.path() / "token";
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes("\xEF\xBB\xBFgv_copy\r\n")));
    ask_with_file(daemon, file);
    ASSERT_EQ(daemon.asked().size(), 1U);
    EXPECT_EQ(daemon.asked().back().authorization, "Bearer gv_copy");
}

TEST(Operators, sign_here_and_send_their_secret_to_nobody) {
    FakeDaemon daemon;
    daemon.on("GET /v1/overlays", 200, std::string(kOneOverlay));
    const auto folder = runtime::TemporaryDirectory::make("grapevine-operator").value();
    const std::string file = folder.path() / "ops.key";
    const daemon::OperatorKey chief = daemon::make_operator_key();
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes(chief.secret)));
    daemon.on("POST /v1/overlays/demo/wipes", 403,
              R"({"detail":"not signed","draft":"D","to_sign":"AAAA"})");
    const Ended outcome = ask(daemon, {"wipe", "records", "--operator-key", file});
    EXPECT_EQ(outcome.code, 1);
    EXPECT_NE(outcome.err.find("a signature of another decision"), std::string::npos);
    EXPECT_EQ(daemon.asked().back().body,
              fmt::format(R"({{"part":"records","operator":"{}"}})", chief.public_key));
    for (const auto& asked : daemon.asked()) {
        EXPECT_EQ(asked.body.find(chief.secret), std::string::npos);
    }
}

TEST(Operators, of_a_new_overlay_get_a_key_in_a_file_for_its_maker_alone) {
    FakeDaemon daemon;
    daemon.on("POST /v1/overlays", 201, R"({"name":"demo","bind":"0.0.0.0:9471"})");
    const auto folder = runtime::TemporaryDirectory::make("grapevine-operator").value();
    const std::string file = folder.path() / "ops.key";
    const Ended made = ask(daemon, {"overlay", "create", "demo", "--operator-key", file});
    EXPECT_EQ(made.code, 0) << made.err;
    EXPECT_NE(made.err.find("key is in " + file), std::string::npos) << made.err;
    EXPECT_EQ(std::filesystem::status(file).permissions(),
              std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    const std::string public_key =
        daemon::read_operator_key(as_text(runtime::read_file(file, 1024).value()))
            .value()
            .public_key;
    const std::string wanted = fmt::format(R"({{"name":"demo","operators":["{}"]}})", public_key);
    EXPECT_EQ(daemon.asked().back().body, wanted);
    ask(daemon, {"overlay", "create", "demo", "--operator-key", file});
    EXPECT_EQ(daemon.asked().back().body, wanted) << "one operator may have several overlays";

    EXPECT_EQ(ask(daemon, {"overlay", "create", "b"}).code, 0);
    EXPECT_EQ(daemon.asked().back().body, R"({"name":"b"})") << "no home to keep a key in";
}

TEST(Problems, a_missing_token_is_told_with_where_to_find_it) {
    const Failure failure =
        failure_of(401, R"({"detail":"no token","cure":"send one"})", "give --token-file");
    EXPECT_EQ(failure.message, "no token");
    EXPECT_EQ(failure.cure, "give --token-file");
    EXPECT_EQ(failure_of(401, R"({"detail":"no","cure":"c"})", "").cure, "c");
    EXPECT_EQ(failure_of(503, "{}", "").message, "the daemon answered 503 Service Unavailable");
    // Commands that outlast a restart of the daemon must do so behind a proxy too.
    for (const unsigned status : {502U, 503U})
        EXPECT_EQ(failure_of(status, "<html>", "").code, ExitCode::unreachable);
}

}  // namespace
}  // namespace grapevine::cli::daemon_commands_test
