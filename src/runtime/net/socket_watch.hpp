#pragma once

#include <memory>
#include <utility>

#include "base/error.hpp"
#include "runtime/handle.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// Reports that a socket has something new to read, or room to write again.
///
/// Asio's `async_wait` registers the socket again for each wait, and its `async_receive` tries to
/// read first: one system call more for each datagram. Here the socket is registered once.
/// Therefore this class alone uses the reactor of Asio directly.
///
/// The tasks never run within a call of this class, and never after its end. They may destroy it.
class SocketWatch {
public:
    /// `on_readable` is called after each arrival of data or of an error, so it must read all that
    /// there is, or call `read_again`. Close the socket only after the end of the watch.
    static Outcome<SocketWatch> open(Loop& loop, int socket, Loop::Task on_readable,
                                     Loop::Task on_writable);

    /// Calls `on_readable` after the other work of the loop.
    void read_again();
    /// Calls `on_writable` once, when there is room. Only one such wait at a time.
    void wait_writable();

private:
    struct State;
    explicit SocketWatch(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

}  // namespace grapevine::runtime
