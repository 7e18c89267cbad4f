#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/broadcast/spreader.hpp"
#include "protocol/events/causal.hpp"
#include "protocol/events/expired_streams.hpp"
#include "protocol/events/pressure.hpp"
#include "protocol/events/publish_options.hpp"
#include "protocol/events/repair.hpp"
#include "protocol/events/retention.hpp"
#include "protocol/events/run.hpp"
#include "protocol/events/send_window.hpp"
#include "protocol/events/stream.hpp"
#include "protocol/events/stream_marks.hpp"
#include "protocol/feeds/feed_demand.hpp"
#include "protocol/feeds/feed_trial.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/machine.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"
#include "protocol/traces/traces.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

/// The message bus of one overlay: one stream per publisher and life (epoch), in order,
/// repaired on request, with explicit gaps.
///
/// Sources: Birman et al., "Bimodal Multicast", TOCS 1999 (best-effort dissemination first,
/// then repair by digests, limited per round); Leitao et al., "Epidemic Broadcast Trees"
/// (Plumtree), SRDS 2007 (eager push, lazy announcements, repair on request); Demers et al.
/// 1987 for the rounds.
///
/// The problem: an event must reach all members, in the order of its publisher, over datagrams,
/// from a publisher that may fail a moment later. Four mechanisms, each of which would be
/// enough with enough time:
///
/// 1. *Eager push.* A member that gets a new event of up to kEagerFragmentsMax fragments
///    without a request sends it on to the members that its `Spreader` chooses: along a tree
///    that forms by itself (tree.hpp), or by rumor mongering. Of a larger event only the first
///    fragment is sent on, and the receivers request the rest, so that a megabyte does not
///    travel several times to each member.
/// 2. *Announcement.* Some other members get the frontier ("I have up to 17") and see what they
///    lack.
/// 3. *Repair.* A missing event is requested after `repair_delay`: first from members that
///    announced it or sent later events, then from random members, then from the publisher,
///    every `repair_retry`, a `RequestWindow` of parts at a time, and more when they arrive. If a
///    member does not have it, the next one that claims to have it is asked at once.
/// 4. *Frontier digest.* Every `frontier_interval` (and when the summary of a ping differs),
///    the frontiers are compared with one random member, in both directions. This finds the
///    loss of a last event, which no later event shows.
///
/// Order. One sequence per publisher and epoch over all its topics, so FIFO order holds across
/// topics. A publisher that was restarted begins a new epoch at 1. Missing events of the old
/// epoch are still repaired, and the new one waits for those that we know of, until the old one has
/// not advanced for `causal_patience`. A `StreamMark` then precedes the new events. There is no
/// order between publishers.
///
/// Gaps. Lost events are always reported, once, as [first, last] in the place of the events. An
/// event is given up in these cases:
/// - No member that we know claims it, and kDenialsMin members (or the publisher, or all
///   members) say that they no longer retain it. While we hear from the publisher, we ask it too.
/// - It has been missing, without a new fragment, for `gap_patience`, while its publisher
///   answers or a later epoch shows that the old one has ended.
/// - It has been missing for ten times as long, while the publisher cannot be reached: the
///   publisher may return with the event after a partition. A member without peers gives up
///   nothing.
///
/// If an event arrives after it was given up, it is a duplicate.
///
/// First contact. What should a member request of a stream that it learns of for the first time?
/// Everything, if it was running when the stream began; what is retained, if it came later; but
/// it cannot know which. The rule: after its first contact, a node is *catching up* until it
/// has learned of no new stream for kCatchUpIntervals frontier intervals (at most ten times
/// as long in all). A stream that it first learns of while catching up is older than the node.
/// It begins at the lowest retained event (`Replay::retained`, so that a restarted daemon fills
/// its log again) or after the highest one (`Replay::none`), and events below the first
/// delivered one are not reported as a gap. A stream that it first learns of later is new: it
/// begins at 1, and what is missing is a gap.
///
/// Marks. Where such a stream begins for us is reported by a `StreamMark`, so that a subscriber
/// that is older than the node can tell whether it has lost events. The ends that restarted
/// publishers announce (stream_ends.hpp) give a gap in a stream that we follow, and else a mark.
///
/// Expiry. A stream has *ended* if its publisher is no member now and none of its events is
/// retained. No member begins to follow such a stream. Those that do follow it list it for
/// kEndedLife after its last event, so that one of them that was away learns of its gap. Then it
/// expires. An earlier epoch, or a stream without digests, expires after `retention_age`.
///
/// Deviation from Bimodal Multicast: the lowest sequence is requested first, because
/// subscribers wait for it.
///
/// An offered event is available: events leave the frontier a little before they are dropped (see
/// Retention), and a gap is reported only when the event after it is here (see Stream). So a member
/// that was away for longer than the retention reports one gap per publisher, with the right
/// limits.
///
/// Gathering. With `event_gather` or `PublishOptions::gather`, copies wait for others to the same
/// member. They are sent when the first of all has waited for that time; above kGatheredMax, at
/// once.
///
/// Feeds (events_feeds.cpp). A member gets a busy stream, or one of which it lacks much, as whole
/// runs over a connection. Its source pushes no fragments to it meanwhile, and it requests none.
/// Everything else goes on, so that datagrams can take over at any time. They also do when they are
/// faster (feed_trial.hpp).
///
/// Back-pressure (pressure.hpp). A member that gets a stream more slowly than it is published
/// reports this to its parent in the tree every half `frontier_interval`. Each member on the way
/// passes on the worst report that it got, and at the publisher `publish_at` says when the next
/// event may be sent. This is advice: `publish` accepts each event, and the driver decides what to
/// do with those that come too early. Events are also limited by their bytes
/// (send_window.hpp).
///
/// Memory: kStreamsMax streams, `retention_bytes`, kWaitingBytesMax, kAssemblyBytesMax,
/// kPressuredStreamsMax, kGatheredMax. A machine (protocol/machine.hpp).
class Events {
public:
    struct Send {
        MemberId to;
        wire::Section section;  ///< One of the sections of events.
    };
    using Deliver = Causal::Deliver;
    using Gap = Causal::Gap;
    using Action =
        std::variant<Send, Deliver, Gap, FeedWanted, FeedAbandoned, FeedAdvanced, FeedOutrun>;

    struct Counters {
        std::uint64_t published = 0;
        std::uint64_t delivered = 0;
        std::uint64_t pushed = 0;      ///< Fragments sent without a request.
        std::uint64_t announced = 0;   ///< Frontiers sent as announcements.
        std::uint64_t grafted = 0;     ///< Links that we asked to be eager.
        std::uint64_t pruned = 0;      ///< ... to be lazy.
        std::uint64_t duplicates = 0;  ///< Fragments that arrived again.
        std::uint64_t requested = 0;   ///< Fragments requested.
        std::uint64_t resent = 0;      ///< ... sent on request.
        std::uint64_t gaps = 0;
        std::uint64_t lost = 0;              ///< Events inside those gaps.
        std::uint64_t dropped_conflict = 0;  ///< Fragments that contradict what is known of their
                                             ///< event, and impossible claims.
        std::uint64_t dropped_full = 0;      ///< Streams refused at kStreamsMax.
        std::uint64_t deferred = 0;          ///< Fragments refused for now: too many events wait.
        std::uint64_t evicted = 0;           ///< Idle streams forgotten to make room for others.
        std::uint64_t exchanges = 0;         ///< Frontier digests that we began.
        std::uint64_t pressure_told = 0;     ///< Reports sent that we or others cannot keep up.
        std::uint64_t pressure_heard = 0;    ///< ... received about our own events.
        std::uint64_t pressure_ignored = 0;  ///< ... that we ignored.
        std::uint64_t unwanted = 0;          ///< Fragments of others while we do not follow them.
        std::uint64_t dropped_wiped = 0;     ///< Fragments of events older than a wipe.
        std::uint64_t feed_yields = 0;       ///< Feeds that we ended because they were slow.
        Counters& operator+=(const Counters& other);
    };

    /// Which events a new member requests of streams that are older than itself.
    enum class Replay : std::uint8_t { retained, none };

    /// `epoch` is above that of any earlier life of ours. `peers` outlives us.
    /// `channel` is the channel of all its streams; streams of other channels are refused.
    Events(MemberId self, Epoch epoch, ProtocolConfig config, const Peers& peers,
           std::uint64_t seed, Replay replay = Replay::retained, std::uint32_t channel = 0);
    Events(const Events&) = delete;  // Its parts hold pointers to it.
    Events& operator=(const Events&) = delete;

    /// Starts a new stream of ours with this later epoch, from 1. This is for a node that was
    /// started from a restored snapshot and learns that it has used its epoch before: members would
    /// treat its new events as old ones. `epoch` is above all our earlier epochs.
    void begin_life(Epoch epoch);
    /// The latest epoch above ours in which a member has said that we publish; 0 if none has.
    [[nodiscard]] Epoch later_own_epoch() const { return later_own_epoch_; }

    /// For a channel (channels.hpp): drops the events of others and refuses new ones from now on.
    /// Our own events are published and repaired as before.
    void ignore_others();
    /// Follows the events of others again. Older events are not requested (`Replay::none`).
    void follow_others(Instant now);
    /// Compares with `peer` which events of the last seconds both have, at most every tenth of
    /// `frontier_interval`.
    void offer_newest(Instant now, MemberId peer);
    /// Compares frontiers with `peer` at once. The caller must limit how often.
    void compare(Instant now, MemberId peer);
    /// `has_told` decides whether dependencies on events of other channels are met.
    void ask_elsewhere(Causal::HasPassed has_told) { elsewhere_ = std::move(has_told); }
    /// `is_present` says whether another member is alive or suspect. Without it, all are.
    void ask_presence(std::function<bool(MemberId)> is_present) {
        is_present_ = std::move(is_present);
    }
    /// True if it was delivered to subscribers, or never will be.
    [[nodiscard]] bool has_told(const EventKey& event) const { return causal_.is_told(event); }
    /// A stream of another channel has advanced: checks the events that wait for it.
    void moved_elsewhere(const wire::StreamId& stream);

    /// Refuses an empty topic, a topic above kTopicBytesMax or with control characters, a payload
    /// above kEventPayloadBytesMax, and more than kDependenciesMax dependencies; then nothing has
    /// changed. We deliver our own events to our subscribers too.
    Outcome<EventSequence> publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                   PublishOptions options = {});
    /// Publishes a run whose entries have passed `check_publish` and `fits_run`. Returns the first
    /// sequence.
    EventSequence publish_run(Instant now, WallTime wall, ByteView entries, std::uint32_t count);
    /// What `publish` checks of topic and payload.
    static Outcome<void> check_publish(std::string_view topic, ByteView payload);

    /// When to publish the next event so that all members can keep up; a time up to `now` means at
    /// once. Call `held_up` if an event had to wait for that time, or was refused.
    [[nodiscard]] Instant publish_at(Instant now);
    void held_up();
    /// The member for which events have had to wait again and again for long; or nobody.
    [[nodiscard]] MemberId held_up_by(Instant now) const { return hold_up_.culprit(now); }
    /// Drops events that were published before `before`, and refuses them from now on. Members that
    /// lack them report a gap.
    void wipe(WallTime before);
    /// The member that slows down our own events, and the resulting rate; nothing if there is none.
    [[nodiscard]] std::optional<Pace::State> pressure(Instant now) const;
    /// See `Retention::flood`.
    [[nodiscard]] std::optional<Retention::Flood> flood(Instant now) const {
        return retention_.flood(now);
    }
    /// Number of members for which we no longer slow down.
    [[nodiscard]] std::size_t left_behind(Instant now) const {
        return std::max(pace_.left_behind(now), window_.left_behind(now));
    }

    /// What `publisher` has announced. It may be ourselves, and may repeat earlier ends.
    void take_ends(Instant now, MemberId publisher, std::vector<StreamEnd> ends);
    /// For a member that has published before its restart, and expects peers. Our own events are
    /// delivered here at once, so `publish_at` waits until the earlier ones have come back, but for
    /// at most `causal_patience`.
    void await_own_past(Instant now) { own_past_until_ = now + config_.causal_patience; }
    void forget_ends(MemberId publisher) { marks_.forget(publisher); }
    /// Before a stop: asks a few members whether they have our last event. The driver repeats this
    /// until `is_handed_over`, or until it will wait no longer.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over() const { return !unconfirmed_ || unconfirmed_->empty(); }

    /// `section` is one of the sections of events.
    void handle(Instant now, MemberId from, const wire::Section& section);

    /// Without these checks, all events travel in datagrams.
    void use_feeds(FeedChecks checks) { feed_checks_ = std::move(checks); }
    /// A connection to `source` is open after a `FeedWanted`. Returns the first event to ask for;
    /// nothing if the stream needs no feed any more.
    [[nodiscard]] std::optional<EventSequence> begin_feed(Instant now, const wire::StreamId& stream,
                                                          MemberId source);
    /// Takes a valid run of a feed, with the hops of its sender. `highest` is the last event that
    /// `source` has. Returns false if the feed should stop.
    [[nodiscard]] bool handle_run(Instant now, MemberId source, std::shared_ptr<Run> run,
                                  EventSequence highest);
    /// The feed has ended for any reason, and datagrams take over.
    void end_feed(Instant now, const wire::StreamId& stream, MemberId source);
    /// Ends a feed that is slow or silent. If events are missing, datagrams get a trial.
    void yield_feed(Instant now, const wire::StreamId& stream, MemberId source);

    /// The summary in a ping shows that `peer` has other frontiers than we. Compares them, at most
    /// every half `frontier_interval` (all peers together).
    void peer_differs(Instant now, MemberId peer) { exchange_soon(now, peer); }
    /// Sends the copies that wait for others now.
    void push_gathered();
    /// A member joined or returned: our first contact, or the end of a partition. Same limit.
    void peer_joined(Instant now, MemberId peer);
    /// The member is dead, has left, or was removed.
    void peer_left(Instant now, MemberId peer);

    /// Sets new times and limits. The kind of dissemination stays the same.
    void configure(Instant now, const ProtocolConfig& config);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    /// Marks come before the actions of the same input. Only channel 0 has some.
    [[nodiscard]] std::optional<StreamMark> poll_mark() { return marks_.poll(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty() || marks_.has_actions(); }
    [[nodiscard]] Instant deadline() const;

    /// One number for all frontiers (wire::Summary::events), in any order. It covers only the
    /// latest epoch of each publisher, because members drop older epochs at different times. For
    /// the same reason it leaves out streams that have ended.
    [[nodiscard]] std::uint64_t summary() const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const Causal& causal() const { return causal_; }
    [[nodiscard]] const Traces& traces() const { return traces_; }
    /// The event is here, and can be sent to others.
    [[nodiscard]] bool retains(const EventKey& event) const {
        return retention_.find(event) != nullptr;
    }
    /// The run with this event; null if it is not retained. Valid until the next input.
    [[nodiscard]] const Run* retained(const EventKey& event) const {
        return retention_.find(event);
    }
    /// The events of `stream` that we offer; none if we do not follow it.
    [[nodiscard]] wire::EventFrontier::Item frontier(const wire::StreamId& stream) const;
    /// Events of `stream` are known to exist, and are missing here.
    [[nodiscard]] bool is_behind(const wire::StreamId& stream) const;
    [[nodiscard]] const Spreader& spreader() const { return *spreader_; }
    [[nodiscard]] const Retention& retention() const { return retention_; }
    [[nodiscard]] std::size_t retained_bytes() const { return retention_.bytes(); }
    [[nodiscard]] std::size_t stream_count() const { return flows_.size(); }
    /// See "First contact" above. True before any contact.
    [[nodiscard]] bool is_catching_up() const { return now_ < catch_up_end_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

    /// This many members must report that an event is gone, if none of them published it. Three,
    /// because members retain events for slightly different times; other values would work too.
    static constexpr std::size_t kDenialsMin = 3;
    /// One would do, since the others repair from it. But it may be the next one to restart.
    static constexpr std::size_t kHandOverCount = 3;
    static constexpr int kCatchUpIntervals = 3;
    /// We wait for an unreachable publisher this many times as long as `gap_patience`.
    static constexpr int kUnreachablePatience = 10;
    /// As long as dead members are remembered by default.
    static constexpr Duration kEndedLife = std::chrono::hours(24);

private:
    /// Space for the items of one frontier: a packet without its proof and the frame of the
    /// section.
    static constexpr std::size_t kFrontierPageBytes =
        kPacketBytesMax - kProofBytesMax - wire::kSectionFrameBytesMax;

    /// A stream, and the state of its repair.
    struct Flow {
        Stream stream;
        Repair repair;
        Instant due = kNever;  ///< Next attempt to repair.
        Instant active_at{};   ///< When its frontier last moved.
        Backlog backlog{};
        std::size_t event_bytes = 0;  ///< Of the event of its last fragment.
        MeanEventSize mean_size{};
        FeedDemand feed{};
        FeedTrial trial{};
        Instant opened_at{};
        std::uint64_t known_when_opened = 0;  ///< The highest sequence.
        bool is_overtaken = false;  ///< Events of a later epoch were delivered while it was behind.
    };
    /// The worst report that we received about one stream of another publisher.
    struct Relayed {
        Shortfall worst;
        Instant heard_at{};
        Instant told_at{};
    };
    using Flows = std::map<wire::StreamId, Flow>;
    using Frontier = wire::EventFrontier::Item;

    void take(Instant now, MemberId from, const wire::EventFragment& fragment);
    void take(Instant now, MemberId from, const wire::EventFrontier& frontier);
    void take(MemberId from, const wire::EventRequest& request);
    void take(Instant now, MemberId from, const wire::EventPressure& pressure);

    // events.cpp: publishing, receiving, delivering
    void touch(Instant now);
    Flow* find(wire::StreamId id) { return find_value(flows_, id); }
    /// The flow of `id`, begun by the rule of first contact if new; null (and counted) if there is
    /// no room or no such stream can exist, and null if it has ended.
    /// `offer` is its frontier, null if a fragment came first.
    Flow* open(Instant now, wire::StreamId id, const Frontier* offer, std::uint64_t sequence = 0);
    /// Highest sequence of a stream at our first contact, far below the end of the sequences.
    static constexpr std::uint64_t kFirstSequenceMax = std::uint64_t{1} << 62U;
    bool make_room();
    void expire_streams(Instant now);
    /// It lacks nothing and offers nothing, and is not the one in which we publish.
    [[nodiscard]] bool is_spent(const Flow& flow) const;
    [[nodiscard]] bool has_departed(MemberId publisher) const {
        return publisher != self_ && is_present_ && !is_present_(publisher);
    }
    [[nodiscard]] bool has_ended(const Flow& flow) const {
        return is_spent(flow) && has_departed(flow.stream.id().publisher);
    }
    Flows::iterator close(Flows::iterator flow);
    void note_publisher(Instant now, MemberId from, Flow& flow);
    EventSequence add_own(Instant now, const std::shared_ptr<Run>& run, Duration gather);
    void keep(Instant now, const SharedRun& run);
    void expire_retention(Instant now);
    /// Notes how a traced event arrived.
    void trace(Instant now, const Run& event, const Flow& flow, const Arrival& arrival);
    /// Carries out the actions of the spreader.
    void spread(Instant now) { spread(now, config_.event_gather); }
    void spread(Instant now, Duration gather);
    void push(Instant now, Duration gather, const Spreader::Push& events);
    void push_now(const Spreader::Push& events);
    void announce(MemberId to, const std::vector<wire::StreamId>& streams);
    void tell(MemberId to, wire::Section section);
    /// Delivers events that are ready, and sets the repair timer if events are missing.
    void settle(Instant now, Flow& flow);
    /// `settle` for this flow alone. Returns true if that has ended its repair.
    bool settle_alone(Instant now, Flow& flow);
    /// The later epochs of the publisher have waited for `flow`, which is whole now.
    void settle_later_epochs(Instant now, const Flow& flow);
    void deliver_ready(Instant now, Flow& flow);
    [[nodiscard]] bool has_passed(const EventKey& event) const;
    void tell_subscribers() {
        drain(causal_, [this](auto& told) { outbox_.push(std::move(told)); });
    }
    void schedule(Flow& flow, Instant due);

    // events_ends.cpp: where streams begin and end
    void follow_ends(Instant now);
    /// True if nothing is left to do for this end.
    bool approach_end(Instant now, wire::StreamId stream, const StreamMarks::End& end);
    /// We will not get the events up to `last`.
    void mark_start(Instant now, wire::StreamId stream, std::uint64_t last,
                    Instant next_existed_at = kNever);
    [[nodiscard]] bool has_own_past() const;
    [[nodiscard]] std::optional<EventKey> unfinished_before(wire::StreamId stream) const;
    /// Until when the events of `flow` wait for earlier epochs of their publisher.
    [[nodiscard]] Instant epoch_wait_end(const Flow& flow) const;
    [[nodiscard]] bool follows_epoch_in_repair(Instant now, const Flow& flow) const {
        return now < epoch_wait_end(flow);
    }
    /// The events of `flow` wait no longer for the earlier epochs that are still behind.
    void mark_overtaken(Instant now, const Flow& flow);

    // events_repair.cpp: requests and answers
    void repair(Instant now, Flow& flow);
    [[nodiscard]] bool is_gone(const Flow& flow) const;
    [[nodiscard]] Duration patience(Instant now, const Flow& flow) const;
    bool give_up(Instant now, Flow& flow);
    MemberId choose_source(Flow& flow);
    void request(Instant now, Flow& flow);
    void request_more(Instant now, Flow& flow);
    void turn_from(Instant now, Flow& flow, MemberId from);
    bool answer_range(MemberId to, wire::StreamId id, const wire::EventRequest::Range& range,
                      std::size_t& left);
    /// Sends fragments of the event `entry` of `run`.
    void send_parts(MemberId to, const Run& run, EventSequence sequence, const BatchEntry& entry,
                    std::uint16_t first, std::uint16_t count, std::size_t& left);

    // events_feeds.cpp: which streams to get over a connection, and from whom
    void want_feed(Instant now, Flow& flow);
    [[nodiscard]] MemberId choose_feeder(Instant now, const Flow& flow, bool lacks_much);
    void accept_run(Instant now, Flow& flow, const SharedRun& run);
    void judge_datagrams(Instant now, Flow& flow);
    /// Feeds do not wait for `Causal`, so they need an action where that gives none.
    void advance_feeds(const wire::StreamId& stream);
    [[nodiscard]] bool is_fed_by_us(MemberId member, const wire::StreamId& stream) const {
        return feed_checks_.is_subscribed && feed_checks_.is_subscribed(member, stream);
    }

    // events_pressure.cpp: reporting slow members to publishers
    void configure_window();
    void ask_receivers(Instant now);
    void ask_for_frontier(MemberId member);
    [[nodiscard]] std::size_t window_bytes() const {
        return std::min(kWindowBytesMax, config_.retention_bytes / 8);
    }
    void watch_backlog(Instant now, Flow& flow);
    void relay(Instant now, const wire::StreamId& stream, const Shortfall& shortfall);
    [[nodiscard]] Duration pressure_interval() const { return config_.frontier_interval / 2; }

    // events_frontier.cpp: comparing frontiers
    void learn(Instant now, MemberId from, const Frontier& item);
    void exchange(Instant now, MemberId peer);
    void exchange_soon(Instant now, MemberId peer);
    void reply(MemberId to, const wire::EventFrontier& theirs);
    [[nodiscard]] bool is_superseded(wire::StreamId id) const;
    [[nodiscard]] bool is_listed(const Flow& flow) const;
    [[nodiscard]] static Frontier frontier_of(const Flow& flow);
    /// The frontiers of `flows` for which `is_wanted(flow, item)`, as many as fit into a packet.
    template <typename IsWanted>
    std::vector<Frontier> page(const std::vector<const Flow*>& flows, IsWanted is_wanted);
    /// Listed flows: recently active ones first, then the rest in turn, beginning at `cursor_`.
    [[nodiscard]] std::vector<const Flow*> listing() const;
    [[nodiscard]] bool is_recent(const Flow& flow) const;

    MemberId self_;
    wire::StreamId own_;
    ProtocolConfig config_;
    const Peers& peers_;
    Random random_;
    Replay replay_;
    bool is_following_ = true;  ///< Streams of others.
    Causal::HasPassed elsewhere_;
    std::unique_ptr<Spreader> spreader_;

    std::function<bool(MemberId)> is_present_;
    FeedChecks feed_checks_;
    Flows flows_;
    ExpiredStreams expired_;
    StreamMarks marks_;
    /// From the first `hand_over` on: the members that may lack our last event.
    std::optional<std::vector<MemberId>> unconfirmed_;
    Instant own_past_until_ = Instant::min();
    Instant expire_at_{};  ///< No deadline: the next `advance` after it is soon enough.
    std::set<std::pair<Instant, wire::StreamId>> timers_;
    Retention retention_;
    WallTime wiped_before_{INT64_MIN};  ///< Events published before are wiped.
    Load load_;
    Pace pace_;
    SendWindow window_;
    HoldUp hold_up_;
    std::map<wire::StreamId, Relayed> relayed_;
    Traces traces_;
    Causal causal_;

    Instant now_{};
    bool has_contact_ = false;
    Instant catch_up_end_ = kNever;
    Instant catch_up_limit_ = kNever;
    Instant frontier_at_{};
    Instant exchange_allowed_at_{};
    std::uint32_t quiet_rounds_ = 0;  ///< Frontier intervals since a stream last advanced.
    wire::StreamId cursor_;           ///< Where the next page of the digest begins.

    std::map<MemberId, std::vector<Spreader::Push>> gathered_;  ///< To be sent at `gathered_at_`.
    std::size_t gathered_count_ = 0;
    Instant gathered_at_ = kNever;

    Outbox<Action> outbox_;
    Epoch later_own_epoch_;
    Counters counters_;
};

}  // namespace grapevine::protocol
