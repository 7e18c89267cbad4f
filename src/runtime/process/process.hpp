#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <sys/types.h>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/files/file_descriptor.hpp"

namespace grapevine::runtime {

/// How a process ended: one of the two.
struct ExitStatus {
    std::optional<int> code;           ///< What it returned.
    std::optional<int> signal_number;  ///< What killed it.
    [[nodiscard]] bool is_success() const { return code == 0; }
};

/// Where one of a child's output streams goes. If both are a `pipe`, it is the same one;
/// `second_pipe` keeps the standard error apart.
struct OutputTarget {
    enum class Kind : std::uint8_t { inherit, discard, file, pipe, second_pipe };
    Kind kind = Kind::inherit;
    std::filesystem::path file{};  ///< For `Kind::file`. Appended to, made with mode 0600.

    static OutputTarget discard() { return {Kind::discard, {}}; }
    static OutputTarget pipe() { return {Kind::pipe, {}}; }
    static OutputTarget second_pipe() { return {Kind::second_pipe, {}}; }
    static OutputTarget to_file(std::filesystem::path path) {
        return {Kind::file, std::move(path)};
    }
};

struct ProcessOptions {
    /// The program and its arguments. A program without a slash is searched in PATH.
    std::vector<std::string> arguments{};
    /// Added to our environment, or replacing variables of it.
    std::vector<std::pair<std::string, std::string>> environment{};
    /// The only variables of ours that the program gets; absent: all.
    std::optional<std::vector<std::string>> variables_kept{};
    /// Both may name the same file.
    OutputTarget standard_output{};
    OutputTarget standard_error{};
    /// A Ctrl-C in the terminal goes to a whole process group. A child in its own group does not
    /// get it.
    /// The end of the `ChildProcess` kills the whole group.
    enum class Group : std::uint8_t { ours, own };
    Group group = Group::ours;
    /// Its standard input.
    std::string input{};
    /// With the groups, HOME, USER and LOGNAME of this user; empty: ours. Needs root.
    std::string user{};
    /// Where it runs; empty: where we do.
    std::filesystem::path folder{};
    /// Its whole process group is killed when we end, even by SIGKILL, and at the end of the
    /// `ChildProcess`, even if the program has ended before. Implies `Group::own`, and costs one
    /// more process, which has our rights. A process that leaves the group is not covered.
    bool is_guarded = false;
};

struct Account {
    uid_t user = 0;
    gid_t group = 0;
    std::vector<gid_t> groups;
    std::string home;
};
/// By name, in the databases of this host.
Outcome<Account> find_user(const std::string& name);
/// The number as text if the user has no name.
std::string name_of_user(std::uint32_t user);
Outcome<gid_t> find_group(const std::string& name);

/// Says why a child process could not execute its program.
struct StartReport {
    FileDescriptor pipe;
    std::string program;
    std::filesystem::path folder;

    /// Does not wait. Call it once, when the process has ended or `pipe` can be read.
    [[nodiscard]] Outcome<void> check() const;
};

/// A child process. Apart from its output it inherits no file of ours.
///
/// It does not outlive us: the kernel kills it when the *thread* that called `spawn` ends
/// (PR_SET_PDEATHSIG), whatever the reason. So call spawn from a thread that stays. The end of this
/// object also kills (SIGKILL) and reaps it. Signals go only to this process, and never after it
/// was reaped. One thread at a time.
class ChildProcess {
public:
    /// Refuses if the program cannot be found or started. This is known when the call returns.
    static Outcome<ChildProcess> spawn(ProcessOptions options);
    /// Does not wait until the program is loaded, which never happens on a dead mount.
    static Outcome<std::pair<ChildProcess, StartReport>> begin(ProcessOptions options);

    ChildProcess(ChildProcess&&) noexcept;
    ChildProcess& operator=(ChildProcess&&) noexcept;
    ~ChildProcess();

    [[nodiscard]] pid_t pid() const { return pid_; }
    /// -1 unless it is guarded.
    [[nodiscard]] pid_t guard_pid() const { return guard_ ? guard_->pid : -1; }

    /// Does nothing after the process was reaped.
    void signal(int signal_number);

    /// Kills what the end of this object would kill, and does not wait for the program.
    void kill();

    /// Waits for its end. Later calls give the same answer.
    ExitStatus wait();
    /// Empty if it still runs after `patience`; zero does not wait.
    std::optional<ExitStatus> wait_for(Duration patience);

    /// Where its standard output is read, if that is a pipe; else -1.
    [[nodiscard]] int output_descriptor() const { return output_.value(); }
    /// Where its standard error is read, if that is a second pipe; else -1.
    [[nodiscard]] int error_descriptor() const { return error_.value(); }
    /// Gives the pipe of the standard error to the caller, so that it can outlive this object.
    [[nodiscard]] FileDescriptor take_error_pipe() { return std::move(error_); }

private:
    ChildProcess(pid_t pid, ProcessOptions::Group group) : pid_(pid), group_(group) {}
    void end();

    /// The process that kills the group when the pipe closes, which the kernel does at our end.
    struct Guard {
        pid_t pid = -1;
        FileDescriptor pipe;
    };
    Outcome<void> start_guard();

    pid_t pid_ = -1;
    ProcessOptions::Group group_ = ProcessOptions::Group::ours;
    std::optional<ExitStatus> status_;
    FileDescriptor output_;
    FileDescriptor error_;
    std::optional<Guard> guard_;
};

/// From now on, writing to a pipe or socket without a reader fails and does not end the process
/// (SIGPIPE). For daemons. A tool whose output goes to `head` should end.
void ignore_broken_pipes();

/// Reaps processes that became our children because their parent has ended, which happens to
/// process 1 of a container. Call it at each SIGCHLD. It needs no /proc. It leaves the status of a
/// `ChildProcess` to its owner, whose `wait` then reaps the orphans that the kernel lists behind
/// it.
void reap_orphans();

}  // namespace grapevine::runtime
