#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <utility>

#include "base/time.hpp"
#include "runtime/clock.hpp"
#include "runtime/handle.hpp"

namespace boost::asio {
class io_context;
}

namespace grapevine::runtime {

class TurnMeter;

/// Waits for sockets, timers, signals and posted tasks, and calls their handlers one after the
/// other on the thread that calls `run`. Objects that use one loop therefore need no lock.
///
/// The daemon has one loop for HTTP and files, and one per worker for the overlays, each on a
/// thread of its own. `post`, `try_visit` and `stop` may be called from any thread, everything else
/// only from the loop's thread (or before it runs). The loop must outlive everything that uses it.
class Loop {
public:
    using Task = std::move_only_function<void()>;

    /// Give all loops of a process the same clock, so that their Instants can be compared.
    explicit Loop(SteadyClock clock = SteadyClock());
    ~Loop();
    Loop(const Loop&) = delete;
    Loop& operator=(const Loop&) = delete;

    /// Returns only after `stop`, even without any work. May be called again.
    void run();
    /// The same, and adds the processor time of each turn to `meter`.
    void run(TurnMeter& meter);

    /// As `run`, but at most for this time. For tests and short-lived tools.
    void run_for(Duration duration);

    /// Ends `run` after the present task. Waiting tasks stay for the next `run`, or are destroyed
    /// with the loop without a call. A stop before `run` makes that run return at once.
    void stop();

    /// Calls `task` later on the loop's thread, never within this call. Tasks of one caller keep
    /// their order.
    void post(Task task);
    /// As `post`, but sockets and timers are served between these tasks, however many wait. They
    /// keep their order among themselves, not with those of `post`.
    void post_yielding(Task task);

    /// Calls `task` now, on the thread of the caller, if the loop's thread is waiting and no task
    /// of `post_yielding` is left. That saves waking the other thread. The loop does nothing
    /// meanwhile, so the task may use all that belongs to it, and must be short. It can overtake
    /// the tasks of `post`. False: `task` was not called.
    template <typename ShortTask>
    [[nodiscard]] bool try_visit(ShortTask&& task) {
        if (!begin_visit()) return false;
        std::forward<ShortTask>(task)();
        end_visit();
        return true;
    }

    /// Calls `handler` with the signal number each time one of these signals arrives, on the loop
    /// and not in signal context.
    void on_signal(std::initializer_list<int> signals, std::move_only_function<void(int)> handler);

    [[nodiscard]] Instant now() const { return clock_.now(); }
    [[nodiscard]] const SteadyClock& clock() const { return clock_; }

    /// For the sources of this folder; nobody else includes Asio.
    [[nodiscard]] boost::asio::io_context& context();

private:
    void run_turns(TurnMeter* meter);
    void run_yielding();
    [[nodiscard]] bool begin_visit();
    void end_visit();

    struct State;
    SteadyClock clock_;
    std::unique_ptr<State> state_;
};

/// Calls one function at one instant, such as the `deadline()` of a machine.
///
/// It fires once and then waits until it is armed again. The function never runs from within
/// `arm`, and never after `cancel` or the end of the timer, even if the instant had already
/// passed. It may arm, cancel and destroy its own timer.
class Timer {
public:
    enum class Use : std::uint8_t {
        deadline,
        /// It is moved or cancelled often, and rarely fires. That then costs nothing, but the loop
        /// wakes up once at the earliest instant that was set.
        timeout,
    };
    Timer(Loop& loop, Loop::Task on_fire, Use use = Use::deadline);

    /// Fires once, at or soon after `at`. Replaces the previous instant. An instant in the past
    /// fires as soon as the loop runs; `kNever` cancels.
    void arm(Instant at);
    void cancel();

    [[nodiscard]] bool is_armed() const;

private:
    struct State;
    Handle<State> state_;
};

}  // namespace grapevine::runtime
