#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/http/http_types.hpp"

struct nghttp2_session;

namespace grapevine::runtime {

/// One end of a connection of HTTP/2 (RFC 9113), on libnghttp2. It has no socket and no clock: its
/// owner passes on what arrives, and sends what `take_output` returns after each other call.
///
/// It keeps nothing of what arrives. The owner bounds the bytes and the time of a peer. Errors are
/// the texts of the library; after one the session is of no further use.
class Http2Session {
public:
    using Stream = std::int32_t;
    enum class Role : std::uint8_t { client, server };
    template <typename T>
    using Attempt = std::expected<T, std::string_view>;

    /// Called from within `receive` and `take_output`. They may call `request`, `respond`, `append`
    /// and `finish`, and must not destroy the session.
    struct Events {
        /// Of the head or of the trailers.
        std::function<void(Stream, std::string_view name, std::string_view value)> on_field{};
        std::function<void(Stream, std::string_view bytes)> on_data{};
        /// The peer has sent all of its message.
        std::function<void(Stream)> on_end{};
        /// The stream has ended with an error, such as "REFUSED_STREAM".
        std::function<void(Stream, std::string_view error)> on_reset{};
        /// The head of a request is complete.
        std::function<void(Stream)> on_request{};
        /// The stream has ended, in any way.
        std::function<void(Stream)> on_closed{};
    };

    struct Message {
        HttpHeaders head{};  ///< Begins with the fields such as ":path".
        std::string body{};
        HttpHeaders trailers{};
        bool is_open = false;  ///< `append` continues the body, until `finish`.
    };

    static Attempt<std::unique_ptr<Http2Session>> open(Role role, Events events);
    ~Http2Session();
    Http2Session(const Http2Session&) = delete;
    Http2Session(Http2Session&&) = delete;
    Http2Session& operator=(const Http2Session&) = delete;
    Http2Session& operator=(Http2Session&&) = delete;

    /// For a client.
    Attempt<void> request(Message message) { return submit(std::nullopt, std::move(message)); }
    /// For a server.
    Attempt<void> respond(Stream stream, Message message) {
        return submit(stream, std::move(message));
    }
    /// For a message that is open. They do nothing if its stream has ended.
    Attempt<void> append(Stream stream, std::string_view bytes);
    Attempt<void> finish(Stream stream, HttpHeaders trailers);
    /// Announces the end of the connection.
    Attempt<void> say_goodbye();

    Attempt<void> receive(std::string_view bytes);
    Attempt<std::string> take_output();

    /// The peer has sent its settings, so it speaks HTTP/2.
    [[nodiscard]] bool has_greeted() const { return has_greeted_; }
    /// One of the two has ended the connection.
    [[nodiscard]] bool is_over() const;
    /// Of bodies. They wait for `take_output`, or for the flow control of the peer.
    [[nodiscard]] std::size_t unsent_bytes() const;

private:
    struct Callbacks;
    struct Unsent {
        Message message;
        std::size_t sent = 0;  ///< Of the body.
    };

    explicit Http2Session(Events events) : events_(std::move(events)) {}
    Attempt<void> submit(std::optional<Stream> stream, Message message);

    Events events_;
    nghttp2_session* session_ = nullptr;
    std::map<Stream, Unsent> unsent_;
    bool has_greeted_ = false;
};

}  // namespace grapevine::runtime
