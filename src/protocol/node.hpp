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
#include "protocol/detection/connectivity.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/event_bus.hpp"
#include "protocol/groups/groups.hpp"
#include "protocol/input.hpp"
#include "protocol/machine.hpp"
#include "protocol/map/map.hpp"
#include "protocol/map/wall_clock.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/membership/telling.hpp"
#include "protocol/notices.hpp"
#include "protocol/packer.hpp"
#include "protocol/query/gather.hpp"
#include "protocol/query/reachability.hpp"
#include "protocol/records/records.hpp"
#include "protocol/rumor/rumors.hpp"
#include "protocol/sync/anti_entropy.hpp"
#include "protocol/zones.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Connects the machines of one overlay: packets and commands in, actions out. It routes sections
/// to machines in a fixed order (probes, member updates, anti-entropy, events, questions) and
/// passes the actions of one machine to others. At the end of each input, its `Packer` makes
/// the packets.
class Node {
public:
    using Send = Packer::Send;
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
    using PersistStreams = EventBus::Persist;
    using Action =
        std::variant<Send, Reach, PersistIncarnation, PersistRecord, Changed, ChangedTogether,
                     Settled, RecordChanged, Deliver, Gap, Gathered, PathChanged, Answered, Asked,
                     Estimated, PersistState, StateChanged, StateReloaded, WantCopy, PersistNotice,
                     NoticeTaken, PersistStreams, StreamMark, OpenConnection, SendOnConnection,
                     CloseConnection, FeedOutrun, Assignment, CommitJobs, ReadJobs>;

    struct Counters {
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

    /// The shared map as stored, before any input or `deadline`. Invalid cells are left out and
    /// counted.
    void restore_state(const SharedMap::Meta& meta, const std::vector<Bytes>& cells,
                       const std::vector<std::string>& damaged_ids);
    void restore_cell(const Bytes& cell);
    /// See `Groups::restore`.
    void restore_jobs(const JobSettings& settings, JobImage image, bool expects_peers) {
        groups_.restore(settings, std::move(image), expects_peers);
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
    /// Keys that the daemon keeps for itself are refused.
    Outcome<Version> set_record(Instant now, std::string_view key, std::string_view value);
    Outcome<Version> erase_record(Instant now, std::string_view key);
    /// Writes one of the daemon's own keys into our record (records/reserved_keys.hpp).
    void set_reserved(Instant now, std::string_view key, std::string_view value);
    Outcome<void> forget(Instant now, MemberId member);
    void leave(Instant now, wire::Absence absence = wire::Absence::brief);
    /// The civil time at `now`, corrected by the clocks of other members: for the shared map.
    [[nodiscard]] Moment moment(Instant now) const { return clock_.moment(now); }
    /// Asks `targets`, which may include ourselves. Within `patience`, a `Gathered` with the
    /// returned number contains the answers. Members that are not alive are reported as silent at
    /// once. Refuses what `Gather::ask` refuses.
    Outcome<std::uint64_t> ask(Instant now, const std::vector<MemberId>& targets, QuestionKind kind,
                               Bytes body, Duration patience,
                               Gather::Telling telling = Gather::Telling::at_the_end);
    /// The notices as stored, before any other input or `deadline`.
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
    InputTo<EventBus> bus(Instant now) { return {bus_, *this, now, &Node::finish_events}; }
    InputTo<SharedMap> state(Instant now) { return {state_, *this, now}; }
    InputTo<Gather> gather(Instant now) { return {gather_, *this, now}; }
    InputTo<Notices> notices(Instant now) { return {notices_, *this, now}; }
    InputTo<Aggregates> aggregates(Instant now) { return {aggregates_, *this, now}; }
    InputTo<Groups> groups(Instant now) { return {groups_, *this, now}; }
    /// For calls that cause no action, such as `WallClock::set` and `EventBus::publish_at`.
    [[nodiscard]] WallClock& clock() { return clock_; }
    [[nodiscard]] EventBus& bus() { return bus_; }

    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;
    /// A driver may return the packet of a `Send`, so that its memory is reused.
    void give_back(wire::Packet packet) { packer_.give_back(std::move(packet)); }

    [[nodiscard]] const Membership& membership() const { return membership_; }
    [[nodiscard]] const SharedMap& state() const { return state_; }
    [[nodiscard]] const Records& records() const { return records_; }
    [[nodiscard]] const EventBus& bus() const { return bus_; }
    [[nodiscard]] const Events& state_events() const { return state_events_; }
    [[nodiscard]] const Detector& detector() const { return *detector_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// As set by the last `configure`.
    [[nodiscard]] const ProtocolConfig& config() const { return config_; }
    [[nodiscard]] int slowdown() const { return slowdown_; }
    [[nodiscard]] const Coordinates& coordinates() const { return coordinates_; }
    [[nodiscard]] const Paths& paths() const { return paths_; }
    [[nodiscard]] const Connectivity& connectivity() const { return connectivity_; }
    [[nodiscard]] const PathWatch& path_watch() const { return path_watch_; }
    [[nodiscard]] const Zones& zones() const { return zones_; }
    [[nodiscard]] const Rumors& rumors() const { return rumors_; }
    [[nodiscard]] const WallClock& clock() const { return clock_; }
    [[nodiscard]] const Gather& gather() const { return gather_; }
    [[nodiscard]] const Notices& notices() const { return notices_; }
    [[nodiscard]] const AntiEntropy& sync() const { return sync_; }
    [[nodiscard]] const Aggregates& aggregates() const { return aggregates_; }
    [[nodiscard]] const Groups& groups() const { return groups_; }
    void check_invariants() const;

private:
    template <typename, typename>
    friend class Input;

    /// Without a judge, no notice is accepted.
    static Notices::Verdict nobody_may(const wire::Notice&) { return Notices::Verdict::stranger; }

    /// Keeps writes to the shared map for a minute for members that missed them. After that, a
    /// comparison costs less.
    static ProtocolConfig for_state_stream(ProtocolConfig config);

    /// Where the data that is being handled came from. Empty for commands and timers.
    struct Origin {
        MemberId from;
        bool is_repair;  ///< It came by anti-entropy: it is old, although we lacked it.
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
    void handle_push(Instant now, Origin origin, const wire::RumorPush& push);
    void follow_own_record(const wire::MemberRecord& record);
    /// `used`: the latest epoch that our identity may have used.
    void begin_life(Epoch used);
    void follow_own_streams(Instant now);
    bool handle_delta(Instant now, MemberId from, const wire::StateDelta& delta);

    void settle(Instant now, Origin origin = {});
    /// Ends an input.
    void finish(Instant now);
    /// Ends an input that gave only events to the machines, and so keeps `slow_deadline_`.
    void finish_events(Instant now);
    [[nodiscard]] Instant slow_deadline() const;
    [[nodiscard]] Instant fast_deadline() const;
    bool settle_membership(Instant now, Origin origin);
    bool settle_detector(Instant now, Origin origin);
    bool settle_paths(Instant now);
    bool settle_zones(Instant now, Origin origin);
    /// Reports the zone and the status of a member to `zones_`.
    void seat(Instant now, const Member& member, MemberChange::Kind kind);
    void vote_outside(Instant now, MemberId member);
    /// The votes against a suspect that come from its own zone.
    [[nodiscard]] std::vector<wire::Vote> votes_of_its_zone(MemberId member) const;
    bool confirm_outside(Instant now, MemberId member);
    [[nodiscard]] bool may_tell(MemberId to, Origin origin) const;
    void advance_roll_call(Instant now);
    /// Call this for each sign of life of another member.
    void note_contact(Instant now, MemberId from);
    [[nodiscard]] bool is_competent(const wire::Accusation& accusation) const;
    void pass_on(MemberId from, const wire::Accusation& accusation);
    /// Call this for each packet.
    void note_backlog(Instant now);
    void follow_overload(Instant now);
    void apply_slowdown(Instant now);
    [[nodiscard]] bool is_worth_telling(Origin origin) const;
    [[nodiscard]] std::optional<MemberId> pick_lost();
    void send_probe(MemberId to, ProbeMessage& message);
    void answered(Instant now, const Detector::Answered& answer);
    void measured(Instant now, MemberId member, Duration round_trip);
    void handle_answer(Instant now, MemberId from, const ProbeMessage& message);
    void follow_paths(Instant now, const MemberChange& change);
    void note_lateness(Instant now);
    bool settle_records(Instant now, Origin origin);
    void follow_record(Instant now, Origin origin, Records::Changed& changed);
    bool settle_spread(Instant now);
    bool settle_state(Instant now);
    /// Whether any member writes to the shared map. Until then, its streams cost nothing.
    [[nodiscard]] bool is_state_told() const { return state_events_.stream_count() > 0; }
    void fetch_state(Instant now, const SharedMap::Fetch& fetch);
    bool take_fetched(Instant now, const Gather::Gathered& gathered);
    void link(Instant now, MemberId member);
    void unlink(Instant now, MemberId member);
    bool settle_notices(Instant now, Origin origin);
    void obey_wipe(Instant now, const WipeOrder& order);
    [[nodiscard]] WallTime date_of_event(WallTime wall) const;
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
    void apply_change(Instant now, const MemberChange& change);
    void tell_changes();
    /// Reports the subnet of this record's member to the detector.
    void place(const wire::MemberRecord& record);
    [[nodiscard]] std::optional<wire::RumorItem> render(const RumorKey& key) const;
    [[nodiscard]] Incarnation incarnation_of(MemberId member) const;
    /// Does nothing if `to` is not alive or suspect.
    void post_to_peer(MemberId to, wire::Section section);

    ProtocolConfig config_;
    int slowdown_ = 1;  ///< Multiplies the intervals of gossip while the group is overloaded.
    Random random_;
    Membership membership_;
    Telling telling_;
    Zones zones_;
    std::unique_ptr<Detector> detector_;
    Connectivity connectivity_{config_, membership_};
    Instant received_at_ = Instant::min();
    Coordinates coordinates_;
    Paths paths_;
    PathWatch path_watch_;
    Instant late_at_{};  ///< When our driver was last found to be late.
    Instant next_near_{};
    Records records_;
    Rumors rumors_;
    Packer packer_{coordinates_, rumors_};
    EventBus bus_;
    SharedMap state_;
    Events state_events_;              ///< Writes to the shared map, one stream per member.
    std::set<std::uint64_t> fetches_;  ///< Our questions for cells.
    Gather gather_;
    WallClock clock_;
    Notices notices_;
    AntiEntropy sync_{config_, membership_, records_, notices_, connectivity_, packer_, random_};
    Aggregates aggregates_;
    Groups groups_;
    /// Questions about our reachability that wait for the end of examinations.
    std::vector<ReachDebt> reach_debts_;
    Counters counters_;
    RecordGate record_gate_;

    Incarnation born_as_;          ///< Raised if an earlier start had reached a higher one.
    bool has_other_life_ = false;  ///< Our identity has run without this disk knowing it.

    Outbox<Action> outbox_;
    Instant next_reconnect_;
    /// The deadline of the machines that events do not concern. Most inputs are events, and asking
    /// these machines would load memory that they need for nothing else.
    mutable std::optional<Instant> slow_deadline_;
    bool has_left_ = false;
};

}  // namespace grapevine::protocol
