#include "runtime/process/process_watch.hpp"

#include <algorithm>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <csignal>
#include <fmt/core.h>
#include <fstream>
#include <memory>
#include <poll.h>
#include <sstream>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

/// All zero if /proc does not show the process.
struct ProcessStat {
    char state = 0;
    std::int64_t thread_count = 0;
    std::uint64_t started = 0;
};

/// Fields 3, 20 and 22 of /proc/PID/stat, counted behind the name, which may contain anything.
ProcessStat read_process_stat(std::int64_t pid) {
    std::ifstream file(fmt::format("/proc/{}/stat", pid));
    std::string text;
    std::getline(file, text);
    const std::size_t name_end = text.rfind(')');
    if (name_end == std::string::npos) return {};
    std::istringstream fields(text.substr(name_end + 1));
    ProcessStat found;
    std::string skipped;
    fields >> found.state;
    for (int field = 4; field < 20; ++field) fields >> skipped;
    fields >> found.thread_count >> skipped >> found.started;
    return found;
}

bool is_known_to_have_ended(const ProcessIdentity& process) {
    if (::kill(static_cast<pid_t>(process.pid), 0) != 0 && errno == ESRCH) return true;
    const ProcessStat found = read_process_stat(process.pid);
    // A process whose first thread has ended looks like a zombie while its other threads run.
    if (found.state == 'Z' && found.thread_count == 1) return true;
    return found.started != 0 && process.started != 0 && found.started != process.started;
}

std::unexpected<Refusal> has_ended(std::int64_t pid) {
    return refuse(Refusal::Code::not_found, fmt::format("process {} has ended", pid),
                  "register the service again when it has started");
}

}  // namespace

ProcessIdentity identify_process(std::int64_t pid) {
    std::string boot;
    std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
    return {pid, read_process_stat(pid).started, std::move(boot)};
}

bool is_in_inner_pid_namespace(std::int64_t pid) {
    // The line has one id for each namespace in which the process is visible; see proc(5).
    const auto depth = [](const std::string& process) {
        std::ifstream status(fmt::format("/proc/{}/status", process));
        for (std::string line; std::getline(status, line);) {
            if (line.starts_with("NSpid:")) return std::ranges::count(line, '\t');
        }
        return std::ptrdiff_t{0};
    };
    return depth(std::to_string(pid)) > depth("self");
}

struct ProcessWatch::State : std::enable_shared_from_this<State> {
    State(Loop& its_loop, ProcessIdentity identity, Loop::Task task)
        : loop(its_loop),
          process(std::move(identity)),
          watched(loop.context()),
          poll_timer(
              loop,
              [this] { is_known_to_have_ended(process) ? std::exchange(on_end, {})() : wait(); }),
          on_end(std::move(task)) {}

    void wait() {
        constexpr std::chrono::milliseconds kPollInterval(100);
        if (!watched.is_open()) return poll_timer.arm(loop.now() + kPollInterval);
        watched.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                           [self = shared_from_this()](boost::system::error_code failure) {
                               if (failure || !self->on_end) return;
                               // Asio can report an old event of a descriptor that was closed.
                               pollfd ended{self->watched.native_handle(), POLLIN, 0};
                               if (::poll(&ended, 1, 0) <= 0) return self->wait();
                               std::exchange(self->on_end, {})();
                           });
    }
    void close() {
        on_end = {};
        poll_timer.cancel();
        boost::system::error_code ignored;
        watched.close(ignored);
    }

    Loop& loop;
    ProcessIdentity process;
    boost::asio::posix::stream_descriptor watched;
    Timer poll_timer;
    Loop::Task on_end;
};

ProcessWatch::ProcessWatch(Handle<State> state) : state_(std::move(state)) {}

Outcome<ProcessWatch> ProcessWatch::open(Loop& loop, const ProcessIdentity& process,
                                         Loop::Task on_end) {
    FileDescriptor watched(static_cast<int>(::syscall(SYS_pidfd_open, process.pid, 0)));
    if (!watched.is_open()) {
        if (errno == ESRCH) return has_ended(process.pid);
        // An old kernel answers ENOSYS, and the filter of a container often EPERM.
        if (process.pid <= 0 || (errno != ENOSYS && errno != EPERM)) {
            return std::unexpected(
                system_refusal(fmt::format("cannot watch process {}", process.pid), errno));
        }
        if (is_known_to_have_ended(process)) return has_ended(process.pid);
    }
    // After the descriptor was opened: a number that is used again now has another start.
    if (identify_process(process.pid) != process) return has_ended(process.pid);
    const auto state = std::make_shared<State>(loop, process, std::move(on_end));
    if (watched.is_open()) state->watched.assign(watched.release());
    state->wait();
    return ProcessWatch(own(state));
}

}  // namespace grapevine::runtime
