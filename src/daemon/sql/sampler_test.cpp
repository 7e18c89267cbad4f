#include "daemon/sql/sampler.hpp"

#include <gtest/gtest.h>

#include "runtime/log.hpp"
#include "runtime/testing.hpp"
#include "runtime/threads.hpp"

namespace grapevine::daemon::sampler_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Bench {
    Bench() {
        sampler = std::make_unique<Sampler>(
            loop, [this](const std::string& overlay, const std::string& key,
                         const std::string& value, const Sampler::Done& done) {
                if (overlay == "b") return done({});
                EXPECT_EQ(overlay, "a");
                ++writes;
                if (is_refusing) {
                    return done(refuse(Refusal::Code::unavailable, "it is starting", "wait"));
                }
                record[key] = value;
                done({});
            });
    }
    ~Bench() { runtime::log::redirect({}); }

    void set(const std::vector<std::string>& samples, Duration interval = milliseconds(10)) {
        SampleRules rules;
        rules.interval = interval;
        sampler->set("a", parse_samples(samples).value(), rules);
    }
    bool until(const std::function<bool()>& condition) {
        return runtime::run_until(loop, condition);
    }

    runtime::Loop loop;
    std::map<std::string, std::string> record;
    std::size_t writes = 0;
    bool is_refusing = false;
    std::unique_ptr<Sampler> sampler;
};

TEST(Sampler, writes_what_it_measures) {
    Bench bench;
    bench.set({"load=load", "memory=memory", "free=disk:/", "n=exec:/bin/echo 42"});
    ASSERT_TRUE(bench.until([&] { return bench.record.size() == 4; }));
    EXPECT_EQ(bench.record["n"], "42");
    EXPECT_GT(std::stod(bench.record["free"]), 0);
}

TEST(Sampler, goes_on_without_samples_if_the_host_has_no_room_for_its_thread) {
    Bench bench;
    std::string logged;
    runtime::log::redirect([&](std::string_view line) { logged += line; });
    {
        const runtime::ThreadShortage shortage;
        bench.set({"n=exec:/bin/echo 42"});
    }
    EXPECT_NE(logged.find("no samples are taken"), std::string::npos);
    bench.set({"n=exec:/bin/echo 42"});
    EXPECT_TRUE(bench.until([&] { return bench.record.size() == 1; }));
}

TEST(Sampler, writes_a_value_that_stays_once) {
    Bench bench;
    bench.set({"n=exec:/bin/echo 42"});
    ASSERT_TRUE(bench.until([&] { return bench.sampler->counters("a").taken >= 5; }));
    EXPECT_EQ(bench.writes, 1U);
    EXPECT_EQ(bench.sampler->counters("a").written, 1U);
    EXPECT_EQ(bench.sampler->counters("a").failed, 0U);
}

TEST(Sampler, tells_an_error_once_in_the_log_and_leaves_the_value_alone) {
    Bench bench;
    // The log is written on the thread of the sampler.
    const auto lines = std::make_shared<std::atomic<int>>(0);
    runtime::log::redirect([lines](std::string_view line) {
        if (line.find("no value for 'n'") != std::string_view::npos) ++*lines;
    });
    bench.set({"n=exec:/bin/echo many"});
    ASSERT_TRUE(bench.until([&] { return bench.sampler->counters("a").failed >= 5; }));
    EXPECT_EQ(*lines, 1);
    EXPECT_TRUE(bench.record.empty());
}

TEST(Sampler, writes_again_what_could_not_be_written) {
    Bench bench;
    runtime::log::redirect([](std::string_view) {});
    bench.is_refusing = true;
    bench.set({"n=exec:/bin/echo 42"});
    ASSERT_TRUE(bench.until([&] { return bench.sampler->counters("a").failed >= 2; }));
    bench.is_refusing = false;
    EXPECT_TRUE(bench.until([&] { return bench.record.contains("n"); }));
}

TEST(Sampler, stops_and_takes_other_samples_when_told) {
    Bench bench;
    bench.set({"n=exec:/bin/echo 42"});
    ASSERT_TRUE(bench.until([&] { return bench.record.contains("n"); }));
    bench.set({"m=exec:/bin/echo 43"});
    ASSERT_TRUE(bench.until([&] { return bench.record.contains("m"); }));
    bench.sampler->set("a", {}, {});
    // The samples of another overlay show that the thread has taken the change, and that it runs.
    SampleRules rules;
    rules.interval = milliseconds(10);
    bench.sampler->set("b", parse_samples({"load=load"}).value(), rules);
    ASSERT_TRUE(bench.until([&] { return bench.sampler->counters("b").taken > 0; }));
    const std::uint64_t taken = bench.sampler->counters("a").taken;
    const std::uint64_t others = bench.sampler->counters("b").taken;
    ASSERT_TRUE(bench.until([&] { return bench.sampler->counters("b").taken > others + 3; }));
    EXPECT_EQ(bench.sampler->counters("a").taken, taken);
}

TEST(Sampler, does_not_wait_at_its_end_for_a_program_that_runs) {
    Bench bench;
    SampleRules rules;
    rules.timeout = seconds(600);
    bench.sampler->set("a", parse_samples({"n=exec:sleep 600"}).value(), rules);
    bench.loop.run_for(milliseconds(50));
    const Instant start = bench.loop.now();
    bench.sampler.reset();
    EXPECT_LT(bench.loop.now() - start, runtime::kTestPatience);
}

}  // namespace
}  // namespace grapevine::daemon::sampler_test
