#include "runtime/process/process_watch.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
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

/// Field 22 of /proc/PID/stat, counted behind the name, which may contain anything.
std::uint64_t start_of(std::int64_t pid) {
    constexpr int kFieldsBefore = 19;
    std::ifstream file(fmt::format("/proc/{}/stat", pid));
    std::string text;
    std::getline(file, text);
    const std::size_t name_end = text.rfind(')');
    if (name_end == std::string::npos) return 0;
    std::istringstream fields(text.substr(name_end + 1));
    std::string skipped;
    for (int index = 0; index < kFieldsBefore; ++index) fields >> skipped;
    std::uint64_t started = 0;
    fields >> started;
    return started;
}

std::unexpected<Refusal> has_ended(std::int64_t pid) {
    return refuse(Refusal::Code::not_found, fmt::format("process {} has ended", pid),
                  "register the service again when it has started");
}

}  // namespace

ProcessIdentity identify_process(std::int64_t pid) {
    std::string boot;
    std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
    return {pid, start_of(pid), std::move(boot)};
}

struct ProcessWatch::State : std::enable_shared_from_this<State> {
    State(Loop& loop, int descriptor, Loop::Task task)
        : watched(loop.context(), descriptor), on_end(std::move(task)) {}

    void wait() {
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
        boost::system::error_code ignored;
        watched.close(ignored);
    }

    boost::asio::posix::stream_descriptor watched;
    Loop::Task on_end;
};

ProcessWatch::ProcessWatch(Handle<State> state) : state_(std::move(state)) {}

Outcome<ProcessWatch> ProcessWatch::open(Loop& loop, const ProcessIdentity& process,
                                         Loop::Task on_end) {
    FileDescriptor watched(static_cast<int>(::syscall(SYS_pidfd_open, process.pid, 0)));
    if (!watched.is_open()) {
        if (errno == ESRCH) return has_ended(process.pid);
        return std::unexpected(
            system_refusal(fmt::format("cannot watch process {}", process.pid), errno));
    }
    // After the descriptor was opened: a number that is used again now has another start.
    if (identify_process(process.pid) != process) return has_ended(process.pid);
    const auto state = std::make_shared<State>(loop, watched.release(), std::move(on_end));
    state->wait();
    return ProcessWatch(own(state));
}

}  // namespace grapevine::runtime
