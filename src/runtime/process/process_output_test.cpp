#include "runtime/process/process_output.hpp"

#include <cstdlib>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <set>
#include <sstream>

#include "runtime/clock.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/host_gauges.hpp"

namespace grapevine::runtime::process_output_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Outcome<std::string> run(const std::vector<std::string>& arguments, Duration time = seconds(20),
                         std::size_t bytes = 100) {
    const std::atomic<bool> is_cancelled = false;
    return output_of(arguments, time, bytes, is_cancelled);
}

TEST(ProcessOutput, is_what_the_program_wrote) {
    EXPECT_EQ(run({"/bin/echo", "a b", "$HOME"}), "a b $HOME\n");
    EXPECT_EQ(run({"true"}), "");
}

TEST(ProcessOutput, is_of_a_program_that_sees_none_of_our_secrets) {
    ::setenv("GRAPEVINE_TEST_SECRET", "gvk_secret", 1);
    ::setenv("LANG", "C.UTF-8", 1);
    const auto output = run({"env"}, seconds(20), 10'000);
    ::unsetenv("GRAPEVINE_TEST_SECRET");
    std::set<std::string> names;
    std::istringstream lines(output.value());
    for (std::string line; std::getline(lines, line);) names.insert(line.substr(0, line.find('=')));
    EXPECT_TRUE(names.contains("PATH"));
    EXPECT_TRUE(names.contains("LANG"));
    names.erase("HOME");  // Not everybody has one.
    EXPECT_EQ(names.size(), 2U) << output.value();
}

TEST(ProcessOutput, is_of_a_program_that_has_none_of_our_files) {
    const FileDescriptor ours(::open("/dev/null", O_RDONLY));  // Without O_CLOEXEC.
    const std::string file = "/proc/self/fd/" + std::to_string(ours.value());
    EXPECT_EQ(run({"/bin/sh", "-c", "test -e " + file + " && echo open || echo closed"}),
              "closed\n");
}

TEST(ProcessOutput, of_a_program_that_fails_is_refused) {
    EXPECT_EQ(run({"/bin/sh", "-c", "echo 5; exit 3"}).error().message, "it ended with code 3");
    EXPECT_EQ(run({"/bin/sh", "-c", "kill -9 $$"}).error().message, "signal 9 ended it");
    EXPECT_FALSE(run({"/nonexistent/program"}));
}

TEST(ProcessOutput, beyond_its_limit_is_refused_and_the_program_ended) {
    EXPECT_EQ(run({"printf", "12345"}, seconds(20), 5), "12345");
    EXPECT_EQ(run({"printf", "123456"}, seconds(20), 5).error().message,
              "it wrote more than 5 bytes");
    EXPECT_EQ(run({"yes"}).error().message, "it wrote more than 100 bytes");
}

TEST(ProcessOutput, of_a_program_that_takes_too_long_is_refused) {
    const SteadyClock clock;
    EXPECT_EQ(run({"sleep", "60"}, milliseconds(50)).error().message, "it took longer than 50 ms");
    EXPECT_EQ(run({"/bin/sh", "-c", "exec >&-; sleep 60"}, milliseconds(50)).error().message,
              "it took longer than 50 ms");
    EXPECT_LT(clock.now().time_since_epoch(), seconds(20));
}

TEST(ProcessOutput, that_is_cancelled_is_not_waited_for) {
    const std::atomic<bool> is_cancelled = true;
    EXPECT_FALSE(output_of({"sleep", "60"}, seconds(60), 10, is_cancelled));
}

TEST(HostGauges, are_plausible) {
    EXPECT_GE(load_per_processor().value_or(-1), 0);
    const double memory = memory_in_use().value_or(-1);
    EXPECT_GT(memory, 0);
    EXPECT_LT(memory, 1);
    EXPECT_GT(free_bytes("/").value_or(-1), 0);
    EXPECT_FALSE(free_bytes("/nonexistent/folder"));
}

}  // namespace
}  // namespace grapevine::runtime::process_output_test
