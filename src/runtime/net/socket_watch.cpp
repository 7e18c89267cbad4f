#include "runtime/net/socket_watch.hpp"

#include <boost/asio/detail/reactor.hpp>
#include <boost/asio/detail/reactor_op.hpp>
#include <boost/asio/io_context.hpp>
#include <cassert>
#include <utility>

#include "runtime/asio_hooks.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {

struct SocketWatch::State : std::enable_shared_from_this<State> {
    using Reactor = boost::asio::detail::reactor;

    /// Is done at the next edge of epoll, or at once if there has been one since the last.
    struct Wait : boost::asio::detail::reactor_op {
        explicit Wait(void (State::*then_in)())
            : reactor_op(
                  {}, [](reactor_op*) { return done_and_exhausted; }, complete),
              then(then_in) {}

        /// Without a scheduler: the loop is being destroyed.
        static void complete(void* scheduler, boost::asio::detail::operation* operation,
                             const boost::system::error_code& /*unused*/, std::size_t /*unused*/) {
            if (scheduler != nullptr) before_handler();
            auto& wait = *static_cast<Wait*>(operation);  // NOLINT(*-static-cast-downcast)
            const std::shared_ptr<State> state = std::move(wait.owner);
            if (scheduler != nullptr && !state->is_closed) (*state.*wait.then)();
        }

        void (State::*then)();
        std::shared_ptr<State> owner;  ///< While the reactor has this wait.
    };

    State(Loop& loop_in, int socket_in, Loop::Task on_readable_in, Loop::Task on_writable_in)
        : loop(loop_in),
          reactor(boost::asio::use_service<Reactor>(loop.context())),
          socket(socket_in),
          on_readable(std::move(on_readable_in)),
          on_writable(std::move(on_writable_in)) {
        reactor.init_task();
        failure = reactor.register_descriptor(socket, registration);
    }

    void close() {
        is_closed = true;
        reactor.deregister_descriptor(socket, registration, false);
        reactor.cleanup_descriptor_data(registration);
    }

    void start(Wait& wait, Reactor::op_types direction) {
        assert(!wait.owner && "two waits in one direction");
        wait.owner = shared_from_this();
        // A wait for room asks the kernel again, because an earlier edge says nothing about it.
        reactor.start_op(direction, socket, registration, &wait, false,
                         direction == Reactor::read_op);
    }

    void read() {
        start(readable, Reactor::read_op);
        on_readable();
    }
    void write() { on_writable(); }

    Loop& loop;
    Reactor& reactor;
    int socket;
    Loop::Task on_readable;
    Loop::Task on_writable;
    Reactor::per_descriptor_data registration = nullptr;
    Wait readable{&State::read};
    Wait writable{&State::write};
    int failure = 0;
    bool is_closed = false;
    bool is_read_posted = false;
};

Outcome<SocketWatch> SocketWatch::open(Loop& loop, int socket, Loop::Task on_readable,
                                       Loop::Task on_writable) {
    auto state =
        own(std::make_shared<State>(loop, socket, std::move(on_readable), std::move(on_writable)));
    if (state->failure != 0)
        return std::unexpected(system_refusal("cannot wait for a socket", state->failure));
    state->start(state->readable, State::Reactor::read_op);
    return SocketWatch(std::move(state));
}

void SocketWatch::read_again() {
    if (std::exchange(state_->is_read_posted, true)) return;
    state_->loop.post([state = state_->shared_from_this()] {
        state->is_read_posted = false;
        if (!state->is_closed) state->on_readable();
    });
}

void SocketWatch::wait_writable() {
    state_->start(state_->writable, State::Reactor::write_op);
}

}  // namespace grapevine::runtime
