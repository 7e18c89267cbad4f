#include <fmt/format.h>
#include <gtest/gtest.h>

#include "service/reader_book.hpp"
#include "service/survey.hpp"

namespace grapevine::service::readers_test {
namespace {

using namespace std::chrono_literals;
using control::ReaderKind;
using control::ReaderState;
using control::ReaderView;
using Purpose = control::ReaderQuestion::Purpose;

constexpr MemberId kSelf{1};
constexpr MemberId kOther{2};
constexpr MemberId kThird{3};

/// Three living hosts. This one and the second have an instance of "web".
struct Hosts : ::testing::Test {
    Catalogue catalogue{WallTime{1'000'000}};
    Instant now{1s};
    Stamp version{1};

    Hosts() {
        catalogue.set_self(kSelf);
        catalogue.settle(now);
        for (const MemberId id : {kSelf, kOther, kThird}) {
            set_member(id, control::MemberStatus::alive);
            if (id != kThird)
                take({id, EntryKind::instance, "web"}, encode(PublishedInstance{1, "web"}).value());
            publish(id, Status::passing);
        }
    }
    void set_member(MemberId id, control::MemberStatus status) {
        catalogue.take_member(now, {id, fmt::format("m{}", id.value()), status});
    }
    void take(EntryName name, const Bytes& content) {
        catalogue.take_entry(now, {std::move(name), content, version = version.next()});
    }
    /// `read`: the one service that is read there; nothing: the daemon is older.
    void publish(MemberId id, Status status, std::optional<std::string> read = "db") {
        PublishedStatuses statuses;
        statuses.add(1, status);
        if (read) statuses.reads = {{read_mark(*read)}};
        take({id, EntryKind::statuses}, encode(statuses).value());
    }
};

struct ReaderBookTest : Hosts {
    ReaderBook book{catalogue};
    std::vector<ReaderBook::Demand> demands;
    std::optional<std::vector<ReaderView>> answer;

    ReaderBookTest() { book.start(now, {}); }

    /// The second host has no available instance any more, and waits for 30 seconds.
    void inquire(Purpose purpose = Purpose::drain) {
        answer.reset();
        book.inquire(kOther, 1, {"web", purpose, kOther, 0}, now + 30s, 2s);
        step();
    }
    void step() {
        book.advance(now);
        while (auto action = book.poll()) {
            if (auto* const demand = std::get_if<ReaderBook::Demand>(&*action)) {
                demands.push_back(*demand);
            } else {
                answer = std::get<ReaderBook::Answer>(*action).readers;
            }
        }
    }
    /// Only as far as the book asks to be woken.
    Duration run_until_answered() {
        const Instant begin = now;
        for (step(); !answer; step()) now = book.deadline();
        return now - begin;
    }
    [[nodiscard]] std::vector<ReaderView> rows() const {
        return answer.value_or(std::vector<ReaderView>());
    }
    [[nodiscard]] ReaderState worst() const { return rows().at(0).state; }
};

TEST_F(ReaderBookTest, a_renderer_is_asked_only_when_its_host_has_the_list) {
    const auto renderer = book.attach(now, {ReaderKind::renderer, "nginx", {"web"}});
    book.attach(now, {ReaderKind::renderer, "other", {"db"}});
    book.has_list(renderer, "web", catalogue.index_of("web"), "");
    inquire();
    EXPECT_TRUE(demands.empty());
    publish(kOther, Status::maintenance);
    step();
    step();
    ASSERT_EQ(demands.size(), 1U);
    EXPECT_TRUE(demands[0].list.is_urgent);
    EXPECT_FALSE(answer);
    book.has_list(renderer, "web", demands[0].list.index, "");
    step();
    EXPECT_EQ(rows(),
              (std::vector<ReaderView>{{ReaderKind::renderer, "nginx", ReaderState::confirmed}}));
}

TEST_F(ReaderBookTest, only_a_drain_is_urgent) {
    book.attach(now, {ReaderKind::renderer, "nginx", {"*"}});
    publish(kOther, Status::maintenance);
    inquire(Purpose::confirm);
    EXPECT_FALSE(demands.at(0).list.is_urgent);
}

TEST_F(ReaderBookTest, a_reader_that_does_not_confirm_is_named_when_the_time_is_over) {
    book.attach(now, {ReaderKind::session, "app", {"web"}});
    publish(kOther, Status::maintenance);
    inquire();
    EXPECT_EQ(run_until_answered(), 30s);
    EXPECT_EQ(worst(), ReaderState::behind);
}

TEST_F(ReaderBookTest, a_refusal_is_not_waited_for) {
    const auto renderer = book.attach(now, {ReaderKind::renderer, "nginx", {"web"}});
    publish(kOther, Status::maintenance);
    inquire();
    book.has_list(renderer, "web", demands.at(0).list.index, "too few");
    EXPECT_EQ(run_until_answered(), 0s);
    EXPECT_EQ(worst(), ReaderState::refused);
    EXPECT_EQ(rows().at(0).reason, "too few");

    inquire();
    EXPECT_FALSE(answer) << "the old refusal is no answer to a new inquiry";
    book.has_list(renderer, "web", demands.at(1).list.index, "");
    step();
    EXPECT_EQ(worst(), ReaderState::confirmed);
}

TEST_F(ReaderBookTest, a_renderer_is_overdue_until_it_has_dropped_an_evicted_host) {
    const auto renderer = book.attach(now, {ReaderKind::renderer, "nginx", {"web"}});
    publish(kOther, Status::maintenance);
    inquire(Purpose::evict);
    EXPECT_EQ(demands.at(0).list.evicted, kOther);
    book.has_list(renderer, "web", demands.at(0).list.index, "");
    book.has_dropped(renderer, "web", kThird, "");
    EXPECT_TRUE(book.overdue_renderers(now).empty());
    EXPECT_EQ(run_until_answered(), 30s);
    EXPECT_EQ(book.overdue_renderers(now), std::vector<std::string>{"nginx"});

    inquire(Purpose::evict);
    book.has_dropped(renderer, "web", kOther, "");
    EXPECT_EQ(run_until_answered(), 0s);
    EXPECT_EQ(worst(), ReaderState::confirmed);
    EXPECT_TRUE(book.overdue_renderers(now).empty());
}

TEST_F(ReaderBookTest, renderers_that_have_ended_are_overdue_for_a_day_or_until_they_confirm) {
    for (std::size_t number = 0; number <= kReadersNamedMax; ++number)
        book.detach(now, book.attach(now, {ReaderKind::renderer, fmt::to_string(number), {"web"}}));
    publish(kOther, Status::maintenance);
    inquire(Purpose::evict);
    run_until_answered();
    const std::vector<std::string> overdue = book.overdue_renderers(now);
    ASSERT_EQ(overdue.size(), kReadersNamedMax);
    const auto returned = book.attach(now, {ReaderKind::renderer, overdue.front(), {"web"}});
    step();
    EXPECT_EQ(book.overdue_renderers(now), overdue);
    book.has_dropped(returned, "web", demands.at(0).list.evicted, "");
    EXPECT_EQ(book.overdue_renderers(now + 23h).size(), kReadersNamedMax - 1);
    EXPECT_TRUE(book.overdue_renderers(now + 24h).empty());
}

TEST_F(ReaderBookTest, renderers_become_overdue_without_an_inquiry) {
    book.expect(now, {{{"web", ReaderKind::renderer, "absent", 1}}});
    book.detach(now, book.attach(now, {ReaderKind::renderer, "ended", {"web"}}));
    book.attach(now, {ReaderKind::renderer, "hung", {"web"}});
    const auto working = book.attach(now, {ReaderKind::renderer, "working", {"api", "web"}});
    book.note_eviction(now, kOther);
    step();
    ASSERT_EQ(demands.size(), 2U);
    book.has_dropped(working, demands.at(1).list.name, demands.at(1).list.evicted, "");
    now += ReaderBook::kDropTime;
    EXPECT_TRUE(book.overdue_renderers(now - 1ms).empty());
    const std::vector<std::string> overdue = {"hung", "ended", "absent"};
    EXPECT_EQ(book.overdue_renderers(now), overdue);
    book.note_eviction(now, kThird);
    EXPECT_EQ(book.overdue_renderers(now), overdue);
}

TEST_F(ReaderBookTest, a_renderer_that_gets_other_templates_is_not_missed_under_its_old_name) {
    const auto attach = [&](const char* who) {
        return book.attach(now, {ReaderKind::renderer, who, {"web"}, {}, "one"});
    };
    book.detach(now, attach("a"));
    publish(kOther, Status::maintenance);
    inquire(Purpose::evict);
    run_until_answered();
    const auto second = attach("a b");
    attach("a b c");
    book.detach(now, second);
    inquire(Purpose::list);
    EXPECT_EQ(rows(), (std::vector<ReaderView>{{ReaderKind::renderer, "a b c"}}));
    EXPECT_EQ(book.overdue_renderers(now), std::vector<std::string>{"a b c"});
}

TEST_F(ReaderBookTest, the_delay_of_dns_begins_when_its_host_has_the_list) {
    book.note(now, {.kind = ReaderKind::dns, .name = "web"});
    inquire();
    now += 5s;
    publish(kOther, Status::maintenance);
    EXPECT_EQ(run_until_answered(), 2s);
    EXPECT_EQ(worst(), ReaderState::assumed);
}

TEST_F(ReaderBookTest, a_waiting_query_confirms_by_its_answer_and_a_poller_cannot) {
    publish(kOther, Status::maintenance);
    book.note(now, {ReaderKind::query, "app", "web", catalogue.index_of("web")});
    inquire();
    EXPECT_EQ(run_until_answered(), 0s);
    book.note(now, {ReaderKind::poller, "app", "web", catalogue.index_of("web")});
    inquire();
    EXPECT_EQ(run_until_answered(), 2s);
}

TEST_F(ReaderBookTest, a_query_whose_answer_is_being_made_is_awaited_beyond_the_delay) {
    const std::uint64_t old_index = catalogue.index_of("web");
    book.note(now, {ReaderKind::query, "app", "*", 0, 5min});
    publish(kOther, Status::maintenance);
    inquire();
    now += 10s;
    step();
    ASSERT_FALSE(answer);
    book.note(now, {ReaderKind::query, "app", "*", old_index});
    EXPECT_EQ(run_until_answered(), 2s) << "it has the delay to ask again";
    EXPECT_EQ(worst(), ReaderState::assumed);
    book.note(now, {ReaderKind::query, "app", "*", 0, 5min});
    inquire();
    EXPECT_EQ(run_until_answered(), 30s);
    EXPECT_EQ(worst(), ReaderState::behind);
}

TEST_F(ReaderBookTest, a_renderer_that_has_ended_stays_a_reader_until_it_returns) {
    const control::AttachedReader nginx{ReaderKind::renderer, "nginx", {"web"}};
    book.detach(now, book.attach(now, nginx));
    book.detach(now, book.attach(now, {ReaderKind::session, "app", {"web"}}));
    inquire(Purpose::list);
    ASSERT_EQ(rows().size(), 1U);
    EXPECT_EQ(rows().at(0).reason, "it is not connected");
    publish(kOther, Status::maintenance);
    inquire();
    EXPECT_EQ(run_until_answered(), 30s);
    EXPECT_EQ(worst(), ReaderState::behind);
    book.attach(now, nginx);
    inquire(Purpose::list);
    EXPECT_EQ(rows(), (std::vector<ReaderView>{{ReaderKind::renderer, "nginx"}}));
}

TEST_F(ReaderBookTest, after_a_start_the_earlier_readers_have_time_to_return) {
    book.start(now, {read_mark("web")});
    EXPECT_EQ(book.marks(), std::vector{read_mark("web")});
    inquire();
    EXPECT_EQ(run_until_answered(), ReaderBook::kReturnTime);
    EXPECT_TRUE(rows().empty());
}

TEST_F(ReaderBookTest, clients_of_grpc_have_more_time_to_return) {
    book.start(now, {read_mark("web")}, ReaderBook::kGrpcReturnTime);
    inquire();
    EXPECT_EQ(run_until_answered(), ReaderBook::kGrpcReturnTime);
}

TEST_F(ReaderBookTest, a_name_is_published_while_it_has_a_reader_and_some_minutes_more) {
    const auto session = book.attach(now, {ReaderKind::session, "app", {"web"}});
    book.note(now, {.kind = ReaderKind::dns, .name = "db"});
    for (const Instant end = now + 1h; now < end; now = book.deadline()) step();
    EXPECT_EQ(book.marks(), std::vector{read_mark("web")});
    const std::uint64_t before = book.version();
    book.detach(now, session);
    for (step(); book.deadline() != kNever; step()) now = book.deadline();
    EXPECT_TRUE(book.marks().empty());
    EXPECT_EQ(book.version(), before + 1);
}

TEST_F(ReaderBookTest, above_its_limits_it_still_waits_for_every_reader) {
    for (std::size_t count = 0; count < kReadNamesMax; ++count)
        book.note(now, {.name = std::to_string(count)});
    EXPECT_EQ(book.marks().size(), kReadNamesMax);
    book.note(now, {.name = "one-more"});
    EXPECT_EQ(book.marks(), std::vector{read_mark("*")});
    for (std::size_t count = kReadNamesMax + 1; count < kPassingReadersMax; ++count)
        book.note(now, {.who = std::to_string(count), .name = "db"});
    book.note(now, {.kind = ReaderKind::dns, .name = "web"});
    inquire(Purpose::list);
    EXPECT_EQ(rows(), (std::vector<ReaderView>{{ReaderKind::poller}}));
}

TEST_F(ReaderBookTest, of_too_many_readers_those_that_are_behind_are_named) {
    publish(kOther, Status::maintenance);
    for (std::size_t count = 0; count < kReadersNamedMax; ++count)
        book.note(now,
                  {ReaderKind::query, std::to_string(count), "web", catalogue.index_of("web")});
    for (int count = 0; count < 3; ++count) book.attach(now, {ReaderKind::session, "app", {"web"}});
    inquire();
    run_until_answered();
    EXPECT_EQ(rows().size(), kReadersNamedMax);
    EXPECT_EQ(worst(), ReaderState::behind);
    EXPECT_EQ(rows().at(0).count, 3U);
    EXPECT_EQ(decode_readers(encode(rows()).value()).value(), rows());
}

TEST_F(ReaderBookTest, an_inquiry_above_the_limit_is_not_confirmed) {
    book.attach(now, {ReaderKind::session, "app", {"web"}});
    for (std::size_t count = 0; count < kInquiriesMax; ++count)
        book.inquire(kOther, count, {"web", Purpose::drain, kOther, 0}, now + 30s, 2s);
    inquire();
    EXPECT_EQ(rows().at(0).kind, ReaderKind::daemon);
    EXPECT_EQ(worst(), ReaderState::behind);
}

TEST(Inquiry, is_read_as_it_was_written_and_not_when_it_is_cut) {
    const Inquiry inquiry{"web", Purpose::drain, kOther, 77};
    Bytes bytes = encode(inquiry).value();
    EXPECT_EQ(decode_inquiry(bytes).value(), inquiry);
    bytes.pop_back();
    EXPECT_FALSE(decode_inquiry(bytes));
}

struct SurveyTest : Hosts {
    Survey survey{now, catalogue, kSelf, {"web", Purpose::drain, 30s}, 2s};
    Instant begun = now;

    Survey::Ask asked() {
        survey.advance(now);
        return survey.poll().value_or(Survey::Ask());
    }
    control::ReadersView result() {
        for (survey.advance(now); !survey.result(); survey.advance(now)) now = survey.deadline();
        return survey.result().value_or(control::ReadersView());
    }
};

TEST_F(SurveyTest, asks_only_the_living_hosts_with_readers) {
    publish(kOther, Status::passing, "web");
    catalogue.take_member(now - 1min, {MemberId{4}, "m4", control::MemberStatus::dead});
    publish(MemberId{4}, Status::passing, "*");
    EXPECT_EQ(asked().hosts, (std::vector{kSelf, kOther}));
    survey.answered(now, kSelf, {});
    survey.answered(now, kOther, {{ReaderKind::renderer, "nginx", ReaderState::confirmed}});
    EXPECT_EQ(result().readers.at(0).host, "m2");
    EXPECT_EQ(now - begun, Survey::kUnderWay);
}

TEST_F(SurveyTest, a_silent_host_is_named_also_if_it_is_declared_dead) {
    for (const MemberId id : {kOther, kThird}) publish(id, Status::passing, "web");
    asked();
    survey.answered(now, kSelf, {});
    set_member(kThird, control::MemberStatus::dead);
    const control::ReadersView view = result();
    EXPECT_FALSE(view.is_confirmed());
    ASSERT_EQ(view.readers.size(), 2U);
    EXPECT_EQ(view.readers[0].host + view.readers[1].host, "m2m3");
    EXPECT_EQ(now - begun, 30s);
}

TEST_F(SurveyTest, a_host_that_has_not_said_what_it_reads_is_asked) {
    publish(kThird, Status::passing, std::nullopt);
    EXPECT_EQ(asked().hosts, (std::vector{kSelf, kThird}));
    survey.answered(now, kSelf, {});
    EXPECT_FALSE(result().is_confirmed());
}

TEST_F(SurveyTest, begins_again_only_when_the_instances_of_this_host_change) {
    const std::uint64_t first = asked().inquiry.fingerprint;
    publish(kOther, Status::critical);
    EXPECT_TRUE(asked().hosts.empty());
    publish(kSelf, Status::maintenance);
    const Survey::Ask again = asked();
    EXPECT_EQ(again.hosts, std::vector{kSelf});
    EXPECT_NE(again.inquiry.fingerprint, first);
}

TEST_F(SurveyTest, asks_for_a_list_without_an_evicted_host_that_is_still_listed_here) {
    Survey eviction{now, catalogue, kSelf, {"web", Purpose::evict, 30s, kOther}, 2s};
    eviction.advance(now);
    ASSERT_NE(fingerprint_of(*catalogue.find("web"), kOther), 0U);
    EXPECT_EQ(eviction.poll().value_or(Survey::Ask()).inquiry,
              (Inquiry{"web", Purpose::evict, kOther, 0, 0}));
}

TEST_F(SurveyTest, after_a_query_has_ended_only_the_missing_are_asked_again) {
    publish(kOther, Status::passing, "web");
    asked();
    survey.answered(now, kSelf, {});
    survey.ended(now);
    EXPECT_TRUE(asked().hosts.empty());
    now = survey.deadline();
    EXPECT_EQ(asked().hosts, std::vector{kOther});
}

TEST_F(SurveyTest, a_host_that_has_not_joined_fails_drains_for_five_minutes_and_then_warns) {
    using enum Survey::UnmetHosts;
    using States = std::vector<ReaderState>;
    const auto states = [&](Survey::UnmetHosts unmet, Purpose purpose = Purpose::drain) {
        Survey once(now, catalogue, kSelf, {"web", purpose, 1s}, 2s);
        once.set_unmet_hosts(unmet);
        once.advance(now);
        once.answered(now, kSelf, {});
        once.advance(now += 1s);
        States found;
        for (const ReaderView& each : once.result().value().readers) found.push_back(each.state);
        return found;
    };
    EXPECT_EQ(states(none), States());
    EXPECT_EQ(states(certain, Purpose::confirm), States());
    EXPECT_EQ(states(possible), States{ReaderState::assumed});
    now = begun + Catalogue::kReaderLife - 2s;
    EXPECT_EQ(states(certain), States{ReaderState::behind});
    EXPECT_EQ(states(certain), States{ReaderState::assumed});
}

TEST_F(SurveyTest, a_host_that_joins_during_a_drain_asks_the_readers_that_it_finds) {
    survey.set_unmet_hosts(Survey::UnmetHosts::certain);
    EXPECT_EQ(asked().hosts, std::vector{kSelf});
    survey.answered(now, kSelf, {});
    survey.advance(now += 10s);
    publish(kThird, Status::passing, "web");
    survey.set_unmet_hosts(Survey::UnmetHosts::none);
    EXPECT_EQ(asked().hosts, (std::vector{kSelf, kThird}));
    for (const MemberId id : {kSelf, kThird}) survey.answered(now, id, {});
    EXPECT_TRUE(result().readers.empty());
}

TEST_F(SurveyTest, a_dead_host_is_asked_when_it_returns) {
    publish(kThird, Status::passing, "web");
    set_member(kThird, control::MemberStatus::dead);
    EXPECT_EQ(asked().hosts, std::vector{kSelf});
    survey.answered(now, kSelf, {});
    set_member(kThird, control::MemberStatus::alive);
    EXPECT_EQ(asked().hosts, std::vector{kThird});
}

TEST_F(SurveyTest, a_dead_host_counts_for_five_minutes_and_only_for_instances_that_it_had) {
    const auto is_confirmed = [&](const std::string& name) {
        Survey once(now, catalogue, kSelf, {name, Purpose::drain, 1s}, 2s);
        once.advance(now);
        once.answered(now, kSelf, {});
        once.advance(now += 1s);
        return once.result().value().is_confirmed();
    };
    publish(kThird, Status::passing, "*");
    set_member(kThird, control::MemberStatus::dead);
    now += Catalogue::kReaderLife - 3s;
    take({kSelf, EntryKind::instance, "new"}, encode(PublishedInstance{2, "new"}).value());
    EXPECT_TRUE(is_confirmed("new"));
    EXPECT_FALSE(is_confirmed("web"));
    EXPECT_TRUE(is_confirmed("web"));
}

TEST_F(SurveyTest, a_dead_host_counts_for_an_instance_that_it_had_before_this_host_lost_its_state) {
    using enum control::MemberStatus;
    const std::vector addresses{Endpoint::parse("10.0.0.1:9471").value()};
    catalogue.take_member(now, {kSelf, "m1", alive, 0, addresses});
    catalogue.take_member(now, {MemberId(9), "m1", dead, 0, addresses});
    publish(kThird, Status::passing, "db");
    set_member(kThird, dead);
    for (const MemberId id : {MemberId(9), kSelf}) {
        take({id, EntryKind::instance, "db"}, encode(PublishedInstance{2, "db"}).value());
        now += 1s;
    }
    Survey drain(now, catalogue, kSelf, {"db", Purpose::drain, 1s}, 2s);
    drain.advance(now);
    for (const MemberId id : {kSelf, kOther}) drain.answered(now, id, {});
    drain.advance(now + 1s);
    EXPECT_FALSE(drain.result().value().is_confirmed());
}

TEST_F(SurveyTest, a_reader_that_fell_silent_while_this_daemon_was_away_counts_for_five_minutes) {
    const MemberId caller{4};
    set_member(caller, control::MemberStatus::alive);
    (void)catalogue.take_unsaved();
    const Bytes reads = encode(PublishedStatuses{.reads = std::vector{read_mark("web")}}).value();
    take({caller, EntryKind::statuses}, reads);
    const auto stored = catalogue.take_unsaved().at(caller);
    Catalogue next(WallTime{2'000'000}, {{caller, stored.value_or(StoredHost())}});
    next.set_self(kSelf);
    for (const MemberId id : {kSelf, kOther}) {
        next.take_member({}, {id, fmt::format("m{}", id.value()), control::MemberStatus::alive});
        next.take_entry({}, {{id, EntryKind::statuses},
                             encode(PublishedStatuses{.reads = {std::vector{0U}}}).value()});
    }
    next.take_entry({}, {{caller, EntryKind::statuses}, reads});
    next.settle({});
    const auto is_confirmed_at = [&](Instant end) {
        Survey once(end - 1s, next, kSelf, {"web", Purpose::drain, 1s}, 2s);
        once.advance(end - 1s);
        once.answered(end - 1s, kSelf, {});
        once.advance(end);
        return once.result().value_or(control::ReadersView()).is_confirmed();
    };
    EXPECT_FALSE(is_confirmed_at(Instant(Catalogue::kReaderLife - 1s)));
    EXPECT_TRUE(is_confirmed_at(Instant(Catalogue::kReaderLife)));
}

TEST_F(SurveyTest, a_drain_gives_the_readers_of_a_daemon_that_lost_its_state_time_to_return) {
    const std::vector addresses{Endpoint::parse("10.0.0.3:9471").value()};
    publish(kThird, Status::passing, "web");
    catalogue.take_member(now, {kThird, "m3", control::MemberStatus::dead, 0, addresses});
    catalogue.take_member(now, {MemberId(9), "m3", control::MemberStatus::alive, 0, addresses});
    publish(MemberId(9), Status::passing);
    asked();
    survey.answered(now, kSelf, {});
    EXPECT_TRUE(result().is_confirmed());
    EXPECT_EQ(now - begun, kReturnPatience);
}

TEST_F(SurveyTest, a_drain_names_the_silent_hosts_for_which_it_does_not_wait) {
    publish(kOther, Status::passing, "web");
    set_member(kOther, control::MemberStatus::dead);
    now += Catalogue::kReaderLife;
    const PublishedStatuses scaled_in{
        .is_restarting = true, .reads = std::vector{read_mark("web")}, .is_ephemeral = true};
    take({kThird, EntryKind::statuses}, encode(scaled_in).value());
    set_member(kThird, control::MemberStatus::left);
    Survey drain(now, catalogue, kSelf, {"web", Purpose::drain, 30s}, 2s);
    drain.advance(now);
    drain.answered(now, kSelf, {});
    drain.advance(now);
    const control::ReadersView view = drain.result().value_or(control::ReadersView());
    EXPECT_TRUE(view.is_confirmed());
    ASSERT_EQ(view.readers.size(), 2U);
    EXPECT_EQ(view.readers[0].host + view.readers[1].host, "m2m3");
    EXPECT_EQ(view.readers[1].state, ReaderState::assumed);
}

TEST_F(SurveyTest, hosts_that_do_not_answer_are_asked_through_others_a_few_at_a_time) {
    for (std::uint64_t host = 10; host <= 10 + kRelayedHostsMax; ++host) {
        set_member(MemberId(host), control::MemberStatus::alive);
        publish(MemberId(host), Status::passing, "web");
    }
    asked();
    survey.answered(now, kSelf, {});
    EXPECT_FALSE(survey.poll_relay());
    for (const std::size_t count : {kRelayedHostsMax, std::size_t{1}}) {
        survey.advance(now = survey.deadline());
        const Inquiry inquiry = survey.poll_relay().value().inquiry;
        EXPECT_EQ(decode_inquiry(encode(inquiry).value()).value(), inquiry);
        ASSERT_EQ(inquiry.onward.size(), count);
        for (const MemberId host : inquiry.onward) survey.relayed(now, host, {});
    }
    EXPECT_TRUE(result().is_confirmed());
}

TEST_F(ReaderBookTest, readers_of_the_last_daemon_are_behind_until_each_has_returned) {
    const StoredReaders before{.holders = {{"web", ReaderKind::session, "app", 2}}};
    book.expect(now, before);
    publish(kOther, Status::maintenance);
    inquire();
    for (int reader = 0; reader < 2; ++reader) {
        EXPECT_FALSE(answer);
        const auto number = book.attach(now, {ReaderKind::session, "app", {"web"}});
        book.has_list(number, "web", catalogue.index_of("web"), "");
        EXPECT_EQ(book.stored(now), before);
        step();
    }
    EXPECT_EQ(worst(), ReaderState::confirmed);
}

TEST_F(ReaderBookTest, an_instance_that_may_fail_open_is_not_drained_yet) {
    const auto number = book.attach(now, {ReaderKind::session, "app", {"web"}});
    PublishedStatuses statuses{.failing = {1}};
    statuses.add(1, Status::critical);
    take({kOther, EntryKind::statuses}, encode(statuses).value());
    book.has_list(number, "web", catalogue.index_of("web"), "");
    inquire();
    EXPECT_FALSE(answer);
}

}  // namespace
}  // namespace grapevine::service::readers_test
