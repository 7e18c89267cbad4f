#include <gtest/gtest.h>

#include "service/offer/testing.hpp"
#include "service/testimony/caller_watch.hpp"
#include "service/testimony/rendered_lists.hpp"

namespace grapevine::service::testimony_test {
namespace {

using namespace std::chrono_literals;
using enum control::MemberStatus;
using control::Asking;
using Cause = Testimony::Cause;

struct CallersTest : ::testing::Test, offer_testing::Reader {
    OverlayTime time{{{}, {1'000'000}}};
    SlowProbes slow{catalogue, selector};
    CallerWatch watch{catalogue, selector, slow, time};

    CallersTest() { is_read = false; }
    void ask(const std::string& tag = "", Asking asking = Asking::once) {
        (void)selector.read(now, "web");
        control::CallerWish wish;
        if (!tag.empty()) wish.tags.push_back(tag);
        watch.note(now, "web", wish, asking, asking == Asking::standing ? 1h : 0h);
    }
    void pass(Duration duration) {
        for (const Instant end = now + duration; now < end;) {
            step();
            if (now.time_since_epoch() % 1s != 0s) continue;
            watch.tick(now, [](const std::string&) { return true; });
            watch.check_invariants();
        }
    }
    void remove(int host) { catalogue.take_entry(now, {{id(host), EntryKind::instance, "web"}}); }
    [[nodiscard]] std::string said() const {
        const std::vector<Testimony> all = watch.testimonies();
        return all.empty() ? "nothing" : all.front().is_insistent ? "insists" : "testifies";
    }
};

TEST_F(CallersTest, only_the_third_lookup_after_a_minute_is_insistent) {
    add({2});
    ask();
    remove(2);
    pass(5s);
    EXPECT_EQ(said(), "nothing") << "its only lookup had a good answer";
    ask();
    pass(CallerWatch::kInsistenceTime);
    ask();
    EXPECT_EQ(said(), "testifies");
    ask();
    EXPECT_EQ(said(), "insists");
    pass(CallerWatch::kQuestionLife - 1s);
    EXPECT_EQ(said(), "insists");
    pass(1s);
    EXPECT_EQ(said(), "nothing");
}

TEST_F(CallersTest, many_lookups_within_a_minute_are_not_insistent) {
    add({2});
    report(2, {}, Status::critical);
    for (int second = 0; second < 60; ++second) {
        ask();
        pass(1s);
    }
    EXPECT_EQ(said(), "testifies");
}

TEST_F(CallersTest, it_ends_without_a_lookup_and_a_relapse_is_insistent_at_once) {
    add({2});
    report(2, {}, Status::critical);
    ask("", Asking::standing);
    pass(61s);
    for (const auto& [good_for, then] : {std::pair(8s, "insists"), std::pair(12s, "testifies")}) {
        report(2);
        pass(good_for);
        EXPECT_EQ(said(), "nothing");
        report(2, {}, Status::critical);
        pass(1s);
        EXPECT_EQ(said(), then);
    }
}

TEST_F(CallersTest, a_name_or_tag_that_never_had_an_instance_does_not_count) {
    ask();
    add({2}, {}, "primary");
    ask("primry");
    ask("PRIMARY");
    EXPECT_EQ(said(), "nothing");
    remove(2);
    watch.forget("web");
    watch.set_absent({"web"});
    ask();
    EXPECT_EQ(said(), "testifies");
}

TEST_F(CallersTest, optional_and_retired_services_do_not_count) {
    add({2}, {{std::string(control::kOptionalKey), "true"}});
    report(2, {}, Status::critical);
    ask();
    EXPECT_EQ(said(), "nothing");
    publish({2});
    report(2, {}, Status::critical);
    ask();
    EXPECT_EQ(said(), "testifies");
    const Bytes retired = encode(ExpectedService{.retired_ms = 5});
    catalogue.take_entry(now, {{kNobody, EntryKind::expectation, "web"}, retired});
    pass(1s);
    EXPECT_EQ(said(), "nothing");
}

TEST_F(CallersTest, a_subscription_to_a_tag_misses_only_what_has_not_ended_on_purpose) {
    add({3}, {}, "stable");
    add({2}, {}, "canary");
    ask("canary", Asking::standing);
    report(2, {}, Status::maintenance);
    pass(2s);
    remove(2);
    pass(2s);
    EXPECT_EQ(said(), "nothing");
    publish({2}, {}, "canary");
    pass(2s);
    publish({2}, {}, "stable");
    pass(2s);
    EXPECT_EQ(said(), "testifies") << "it has lost the tag, and was not stopped";
}

TEST_F(CallersTest, a_maintenance_excuses_only_the_end_of_its_own_instance) {
    const auto announce = [&](int host, Duration length) {
        const Bulletin bulletin{.windows = {{0, time.ms_of(now + length), "web"}}};
        catalogue.take_entry(now, {note_name(id(host), ""), encode(bulletin).value()});
        remove(host);
    };
    add({2}, {}, "blue");
    add({3}, {}, "green");
    ask("", Asking::standing);
    ask("blue");
    announce(2, 1h);
    pass(2s);
    ask("blue");
    EXPECT_EQ(said(), "nothing");
    remove(3);
    pass(2s);
    EXPECT_EQ(said(), "testifies");
    announce(3, 10s);
    pass(2s);
    EXPECT_EQ(said(), "nothing");
    pass(10s);
    EXPECT_EQ(said(), "testifies") << "its time is over";
}

TEST_F(CallersTest, an_instance_that_this_host_cannot_reach_is_none) {
    add({2});
    ask();
    selector.take_paths(now, {.verdicts = {{.host = id(2), .is_silent = true}}});
    pass(2s);
    ask();
    EXPECT_EQ(said(), "nothing") << "its port accepts";
    ports[2] = PortAnswer::silent;
    pass(3s);
    ask();
    pass(5min);
    ASSERT_EQ(said(), "testifies") << "the probes go on without further lookups";
    EXPECT_EQ(watch.testimonies().front().cause, Cause::unreachable);
}

TEST_F(CallersTest, it_goes_on_after_a_restart_if_it_still_holds) {
    add({2}, {}, "standby");
    watch.resume(now, {.service = "web", .wish = {{"primary"}}, .is_insistent = true});
    pass(1s);
    EXPECT_EQ(said(), "insists");
    add({3}, {}, "primary");
    pass(1s);
    EXPECT_EQ(said(), "nothing");
}

TEST_F(CallersTest, one_question_more_than_the_limit_is_not_watched) {
    watch.set_absent({"web"});
    for (std::size_t count = 0; count <= kQuestionsWatchedMax; ++count) ask(std::to_string(count));
    EXPECT_EQ(watch.testimonies().size(), kQuestionsWatchedMax);
}

TEST_F(CallersTest, a_lookup_with_too_many_or_too_long_tags_counts_as_one_without) {
    watch.set_absent({"web"});
    ask(std::string(kWatchedTagBytesMax + 1, 't'));
    watch.note(now, "web", {std::vector<std::string>(kWatchedTagsMax + 1, "t")}, Asking::once, {});
    ASSERT_EQ(watch.testimonies().size(), 1U);
    EXPECT_TRUE(watch.testimonies().front().wish.tags.empty());
}

struct RenderedTest : ::testing::Test, offer_testing::Reader {
    OverlayTime time{{{}, {1'000'000}}};
    std::optional<RenderedLists> lists{std::in_place, catalogue, time, std::vector<RenderedList>()};
    control::AttachedReader renderer{control::ReaderKind::renderer, "nginx", {"web"}, {}, "id"};
    bool is_connected = true;
    std::optional<std::string> answer = "";  ///< Its refusal; nothing: it does not answer.

    RenderedTest() {
        add({2});
        pass(1s);
    }
    void pass(Duration duration) {
        for (const Instant end = now + duration; now < end; now += 1s) {
            std::map<ReaderBook::Number, const control::AttachedReader*> connected;
            if (is_connected) connected[1] = &renderer;
            for (const ReaderBook::Demand& demand : lists->tick(now, connected)) {
                if (answer) lists->has_list(demand.reader, "web", demand.list.index, *answer);
            }
        }
    }
    void replace(int old_host, int new_host) {
        add({new_host});
        report(old_host, {}, Status::critical);
    }
    [[nodiscard]] bool testifies() const { return !lists->testimonies().empty(); }
    [[nodiscard]] bool warns() const {
        std::vector<control::Condition> found;
        lists->add_conditions("prod", found);
        return !found.empty();
    }
};

TEST_F(RenderedTest, one_that_stays_away_and_has_missed_a_removal_is_a_warning) {
    add({3});
    pass(1s);
    is_connected = false;
    report(3, {}, Status::critical);
    pass(RenderedLists::kReloadTime - 1s);
    EXPECT_FALSE(warns());
    pass(1s);
    EXPECT_TRUE(warns());
    EXPECT_FALSE(testifies());
    is_connected = true;
    pass(1s);
    EXPECT_FALSE(warns());
}

TEST_F(RenderedTest, the_warning_ends_when_it_is_dismissed_or_becomes_the_error) {
    add({3});
    pass(1s);
    is_connected = false;
    add({5});
    pass(1min);
    EXPECT_FALSE(warns()) << "it has missed only an addition";
    report(3, {}, Status::critical);
    pass(1s);
    ASSERT_TRUE(warns());
    const std::vector<RenderedList> stored = lists->stored();
    lists->forget("web");
    EXPECT_FALSE(warns());
    lists.emplace(catalogue, time, stored);
    pass(1s);
    ASSERT_TRUE(warns()) << "a restart of the daemon does not hide it";
    replace(2, 4);
    pass(1s);
    EXPECT_FALSE(warns());
    EXPECT_TRUE(testifies());
}

TEST_F(RenderedTest, one_that_has_ended_testifies_when_its_last_instance_goes) {
    replace(2, 3);
    pass(1min);
    is_connected = false;
    add({4});
    pass(1min);
    EXPECT_FALSE(testifies());
    report(3, {}, Status::critical);
    pass(1s);
    EXPECT_TRUE(testifies());
    is_connected = true;
    pass(2s);
    EXPECT_FALSE(testifies());
}

TEST_F(RenderedTest, it_is_remembered_over_a_restart_until_it_is_dismissed) {
    const std::vector<RenderedList> stored = lists->stored();
    lists.emplace(catalogue, time, stored);
    is_connected = false;
    replace(2, 3);
    pass(1s);
    ASSERT_TRUE(testifies());
    EXPECT_EQ(lists->testimonies().front().renderer, "nginx");
    lists->forget("web");
    pass(1s);
    EXPECT_FALSE(testifies());
}

TEST_F(RenderedTest, one_that_cannot_reload_has_its_time) {
    answer.reset();
    replace(2, 3);
    pass(RenderedLists::kReloadTime);
    EXPECT_FALSE(testifies());
    pass(1s);
    EXPECT_TRUE(testifies());
}

TEST_F(RenderedTest, one_that_keeps_an_old_list_testifies_until_it_takes_a_new_one) {
    answer = "the list is too short";
    replace(2, 3);
    pass(2s);
    EXPECT_TRUE(testifies());
    answer = "";
    add({4});
    pass(2s);
    EXPECT_FALSE(testifies());
}

TEST_F(RenderedTest, a_service_without_instances_is_no_fault_of_the_renderer) {
    is_connected = false;
    report(2, {}, Status::critical);
    pass(1min);
    EXPECT_FALSE(testifies());
}

TEST_F(RenderedTest, at_the_limits_an_ended_renderer_makes_room_and_a_long_list_is_cut) {
    for (int host = 10; host < 10 + static_cast<int>(kRenderedInstancesMax); ++host) add({host});
    for (std::size_t count = 0; count < kRenderedListsMax; ++count) {
        renderer.id = std::to_string(count);
        (void)lists->tick(now, {{count + 2, &renderer}});
    }
    EXPECT_EQ(lists->stored().size(), kRenderedListsMax);
    EXPECT_EQ(lists->stored().front().marks.size(), kRenderedInstancesMax);
}

}  // namespace
}  // namespace grapevine::service::testimony_test
