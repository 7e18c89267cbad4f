#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "wire/messages.hpp"
#include "wire/native/feed_messages.hpp"

// What the machines of feeds ask of their driver. The driver reports that a connection has opened
// or closed, and passes on its frames in order. After `CloseConnection` it reports nothing of that
// connection.
namespace grapevine::protocol {

/// One connection for feeds. Two members that feed each other have one for each direction.
struct FeedConnection {
    /// A client has opened the connection and gets the events.
    enum class Role : std::uint8_t { client, server };

    MemberId peer;
    Role role = Role::client;  ///< Our own role.
    friend auto operator<=>(const FeedConnection&, const FeedConnection&) = default;
};

/// Connect to `peer` as a client.
struct OpenConnection {
    MemberId peer;
};

/// Send `head` and then `body`, within one frame. Several of these may share a frame.
struct SendOnConnection {
    /// Half of a frame, so that the head has room. A larger run is sent in parts.
    static constexpr std::size_t kBodyBytesMax = std::size_t{64} * 1024;

    FeedConnection connection;
    Bytes head;
    wire::Slice body{};

    [[nodiscard]] std::size_t size() const { return head.size() + body.size; }
    [[nodiscard]] static SendOnConnection of(FeedConnection connection,
                                             const wire::native::FeedMessage& message) {
        SendOnConnection send{connection, {}};
        wire::native::append_feed_message(send.head, message);
        return send;
    }
};

/// Close the connection, or end the attempt to open it. What is not sent yet may be dropped.
struct CloseConnection {
    FeedConnection connection;
};

}  // namespace grapevine::protocol
