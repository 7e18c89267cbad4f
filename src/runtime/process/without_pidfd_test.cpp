// Programs and watches where the system refuses pidfd_open.
#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <functional>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <optional>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

#include "runtime/process/process_watch.hpp"
#include "runtime/process/program_run.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::without_pidfd_test {
namespace {

using namespace std::chrono_literals;

/// On threads of its own, because a filter stays until its thread ends.
void with_each_refusal(const std::function<void()>& test) {
    for (const unsigned error : {ENOSYS, EPERM}) {
        std::thread([&] {
            std::array<sock_filter, 4> rules{{
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
            }};
            const sock_fprog filter{rules.size(), rules.data()};
            ASSERT_EQ(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
            ASSERT_EQ(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
            ASSERT_EQ(::syscall(SYS_pidfd_open, ::getpid(), 0), -1);
            test();
        }).join();
    }
}

TEST(WithoutPidfd, a_program_gives_code_and_output_although_its_child_holds_the_pipe) {
    with_each_refusal([] {
        Loop loop;
        std::optional<Outcome<ProgramResult>> result;
        const auto handle = run_program(loop, {"/bin/sh", "-c", "sleep 600 & echo fine; exit 3"},
                                        600s, 100, [&](Outcome<ProgramResult> outcome) {
                                            result = std::move(outcome);
                                            loop.stop();
                                        });
        loop.run_for(kTestPatience);
        ASSERT_TRUE(result && *result);
        EXPECT_EQ((*result)->status.code, 3);
        EXPECT_EQ((*result)->output, "fine\n");
    });
}

TEST(WithoutPidfd, a_watch_reports_only_the_process_that_ended_and_before_it_is_reaped) {
    with_each_refusal([] {
        Loop loop;
        auto child = ChildProcess::spawn({.arguments = {"sleep", "600"}});
        ASSERT_TRUE(child);
        const ProcessIdentity identity = identify_process(child->pid());
        const auto running =
            ProcessWatch::open(loop, identify_process(::getpid()), [] { ADD_FAILURE(); });
        bool has_ended = false;
        const auto ending = ProcessWatch::open(loop, identity, [&] {
            has_ended = true;
            loop.stop();
        });
        ASSERT_TRUE(running && ending);
        child->signal(SIGKILL);
        loop.run_for(kTestPatience);
        EXPECT_TRUE(has_ended);
        child->wait();
        EXPECT_FALSE(ProcessWatch::open(loop, identity, [] {}));
    });
}

}  // namespace
}  // namespace grapevine::runtime::without_pidfd_test
