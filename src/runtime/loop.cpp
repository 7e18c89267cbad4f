#include "runtime/loop.hpp"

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

struct Loop::State {
    // The hint 1 means that one thread runs the loop, so its own calls need no lock.
    asio::io_context context{1};
    asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
    std::list<SignalWatch> signal_watches;
    std::mutex mutex;  ///< For the two below.
    std::deque<Task> yielding;
    bool is_yielding_posted = false;
};

Loop::Loop(SteadyClock clock) : clock_(clock), state_(std::make_unique<State>()) {}

Loop::~Loop() = default;

void Loop::run() {
    state_->context.run();
    state_->context.restart();
}

void Loop::run(TurnMeter& meter) {
    Duration before = processor_time_of_thread();
    while (state_->context.run_one() > 0) {
        const Duration after = processor_time_of_thread();
        meter.add(now(), after - std::exchange(before, after));
    }
    state_->context.restart();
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
    State(Loop& loop_in, Loop::Task on_fire_in)
        : clock(loop_in.clock()), timer(loop_in.context()), on_fire(std::move(on_fire_in)) {}

    void close() {
        if (armed_for == kNever) return;
        armed_for = kNever;
        ++generation;
        timer.cancel();
    }

    SteadyClock clock;
    asio::steady_timer timer;
    Loop::Task on_fire;
    Instant armed_for = kNever;
    // Asio may have queued the call before it is cancelled. Such a call has an old number.
    std::uint64_t generation = 0;
};

Timer::Timer(Loop& loop, Loop::Task on_fire)
    : state_(own(std::make_shared<State>(loop, std::move(on_fire)))) {}

void Timer::arm(Instant at) {
    if (at == kNever) return cancel();
    if (at == state_->armed_for) return;
    state_->armed_for = at;
    const std::uint64_t generation = ++state_->generation;
    state_->timer.expires_at(state_->clock.to_system(at));
    state_->timer.async_wait(
        [state = state_->shared_from_this(), generation](boost::system::error_code) {
            if (generation != state->generation) return;
            state->armed_for = kNever;
            state->on_fire();
        });
}

void Timer::cancel() {
    state_->close();
}

bool Timer::is_armed() const {
    return state_->armed_for != kNever;
}

}  // namespace grapevine::runtime
