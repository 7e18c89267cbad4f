#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"

// What `Events` knows about feeds. A feed is one stream of events that a member gets from another
// one over a connection (feed_client.hpp).
namespace grapevine::protocol {

/// `stream` should come from `source` as a feed.
struct FeedWanted {
    MemberId source;
    wire::StreamId stream;
};
/// `member` has requested fragments of a stream that we send it as a feed, so it has given that up.
struct FeedAbandoned {
    MemberId member;
    wire::StreamId stream;
};
/// We have new events of `stream` for its feeds, although our own subscribers still wait for them.
struct FeedAdvanced {
    wire::StreamId stream;
};

/// Questions about the connections of the node.
struct FeedChecks {
    /// Whether we may ask this member for a feed now.
    std::function<bool(Instant now, MemberId member)> can_serve;
    /// Whether we send this stream to this member as a feed.
    std::function<bool(MemberId member, const wire::StreamId& stream)> is_subscribed;
};

/// Whether one stream is worth a connection, and the feed that brings it.
class FeedDemand {
public:
    /// A stream is busy when so many bytes arrive within kBusyPeriod: 2 MB a second, or 11,000
    /// events of 128 bytes. Below that, datagrams cost little and are quicker.
    static constexpr std::size_t kBusyBytes = std::size_t{256} * 1024;
    static constexpr Duration kBusyPeriod = std::chrono::milliseconds(125);

    /// Whether so many missing events are as much as a busy stream brings in one period.
    /// `payload_bytes` is 0 if no event has shown their size yet.
    [[nodiscard]] static bool is_much(std::uint64_t events, std::size_t payload_bytes) {
        constexpr std::size_t kAssumedBytes = 192;  // 1,024 events are much.
        return events * weight_of(std::max(payload_bytes, kAssumedBytes)) >= kBusyBytes;
    }

    /// An event has arrived in datagrams.
    void count(Instant now, std::size_t payload_bytes) {
        if (now >= period_end_) {
            period_end_ = now + kBusyPeriod;
            period_bytes_ = 0;
        }
        period_bytes_ += weight_of(payload_bytes);
    }
    [[nodiscard]] bool is_busy(Instant now) const {
        return period_bytes_ >= kBusyBytes && now < period_end_;
    }
    [[nodiscard]] bool is_running() const { return source != kNobody; }

    MemberId source = kNobody;  ///< The member whose feed is running.
    /// A live feed lasts while the stream is busy. Any other ends with the backlog.
    bool is_live = false;
    std::uint64_t backlog_end = 0;  ///< The highest known event when the feed began.
    Instant retry_at{};             ///< No feed is requested before this time.

private:
    /// One or two large events are not worth a handshake, however large they are.
    static std::size_t weight_of(std::size_t payload_bytes) {
        constexpr std::size_t kHeaderBytes = 64;
        return std::min(payload_bytes + kHeaderBytes, kBusyBytes / 3 + 1);
    }

    Instant period_end_{};
    std::size_t period_bytes_ = 0;
};

}  // namespace grapevine::protocol
