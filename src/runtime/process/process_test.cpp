#include "runtime/process/process.hpp"

#include <csignal>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/files/files.hpp"
#include "runtime/process/line_pipe.hpp"

namespace grapevine::runtime::process_test {
namespace {

using namespace std::chrono_literals;

ProcessOptions shell(std::string script) {
    ProcessOptions options;
    options.arguments = {"sh", "-c", std::move(script)};
    return options;
}

/// Waits for the first line of the standard output.
std::string first_line(const ChildProcess& child) {
    return LinePipe(SteadyClock(), child.output_descriptor(), -1, 1000).next(kNever).value().line;
}

/// Leaves it to be reaped.
void await_end(pid_t pid) {
    siginfo_t ended{};
    ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(pid), &ended, WEXITED | WNOWAIT), 0);
}

TEST(ChildProcess, orphans_are_reaped_also_behind_a_child_of_ours_whose_status_stays) {
    ChildProcess ours = ChildProcess::spawn(shell("exit 7")).value();
    const pid_t orphan = ::fork();
    if (orphan == 0) ::_exit(0);
    await_end(ours.pid());
    await_end(orphan);
    reap_orphans();
    EXPECT_EQ(ours.wait().code, 7);
    EXPECT_EQ(::waitpid(orphan, nullptr, WNOHANG), -1);
}

TEST(ChildProcess, what_a_guarded_program_leaves_behind_ends_with_the_object) {
    ProcessOptions options = shell("sleep 1000 & exit 7");
    options.standard_output = OutputTarget::pipe();
    options.is_guarded = true;
    std::optional<ChildProcess> child = ChildProcess::spawn(options).value();
    const FileDescriptor output(::dup(child->output_descriptor()));
    EXPECT_EQ(child->wait().code, 7);
    child.reset();
    const SteadyClock clock;
    EXPECT_EQ(LinePipe(clock, output.value(), -1, 1000).next(clock.now() + 60s).value().kind,
              LinePipe::Input::Kind::end);
}

TEST(ChildProcess, its_exit_code_and_output_lines_are_read) {
    const TemporaryDirectory folder = TemporaryDirectory::make("grapevine-process").value();
    ProcessOptions options = shell("echo one; echo two >&2; printf three; exit 7");
    options.standard_output = OutputTarget::pipe();
    options.standard_error = OutputTarget::to_file(folder.path() / "error");
    ChildProcess child = ChildProcess::spawn(options).value();
    LinePipe output(SteadyClock(), child.output_descriptor(), -1, 1000);
    EXPECT_EQ(output.next(kNever).value().line, "one");
    EXPECT_EQ(output.next(kNever).value().line, "three");
    EXPECT_EQ(output.next(kNever).value().kind, LinePipe::Input::Kind::end);
    EXPECT_EQ(as_text(read_file(folder.path() / "error", 100).value()), "two\n");
    EXPECT_EQ(child.wait().code, 7);
    EXPECT_EQ(child.wait().code, 7) << "asking again does not wait again";
}

TEST(ChildProcess, its_output_may_go_to_a_file_that_is_appended_to) {
    const TemporaryDirectory folder = TemporaryDirectory::make("grapevine-process").value();
    const auto file = folder.path() / "log";
    for (const char* text : {"a", "b"}) {
        ProcessOptions options = shell(std::string("echo ") + text + "; echo err >&2");
        options.standard_output = OutputTarget::to_file(file);
        options.standard_error = OutputTarget::to_file(file);
        EXPECT_TRUE(ChildProcess::spawn(options).value().wait().is_success());
    }
    EXPECT_EQ(as_text(read_file(file, 100).value()), "a\nerr\nb\nerr\n");
}

TEST(ChildProcess, additions_replace_the_environment_and_the_rest_is_kept) {
    ::setenv("GRAPEVINE_TEST_KEPT", "kept", 1);
    ::setenv("GRAPEVINE_TEST_REPLACED", "old", 1);
    ProcessOptions options = shell("echo $GRAPEVINE_TEST_KEPT $GRAPEVINE_TEST_REPLACED");
    options.environment = {{"GRAPEVINE_TEST_REPLACED", "new"}};
    options.standard_output = OutputTarget::pipe();
    ChildProcess child = ChildProcess::spawn(options).value();
    EXPECT_EQ(first_line(child), "kept new");
}

TEST(ChildProcess, what_killed_it_is_told) {
    ChildProcess child = ChildProcess::spawn(shell("exec sleep 1000")).value();
    EXPECT_EQ(child.wait_for(0ms).has_value(), false);
    EXPECT_EQ(child.wait_for(20ms).has_value(), false);
    child.signal(SIGKILL);
    const auto status = child.wait_for(10s);
    ASSERT_TRUE(status.has_value());
    EXPECT_EQ(status->signal_number, SIGKILL);
    EXPECT_FALSE(status->is_success());
    child.signal(SIGKILL);  // Harmless: the number may belong to somebody else by now.
}

TEST(ChildProcess, a_program_that_does_not_exist_is_refused_by_name) {
    ProcessOptions options;
    options.arguments = {"no-such-program-at-all"};
    const auto child = ChildProcess::spawn(options);
    ASSERT_FALSE(child.has_value());
    EXPECT_EQ(child.error().code, Refusal::Code::not_found);
    EXPECT_NE(child.error().message.find("no-such-program-at-all"), std::string::npos);
}

TEST(ChildProcess, the_end_of_the_object_is_the_end_of_the_process) {
    pid_t pid = 0;
    {
        const ChildProcess child = ChildProcess::spawn(shell("exec sleep 1000")).value();
        pid = child.pid();
        EXPECT_EQ(::kill(pid, 0), 0);
    }
    EXPECT_EQ(::kill(pid, 0), -1);
}

TEST(ChildProcess, what_we_ignore_about_pipes_it_does_not_inherit) {
    ignore_broken_pipes();
    int ends[2];
    ASSERT_EQ(::pipe(ends), 0);
    ::close(ends[0]);
    EXPECT_EQ(::write(ends[1], "x", 1), -1) << "an error, and not our end";
    ::close(ends[1]);
    ChildProcess child = ChildProcess::spawn(shell("kill -PIPE $$; exit 0")).value();
    EXPECT_EQ(child.wait().signal_number, SIGPIPE);
    ::signal(SIGPIPE, SIG_DFL);
}

TEST(ChildProcess, in_a_group_of_its_own_it_hears_no_ctrl_c_of_ours) {
    ProcessOptions options = shell("echo ready; exec sleep 1000");
    options.standard_output = OutputTarget::pipe();
    EXPECT_EQ(::getpgid(ChildProcess::spawn(options).value().pid()), ::getpgrp());
    options.group = ProcessOptions::Group::own;
    ChildProcess child = ChildProcess::spawn(options).value();
    ASSERT_EQ(first_line(child), "ready");
    EXPECT_EQ(::getpgid(child.pid()), child.pid());
}

TEST(ChildProcess, its_end_kills_the_whole_group) {
    int ends[2];
    ASSERT_EQ(::pipe(ends), 0);
    const FileDescriptor read_end(ends[0]);
    FileDescriptor write_end(ends[1]);
    ProcessOptions options = shell("sleep 1000 & echo ready; wait");
    options.standard_output = OutputTarget::pipe();
    options.group = ProcessOptions::Group::own;
    std::optional<ChildProcess> child = ChildProcess::spawn(options).value();
    ASSERT_EQ(first_line(*child), "ready");
    const pid_t group = child->pid();
    child.reset();
    // The grandchild is reaped by process 1, perhaps a moment later.
    const SteadyClock clock;
    while (::kill(-group, 0) == 0 && clock.now().time_since_epoch() < 60s) ::usleep(1000);
    EXPECT_EQ(::kill(-group, 0), -1) << "nobody is left in it";
}

TEST(ChildProcess, it_does_not_outlive_a_parent_that_is_killed) {
    int ends[2];
    ASSERT_EQ(::pipe(ends), 0);
    const FileDescriptor grandchild_alive(ends[0]);
    const pid_t parent = ::fork();
    if (parent == 0) {
        // The grandchild inherits the pipe's other end: it closes when that process is gone.
        ProcessOptions options = shell("echo ready; exec sleep 1000");
        options.standard_output = OutputTarget::pipe();
        auto child = ChildProcess::spawn(options);
        if (!child || first_line(*child) != "ready") ::_exit(1);
        ::raise(SIGKILL);
    }
    ::close(ends[1]);
    int status = 0;
    ::waitpid(parent, &status, 0);
    EXPECT_TRUE(WIFSIGNALED(status));
    char byte = 0;
    EXPECT_EQ(::read(grandchild_alive.value(), &byte, 1), 0) << "end of file: all writers gone";
}

}  // namespace
}  // namespace grapevine::runtime::process_test
