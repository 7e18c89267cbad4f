#include "runtime/process/program_run.hpp"

#include <array>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <fmt/core.h>
#include <optional>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include "base/text.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/process/killed_programs.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

class Run : public std::enable_shared_from_this<Run> {
public:
    using Done = std::function<void(Outcome<ProgramResult>)>;

    Run(Loop& loop, Duration time_max, std::size_t bytes_max, Done done)
        : loop_(loop),
          time_max_(time_max),
          bytes_max_(bytes_max),
          done_(std::move(done)),
          ended_(loop.context()),
          output_(loop),
          errors_(loop),
          timer_(loop, [this] { time_out(); }),
          poll_timer_(loop, [this] { child_ ? shared_from_this()->check_end() : launch(); }) {}

    /// What becomes of the processes that are still in its group when the program ends.
    enum class Leftovers : std::uint8_t { killed, kept };

    void start(ProcessOptions options, Leftovers leftovers) {
        leftovers_ = leftovers;
        options.standard_output = OutputTarget::pipe();
        options.group = ProcessOptions::Group::own;
        // Our environment may contain keys and tokens (GRAPEVINE_OVERLAY_KEYS, GRAPEVINE_TOKEN).
        options.variables_kept = {"PATH", "HOME", "LANG"};
        options_ = std::move(options);
        timer_.arm(loop_.now() + time_max_);
        launch();
    }

    void close() {
        done_ = {};
        stop();
    }

private:
    struct Pipe {
        explicit Pipe(Loop& loop) : end(loop.context()) {}

        asio::posix::stream_descriptor end;
        std::string text;
        bool is_read = false;
    };

    static std::int64_t milliseconds(Duration duration) {
        return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
    }

    void launch() {
        constexpr std::chrono::milliseconds kRetryInterval(20);
        may_start_ = KilledPrograms::of_process().check_start(options_.arguments);
        if (!may_start_) return poll_timer_.arm(loop_.now() + kRetryInterval);
        auto begun = ChildProcess::begin(options_);
        if (!begun) return end_later(std::unexpected(begun.error()));
        child_.emplace(std::move(begun->first));
        report_ = std::move(begun->second);
        const int watched = static_cast<int>(::syscall(SYS_pidfd_open, child_->pid(), 0));
        if (watched >= 0) ended_.assign(watched);
        await_end();
        listen(output_, child_->output_descriptor());
        listen(errors_, child_->error_descriptor());
    }

    void await_end() {
        // Linux before 5.3, and some sandboxes, do not have pidfd_open.
        constexpr std::chrono::milliseconds kPollInterval(10);
        if (!ended_.is_open()) return poll_timer_.arm(loop_.now() + kPollInterval);
        ended_.async_wait(asio::posix::stream_descriptor::wait_read,
                          [self = shared_from_this()](error_code failure) {
                              if (failure || !self->child_) return;
                              // Asio can report an old event of a descriptor that was closed.
                              self->check_end();
                          });
    }

    void check_end() { has_ended() ? finish() : await_end(); }

    /// Does not reap it.
    [[nodiscard]] bool has_ended() const {
        siginfo_t ended{};
        ::waitid(P_PID, static_cast<id_t>(child_->pid()), &ended, WEXITED | WNOHANG | WNOWAIT);
        return ended.si_pid == child_->pid();
    }

    void finish() {
        // Not reaped yet, so the number of the group still belongs to it.
        if (leftovers_ == Leftovers::killed) ::kill(-child_->pid(), SIGKILL);
        const ExitStatus status = child_->wait();
        if (leftovers_ == Leftovers::kept && !options_.is_guarded) child_.reset();
        if (const auto started = report_.check(); !started)
            return end(std::unexpected(started.error()));
        take(output_);
        if (errors_.end.is_open()) take(errors_);
        end(ProgramResult{status, std::move(output_.text), std::move(errors_.text)});
    }

    void listen(Pipe& pipe, int descriptor) {
        if (descriptor < 0) return;
        pipe.end.assign(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
        pipe.end.non_blocking(true);
        read(pipe);
    }

    void read(Pipe& pipe) {
        pipe.end.async_wait(asio::posix::stream_descriptor::wait_read,
                            [self = shared_from_this(), &pipe](error_code /*failure*/) {
                                if (self->child_) self->take(pipe);
                                if (self->child_ && !pipe.is_read) self->read(pipe);
                            });
    }

    /// Reads what is there; beyond `bytes_max_` too, so that the program does not wait for us.
    void take(Pipe& pipe) {
        error_code failure;
        do {
            const std::size_t count = pipe.end.read_some(asio::buffer(room_), failure);
            pipe.text.append(room_.data(), std::min(count, bytes_max_ - pipe.text.size()));
        } while (!failure && pipe.text.size() < bytes_max_);
        pipe.is_read = failure && failure != asio::error::would_block;
    }

    /// The output shows where the program hangs.
    void time_out() {
        if (!may_start_) return end(std::unexpected(may_start_.error()));
        constexpr std::size_t kShownBytes = 700;  // With the rest, it fits into a condition.
        std::string_view shown = errors_.text.empty() ? output_.text : errors_.text;
        // Only whole lines: nobody would recognise a part of a secret.
        if (shown.size() > kShownBytes) shown = shown.substr(0, shown.rfind('\n', kShownBytes) + 1);
        shown = trim(shown, kBlanksAndLineEnds);
        end(refuse(Refusal::Code::unavailable,
                   fmt::format("it took longer than {} ms{}{}", milliseconds(time_max_),
                               shown.empty() ? "" : ": ", shown)));
    }

    void end_later(Outcome<ProgramResult> result) {
        loop_.post([self = shared_from_this(), result = std::move(result)]() mutable {
            self->end(std::move(result));
        });
    }

    void end(Outcome<ProgramResult> result) {
        const Done done = std::exchange(done_, {});
        stop();
        if (done) done(std::move(result));
    }

    void stop() {
        timer_.cancel();
        poll_timer_.cancel();
        error_code ignored;
        ended_.close(ignored);
        output_.end.close(ignored);
        errors_.end.close(ignored);
        report_.pipe.reset();
        if (!child_) return;
        child_->kill();
        KilledPrograms::of_process().keep(options_.arguments, *std::exchange(child_, std::nullopt));
    }

    Loop& loop_;
    Duration time_max_;
    std::size_t bytes_max_;
    Done done_;
    ProcessOptions options_;
    Outcome<void> may_start_;
    std::optional<ChildProcess> child_;
    StartReport report_;
    asio::posix::stream_descriptor ended_;
    Pipe output_;
    Pipe errors_;
    std::array<char, 4096> room_{};
    Leftovers leftovers_ = Leftovers::killed;
    Timer timer_;
    Timer poll_timer_;
};

}  // namespace

std::shared_ptr<void> run_program(Loop& loop, const std::vector<std::string>& arguments,
                                  Duration time_max, std::size_t bytes_max,
                                  std::function<void(Outcome<ProgramResult>)> done) {
    const auto run = std::make_shared<Run>(loop, time_max, bytes_max, std::move(done));
    run->start({.arguments = arguments, .standard_error = OutputTarget::pipe()},
               Run::Leftovers::killed);
    return {run.get(), [run](Run* /*unused*/) { run->close(); }};
}

std::shared_ptr<void> run_command(Loop& loop, ProcessOptions options, Duration time_max,
                                  std::size_t bytes_max,
                                  std::function<void(Outcome<ProgramResult>)> done) {
    const auto run = std::make_shared<Run>(loop, time_max, bytes_max, std::move(done));
    run->start(std::move(options), Run::Leftovers::kept);
    return {run.get(), [run](Run* /*unused*/) { run->close(); }};
}

}  // namespace grapevine::runtime
