#include "runtime/process/process.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <fmt/core.h>
#include <grp.h>
#include <mutex>
#include <poll.h>
#include <pwd.h>
#include <set>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/clock.hpp"
#include "runtime/system_refusal.hpp"

extern char** environ;

namespace grapevine::runtime {
namespace {

Outcome<std::pair<FileDescriptor, FileDescriptor>> make_pipe() {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) {
        return std::unexpected(system_refusal("cannot make a pipe", errno));
    }
    return std::pair(FileDescriptor(ends[0]), FileDescriptor(ends[1]));
}

// The end that the child writes to and, for a pipe, the end that we read.
struct Redirection {
    FileDescriptor theirs;
    FileDescriptor ours;
};

Outcome<Redirection> redirect(const OutputTarget& target) {
    Redirection redirection;
    switch (target.kind) {
        case OutputTarget::Kind::inherit:
            return redirection;
        case OutputTarget::Kind::discard:
            redirection.theirs = FileDescriptor(::open("/dev/null", O_WRONLY | O_CLOEXEC));
            return redirection;
        case OutputTarget::Kind::file:
            redirection.theirs = FileDescriptor(
                ::open(target.file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
            if (redirection.theirs.is_open()) return redirection;
            return std::unexpected(
                system_refusal(fmt::format("cannot write to {}", target.file.string()), errno));
        case OutputTarget::Kind::pipe:
        case OutputTarget::Kind::second_pipe: {
            auto [read_end, write_end] = GV_TRY(make_pipe());
            redirection.ours = std::move(read_end);
            redirection.theirs = std::move(write_end);
            return redirection;
        }
    }
    return redirection;
}

/// A file in memory and no pipe, so that a program that does not read it blocks nobody.
Outcome<FileDescriptor> open_input(std::string_view text) {
    if (text.empty()) return FileDescriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    FileDescriptor file(::memfd_create("input", MFD_CLOEXEC));
    if (file.is_open() && ::pwrite(file.value(), text.data(), text.size(), 0) == std::ssize(text)) {
        return file;
    }
    return std::unexpected(system_refusal("cannot store the input of a program", errno));
}

/// Room for a group with thousands of members.
constexpr std::size_t kAccountBytes = std::size_t{256} * 1024;

bool is_kept(const ProcessOptions& options, std::string_view name) {
    const auto& kept = options.variables_kept;
    const auto is_name = [name](const auto& entry) { return entry.first == name; };
    return (!kept || std::ranges::find(*kept, name) != kept->end()) &&
           std::ranges::none_of(options.environment, is_name);
}

std::vector<std::string> merged_environment(const ProcessOptions& options) {
    std::vector<std::string> merged;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        if (is_kept(options, text.substr(0, text.find('=')))) merged.emplace_back(text);
    }
    for (const auto& [key, value] : options.environment) merged.push_back(key + "=" + value);
    return merged;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
    std::vector<char*> pointers;
    for (std::string& text : texts) pointers.push_back(text.data());
    pointers.push_back(nullptr);
    return pointers;
}

// Everything for the child is created before the fork. Between fork and exec only calls that are
// safe in a signal handler are allowed, because another thread may hold any lock.
struct Launch {
    std::vector<char*> arguments;
    std::vector<char*> environment;
    int input;
    int output;
    int error;
    int report;
    pid_t parent;
    ProcessOptions::Group group;
    const Account* account;  ///< Null: ours.
    const char* folder;
};

[[noreturn]] void run_child(const Launch& launch) {
    const auto fail = [&launch](int error_number) {
        static_cast<void>(::write(launch.report, &error_number, sizeof error_number));
        ::_exit(127);
    };
    if (launch.group == ProcessOptions::Group::own) ::setpgid(0, 0);
    if (::dup2(launch.input, STDIN_FILENO) < 0) fail(errno);
    if (launch.output >= 0 && ::dup2(launch.output, STDOUT_FILENO) < 0) fail(errno);
    if (launch.error >= 0 && ::dup2(launch.error, STDERR_FILENO) < 0) fail(errno);
    // A child that hangs in chdir or exec must not keep our ports and locks, and libraries open
    // some files without O_CLOEXEC. Linux before 5.9 refuses; then they stay open.
    const auto report = static_cast<unsigned>(std::max(launch.report, STDERR_FILENO));
    static_cast<void>(::close_range(STDERR_FILENO + 1, report - 1, 0));
    static_cast<void>(::close_range(report + 1, ~0U, 0));
    if (*launch.folder != 0 && ::chdir(launch.folder) != 0) fail(errno);
    if (const Account* const account = launch.account) {
        if (::setgroups(account->groups.size(), account->groups.data()) != 0) fail(errno);
        if (::setgid(account->group) != 0 || ::setuid(account->user) != 0) fail(errno);
    }
    // Only now: a change of the user would clear it.
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    // The parent may have ended before the line above. Then nothing would kill the child.
    if (::getppid() != launch.parent) ::_exit(127);
    // The child starts with the default handling of signals, whatever we block or ignore (SIGPIPE).
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::signal(SIGPIPE, SIG_DFL);
    ::execvpe(launch.arguments[0], launch.arguments.data(), launch.environment.data());
    fail(errno);
    ::_exit(127);
}

/// -1 waits without a limit.
bool becomes_readable(const FileDescriptor& pipe, int timeout_ms) {
    pollfd wanted{pipe.value(), POLLIN, 0};
    int count = 0;
    do {
        count = ::poll(&wanted, 1, timeout_ms);
    } while (count < 0 && errno == EINTR);
    return count > 0;
}

ExitStatus to_exit_status(int status) {
    if (WIFSIGNALED(status)) return ExitStatus{std::nullopt, WTERMSIG(status)};
    return ExitStatus{WEXITSTATUS(status), std::nullopt};
}

/// Never executes another program, because an image may contain none. So only calls that are safe
/// in a signal handler are allowed here too. All signals are blocked.
[[noreturn]] void run_guard(pid_t group, int pipe) {
    // A `killall grapevine` must not end the guard together with us.
    ::prctl(PR_SET_NAME, "gv-guard");
    // Our sockets and locks must end with us, and our end of the pipe must be the only one.
    ::dup2(pipe, STDIN_FILENO);
    if (::close_range(STDIN_FILENO + 1, ~0U, 0) != 0) {
        rlimit files{};  // Linux before 5.9.
        ::getrlimit(RLIMIT_NOFILE, &files);
        for (rlim_t file = STDIN_FILENO + 1; file < files.rlim_cur; ++file) {
            ::close(static_cast<int>(file));
        }
    }
    char unused = 0;
    while (::read(STDIN_FILENO, &unused, 1) < 0 && errno == EINTR) continue;
    ::kill(-group, SIGKILL);
    ::_exit(0);
}

/// The children that we have started, as opposed to orphans. Any thread.
class OwnChildren {
public:
    /// Only its `ChildProcess` reaps a program. A guard that somebody has killed counts as an
    /// orphan, because its `ChildProcess` does not notice that.
    enum class Role : std::uint8_t { program, guard };

    /// Under the lock, so that a child that ends at once is not taken for an orphan.
    pid_t fork(Role role) {
        const std::scoped_lock lock(mutex_);
        const pid_t pid = ::fork();
        if (pid > 0) (role == Role::program ? awaited_ : guards_).insert(pid);
        return pid;
    }
    /// From now on only the caller reaps this guard. False: it has been reaped.
    bool claim_guard(pid_t pid) {
        const std::scoped_lock lock(mutex_);
        if (guards_.erase(pid) == 0) return false;
        awaited_.insert(pid);
        return true;
    }
    /// Waits for the end of a program or of a claimed guard.
    ExitStatus reap(pid_t pid) {
        int status = 0;
        pid_t reaped = 0;
        do {
            reaped = ::waitpid(pid, &status, 0);
        } while (reaped < 0 && errno == EINTR);
        const std::scoped_lock lock(mutex_);
        awaited_.erase(pid);
        if (std::exchange(is_held_up_, false)) reap_others();
        // After an error, other code has reaped it.
        return reaped == pid ? to_exit_status(status) : ExitStatus{};
    }
    void reap_orphans() {
        const std::scoped_lock lock(mutex_);
        reap_others();
    }

private:
    void reap_others() {
        for (;;) {
            // Only a look: the kernel shows one child that has ended, and it may be one of ours.
            siginfo_t ended{};
            if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0) return;
            is_held_up_ = awaited_.contains(ended.si_pid);
            if (ended.si_pid == 0 || is_held_up_) return;
            ::waitpid(ended.si_pid, nullptr, WNOHANG);
            guards_.erase(ended.si_pid);
        }
    }

    std::mutex mutex_;
    std::set<pid_t> awaited_;
    std::set<pid_t> guards_;
    bool is_held_up_ = false;  ///< Orphans may wait behind one of `awaited_`.
};

OwnChildren& own_children() {
    static OwnChildren& instance = *new OwnChildren;
    return instance;
}

}  // namespace

std::string name_of_user(std::uint32_t user) {
    std::vector<char> room(kAccountBytes);
    passwd entry{};
    passwd* found = nullptr;
    ::getpwuid_r(user, &entry, room.data(), room.size(), &found);
    return found != nullptr ? found->pw_name : std::to_string(user);
}

Outcome<Account> find_user(const std::string& name) {
    std::vector<char> room(kAccountBytes);
    passwd entry{};
    passwd* found = nullptr;
    const int failure = ::getpwnam_r(name.c_str(), &entry, room.data(), room.size(), &found);
    if (failure != 0) return std::unexpected(system_refusal("cannot look up users", failure));
    if (found == nullptr) {
        return refuse(Refusal::Code::not_found, fmt::format("there is no user '{}'", name),
                      "create it, or name one that 'getent passwd' lists");
    }
    Account account{entry.pw_uid, entry.pw_gid, {entry.pw_gid}, entry.pw_dir};
    int count = 1;
    while (::getgrouplist(name.c_str(), account.group, account.groups.data(), &count) < 0) {
        account.groups.resize(count);
    }
    account.groups.resize(count);
    return account;
}

Outcome<gid_t> find_group(const std::string& name) {
    std::vector<char> room(kAccountBytes);
    group entry{};
    group* found = nullptr;
    const int failure = ::getgrnam_r(name.c_str(), &entry, room.data(), room.size(), &found);
    if (failure != 0) return std::unexpected(system_refusal("cannot look up groups", failure));
    if (found != nullptr) return entry.gr_gid;
    return refuse(Refusal::Code::not_found, fmt::format("there is no group '{}'", name),
                  "create it, or name one that 'getent group' lists");
}

Outcome<void> StartReport::check() const {
    // Exec closes the other end without data. Data means that exec failed.
    int error_number = 0;
    if (!becomes_readable(pipe, 0) ||
        ::read(pipe.value(), &error_number, sizeof error_number) != sizeof error_number)
        return {};
    Refusal refusal = system_refusal(fmt::format("cannot start {}", program), error_number);
    std::error_code ignored;
    if (error_number == ENOENT && program.contains('/') &&
        std::filesystem::exists(folder / program, ignored)) {
        refusal.cure =
            "the file exists, but not the interpreter in its first line; look for line ends of "
            "Windows";
    }
    return std::unexpected(std::move(refusal));
}

Outcome<ChildProcess> ChildProcess::spawn(ProcessOptions options) {
    auto begun = GV_TRY(begin(std::move(options)));
    becomes_readable(begun.second.pipe, -1);
    GV_TRY_VOID(begun.second.check());
    return std::move(begun.first);
}

Outcome<std::pair<ChildProcess, StartReport>> ChildProcess::begin(ProcessOptions options) {
    if (options.arguments.empty()) {
        return refuse(Refusal::Code::invalid, "no program was named", "name one");
    }
    if (options.is_guarded) options.group = ProcessOptions::Group::own;
    Redirection output = GV_TRY(redirect(options.standard_output));
    const bool is_one_pipe = options.standard_error.kind == OutputTarget::Kind::pipe;
    Redirection error = GV_TRY(redirect(is_one_pipe ? OutputTarget() : options.standard_error));
    const FileDescriptor input = GV_TRY(open_input(options.input));
    Account account{.user = ::geteuid()};
    if (!options.user.empty()) {
        account = GV_TRY(find_user(options.user));
        options.environment.insert(
            options.environment.end(),
            {{"HOME", account.home}, {"USER", options.user}, {"LOGNAME", options.user}});
    }
    auto [report, report_end] = GV_TRY(make_pipe());
    std::vector<std::string> environment = merged_environment(options);
    const Launch launch{pointers_to(options.arguments),
                        pointers_to(environment),
                        input.value(),
                        output.theirs.value(),
                        (is_one_pipe ? output : error).theirs.value(),
                        report_end.value(),
                        ::getpid(),
                        options.group,
                        account.user == ::geteuid() ? nullptr : &account,
                        options.folder.c_str()};
    const pid_t pid = own_children().fork(OwnChildren::Role::program);
    if (pid < 0) return std::unexpected(system_refusal("cannot start a process", errno));
    if (pid == 0) run_child(launch);
    ChildProcess child(pid, options.group);
    report_end.reset();
    // The program may not have made its group yet. If it has, this fails or changes nothing.
    if (options.group == ProcessOptions::Group::own) ::setpgid(pid, pid);
    if (options.is_guarded) GV_TRY_VOID(child.start_guard());
    child.output_ = std::move(output.ours);
    child.error_ = std::move(error.ours);
    return std::pair(std::move(child),
                     StartReport{std::move(report), options.arguments.front(), options.folder});
}

Outcome<void> ChildProcess::start_guard() {
    auto [read_end, write_end] = GV_TRY(make_pipe());
    // The guard gets the signals that are sent to the group, and must not run our handlers.
    sigset_t all;
    sigset_t before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t pid = own_children().fork(OwnChildren::Role::guard);
    if (pid == 0) run_guard(pid_, read_end.value());
    const int error_number = errno;
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (pid < 0) return std::unexpected(system_refusal("cannot start a process", error_number));
    guard_ = Guard{pid, std::move(write_end)};
    // As a member, it keeps the number of the group from being used again, and a signal to our own
    // group does not reach it.
    if (::setpgid(pid, pid_) == 0) return {};
    return std::unexpected(system_refusal("cannot guard the program", errno));
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept
    : pid_(std::exchange(other.pid_, -1)),
      group_(other.group_),
      status_(other.status_),
      output_(std::move(other.output_)),
      error_(std::move(other.error_)),
      guard_(std::exchange(other.guard_, std::nullopt)) {}

ChildProcess& ChildProcess::operator=(ChildProcess&& other) noexcept {
    if (this != &other) {
        end();
        pid_ = std::exchange(other.pid_, -1);
        group_ = other.group_;
        status_ = other.status_;
        output_ = std::move(other.output_);
        error_ = std::move(other.error_);
        guard_ = std::exchange(other.guard_, std::nullopt);
    }
    return *this;
}

ChildProcess::~ChildProcess() {
    end();
}

void ChildProcess::end() {
    kill();
    if (pid_ > 0) wait();
}

void ChildProcess::kill() {
    if (guard_ && own_children().claim_guard(guard_->pid)) {
        // The guard is not reaped, so the number of the group still belongs to it.
        ::kill(-pid_, SIGKILL);
        ::kill(guard_->pid, SIGKILL);
        own_children().reap(guard_->pid);
    }
    guard_.reset();
    if (pid_ < 0 || status_) return;
    // Not reaped, so the number of the group still belongs to it.
    if (group_ == ProcessOptions::Group::own) ::kill(-pid_, SIGKILL);
    signal(SIGKILL);
}

void ChildProcess::signal(int signal_number) {
    // Not reaped, so the number still belongs to this process, even if it has ended.
    if (pid_ > 0 && !status_) ::kill(pid_, signal_number);
}

ExitStatus ChildProcess::wait() {
    if (!status_) status_ = own_children().reap(pid_);
    return *status_;
}

std::optional<ExitStatus> ChildProcess::wait_for(Duration patience) {
    if (status_) return status_;
    // Linux before 5.3, and some sandboxes, do not have this: look again and again then.
    const FileDescriptor watched(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)));
    constexpr std::chrono::milliseconds kLookInterval(10);
    const SteadyClock clock;
    for (;;) {
        siginfo_t ended{};
        ::waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT);
        if (ended.si_pid == pid_) return wait();
        const auto left =
            std::chrono::ceil<std::chrono::milliseconds>(patience - clock.now().time_since_epoch());
        if (left <= Duration::zero()) return std::nullopt;
        pollfd end{watched.value(), POLLIN, 0};
        ::poll(
            &end, 1,
            static_cast<int>((watched.is_open() ? left : std::min(left, kLookInterval)).count()));
    }
}

void reap_orphans() {
    own_children().reap_orphans();
}

void ignore_broken_pipes() {
    ::signal(SIGPIPE, SIG_IGN);
}

}  // namespace grapevine::runtime
