#include "daemon/host/host.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <optional>

#include "daemon/host/testing.hpp"
#include "daemon/operator_key.hpp"
#include "runtime/files/files.hpp"
#include "runtime/threads.hpp"

using namespace std::chrono_literals;

namespace grapevine::daemon::host_test {
namespace {

TEST_F(HostTest, that_may_be_resumed_from_a_snapshot_begins_a_new_life) {
    const control::OverlayView before = create("a");
    host_.renew();
    EXPECT_EQ(show("a").state, "starting");
    until([&] { return show("a").state == "running"; });
    const control::OverlayView after = show("a");
    EXPECT_EQ(after.id, before.id);
    EXPECT_GT(after.incarnation, before.incarnation);
}

TEST_F(HostTest, takes_a_rotation_from_the_operators_of_an_overlay_or_from_all_if_it_has_none) {
    const OperatorKey chief = make_operator_key();
    EXPECT_EQ(create("a", std::vector{chief.public_key}).operators, std::vector{chief.public_key});
    // Whoever stole the host on which it was made.
    const auto stolen = rotate("a");
    ASSERT_FALSE(stolen);
    EXPECT_EQ(stolen.error().code, Refusal::Code::forbidden);
    EXPECT_TRUE(create("b").operators.empty());
    EXPECT_TRUE(rotate("b"));
}

/// Asks as the command line does: signs what it is told to until there is an answer.
template <typename Wanted, typename Ask>
std::size_t signatures_needed(Wanted wanted, const Ask& ask, const OperatorKey& key,
                              const Decision& decision) {
    wanted.by.public_key = key.public_key;
    while (wanted.by.signatures.size() <= control::kOperatorSignaturesMax) {
        const auto answer = ask(wanted);
        if (!answer) ADD_FAILURE() << describe(answer.error());
        if (!answer) break;
        const auto* const to_sign = std::get_if<control::ToSign>(&*answer);
        if (to_sign == nullptr) return wanted.by.signatures.size();
        wanted.by.draft = to_sign->draft;
        wanted.by.signatures.push_back(sign_decision(key, decision, to_sign->bytes).value());
    }
    ADD_FAILURE() << "it asks for more and more signatures";
    return 0;
}

TEST_F(HostTest, takes_decisions_that_were_signed_elsewhere) {
    const OperatorKey chief = make_operator_key();
    create("a", std::vector{chief.public_key});
    using Kind = Decision::Kind;
    EXPECT_EQ(
        signatures_needed(control::Wipe{"records", {}}, [this](auto each) { return wipe(each); },
                          chief, {"a", Kind::wipe, "records"}),
        1U);
    EXPECT_EQ(
        signatures_needed(control::RotateKeys{}, [this](auto each) { return rotate("a", each); },
                          chief, {"a", Kind::rotation}),
        3U);
    control::ProposeRollout rollout{.settings = {{"retention_age", "10m"}}};
    rollout.canary_permille = 1000;
    EXPECT_EQ(signatures_needed(rollout, [this](auto each) { return propose(each); }, chief,
                                {"a", Kind::settings}),
              3U);
    const auto set = [this](const control::SetSummary& each) {
        return ask([each](control::OverlayAdmin& native,
                          control::Reply<control::Decided<control::SummaryView>> reply) {
            native.set_summary(each, std::move(reply));
        });
    };
    EXPECT_EQ(signatures_needed(control::SetSummary{"load", "select count(*) as n from members"},
                                set, chief, {"a", Kind::summary, "load"}),
              1U);
}

struct Begun {
    std::optional<Outcome<control::OverlayView>> made;
    std::optional<Outcome<void>> ended;
};

TEST_F(HostTest, who_leaves_during_the_start_has_left) {
    Begun begun;
    host_.create_overlay(spec_of("a"), [&](const auto& view) { begun.made = view; });
    host_.leave_overlay("a", [&](const auto& outcome) { begun.ended = outcome; });
    until([&] { return begun.made && begun.ended; });
    EXPECT_TRUE(*begun.made);
    EXPECT_TRUE(*begun.ended);
    EXPECT_EQ(show("a").state, "left");
}

TEST_F(HostTest, a_removal_during_the_start_drops_no_answer) {
    Begun begun;
    host_.create_overlay(spec_of("a"), [&](const auto& view) { begun.made = view; });
    host_.remove_overlay("a", [&](const auto& outcome) { begun.ended = outcome; });
    until([&] { return begun.made && begun.ended; });
    EXPECT_TRUE(*begun.made);
    EXPECT_TRUE(*begun.ended);
    EXPECT_EQ(host_.info().overlays, 0U);
    EXPECT_TRUE(host_.info().is_ready);
}

TEST_F(HostTest, a_successor_of_the_same_name_outlives_the_farewell_of_its_predecessor) {
    const MemberId before = create("a").id;
    Begun begun;
    host_.remove_overlay("a", [&](const auto& outcome) { begun.ended = outcome; });
    host_.create_overlay(spec_of("a"), [&](const auto& view) { begun.made = view; });
    until([&] { return begun.made && begun.ended; });
    EXPECT_TRUE(*begun.ended);
    ASSERT_TRUE(*begun.made);
    EXPECT_EQ(show("a").state, "running");
    EXPECT_NE(show("a").id, before) << "it inherits nothing";
}

TEST_F(HostTest, listeners_get_an_added_overlay_only_if_they_name_it) {
    const auto remove = [&](const std::string& name) {
        ASSERT_TRUE(wait<void>([&](auto reply) { host_.remove_overlay(name, reply); }));
    };
    create("prod");
    create("staging");
    remove("prod");
    const auto served = host_.served_overlay("dns", "");
    ASSERT_FALSE(served) << *served;
    EXPECT_EQ(served.error().code, Refusal::Code::unavailable);
    EXPECT_TRUE(served.error().cure.contains("dns.overlay"));
    EXPECT_EQ(host_.served_overlay("dns", "staging").value(), "staging");
    remove("staging");
    create("staging");
    EXPECT_EQ(host_.served_overlay("dns", "").value(), "staging") << "it has joined alone";
}

TEST_F(HostTest, an_overlay_that_could_not_be_opened_is_tried_again_at_a_reload) {
    const std::string port = create("other").bind;
    Config config = config_in(folder_.path());
    config.overlays = {spec_of("a")};
    config.overlays[0].bind = port;
    host_.reload_from([&] { return Host::NextConfig{config, {}}; });
    const auto reload = [&] {
        return wait<control::ReloadView>([&](auto reply) { host_.reload(reply); }).value().problems;
    };
    EXPECT_EQ(reload().size(), 1U);
    EXPECT_EQ(show("a").state, "failed");
    EXPECT_FALSE(host_.info().is_ready);
    ASSERT_TRUE(wait<void>([&](auto reply) { host_.remove_overlay("other", reply); }));
    EXPECT_TRUE(reload().empty());
    EXPECT_EQ(show("a").state, "running");
    EXPECT_TRUE(host_.info().is_ready);
}

TEST_F(HostTest, an_overlay_that_is_opened_again_during_the_end_is_opened_once) {
    create("a");
    control::OverlaySpec change = spec_of("a");
    change.cipher = "aes-256-gcm";  // Needs another pump.
    std::optional<Outcome<control::OverlayView>> changed;
    host_.change_overlay(change, [&](const auto& view) { changed = view; });
    bool has_stopped = false;
    host_.stop(service::Ending::daemon, [&] { has_stopped = true; });
    until([&] { return changed && has_stopped; });
    EXPECT_TRUE(*changed);
}

TEST_F(HostTest, may_end_while_overlays_start) {
    for (const char* name : {"a", "b", "c"}) {
        host_.create_overlay(spec_of(name), [](const auto&) { ADD_FAILURE() << "it has ended"; });
    }
}

TEST_F(HostTest, refuses_what_needs_a_thread_that_the_host_has_no_room_for) {
    create("a");
    const auto select = [&] {
        return wait<control::TableView>([&](auto reply) {
            host_.run_sql("a", {.sql = "select count(*) as n from members"}, reply);
        });
    };
    {
        const runtime::ThreadShortage shortage;
        const auto refused = select();
        ASSERT_FALSE(refused);
        EXPECT_NE(refused.error().message.find("no room for another thread"), std::string::npos);
        EXPECT_FALSE(host_.lab()->open([](const control::LabMessage&) {}));
    }
    EXPECT_TRUE(select());
    EXPECT_TRUE(host_.lab()->open([](const control::LabMessage&) {}));
}

TEST_F(HostTest, tells_of_every_queue_between_threads) {
    create("a");
    const std::string text =
        wait<std::string>([&](auto reply) { host_.metrics(std::move(reply)); }).value();
    for (const char* name :
         {"store_writes_waiting", "store_writes_refused_total", "names_waiting",
          "names_refused_total", "sql_waiting", "queries_waiting", "queries_refused_total",
          "lab_runs", "lab_commands_refused_total", "influx_points_waiting",
          "influx_points_dropped_total", "news_waiting", "news_dropped_total", "datagrams_held",
          "datagrams_held_dropped_total", "log_lines_dropped_total"}) {
        EXPECT_NE(text.find("\ngrapevine_" + std::string(name)), std::string::npos) << name;
    }
}

TEST_F(HostTest, keeps_as_much_for_subscribers_as_the_configuration_says_now) {
    create("a");
    const auto kept = [&] { return host_.log("a")->read(1, {{">"}}, 10, SIZE_MAX).items.size(); };
    for (int i = 0; i < 2; ++i) publish_half_a_log();
    until([&] { return kept() == 2; });
    control::OverlaySpec change;
    change.name = "a";
    change.retention_bytes = 1U << 20U;
    ASSERT_TRUE(
        wait<control::OverlayView>([&](auto reply) { host_.change_overlay(change, reply); }));
    until([&] { return kept() == 1; });
}

TEST_F(HostTest, keeps_as_much_for_subscribers_as_a_roll_out_says) {
    const OperatorKey chief = make_operator_key();
    create("a", std::vector{chief.public_key});
    const auto kept = [&] { return host_.log("a")->read(1, {{">"}}, 10, SIZE_MAX).items.size(); };
    for (int i = 0; i < 2; ++i) publish_half_a_log();
    until([&] { return kept() == 2; });
    signatures_needed(control::ProposeRollout{.settings = {{"retention_bytes", "1MiB"}}},
                      [this](auto each) { return propose(each); }, chief,
                      {"a", Decision::Kind::settings});
    until([&] { return kept() == 1; });
}

TEST_F(HostTest, changes_nothing_before_the_operator_has_signed) {
    const OperatorKey chief = make_operator_key();
    create("a", std::vector{chief.public_key});
    control::Wipe wanted{"records", {}};
    wanted.by.public_key = chief.public_key;
    const auto first = wipe(wanted);
    wanted.by.draft = std::get<control::ToSign>(*first).draft;
    wanted.by.signatures = {std::string(86, 'A')};
    EXPECT_TRUE(std::holds_alternative<control::ToSign>(*wipe(wanted))) << "a false signature";
    EXPECT_TRUE(
        ask([](const control::OverlayAdmin& native) { return native.wipes(); }).value().empty());
    wanted.by.signatures = {"short"};
    EXPECT_EQ(wipe(wanted).error().code, Refusal::Code::invalid);
}

TEST(OperatorKey, signs_nothing_but_what_its_owner_has_decided) {
    const OperatorKey chief = make_operator_key();
    const auto is_signed = [&](const Decision& decision, std::string_view to_sign) {
        return sign_decision(chief, decision, to_sign).has_value();
    };
    // A wipe of "records" in "a", by this operator; FORMAT.md, 7.2.
    Bytes bytes = {4, 1, 'a', 3, 7, 'r', 'e', 'c', 'o', 'r', 'd', 's', 9};
    const Bytes author = from_base64url(chief.public_key).value();
    bytes.insert(bytes.end(), author.begin(), author.end());
    bytes.insert(bytes.end(), {1, 5});
    const std::string wipe = to_base64url(bytes);
    using Kind = Decision::Kind;
    EXPECT_TRUE(is_signed({"a", Kind::wipe, "records"}, wipe));
    EXPECT_FALSE(is_signed({"a", Kind::wipe, "events"}, wipe));
    EXPECT_FALSE(is_signed({"b", Kind::wipe, "records"}, wipe));
    EXPECT_FALSE(is_signed({"a", Kind::summary, "records"}, wipe));
    bytes.front() = 3;  // The tag of a vote.
    EXPECT_FALSE(is_signed({"a", Kind::wipe, "records"}, to_base64url(bytes)));
    EXPECT_FALSE(is_signed({"a", Kind::wipe, "records"}, "nonsense"));
}

}  // namespace
}  // namespace grapevine::daemon::host_test
