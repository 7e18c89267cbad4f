#include "runtime/loop.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cassert>
#include <ctime>
#include <deque>
#include <list>
#include <mutex>
#include <utility>

#include "runtime/asio_hooks.hpp"
#include "runtime/turn_meter.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;

namespace {

/// Short tasks share a turn for this long, because each look at the sockets is a system call.
constexpr Duration kYieldAfter = std::chrono::microseconds(100);

Duration processor_time_of_thread() {
    timespec used{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return std::chrono::duration_cast<Duration>(std::chrono::seconds(used.tv_sec) +
                                                std::chrono::nanoseconds(used.tv_nsec));
}

/// The processor time of the turns of one thread. To read that clock is a system call, so a short
/// turn is measured with the ordinary clock. A long one may have waited for a processor.
class TurnTimes {
public:
    Duration used_by_turn(Duration elapsed) {
        constexpr int kTurnsPerReading = 32;
        const bool is_short = elapsed <= TurnMeter::kLong;
        if (is_short && ++short_turns_ < kTurnsPerReading) {
            short_time_ += elapsed;
            return elapsed;
        }
        const Duration before = std::exchange(reading_, processor_time_of_thread());
        const Duration used = reading_ - before - std::exchange(short_time_, {});
        short_turns_ = 0;
        return is_short ? elapsed : std::clamp(used, Duration::zero(), elapsed);
    }

private:
    Duration reading_ = processor_time_of_thread();
    Duration short_time_{};  ///< Since the reading.
    int short_turns_ = 0;
};

/// The right to use what belongs to one loop. Its own thread has it, except while that waits.
struct Turn {
    std::mutex mutex;
    /// Changes only under the mutex. False keeps a thread from trying a mutex that it holds.
    std::atomic<bool> is_free = false;
    bool is_held_by_loop = false;  ///< Only for the loop's thread, as the next two.
    Instant begun_at;
    SteadyClock clock;

    void take() {
        if (std::exchange(is_held_by_loop, true)) return;
        mutex.lock();
        is_free.store(false, std::memory_order_relaxed);
        begun_at = clock.now();
    }
    void release(bool for_visitors) {
        is_held_by_loop = false;
        is_free.store(for_visitors, std::memory_order_relaxed);
        mutex.unlock();
    }
};

/// Of the loop that this thread runs.
thread_local Turn* own_turn = nullptr;

struct SignalWatch {
    SignalWatch(asio::io_context& context, std::move_only_function<void(int)> handler_in)
        : set(context), handler(std::move(handler_in)) {}

    void wait() {
        set.async_wait([this](boost::system::error_code failure, int signal_number) {
            if (failure) return;
            handler(signal_number);
            wait();
        });
    }

    asio::signal_set set;
    std::move_only_function<void(int)> handler;
};

}  // namespace

void before_handler() {
    if (own_turn != nullptr) own_turn->take();
}

struct Loop::State {
    Turn turn;
    // The hint 1 means that one thread runs the loop, so its own calls need no lock.
    asio::io_context context{1};
    asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
    std::list<SignalWatch> signal_watches;
    std::mutex mutex;  ///< For the two below.
    std::deque<Task> yielding;
    bool is_yielding_posted = false;
};

Loop::Loop(SteadyClock clock) : clock_(clock), state_(std::make_unique<State>()) {
    state_->turn.clock = clock;
}

Loop::~Loop() = default;

void Loop::run() {
    run_turns(nullptr);
}

void Loop::run(TurnMeter& meter) {
    run_turns(&meter);
}

void Loop::run_turns(TurnMeter* meter) {
    Turn& turn = state_->turn;
    Turn* const outer = std::exchange(own_turn, &turn);  // A handler may run another loop.
    TurnTimes times;
    turn.take();
    turn.release(true);
    while (state_->context.run_one() > 0) {
        // Asio also returns after a socket was ready for which nobody waits.
        if (!turn.is_held_by_loop) continue;
        turn.release(true);
        if (meter == nullptr) continue;
        const Instant ended_at = now();
        meter->add(ended_at, times.used_by_turn(ended_at - turn.begun_at));
    }
    turn.take();
    turn.release(false);
    own_turn = outer;
    state_->context.restart();
}

bool Loop::begin_visit() {
    Turn& turn = state_->turn;
    if (!turn.is_free.load(std::memory_order_relaxed) || !turn.mutex.try_lock()) return false;
    const std::scoped_lock lock(state_->mutex);
    if (!state_->is_yielding_posted && turn.is_free.exchange(false, std::memory_order_relaxed))
        return true;
    turn.mutex.unlock();
    return false;
}

void Loop::end_visit() {
    state_->turn.is_free.store(true, std::memory_order_relaxed);
    state_->turn.mutex.unlock();
}

void Loop::run_for(Duration duration) {
    state_->context.run_for(duration);
    state_->context.restart();
}

void Loop::stop() {
    state_->context.stop();
}

void Loop::post(Task task) {
    asio::post(state_->context, [task = std::move(task)]() mutable { task(); });
}

void Loop::post_yielding(Task task) {
    {
        const std::scoped_lock lock(state_->mutex);
        state_->yielding.push_back(std::move(task));
        if (std::exchange(state_->is_yielding_posted, true)) return;
    }
    post([this] { run_yielding(); });
}

// Asio looks at sockets and timers once per pass through its queue, so only one of these is in it.
void Loop::run_yielding() {
    const Instant until = now() + kYieldAfter;
    do {
        std::unique_lock lock(state_->mutex);
        state_->is_yielding_posted = !state_->yielding.empty();
        if (!state_->is_yielding_posted) return;
        Task task = std::move(state_->yielding.front());
        state_->yielding.pop_front();
        lock.unlock();
        task();
    } while (now() < until && !state_->context.stopped());
    post([this] { run_yielding(); });
}

void Loop::on_signal(std::initializer_list<int> signals,
                     std::move_only_function<void(int)> handler) {
    SignalWatch& watch = state_->signal_watches.emplace_back(state_->context, std::move(handler));
    for (const int signal_number : signals) {
        boost::system::error_code failure;
        watch.set.add(signal_number, failure);
        assert(!failure && "a signal that cannot be caught was asked for");
    }
    watch.wait();
}

asio::io_context& Loop::context() {
    return state_->context;
}

struct Timer::State : std::enable_shared_from_this<State> {
    State(Loop& loop_in, Loop::Task on_fire_in, Use use_in)
        : clock(loop_in.clock()),
          timer(loop_in.context()),
          on_fire(std::move(on_fire_in)),
          use(use_in) {}

    void close() {
        armed_for = kNever;
        if (std::exchange(wakes_at, kNever) == kNever) return;
        ++generation;
        timer.cancel();
    }

    void wait() {
        wakes_at = armed_for;
        timer.expires_at(clock.to_system(wakes_at));
        timer.async_wait(
            [self = shared_from_this(), number = ++generation](boost::system::error_code) {
                if (number == self->generation) self->wake();
            });
    }

    void wake() {
        const bool is_due = armed_for <= std::exchange(wakes_at, kNever);
        if (armed_for == kNever) return;
        if (!is_due) return wait();
        armed_for = kNever;
        on_fire();
    }

    SteadyClock clock;
    asio::steady_timer timer;
    Loop::Task on_fire;
    Use use;
    Instant armed_for = kNever;
    Instant wakes_at = kNever;  ///< Earlier than `armed_for` only for a timeout.
    // Asio may have queued the call before it is cancelled. Such a call has an old number.
    std::uint64_t generation = 0;
};

Timer::Timer(Loop& loop, Loop::Task on_fire, Use use)
    : state_(own(std::make_shared<State>(loop, std::move(on_fire), use))) {}

void Timer::arm(Instant at) {
    state_->armed_for = at;
    if (at == state_->wakes_at || (state_->use == Use::timeout && at > state_->wakes_at)) return;
    at == kNever ? state_->close() : state_->wait();
}

void Timer::cancel() {
    arm(kNever);
}

bool Timer::is_armed() const {
    return state_->armed_for != kNever;
}

}  // namespace grapevine::runtime
