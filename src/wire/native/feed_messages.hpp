#pragma once

#include <cstdint>
#include <variant>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"

// The messages on a connection that carries feeds: FORMAT.md, section 11.2. A frame holds one or
// more of them. The client chooses the number of each feed.
namespace grapevine::wire::native {

/// The client asks for the events of `stream` from `first` on.
struct FeedSubscribe {
    std::uint32_t feed = 0;
    StreamId stream;
    EventSequence first;
};
/// The client needs this feed no longer. The server answers with `FeedEnd`.
struct FeedStop {
    std::uint32_t feed = 0;
};
/// The client's answer to a `FeedPing`.
struct FeedAck {};

/// The server begins a run. Its entries follow in one or more `FeedData`.
struct FeedRun {
    std::uint32_t feed = 0;
    EventSequence first;
    std::uint32_t count = 1;
    WallTime published_at;
    bool has_dependencies = false;
    bool is_traced = false;
    std::uint8_t hops = 0;
    std::uint32_t age_ms = 0;
    EventSequence highest;  ///< The last event of the stream that the server has.
    std::uint32_t total_bytes = 0;
};
/// The next bytes of the entries of a run. They point into the frame.
struct FeedData {
    ByteView bytes;
};
/// The server sends no more of this feed. It offers the events [lowest, highest] of the stream.
struct FeedEnd {
    std::uint32_t feed = 0;
    EventSequence lowest;
    EventSequence highest;
};
/// The server measures how long its bytes take.
struct FeedPing {};

/// The index of an alternative is its type on the wire, so new ones go to the end.
using FeedMessage =
    std::variant<FeedSubscribe, FeedStop, FeedAck, FeedRun, FeedData, FeedEnd, FeedPing>;

/// Appends a message. Of `FeedData` it appends only the head, so that the caller need not copy the
/// bytes that must follow.
void append_feed_message(Bytes& out, const FeedMessage& message);

/// Reads the first message of `frame`, and removes it from the view. After an error the view is
/// unchanged.
Result<FeedMessage> pop_feed_message(ByteView& frame);

}  // namespace grapevine::wire::native
