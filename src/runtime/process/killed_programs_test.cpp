#include "runtime/process/killed_programs.hpp"

#include <csignal>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include "runtime/threads.hpp"

namespace grapevine::runtime::killed_programs_test {
namespace {

/// Nobody has killed it, so it stays as on a dead mount.
pid_t keep_sleeper(KilledPrograms& killed, const std::string& name) {
    auto child =
        ChildProcess::spawn({.arguments = {"sleep", "600"}, .group = ProcessOptions::Group::own});
    const pid_t pid = child.value().pid();
    killed.keep({name}, *std::move(child));
    return pid;
}

TEST(KilledPrograms, a_copy_is_refused_and_at_the_limit_every_program) {
    KilledPrograms killed(2);
    keep_sleeper(killed, "a");
    EXPECT_FALSE(killed.check_start({"a"}));
    EXPECT_TRUE(killed.check_start({"b"}));
    keep_sleeper(killed, "b");
    EXPECT_FALSE(killed.check_start({"c"}));
}

TEST(KilledPrograms, they_are_reaped_without_a_thread_too) {
    const ThreadShortage shortage;
    KilledPrograms killed(2);
    const pid_t pid = keep_sleeper(killed, "a");
    ::kill(pid, SIGKILL);
    siginfo_t ended{};
    ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(pid), &ended, WEXITED | WNOWAIT), 0);
    EXPECT_TRUE(killed.check_start({"a"}));
    EXPECT_EQ(::kill(pid, 0), -1);
}

}  // namespace
}  // namespace grapevine::runtime::killed_programs_test
