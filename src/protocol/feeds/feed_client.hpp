#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/events/run.hpp"
#include "protocol/feeds/feed_connection.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Gets streams of events from other members over connections, as whole runs.
///
/// A datagram is one input of all machines for a kilobyte, while a run is one for up to 128. So a
/// receiver asks for a busy stream: "send it from this sequence on". That subscription is a *feed*.
/// `Events` decides which streams are worth one, from whom, and whether datagrams would be faster
/// (feed_trial.hpp). This machine opens the connections, puts the runs together, and ends feeds:
///
///     the source sends `FeedEnd`                     ended, with the source's frontier
///     the connection ends, or breaks the format      ended; the source is avoided for a while
///     no byte for `frontier_interval`, events lack   ended; the source is avoided for a while
///     few bytes in that time, and no event lacks     stopped: it runs until the source's `FeedEnd`
///
/// Datagrams take over after each end, so none of them loses an event. The time for which a source
/// is avoided begins at `repair_retry`, and doubles up to kAvoidMax. A connection without a feed is
/// closed after one more `frontier_interval`.
///
/// Memory: kFeedPeersMax sources, each with kFeedsPerPeerMax feeds and one incomplete run. A
/// machine (protocol/machine.hpp).
class FeedClient {
public:
    /// The connection for a wanted stream is open. Call `subscribe` if the stream still needs it.
    struct Ready {
        MemberId source;
        wire::StreamId stream;
    };
    /// A valid run. Its hops are those of the source.
    struct Received {
        MemberId source;
        std::shared_ptr<Run> run;
        EventSequence highest;  ///< The last event that the source has.
    };
    struct Ended {
        MemberId source;
        wire::StreamId stream;
        std::optional<wire::EventFrontier::Item> frontier{};  ///< If the source has sent it.
        bool has_stalled = false;
    };
    using Action =
        std::variant<OpenConnection, SendOnConnection, CloseConnection, Ready, Received, Ended>;

    struct Counters {
        std::uint64_t begun = 0;
        std::uint64_t events = 0;     ///< Events that have arrived in feeds.
        std::uint64_t failures = 0;   ///< Connections that failed or broke, and feeds that stalled.
        std::uint64_t malformed = 0;  ///< Frames that ended their connection.
    };

    /// One attempt a minute costs nothing where a firewall blocks TCP.
    static constexpr Duration kAvoidMax = std::chrono::minutes(1);

    /// `is_behind` says whether events of a stream are known to exist and are missing here.
    FeedClient(const ProtocolConfig& config, std::function<bool(const wire::StreamId&)> is_behind)
        : is_behind_(std::move(is_behind)) {
        configure(config);
    }
    void configure(const ProtocolConfig& config) {
        interval_ = config.frontier_interval;
        avoid_min_ = config.repair_retry;
    }

    /// False while `source` is avoided, and at the limits.
    [[nodiscard]] bool can_ask(Instant now, MemberId source) const;
    /// Connects to `source`, unless we are connected. `Ready` follows if the connection works.
    void want(Instant now, MemberId source, const wire::StreamId& stream);
    void subscribe(Instant now, MemberId source, const wire::StreamId& stream, EventSequence first);
    /// Asks the source to end the feed. Runs that are under way still arrive.
    void stop(Instant now, MemberId source, const wire::StreamId& stream);

    void opened(Instant now, MemberId source);
    void handle(Instant now, MemberId source, ByteView frame);
    /// The connection has ended, or could not be opened.
    void closed(Instant now, MemberId source);
    /// Closes the connection to a member that has gone, or to all, and forgets their failures.
    void drop(MemberId source);
    void drop_all();

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const { return review_at_; }

    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t feed_count() const;

private:
    struct Feed {
        wire::StreamId stream;
        Instant progress_at;  ///< When it began, last brought bytes, or was asked to stop.
        Instant period_start;
        std::size_t period_bytes = 0;
        bool is_stopping = false;
    };
    struct Source {
        enum class Connection : std::uint8_t { closed, opening, open };

        Connection connection = Connection::closed;
        std::vector<wire::StreamId> wanted;  ///< The streams that wait for the connection.
        std::map<std::uint32_t, Feed> feeds;
        Instant used_at{};
        Instant avoided_until{};
        Duration avoid_time{};  ///< For how long it was avoided after its last failure.
        /// The run that is being received, and its bytes so far.
        std::optional<wire::native::FeedRun> head;
        Bytes entries;
    };

    /// These return false if the message breaks the rules.
    bool handle(Instant now, MemberId id, Source& source, const wire::native::FeedMessage& message);
    bool add_data(Instant now, MemberId id, Source& source, ByteView bytes);

    void review(Instant now, MemberId id, Source& source);
    void request_stop(Instant now, MemberId id, std::uint32_t number, Feed& feed);
    void avoid(Instant now, Source& source);
    /// Ends all feeds of a connection that is closed.
    void reset(MemberId id, Source& source);
    void close(MemberId id, Source& source);
    void send(MemberId to, const wire::native::FeedMessage& message) {
        outbox_.push(SendOnConnection::of({to, FeedConnection::Role::client}, message));
    }

    std::function<bool(const wire::StreamId&)> is_behind_;
    Duration interval_{};
    Duration avoid_min_{};
    std::map<MemberId, Source> sources_;
    std::uint32_t next_number_ = 0;
    Instant review_at_ = kNever;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
