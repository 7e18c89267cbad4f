#include "runtime/crash_report.hpp"

#include <csignal>
#include <cstdlib>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "runtime/limits.hpp"
#include "runtime/memory.hpp"
#include "runtime/threads.hpp"

namespace grapevine::runtime::crash_report_test {
namespace {

struct CrashReport : ::testing::Test {
    CrashReport() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

    static void run(void (*fault)(), void (*handler)(int) = SIG_DFL) {
        forbid_core_files();
        ::signal(SIGSEGV, handler);  // In the place of a sanitizer's.
        report_crashes();
        fault();
    }
};

// The thread sanitizer has its own record of calls, which large frames keep short.
[[gnu::no_sanitize_address]] void overflow() {
    volatile char room[1024];
    void (*volatile again)() = overflow;
    room[0] = 1;
    again();
    room[1] = room[0];
}

void overflow_another_thread() {
    start_needed_thread(overflow).join();
}

TEST_F(CrashReport, an_abort_is_reported_and_stays_an_abort) {
    EXPECT_EXIT(run(std::abort), ::testing::KilledBySignal(SIGABRT),
                "grapevine " GRAPEVINE_VERSION " has crashed with SIGABRT.* 0x");
}

TEST_F(CrashReport, the_overflow_of_any_stack_is_reported_up_to_the_limit) {
    const std::string line = fmt::format("SIGSEGV.*stack:( [^ ]+){{{}}}\n", kCrashFramesMax);
    EXPECT_EXIT(run(overflow_another_thread), ::testing::KilledBySignal(SIGSEGV), line);
#ifdef __has_feature
#if __has_feature(thread_sanitizer)
    return;  // There, an overflow of the main thread ends the process without a line.
#endif
#endif
    EXPECT_EXIT(run(overflow), ::testing::KilledBySignal(SIGSEGV), line);
}

TEST_F(CrashReport, a_handler_that_was_there_stays) {
    EXPECT_EXIT(run([] { ::raise(SIGSEGV); }, [](int) { ::_exit(7); }),
                ::testing::ExitedWithCode(7), "");
}

}  // namespace
}  // namespace grapevine::runtime::crash_report_test
