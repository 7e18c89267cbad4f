#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/grpc/http2_session.hpp"

namespace grapevine::runtime {

/// Calls that are open on one connection of xDS. Python's client opens one for each name.
/// At the limit: a further call ends with RESOURCE_EXHAUSTED, and a condition says so.
inline constexpr std::uint32_t kGrpcCallsMax = 256;
/// Bytes of a message from an xDS client. One with the most and the longest names has 66,000.
/// At the limit: its call ends with RESOURCE_EXHAUSTED.
inline constexpr std::size_t kGrpcMessageBytesMax = std::size_t{128} * 1024;

/// Source: doc/statuscodes.md of the gRPC project.
enum class GrpcStatus : std::uint8_t {
    ok = 0,
    invalid_argument = 3,
    resource_exhausted = 8,
    unimplemented = 12,
};

/// The server's end of one connection, for one method of gRPC whose calls stream messages in both
/// directions. No socket and no clock. Other methods and compressed messages are UNIMPLEMENTED. A
/// call ends with OK when its client has sent all.
class GrpcResponder {
public:
    using Stream = Http2Session::Stream;
    /// They must not use or destroy the responder.
    struct Events {
        std::function<void(Stream)> on_open;
        std::function<void(Stream, std::string_view message)> on_message;
        /// Once for each `on_open`, unless the responder is destroyed before.
        std::function<void(Stream)> on_close;
        /// A call was not opened, or was ended, because of its client.
        std::function<void()> on_refused = [] {};
        /// Asked before `on_open`.
        std::function<bool()> has_room = [] { return true; };
    };

    /// `path` outlives it.
    GrpcResponder(std::string_view path, Events events);

    void receive(std::string_view bytes);
    /// These two do nothing if the call has ended. `text`: printable ASCII without '%'.
    void send(Stream stream, std::string_view message);
    void end(Stream stream, GrpcStatus status, std::string_view text);
    /// For a connection that is lost: calls `on_close` for all that are open.
    void drop_calls();
    /// What is to be sent after any of the above.
    [[nodiscard]] std::string take_output();

    /// Close the connection after the last output: it has ended, or the client has broken HTTP/2.
    [[nodiscard]] bool is_over() const { return is_broken_ || session_->is_over(); }
    [[nodiscard]] std::size_t calls() const { return calls_.size(); }
    /// Of messages that have arrived in part, or that the client does not take.
    [[nodiscard]] std::size_t held_bytes() const;

private:
    void on_request(Stream stream);
    void on_data(Stream stream, std::string_view bytes);
    void forget(Stream stream);
    void check(const Http2Session::Attempt<void>& done) { is_broken_ |= !done; }

    Events events_;
    std::unique_ptr<Http2Session> session_;  ///< Null only if it is broken.
    std::map<Stream, std::string> calls_;    ///< With the begun message of each.
    Stream with_our_path_ = 0;               ///< Heads arrive one after the other.
    bool is_broken_ = false;
};

}  // namespace grapevine::runtime
