#include "service/note_writer.hpp"

#include <deque>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <numeric>

namespace grapevine::service::note_writer_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kSelf(1);
constexpr std::int64_t kStartMs = 1'800'000'000'000;

control::Condition condition(const std::string& text, const std::string& subject = "") {
    return {control::ConditionKind::template_failing, {.item = subject}, text, "correct it"};
}

struct NoteWriterTest : ::testing::Test {
    Moment moment{{}, {kStartMs}};
    OverlayTime time{moment};
    LocalServices local{moment.now, ServiceStore("demo", {}), {}, 1};
    std::unique_ptr<NoteWriter> writer;
    std::vector<control::Condition> conditions;

    NoteWriterTest() { start({}); }
    void start(const Entries& published) {
        writer = std::make_unique<NoteWriter>(local, time, 1);
        writer->adopt(moment.now, published);
    }
    void pass(Duration duration) {
        for (const Instant end = moment.now + duration; moment.now < end;) {
            writer->set_conditions(moment.now, conditions, 3);
            writer->advance(moment.now);
            moment.now += 100ms;
            moment.wall.unix_ms += 100;
            time.follow(moment);
        }
    }
    [[nodiscard]] Entries entries() const {
        EncodedEntries encoded;
        writer->add_entries(kSelf, encoded);
        Entries all;
        for (const auto& [name, content] : encoded) all.emplace(name, content.value());
        return all;
    }
    [[nodiscard]] InstanceNote note() const {
        return decode_note(entries().at({kSelf, EntryKind::note, "web"})).value();
    }
    [[nodiscard]] Bulletin bulletin() const {
        return decode_bulletin(entries().at({kSelf, EntryKind::bulletin})).value();
    }
    void put(const std::string& type, const std::string& id = "web", std::uint64_t port = 80) {
        const control::ServiceSpec spec{
            .id = id,
            .name = "web",
            .port = port,
            .checks = {{.type = control::parse_check_type(type).value()}}};
        ASSERT_TRUE(local.put(moment, {.spec = control::completed(spec).value()}));
    }
    void report(Status status, const std::string& output) {
        ASSERT_TRUE(local.report(moment, "web", {"", status, output}));
        writer->advance(moment.now);
    }
};

TEST_F(NoteWriterTest, a_host_without_troubles_publishes_nothing_and_has_no_deadline) {
    put("ttl");
    report(Status::passing, "fine");
    pass(10s);
    EXPECT_TRUE(entries().empty());
    EXPECT_EQ(writer->deadline(), kNever);
}

TEST_F(NoteWriterTest, a_note_comes_with_its_status_and_has_the_beginning_of_the_output) {
    put("ttl");
    report(Status::critical, "\nthe pool\nis " + std::string(kNoteTextBytesMax, 'x'));
    EXPECT_EQ(note().since_ms, kStartMs);
    EXPECT_EQ(note().text.size(), kNoteTextBytesMax);
    EXPECT_TRUE(note().text.starts_with("the pool is xx") && note().text.ends_with("x..."));
    report(Status::passing, "");
    EXPECT_TRUE(entries().empty());
}

TEST_F(NoteWriterTest, an_output_that_always_changes_is_published_ever_more_rarely) {
    put("ttl");
    report(Status::critical, "first");
    const std::uint64_t before = writer->version();
    for (int second = 0; second < 640; ++second) {
        report(Status::critical, std::to_string(second));
        pass(1s);
    }
    EXPECT_EQ(writer->version() - before, 6U);
    EXPECT_EQ(note().since_ms, kStartMs);
}

TEST_F(NoteWriterTest, a_crash_has_its_reason_and_a_clean_stop_is_none) {
    put("connection");
    auto holder = local.hold(moment, "web", 7).value();
    EXPECT_FALSE(local.explain_end("web", 8, "of another connection"));
    ASSERT_TRUE(local.explain_end("web", 7, "ended with signal 9"));
    local.release(moment, "web", holder);
    pass(1s);
    EXPECT_EQ(note().kind, NoteKind::crashed);
    EXPECT_EQ(note().text, "ended with signal 9");
    holder = local.hold(moment, "web", 9).value();
    ASSERT_TRUE(local.stop(moment, "web", 9));
    local.release(moment, "web", holder);
    pass(1s);
    EXPECT_EQ(note().kind, NoteKind::stopped);
}

TEST_F(NoteWriterTest, a_crash_lasts_until_the_program_works_and_a_loop_of_crashes_flaps) {
    const auto run = [&](bool does_work) {
        const control::ServiceSpec spec{
            .id = "web",
            .name = "web",
            .checks = {{.type = control::CheckType::process}, {.type = control::CheckType::ttl}}};
        ASSERT_TRUE(local.put(moment, {.spec = control::completed(spec).value()}));
        if (does_work) report(Status::passing, "");
        pass(1s);
        local.process_ended(moment, "web", "ended with exit code 3");
        pass(1s);
    };
    for (int count = 0; count < 3; ++count) run(/*does_work=*/false);
    EXPECT_EQ(note().kind, NoteKind::crashed);
    EXPECT_EQ(note().since_ms, kStartMs + 1000);
    for (int count = 0; count < 4; ++count) run(/*does_work=*/true);
    const InstanceNote flapping = note();
    EXPECT_EQ(flapping.kind, NoteKind::flapping);
    EXPECT_EQ(flapping.text, "ended with exit code 3");
    run(/*does_work=*/true);
    EXPECT_EQ(note(), flapping);
    pass(Health::kFlapHoldMin + NoteWriter::kPauseMin);
    EXPECT_EQ(note().kind, NoteKind::crashed);
}

TEST_F(NoteWriterTest, a_program_whose_port_is_still_closed_counts_as_starting_for_a_minute) {
    const control::ServiceSpec spec{
        .id = "web",
        .name = "web",
        .port = 80,
        .checks = {{.type = control::CheckType::process}, {.type = control::CheckType::tcp}}};
    ASSERT_TRUE(local.put(moment, {.spec = control::completed(spec).value()}));
    const auto refuse_for = [&](Duration duration) {
        for (const Instant end = moment.now + duration; moment.now < end; pass(100ms)) {
            local.advance(moment);
            while (const auto action = local.poll()) {
                if (const auto* const run = std::get_if<Health::Run>(&*action))
                    local.ran(moment, *run, Health::Result{Status::critical, "closed", true});
            }
        }
    };
    refuse_for(Health::kOpeningMax);
    EXPECT_EQ(note().kind, NoteKind::starting);
    refuse_for(100ms);
    EXPECT_EQ(note().kind, NoteKind::failing);
}

TEST_F(NoteWriterTest, a_slow_start_keeps_its_minute_over_a_restart_of_the_daemon) {
    put("ttl");
    report(Status::critical, "closed");
    start({{{kSelf, EntryKind::note, "web"},
            encode(InstanceNote{1, Status::critical, NoteKind::starting, kStartMs}).value()}});
    pass(Health::kOpeningMax - 1s);
    EXPECT_EQ(note().kind, NoteKind::starting);
    pass(NoteWriter::kPauseMin);
    EXPECT_EQ(note().kind, NoteKind::failing);
}

TEST_F(NoteWriterTest, a_program_that_returns_on_another_port_of_the_system_ends_its_crash) {
    for (const std::uint64_t port : {8001U, 40001U}) {
        const std::string id = fmt::format("web-{}", port);
        put("process", id, port);
        local.process_ended(moment, id, "gone");
    }
    put("process", "web-8002", 8002);
    put("process", "web-40002", 40002);
    ASSERT_EQ(local.troubles(moment.now).size(), 1U);
    EXPECT_EQ(local.troubles(moment.now).front().first, "web-8001");
}

TEST_F(NoteWriterTest, troubles_keep_their_times_over_a_restart_of_the_daemon) {
    put("ttl");
    report(Status::critical, "down");
    conditions = {condition("bad")};
    pass(1min);
    const Entries before = entries();
    start(before);
    conditions.clear();
    pass(NoteWriter::kRediscovery - 1s);
    conditions = {condition("bad")};
    pass(1s);
    EXPECT_EQ(entries(), before);
}

TEST_F(NoteWriterTest, times_follow_a_correction_of_the_clock) {
    conditions = {condition("bad")};
    pass(1s);
    time.correct(-3'600'000);
    pass(1s);
    EXPECT_EQ(bulletin().conditions.at(0).since_ms, kStartMs - 3'600'000);
}

TEST_F(NoteWriterTest, a_condition_that_flaps_is_published_once_in_a_pause) {
    pass(100ms);
    const std::uint64_t before = writer->version();
    for (int second = 0; second < 600; ++second) {
        conditions.assign(second % 2 == 0 ? 1 : 0, condition("bad"));
        pass(1s);
    }
    EXPECT_LE(writer->version() - before, NoteWriter::kBurst + 600s / NoteWriter::kPauseMin);
    pass(NoteWriter::kPauseMin + 1s);
    EXPECT_TRUE(entries().empty());
}

TEST_F(NoteWriterTest, one_condition_or_dismissal_beyond_the_limit_is_counted_or_makes_room) {
    for (std::size_t index = 0; index <= kBulletinConditionsMax; ++index)
        conditions.push_back(condition("bad", std::to_string(index)));
    std::vector<Dismissal> dismissals;
    for (std::uint64_t host = 1; host <= kDismissalsMax + 1; ++host)
        dismissals.push_back({MemberId(host)});
    writer->set_dismissals(dismissals);
    pass(1s);
    EXPECT_EQ(bulletin().conditions.size(), kBulletinConditionsMax);
    EXPECT_EQ(bulletin().conditions.back().text, "bad (and 1 more on this host)");
    EXPECT_EQ(bulletin().dismissals.front().host, MemberId(2));
}

TEST_F(NoteWriterTest, many_conditions_of_one_name_do_not_hide_another) {
    for (std::size_t index = 0; index < kBulletinConditionsMax; ++index)
        conditions.push_back(condition("bad", std::to_string(index)));
    conditions.push_back({control::ConditionKind::map_full, {}, "text", ""});
    pass(1s);
    EXPECT_EQ(bulletin().conditions.size(), kBulletinConditionsMax);
    EXPECT_EQ(bulletin().conditions.back().name, "map_full");
}

/// `affected` of `size` hosts get one condition at once. Returns how many have published it in each
/// second. Each sees the publications of the others a second later.
std::vector<std::size_t> publications_of(const NoteWriterTest& test, std::size_t affected,
                                         std::size_t size) {
    std::deque<NoteWriter> writers;
    for (std::size_t host = 0; host < affected; ++host) {
        writers.emplace_back(test.local, test.time, host).adopt({}, {});
        writers.back().advance({});
    }
    std::vector<std::size_t> publications(240);
    std::size_t published = 0;
    for (std::size_t second = 0; second < publications.size(); ++second) {
        const Instant now{std::chrono::seconds(second)};
        std::set<std::string> common;
        if (published >= NoteWriter::kCommonHosts) common.insert(condition("").name);
        for (NoteWriter& writer : writers) {
            const std::uint64_t before = writer.version();
            writer.set_conditions(now, {condition(std::to_string(second))}, size, common);
            writer.advance(now);
            publications[second] += writer.version() == before ? 0 : 1;
        }
        published += publications[second];
    }
    return publications;
}

// Every publication reaches every host, so the sum of all hosts is what each one receives.
TEST_F(NoteWriterTest, a_thousand_hosts_that_get_a_condition_at_once_do_not_flood_the_overlay) {
    const std::vector<std::size_t> publications = publications_of(*this, 1000, 1000);
    EXPECT_LE(std::ranges::max(publications), 80U);
    conditions = {condition("239")};
    pass(1s);
    const std::size_t count = std::reduce(publications.begin(), publications.end());
    EXPECT_GE(std::reduce(publications.begin(), publications.begin() + 21), 1000U);
    EXPECT_LE(count * entries().begin()->second.size() / publications.size(), 1000U);
}

TEST_F(NoteWriterTest, a_condition_of_few_hosts_is_published_within_seconds_in_a_large_overlay) {
    const std::vector<std::size_t> publications = publications_of(*this, 9, 5000);
    const auto end = publications.begin() + NoteWriter::kRareWait.count() + 1;
    EXPECT_EQ(std::reduce(publications.begin(), end), 9U);
}

TEST(Notes, what_is_cut_short_is_refused_and_later_fields_are_ignored) {
    Bulletin bulletin{{condition("bad", "nginx")}, {{"new disk", 5}}, {{kSelf, "web", 6}}};
    const std::size_t size_of_0_4_0 = encode(bulletin).value().size();
    bulletin.windows = {{3, 7}};
    bulletin.testimonies = {{.service = "db", .since_ms = 8}};
    Bytes bytes = encode(bulletin).value();
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_EQ(decode_bulletin(ByteView(bytes).first(size)).has_value(), size == size_of_0_4_0)
            << size;
    }
    bytes.push_back(1);
    EXPECT_EQ(decode_bulletin(bytes).value(), bulletin);
}

TEST(Notes, a_line_is_not_cut_within_a_character) {
    EXPECT_EQ(one_line("ab\u00e4\u00e4\u00e4", 6), "ab...");
}

TEST(Bulletins, a_field_or_a_sum_above_its_limit_is_not_encoded) {
    Bulletin bulletin{.drain = {{std::string(kDrainReasonBytesMax + 1, 'r')}}};
    EXPECT_FALSE(encode(bulletin));
    bulletin.drain->reason.pop_back();
    const std::string id(kServiceTextBytesMax, 'i');
    const std::string text(1024, 't');
    bulletin.dismissals.assign(kDismissalsMax, {kSelf, id, kStartMs});
    bulletin.conditions.assign(
        kBulletinConditionsMax,
        {control::ConditionKind::container_engine_failing, {.item = id}, text, text, kStartMs});
    EXPECT_TRUE(encode(bulletin));
    for (control::Condition& condition : bulletin.conditions) condition.name = id;
    EXPECT_FALSE(encode(bulletin));
}

TEST(Bulletin, a_condition_of_a_later_release_keeps_its_name_and_severity) {
    Bulletin sent{.conditions = {condition("known"), condition("new")}};
    sent.conditions[1].kind = control::ConditionKind::unknown;
    sent.conditions[1].name = "fan_failing";
    EXPECT_EQ(decode_bulletin(encode(sent).value()).value(), sent);
}

TEST_F(NoteWriterTest, one_testimony_more_than_the_limit_is_not_published) {
    const Testimony largest{
        .service = std::string(kServiceNameBytesMax, 's'),
        .wish = {std::vector(kWatchedTagsMax, std::string(kWatchedTagBytesMax, 't'))},
        .renderer = std::string(kServiceTextBytesMax, 'r'),
        .since_ms = kStartMs};
    writer->set_testimonies(moment.now, std::vector(kTestimoniesMax + 1, largest));
    pass(1s);
    EXPECT_EQ(bulletin().testimonies, std::vector(kTestimoniesMax, largest));
}

}  // namespace
}  // namespace grapevine::service::note_writer_test
