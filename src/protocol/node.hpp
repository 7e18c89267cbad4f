#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/containers/spares.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/aggregate/aggregates.hpp"
#include "protocol/coordinates/coordinates.hpp"
#include "protocol/coordinates/path_watch.hpp"
#include "protocol/coordinates/paths.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/detection/roll_call.hpp"
#include "protocol/events/channels.hpp"
#include "protocol/events/events.hpp"
#include "protocol/events/publish_options.hpp"
#include "protocol/feeds/feed_client.hpp"
#include "protocol/feeds/feed_server.hpp"
#include "protocol/input.hpp"
#include "protocol/machine.hpp"
#include "protocol/map/clocks.hpp"
#include "protocol/map/map.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/membership/telling.hpp"
#include "protocol/notices.hpp"
#include "protocol/query/gather.hpp"
#include "protocol/query/reachability.hpp"
#include "protocol/records/records.hpp"
#include "protocol/rumor/rumors.hpp"
#include "protocol/sync/reconciler.hpp"
#include "protocol/sync/record_requests.hpp"
#include "protocol/zones.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Connects the machines of one overlay: packets and commands in, actions out. It routes sections
/// to machines in a fixed order (probes, member updates, anti-entropy, events, questions) and
/// passes the actions of one machine to others. It fills every outgoing packet with what waits for
/// that peer, most urgent first: probes never wait for state.
class Node {
public:
    /// Send this packet, of at most kPacketBytesMax, to a member in our view.
    struct Send {
        MemberId to;
        wire::Packet packet;
    };
    /// Try a handshake with this member, which we believe dead, at its last addresses.
    struct Reach {
        MemberId member;
    };
    struct PersistIncarnation {
        Incarnation incarnation;
    };
    using PersistRecord = Records::Persist;
    struct Changed {
        MemberChange change;
    };
    /// Two or more deaths that are reported as one change (membership/telling.hpp).
    struct ChangedTogether {
        std::vector<MemberChange> changes;
    };
    using Settled = Telling::Settled;
    struct RecordChanged {
        MemberId member;
        std::vector<wire::StateItem> items;
        Version version;
    };
    using Deliver = Events::Deliver;
    using Gap = Events::Gap;
    using PathChanged = Paths::Changed;
    using Gathered = Gather::Gathered;
    using Answered = Gather::Answered;
    /// A query to us (query/query.hpp). Answer it by `Gather::answer`.
    using Asked = Gather::Asked;
    using PersistState = SharedMap::Persist;
    using StateChanged = SharedMap::Changed;
    using StateReloaded = SharedMap::Reloaded;
    /// Transfer a full copy of the shared map from this member (`SharedMap::take_copy`).
    using WantCopy = SharedMap::WantCopy;
    using PersistNotice = Notices::Persist;
    /// A new notice, from this daemon or another member.
    using NoticeTaken = Notices::Taken;
    /// The result of an estimate that `Aggregates::begin` has started.
    using Estimated = Aggregates::Estimate;
    /// Store this for `restore_streams`. No datagram depends on it.
    struct PersistStreams {
        std::string text;
        bool is_opening = false;  ///< It must survive a power failure.
    };
    using Action =
        std::variant<Send, Reach, PersistIncarnation, PersistRecord, Changed, ChangedTogether,
                     Settled, RecordChanged, Deliver, Gap, Gathered, PathChanged, Answered, Asked,
                     Estimated, PersistState, StateChanged, StateReloaded, WantCopy, PersistNotice,
                     NoticeTaken, PersistStreams, StreamMark, OpenConnection, SendOnConnection,
                     CloseConnection, FeedOutrun>;

    struct Counters {
        std::uint64_t syncs_begun = 0;     ///< Anti-entropy exchanges that we asked for.
        std::uint64_t sync_entries = 0;    ///< Entries compared because a bucket differed.
        std::uint64_t records_pushed = 0;  ///< Records sent outside rumors.
        std::uint64_t sections_received = 0;
        std::uint64_t packets_sent = 0;
        /// Accusations of members of our zone by members that may not judge; sent to the accused.
        std::uint64_t accusations_passed_on = 0;
        /// Accusations by members that may not judge the accused.
        std::uint64_t accusations_ignored = 0;
    };

    /// `self`: our record with the incarnation of this start. `own`: our keys, as restored.
    /// `epoch`: of our stream of events, larger than at all earlier starts. `subscriber_topics`:
    /// patterns of topics that we send to their subscribers only (events/channels.hpp), at most
    /// kSubscriberTopicsMax. `state_hash`: a keyed hash; without it, the entries of the shared map
    /// are hashed without a key, so that equal sums can be made.
    Node(wire::MemberRecord self, Record own, Epoch epoch, ProtocolConfig config,
         std::uint64_t seed, std::vector<std::string> subscriber_topics = {},
         SharedMap::Hash state_hash = {}, Notices::Judge judge = nobody_may);

    /// The shared map as stored, before any input. Invalid cells are left out and counted.
    void restore_state(const SharedMap::Meta& meta, const std::vector<Bytes>& cells,
                       const std::vector<std::string>& damaged_ids);
    void restore_cell(const Bytes& cell);
    /// The last `PersistStreams` of an earlier start, before any input.
    void restore_streams(Instant now, std::string_view text, std::size_t cached_peers) {
        own_streams_.restore(now, text);
        if (!own_streams_.is_empty() && cached_peers > 0) events_.await_own_past(now);
    }

    /// The layer below has authenticated `from`; `packet` has passed the decoder.
    void receive(Instant now, MemberId from, const wire::Packet& packet);
    /// The first contact with a peer since one of us started: compares the views at once.
    void introduce(Instant now, MemberId peer);
    /// A signed record of ourselves from a sender that is not authenticated.
    void hear_own_record(Instant now, const wire::SharedRecord& record);
    /// Such a sender has forgotten us at this incarnation. We refute, and believe nothing else.
    void hear_own_removal(Instant now, MemberId from, Incarnation incarnation);
    /// Decides whether a record in a packet counts. Without it, all do.
    using RecordGate = std::function<bool(Instant now, MemberId from,
                                          const wire::SharedRecord& record, bool is_repair)>;
    void set_record_gate(RecordGate gate) { record_gate_ = std::move(gate); }
    /// A record of another member that the gate has held back.
    void hear_record(Instant now, const wire::SharedRecord& record, bool is_repair);
    /// Removes a known member whose record the gate no longer accepts. Users see it leave.
    void expel(Instant now, MemberId member);
    /// Another daemon has run with our identity, up to this incarnation: makes what we say from now
    /// on newer than what it has said.
    void outrank(Instant now, Incarnation incarnation);
    void advance(Instant now);

    // -- The connections of feeds (feeds/feed_connection.hpp). The driver has authenticated the
    // peer --
    void connection_opened(Instant now, FeedConnection connection);
    void connection_received(Instant now, FeedConnection connection, ByteView frame);
    void connection_closed(Instant now, FeedConnection connection);
    /// Closes all connections, because their keys may no longer be valid. Datagrams take over.
    void close_connections(Instant now);

    Outcome<EventSequence> publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                   PublishOptions options = {});
    /// Consecutive events of one channel.
    struct Published {
        std::uint64_t first = 0;
        std::uint32_t count = 0;
        std::uint32_t channel = 0;
    };
    /// Publishes all entries of a well-formed batch (base/event_batch.hpp) as runs, or none.
    Outcome<std::vector<Published>> publish_batch(Instant now, WallTime wall, ByteView batch);
    /// See `Events::hand_over`; for the events of all channels.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over() const {
        return events_.is_handed_over() && channels_.is_handed_over();
    }
    /// Stores where our stream ends. A later event opens it again.
    void close_stream(Instant now);
    /// If not, the next event on channel 0 causes a write.
    [[nodiscard]] bool is_stream_open() const { return own_streams_.is_open(); }
    /// See `Events::publish_at`.
    [[nodiscard]] Instant publish_at(Instant now) {
        return std::max(events_.publish_at(now), channels_.publish_at(now));
    }
    void held_up() {
        events_.held_up();
        channels_.held_up();
    }
    /// Keys that the daemon keeps for itself are refused.
    Outcome<Version> set_record(Instant now, std::string_view key, std::string_view value);
    Outcome<Version> erase_record(Instant now, std::string_view key);
    /// Writes one of the daemon's own keys into our record (records/reserved_keys.hpp).
    void set_reserved(Instant now, std::string_view key, std::string_view value);
    Outcome<void> forget(Instant now, MemberId member);
    void leave(Instant now, wire::Absence absence = wire::Absence::brief);
    /// The civil time at `now`, in microseconds since 1970. Needed before any use of the shared
    /// map. For traces, others estimate our clock without it. It causes no action, but a
    /// step of the clock moves the deadline.
    void set_wall(Instant now, std::int64_t unix_us);
    /// The civil time at `now`, corrected by the clocks of other members: for the shared map.
    [[nodiscard]] Moment moment(Instant now) const;
    /// Asks `targets`, which may include ourselves. Within `patience`, a `Gathered` with the
    /// returned number contains the answers. Members that are not alive are reported as silent at
    /// once. Refuses what `Gather::ask` refuses.
    Outcome<std::uint64_t> ask(Instant now, const std::vector<MemberId>& targets, QuestionKind kind,
                               Bytes body, Duration patience,
                               Gather::Telling telling = Gather::Telling::at_the_end);
    /// The notices as stored, before any other input.
    void restore_notices(const std::vector<wire::Notice>& notices);
    /// Changes times, counts and limits of a running node. What must be equal on all members does
    /// not change: the kinds of detector and dissemination, the labels, the zones.
    void configure(Instant now, const ProtocolConfig& config);

    // -- One input to a machine: `node.gather(now)->cancel(number)` --
    template <typename Machine>
    using InputTo = Input<Machine, Node>;
    InputTo<Membership> membership(Instant now) { return {membership_, *this, now}; }
    InputTo<Detector> detector(Instant now) { return {*detector_, *this, now}; }
    InputTo<PathWatch> path_watch(Instant now) { return {path_watch_, *this, now}; }
    InputTo<Events> events(Instant now) { return {events_, *this, now}; }
    InputTo<Channels> channels(Instant now) { return {channels_, *this, now}; }
    InputTo<SharedMap> state(Instant now) { return {state_, *this, now}; }
    InputTo<Gather> gather(Instant now) { return {gather_, *this, now}; }
    InputTo<Notices> notices(Instant now) { return {notices_, *this, now}; }
    InputTo<Aggregates> aggregates(Instant now) { return {aggregates_, *this, now}; }

    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;
    /// A driver may return the packet of a `Send`, so that its memory is reused.
    void give_back(wire::Packet packet) { packets_.give_back(std::move(packet)); }

    [[nodiscard]] const Membership& membership() const { return membership_; }
    [[nodiscard]] const SharedMap& state() const { return state_; }
    [[nodiscard]] const Records& records() const { return records_; }
    /// The events for all members.
    [[nodiscard]] const Events& events() const { return events_; }
    [[nodiscard]] const Events& state_events() const { return state_events_; }
    [[nodiscard]] const Channels& channels() const { return channels_; }
    [[nodiscard]] const FeedClient& feed_client() const { return feed_client_; }
    [[nodiscard]] const FeedServer& feed_server() const { return feed_server_; }
    /// The counters of all events.
    [[nodiscard]] Events::Counters event_counters() const;
    [[nodiscard]] const Detector& detector() const { return *detector_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// As set by the last `configure`.
    [[nodiscard]] const ProtocolConfig& config() const { return config_; }
    [[nodiscard]] int slowdown() const { return slowdown_; }
    [[nodiscard]] const Coordinates& coordinates() const { return coordinates_; }
    [[nodiscard]] const Paths& paths() const { return paths_; }
    /// When a member last answered this one, if that is longer ago than three seconds and than the
    /// detector ever waits. The earliest instant if none has. This costs no datagram, and does not
    /// wait for deaths, so it holds for any size of the overlay. While no probe of ours is
    /// unanswered, any packet counts as an answer: a slow node probes rarely.
    [[nodiscard]] std::optional<Instant> last_answer_if_overdue(Instant now) const;
    [[nodiscard]] const PathWatch& path_watch() const { return path_watch_; }
    [[nodiscard]] const Zones& zones() const { return zones_; }
    /// The epoch of the stream that we publish in since this start.
    [[nodiscard]] Epoch epoch() const { return epoch_; }
    [[nodiscard]] const Rumors& rumors() const { return rumors_; }
    /// Civil time of instant zero; 0 if the driver has not set it.
    [[nodiscard]] std::int64_t wall_zero_us() const { return wall_zero_us_; }
    [[nodiscard]] const Clocks& clocks() const { return clocks_; }
    [[nodiscard]] const Gather& gather() const { return gather_; }
    [[nodiscard]] const Notices& notices() const { return notices_; }
    /// The fingerprint of members, their records of keys, and notices.
    [[nodiscard]] std::uint64_t view_fingerprint() const {
        return reconciler_.root() + notices_.fingerprint();
    }
    [[nodiscard]] const Aggregates& aggregates() const { return aggregates_; }
    void check_invariants() const;

private:
    template <typename, typename>
    friend class Input;

    /// Without a judge, no notice is accepted.
    static Notices::Verdict nobody_may(const wire::Notice&) { return Notices::Verdict::stranger; }

    /// Keeps writes to the shared map for a minute for members that missed them. After that, a
    /// comparison costs less.
    static ProtocolConfig for_state_stream(ProtocolConfig config);

    /// Bytes for sections in a packet, without the seal and the flags and cookie of a first one.
    static constexpr std::size_t kBudget = kPacketBytesMax - kProofBytesMax;

    /// Data that waits for one destination, by urgency. Sent in packets at the end of every input.
    struct Waiting {
        MemberId to;
        std::vector<wire::Section> probes;
        std::vector<wire::RumorItem> items;    ///< News, sent without a request for feedback.
        std::vector<wire::RumorItem> repairs;  ///< Sent because the peer lacks them.
        std::vector<wire::Section> sections;
    };

    /// A member, perhaps ourselves, waits for our row of the reachability matrix.
    struct ReachDebt {
        MemberId asker;
        std::uint64_t number = 0;
        MemberId subject;
        std::vector<MemberId> examined;
        Instant due{};
    };

    void handle(Instant now, MemberId from, const wire::Section& section);
    /// Begins a comparison with `from` if its data differs from ours.
    void compare(Instant now, MemberId from, const wire::Summary& summary);
    void handle_push(Instant now, MemberId from, const wire::RumorPush& push);
    void follow_own_record(const wire::MemberRecord& record);
    void begin_life();
    void follow_own_streams(Instant now);
    void announce_ends(Instant now);
    void handle_digest(Instant now, MemberId from, const wire::SyncDigest& digest);
    void handle_entries(Instant now, MemberId from, const wire::SyncEntries& entries);
    void handle_pull(MemberId from, const wire::SyncPull& pull);
    bool handle_delta(Instant now, MemberId from, const wire::StateDelta& delta);

    void settle(Instant now);
    /// Ends an input.
    void finish(Instant now);
    /// Ends an input that gave only events to the machines, and so keeps `slow_deadline_`.
    void finish_events(Instant now);
    [[nodiscard]] Instant slow_deadline() const;
    bool settle_membership(Instant now);
    bool settle_detector(Instant now);
    bool settle_paths(Instant now);
    bool settle_zones(Instant now);
    /// Reports the zone and the status of a member to `zones_`.
    void seat(Instant now, const Member& member, MemberChange::Kind kind);
    void vote_outside(Instant now, MemberId member);
    /// The votes against a suspect that come from its own zone.
    [[nodiscard]] std::vector<wire::Vote> votes_of_its_zone(MemberId member) const;
    bool confirm_outside(Instant now, MemberId member);
    [[nodiscard]] bool may_tell(MemberId to) const;
    void ask_for_own(MemberId from);
    void advance_roll_call(Instant now);
    /// Call this for each sign of life of another member.
    void note_contact(Instant now, MemberId from);
    /// A member has shown that it receives our packets.
    void note_answer(Instant now);
    /// No member answers, and there are too many for a roll call. Then we accuse none of them.
    [[nodiscard]] bool is_cut_off_from_many(Instant now) const;
    /// What `to` may be told about `member`; kNobody stands for any receiver.
    [[nodiscard]] std::optional<wire::RumorItem> item_for(MemberId to, MemberId member) const;
    [[nodiscard]] bool is_competent(const wire::Accusation& accusation) const;
    void pass_on(MemberId from, const wire::Accusation& accusation);
    /// Call this for each packet.
    void note_backlog(Instant now);
    void follow_overload(Instant now);
    void apply_slowdown(Instant now);
    [[nodiscard]] bool is_worth_telling() const;
    [[nodiscard]] std::optional<MemberId> pick_lost();
    void send_probe(MemberId to, ProbeMessage& message);
    void answered(Instant now, const Detector::Answered& answer);
    void measured(Instant now, MemberId member, Duration round_trip);
    void handle_answer(Instant now, MemberId from, const ProbeMessage& message);
    void follow_paths(Instant now, const MemberChange& change);
    void note_lateness(Instant now);
    void add_coordinate(Instant now, Waiting& waiting);
    bool settle_records(Instant now);
    void follow_record(Instant now, Records::Changed& changed);
    bool settle_spread(Instant now);
    bool settle_feeds(Instant now);
    [[nodiscard]] FeedChecks feed_checks();
    /// The bus of users' events on this channel; null if we are not in it.
    [[nodiscard]] const Events* find_bus(std::uint32_t channel) const;
    /// Gives that bus one input, if it exists.
    void with_bus(Instant now, std::uint32_t channel, const std::function<void(Events&)>& input);
    bool settle_channels(Instant now);
    bool settle_state(Instant now);
    /// Whether any member writes to the shared map. Until then, its streams cost nothing.
    [[nodiscard]] bool is_state_told() const { return state_events_.stream_count() > 0; }
    void fetch_state(Instant now, const SharedMap::Fetch& fetch);
    bool take_fetched(Instant now, const Gather::Gathered& gathered);
    /// The civil time of the host, uncorrected.
    [[nodiscard]] std::int64_t host_clock_ms(Instant now) const;
    [[nodiscard]] Clocks::Members clock_members(std::uint64_t seed);
    bool settle_clocks(Instant now);
    void hear_clock(Instant now, const Gather::Asked& asked);
    /// Whether this was our question for clocks.
    bool take_clocks(Instant now, const Gather::Gathered& gathered);
    /// Passes what is known of the clocks to the shared map.
    void use_clocks(Instant now);
    void link(Instant now, MemberId member);
    void unlink(Instant now, MemberId member);
    bool settle_notices(Instant now);
    void obey_wipe(Instant now, const WipeOrder& order);
    void handle_notices(MemberId from, const wire::NoticeDigest& digest);
    [[nodiscard]] WallTime date_of_event(WallTime wall) const;
    void note_published(Instant now, std::uint32_t channel, EventSequence last);
    // These pass on the actions of a bus.
    void pass(Instant now, Events::Send& send);
    void pass(Instant now, Events::Deliver& told);
    void pass(Instant now, const Events::Gap& gap);
    void pass(Instant now, const FeedWanted& wanted);
    void pass(Instant now, const FeedAbandoned& abandoned);
    void pass(Instant now, const FeedAdvanced& advanced);
    void pass(Instant now, const FeedOutrun& outrun);
    void moved(Instant now, const wire::StreamId& stream);
    void note_reserved_keys(Instant now, const Records::Changed& changed);
    bool settle_questions(Instant now);
    bool settle_aggregates();
    [[nodiscard]] std::optional<double> own_number(std::string_view key) const;
    void answer(Instant now, Gather::Asked& asked);
    [[nodiscard]] std::optional<Bytes> answer_trace(Instant now, ByteView question) const;
    void asked_reachability(Instant now, const Gather::Asked& asked);
    bool pay_reach_debts(Instant now);
    [[nodiscard]] Instant reach_deadline() const;
    [[nodiscard]] ReachAnswer reach_answer(Instant now, MemberId subject) const;
    void learn_from(Instant now, const Gather::Gathered& gathered);
    [[nodiscard]] bool is_peer(MemberId id) const;
    void apply_change(Instant now, const MemberChange& change);
    void tell_changes();
    /// Reports the subnet of this record's member to the detector.
    void place(const wire::MemberRecord& record);
    void refresh_entry(MemberId member);
    void begin_sync(Instant now, MemberId peer);
    void tell(MemberId to, MemberId member);
    void repair(MemberId to, MemberId member);
    [[nodiscard]] std::optional<wire::RumorItem> render(const RumorKey& key) const;
    [[nodiscard]] Incarnation incarnation_of(MemberId member) const;
    [[nodiscard]] wire::SyncEntry entry_of(const Member& member) const;
    Waiting& waiting_for(MemberId to);
    /// Adds a section to the next packet for `to`.
    void post(MemberId to, wire::Section&& section);
    /// Does nothing if `to` is not alive or suspect.
    void post_to_peer(MemberId to, wire::Section section);
    void flush(Instant now, Waiting& waiting);

    ProtocolConfig config_;
    int slowdown_ = 1;  ///< Multiplies the intervals of gossip while the group is overloaded.
    Random random_;
    Membership membership_;
    Telling telling_;
    Zones zones_;
    std::unique_ptr<Detector> detector_;
    RollCall roll_call_;
    /// Members that we declared dead because we were alone, and that have not returned. Others
    /// learn of these deaths only after `unreached_until_`, which is kNever while we are alone.
    std::set<MemberId> unreached_;
    Instant unreached_until_ = kNever;
    Instant answered_at_ = Instant::min();
    bool is_awaiting_answer_ = true;  ///< We have sent a probe since the last answer.
    Instant received_at_ = Instant::min();
    Coordinates coordinates_;
    Paths paths_;
    PathWatch path_watch_;
    Instant late_at_{};  ///< When our driver was last found to be late.
    Instant next_near_{};
    Records records_;
    Reconciler reconciler_;
    RecordRequests record_requests_;
    Rumors rumors_;
    Events events_;
    OwnStreams own_streams_;
    Channels channels_;
    FeedClient feed_client_;
    FeedServer feed_server_;
    SharedMap state_;
    Events state_events_;              ///< Writes to the shared map, one stream per member.
    std::set<std::uint64_t> fetches_;  ///< Our questions for cells.
    Gather gather_;
    Clocks clocks_;
    std::optional<std::uint64_t> clock_question_;
    bool has_doubted_dates_ = false;  ///< The map was found to be ahead of an unconfirmed clock.
    Notices notices_;
    Aggregates aggregates_;
    /// Questions about our reachability that wait for the end of examinations.
    std::vector<ReachDebt> reach_debts_;
    Counters counters_;
    RecordGate record_gate_;

    Incarnation born_as_;  ///< Raised if an earlier start had reached a higher one.
    Epoch epoch_;
    bool has_other_life_ = false;  ///< Our identity has run without this disk knowing it.

    Outbox<Action> outbox_;
    std::vector<Waiting> waiting_;  ///< Few: the peers to which this input made us write.
    /// For one event to 64 members, or a full datagram of small events to fewer.
    Spares<wire::Packet, 80, 16> packets_;
    MemberId told_by_ = kNobody;  ///< The sender of the data that is being handled.
    /// The data that is being handled came by anti-entropy: it is old, although we lacked it.
    bool is_repair_ = false;
    Instant next_sync_{};  ///< We start no exchange before this time.
    /// While we lack much, one member is sending it to us until then.
    Instant filling_until_{};
    Instant catch_up_ = kNever;  ///< When the next exchange is due if the last brought much.
    Instant next_reconnect_;
    /// The deadline of the machines that events do not concern. Most inputs are events, and asking
    /// these machines would load memory that they need for nothing else.
    mutable std::optional<Instant> slow_deadline_;
    bool has_left_ = false;
    std::int64_t wall_zero_us_ = 0;
};

}  // namespace grapevine::protocol
