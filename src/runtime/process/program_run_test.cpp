#include "runtime/process/program_run.hpp"

#include <csignal>
#include <gtest/gtest.h>
#include <optional>

#include "runtime/process/process_watch.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::program_run_test {
namespace {

using namespace std::chrono_literals;

Outcome<ProgramResult> run(const std::string& script, Duration time_max = 10s,
                           std::size_t bytes_max = 4096) {
    Loop loop;
    std::optional<Outcome<ProgramResult>> result;
    const auto handle = run_program(loop, {"/bin/sh", "-c", script}, time_max, bytes_max,
                                    [&](Outcome<ProgramResult> outcome) {
                                        result = std::move(outcome);
                                        loop.stop();
                                    });
    loop.run_for(kTestPatience);
    return result.value();
}

TEST(ProgramRun, gives_code_and_output) {
    const auto result = run("echo fine; exit 1");
    ASSERT_TRUE(result);
    EXPECT_EQ(result->status.code, 1);
    EXPECT_EQ(result->output, "fine\n");
}

TEST(ProgramRun, a_child_that_holds_the_output_does_not_delay_the_result) {
    const auto result = run("sleep 600 & echo fine; echo but >&2");
    ASSERT_TRUE(result) << describe(result.error());
    EXPECT_TRUE(result->status.is_success());
    EXPECT_EQ(result->output, "fine\nbut\n");
}

TEST(ProgramRun, a_command_gets_input_and_folder_and_may_leave_a_server_running) {
    Loop loop;
    std::optional<Outcome<ProgramResult>> result;
    // The loop in the background ends at its first write after we have closed the pipe.
    const std::string script = "wc -c; pwd >&2; while sleep 0.1; do echo; done &";
    const auto handle = run_command(loop,
                                    {.arguments = {"/bin/sh", "-c", script},
                                     .standard_error = OutputTarget::pipe(),
                                     .input = std::string(1'000'000, 'x'),
                                     .folder = "/usr"},
                                    30s, 4096, [&](Outcome<ProgramResult> outcome) {
                                        result = std::move(outcome);
                                        loop.stop();
                                    });
    loop.run();
    ASSERT_TRUE(*result);
    EXPECT_TRUE((*result)->output.starts_with("1000000\n/usr\n")) << (*result)->output;
}

TEST(ProgramRun, a_second_pipe_keeps_errors_apart_and_within_the_limit) {
    Loop loop;
    Outcome<ProgramResult> result = refuse(Refusal::Code::internal, "no result");
    const auto handle =
        run_command(loop,
                    {.arguments = {"/bin/sh", "-c", "yes | head -c 1000000 >&2; echo out"},
                     .standard_error = OutputTarget::second_pipe()},
                    kTestPatience, 6, [&](Outcome<ProgramResult> outcome) {
                        result = std::move(outcome);
                        loop.stop();
                    });
    loop.run();
    ASSERT_TRUE(result) << describe(result.error());
    EXPECT_EQ(result->output, "out\n");
    EXPECT_EQ(result->errors, "y\ny\ny\n");
}

TEST(ProgramRun, kills_the_whole_group_at_the_timeout) {
    Loop loop;
    const SteadyClock clock;
    const auto result = run("sleep 60 & sleep 60", 50ms);
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().message, "it took longer than 50 ms");
    EXPECT_LT(clock.now().time_since_epoch(), 10s);
}

TEST(ProgramRun, a_timeout_has_the_first_whole_lines) {
    // On a busy machine the shell may need longer to print them.
    for (Duration time = 50ms; time < 1min; time *= 2) {
        const auto result = run("printf 'connecting\\n%0700d\\n' 1 >&2; sleep 600", time);
        ASSERT_FALSE(result);
        if (result.error().message.ends_with(" ms")) continue;
        EXPECT_TRUE(result.error().message.ends_with(" ms: connecting")) << result.error().message;
        return;
    }
    FAIL() << "no output";
}

TEST(ProgramRun, keeps_the_beginning_of_a_long_output) {
    const auto result =
        run("i=0; while [ $i -lt 2000 ]; do echo 0123456789; i=$((i+1)); done", 10s, 100);
    ASSERT_TRUE(result);
    EXPECT_EQ(result->output.size(), 100U);
    EXPECT_TRUE(result->status.is_success());
}

TEST(ProgramRun, refuses_a_program_that_does_not_exist) {
    Loop loop;
    std::optional<Outcome<ProgramResult>> result;
    const auto handle =
        run_program(loop, {"/no/such/program"}, 1s, 100, [&](Outcome<ProgramResult> outcome) {
            result = std::move(outcome);
            loop.stop();
        });
    EXPECT_FALSE(result) << "never from within the call";
    loop.run_for(kTestPatience);
    EXPECT_FALSE(result.value());
}

TEST(ProcessWatch, reports_the_end_of_a_process) {
    Loop loop;
    auto child = ChildProcess::spawn({.arguments = {"sleep", "60"}});
    ASSERT_TRUE(child);
    const ProcessIdentity identity = identify_process(child->pid());
    EXPECT_GT(identity.started, 0U);
    bool has_ended = false;
    auto watch = ProcessWatch::open(loop, identity, [&] {
        has_ended = true;
        loop.stop();
    });
    ASSERT_TRUE(watch) << describe(watch.error());
    loop.post([&] { child->signal(SIGKILL); });
    loop.run_for(kTestPatience);
    EXPECT_TRUE(has_ended);
    child->wait();
    EXPECT_FALSE(ProcessWatch::open(loop, identity, [] {}));
}

TEST(ProcessWatch, a_number_that_is_used_again_is_another_process) {
    Loop loop;
    auto child = ChildProcess::spawn({.arguments = {"sleep", "60"}});
    ASSERT_TRUE(child);
    ProcessIdentity before = identify_process(child->pid());
    ++before.started;
    EXPECT_FALSE(ProcessWatch::open(loop, before, [] {}));
}

}  // namespace
}  // namespace grapevine::runtime::program_run_test
