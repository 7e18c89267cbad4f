#pragma once

#include <optional>

#include "base/error.hpp"
#include "base/time.hpp"
#include "containers/container.hpp"

namespace grapevine::containers {

/// Decides whether one container is being stopped, and whether it has crashed.
///
/// An exit code cannot tell: a stop also ends with 137 when its time is over, and with 1 for some
/// programs. So an end is a crash only if nobody asked for it. For an end that this program did not
/// witness, it takes what the engine remembers.
class Ending {
public:
    /// A crash is a problem only after this time: `rm -f` looks like one.
    static constexpr Duration kPatience = std::chrono::seconds(5);
    /// How long a crash is a problem if the container runs again, and if it does not.
    static constexpr Duration kRecovery = std::chrono::minutes(1);
    static constexpr Duration kCrashMemory = std::chrono::hours(24);
    /// What the engine may need to kill a container after its stop timeout.
    static constexpr Duration kKillTime = std::chrono::seconds(2);

    /// What the engine must be asked before a verdict.
    enum class Question : std::uint8_t {
        past_events,     ///< From kRecovery before the last end.
        stopped_by_user  ///< The description in Podman's own API.
    };

    void event(Instant now, const Event& event, EngineKind kind);
    /// Podman's list says that it is stopping, or that it is not. The description of version 5 says
    /// "running" meanwhile.
    void listed_as_stopping(Instant now) {
        stop_began(now);
        signalled_until_ = asked_until_;
    }
    void listed_as_running() { signalled_until_ = Instant::min(); }
    /// The connection to the engine has ended.
    void events_lost() { is_witness_ = false; }
    /// `epoch` is the instant of 1970. Answer a question with `explained`.
    [[nodiscard]] std::optional<Question> inspected(Instant now, Instant epoch,
                                                    const Container& read, EngineKind kind);
    /// An empty answer means that the engine remembers nothing. It can lead to another question.
    [[nodiscard]] std::optional<Question> explained(Instant epoch, std::string_view answer,
                                                    EngineKind kind);

    /// It has got a signal to end. That is over if it outlives its stop timeout.
    [[nodiscard]] bool is_signalled(Instant now) const { return now < signalled_until_; }
    [[nodiscard]] std::optional<Refusal> problem(Instant now) const;
    /// The same for a container that is gone. `rm -f` is no crash.
    [[nodiscard]] std::optional<Refusal> problem_after_removal(EngineKind kind) const;
    /// When `is_signalled` or `problem` changes, or the verdict about its end may be forgotten.
    [[nodiscard]] Instant next_change(Instant now) const;

private:
    struct Crash {
        std::int64_t code = 0;
        Instant first_at{};
        Instant calm_since{};  ///< Its last end or start.
        bool is_out_of_memory = false;

        [[nodiscard]] std::string message() const;
    };

    [[nodiscard]] bool is_clean(std::int64_t code) const;
    [[nodiscard]] Instant crash_ends_at() const;
    void stop_began(Instant now) { asked_until_ = now + stop_timeout_ + kKillTime; }
    void replay(Instant epoch, std::string_view events, EngineKind kind);
    void note_exit(Instant at, std::int64_t code);
    [[nodiscard]] std::optional<Question> judge_end(Instant now, Instant epoch,
                                                    const Container& read, EngineKind kind);

    std::optional<Crash> crash_;
    std::optional<Question> question_;
    std::string run_;  ///< At the last inspection, like the next three.
    int stop_signal_ = kSigterm;
    Duration stop_timeout_ = kStopTimeoutMin;
    bool is_running_ = false;
    Instant signalled_until_ = Instant::min();
    Instant asked_until_ = Instant::min();  ///< An end before this time is a stop.
    Instant remember_until_ = Instant::min();
    bool is_witness_ = false;  ///< No event was lost since it was known to run.
    bool has_died_ = false;    ///< By the events of this run, like the next.
    bool was_killed_ = false;
};

}  // namespace grapevine::containers
