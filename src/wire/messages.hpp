#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "wire/aggregate_step.hpp"
#include "wire/limits.hpp"
#include "wire/state_map.hpp"
#include "wire/state_ranges.hpp"

// The messages between members, as values. `native/` encodes them; `native/FORMAT.md` specifies the
// bytes. A received value has passed the decoder: every length is within its limit, and every
// enumerator is known.
namespace grapevine::wire {

using PublicKey = std::array<std::uint8_t, 32>;
using Signature = std::array<std::uint8_t, 64>;

/// Our opinion of a member, by severity: at equal incarnation the later one wins.
enum class Status : std::uint8_t { alive = 0, suspect = 1, dead = 2, left = 3 };

struct Label {
    std::string key;
    std::string value;
    friend auto operator<=>(const Label&, const Label&) = default;
};

/// How long a member that leaves expects to stay away.
enum class Absence : std::uint8_t {
    brief,    ///< Only its daemon stops, which is usually a restart.
    lasting,  ///< Its machine shuts down, or it leaves the overlay on purpose.
};

/// A member's description of itself, signed with its own key, from which `member` is derived. So
/// nobody else can make one. Immutable and shared, because a table holds 10,000 members.
struct MemberRecord {
    MemberId member;
    PublicKey public_key{};
    Incarnation incarnation;
    Boot boot;
    /// The member's last record: it leaves on purpose. Outranks an ordinary record of the same
    /// incarnation.
    bool leaving = false;
    std::uint8_t protocol_min = 1;
    std::uint8_t protocol_max = 1;
    std::vector<Endpoint> addresses;  ///< Best first; 1 .. kMemberAddressesMax.
    std::string name;
    std::vector<Label> labels;  ///< Sorted by key, keys unique.
    /// Fields of later releases. Kept unchanged, because the signature covers them and we forward
    /// the record. At most kRecordExtensionBytesMax.
    Bytes extensions;
    /// Over the encoded form of all fields above; verified before the value reaches the protocol.
    /// Our own record is signed when it is sent, and has no signature before.
    Signature signature{};

    friend bool operator==(const MemberRecord&, const MemberRecord&) = default;
};
using SharedRecord = std::shared_ptr<const MemberRecord>;

/// States that a member did not answer `voter`. The message around it names the member and its
/// incarnation. Signed by `voter`, so that nobody can vote for another; verified before the value
/// reaches the protocol. Our own vote is signed when it is sent.
struct Vote {
    MemberId voter;
    Signature signature{};
    /// The member's host answered that the port is closed: the process ended, the host did not.
    bool is_refused = false;
    friend bool operator==(const Vote&, const Vote&) = default;
};

/// `accuser` considers `member` suspect or dead in this incarnation. `votes` is the evidence: of
/// different voters, at most kVotesMax.
struct Accusation {
    MemberId member;
    Incarnation incarnation;
    Status status = Status::suspect;  ///< suspect or dead, nothing else.
    MemberId accuser;
    std::vector<Vote> votes{};
    friend bool operator==(const Accusation&, const Accusation&) = default;
};

// -- Probes (SWIM, section 3.1; nack: Lifeguard) --

/// Fingerprints of a member's data. Every ping carries them, so that two members notice a
/// difference without extra messages.
struct Summary {
    std::uint64_t view = 0;    ///< Members and versions of their records (see sync/reconciler.hpp).
    std::uint64_t events = 0;  ///< Frontiers of all event streams.
    std::uint64_t state = 0;   ///< The shared map (protocol/map/map.hpp); 0 if it is empty.
    friend bool operator==(const Summary&, const Summary&) = default;
};

struct Ping {
    ProbeSequence sequence;
    Summary summary;
    friend bool operator==(const Ping&, const Ping&) = default;
};
struct Ack {
    ProbeSequence sequence;
    /// Asks the observer to send its next ping this much later (negative: earlier), so that the
    /// observers of one member spread their pings over the period. Zero: no change.
    std::int16_t shift_ms = 0;
    friend bool operator==(const Ack&, const Ack&) = default;
};
/// Asks the receiver to ping `target`. The answer is an ack or a nack with the same sequence.
struct PingReq {
    ProbeSequence sequence;
    MemberId target;
    friend bool operator==(const PingReq&, const PingReq&) = default;
};
/// The answer to a `PingReq` while the target has not answered yet.
struct Nack {
    ProbeSequence sequence;
    friend bool operator==(const Nack&, const Nack&) = default;
};

/// Asks another observer of `target` to ping it several times and to send the result in a
/// `BurstVerdict`: the second stage of an observer's confirmation.
struct BurstRequest {
    ProbeSequence sequence;
    MemberId target;
    Incarnation incarnation;  ///< The one that a vote is about.
    friend bool operator==(const BurstRequest&, const BurstRequest&) = default;
};
/// The result of a burst of pings. `vote` is about `target` in this incarnation.
struct BurstVerdict {
    ProbeSequence sequence;
    MemberId target;
    Incarnation incarnation;
    bool is_alive = false;
    std::optional<Vote> vote;  ///< Present if and only if not alive.
    friend bool operator==(const BurstVerdict&, const BurstVerdict&) = default;
};

/// The highest heartbeat counters that the sender knows (van Renesse, Minsky, Hayden 1998).
struct Heartbeats {
    struct Item {
        MemberId member;
        std::uint32_t counter = 0;
        friend bool operator==(const Item&, const Item&) = default;
    };
    /// As in a ping, because members that gossip heartbeats do not ping.
    Summary summary;
    std::vector<Item> items;  ///< 1 .. kHeartbeatsPerPacketMax
    friend bool operator==(const Heartbeats&, const Heartbeats&) = default;
};

/// The sender's network coordinate (Vivaldi), in steps of 20 us.
struct Coordinate {
    static constexpr std::size_t kDimensions = 8;
    std::array<std::int16_t, kDimensions> position{};
    std::uint16_t height = 0;
    std::int16_t adjustment = 0;
    std::uint16_t error = 0;  ///< In thousandths; 1,500: unknown.
    friend bool operator==(const Coordinate&, const Coordinate&) = default;
};

// -- Records of keys (Scuttlebutt) --

/// One key of a member's record. A tombstone has a version, but no value.
struct StateItem {
    std::string key;
    std::string value;
    bool is_tombstone = false;
    Version version;
    friend bool operator==(const StateItem&, const StateItem&) = default;
};

/// The changes of one member's record with versions in (from, to], lowest first. The receiver
/// applies it only if its copy ends at `from`. If `is_reset` is set, the receiver first drops its
/// copy, because it could miss deletions: tombstones up to `collected` no longer exist.
struct StateDelta {
    MemberId member;
    Version from;
    Version to;
    Version collected;
    bool is_reset = false;
    std::vector<StateItem> items;
    friend bool operator==(const StateDelta&, const StateDelta&) = default;
};

// -- Notices for the whole overlay (protocol/notices.hpp) --

/// The known kinds. Notices of other kinds are kept and forwarded.
enum class NoticeKind : std::uint8_t {
    rotation = 1,
    configuration = 2,
    wipe = 3,
    summary = 4,
    common = 5
};

/// Data that every member must hold. Of the notices with the same `kind` and `name` the one with
/// the highest `epoch` is valid. Immutable and shared.
struct Notice {
    std::uint8_t kind = 0;  ///< A NoticeKind or an unknown kind; not 0.
    std::string name;
    std::uint64_t epoch = 0;  ///< Not 0.
    /// An operator of the overlay, or a member.
    PublicKey author{};
    Bytes body;  ///< Its format depends on the kind; at most kNoticeBodyBytesMax.
    /// By the author, over all fields above and the name of the overlay.
    Signature signature{};
    friend bool operator==(const Notice&, const Notice&) = default;
};
using SharedNotice = std::shared_ptr<const Notice>;

/// All notices that the sender holds.
struct NoticeDigest {
    struct Item {
        std::uint64_t slot = 0;  ///< Hash of kind and name.
        std::uint64_t epoch = 0;
        std::uint64_t mark = 0;  ///< Hash of the notice, to order two of the same epoch.
        friend bool operator==(const Item&, const Item&) = default;
    };
    bool is_reply = false;    ///< The receiver answers with notices, not with a digest.
    std::vector<Item> items;  ///< At most kNoticesMax, by slot, ascending.
    friend bool operator==(const NoticeDigest&, const NoticeDigest&) = default;
};

// -- Rumors (Demers 1987) --

using RumorItem = std::variant<SharedRecord, Accusation, StateDelta, SharedNotice>;

/// Numbers of pushes that need no feedback. The receiver spreads the items of a direct push: a
/// refutation, a suspicion sent to the suspect. It does not spread the items that it requested in
/// anti-entropy, because others probably have them.
inline constexpr std::uint32_t kToldDirectly = 0;
inline constexpr std::uint32_t kToldOnRequest = 0xffff'ffff;

/// Rumors. The receiver answers with a `RumorFeedback` of the same number, unless it is one of the
/// two numbers above.
struct RumorPush {
    std::uint32_t number = kToldDirectly;
    std::vector<RumorItem> items;
};
/// Bit i (from the lowest) is set if item i of that push was already known.
struct RumorFeedback {
    std::uint32_t number = 0;
    std::uint64_t known = 0;
    friend bool operator==(const RumorFeedback&, const RumorFeedback&) = default;
};
/// As many as the bitmap has bits.
inline constexpr std::size_t kRumorsPerPushMax = 64;

// -- Anti-entropy of the view --

inline constexpr std::size_t kSyncBuckets = 64;

/// One fingerprint per bucket of member ids. The receiver answers with its entries of the buckets
/// that differ.
struct SyncDigest {
    std::array<std::uint64_t, kSyncBuckets> buckets{};
    friend bool operator==(const SyncDigest&, const SyncDigest&) = default;
};

/// The versions that the sender holds of one member. Only members that it considers alive are
/// listed, so that the list does not grow with dead ones.
struct SyncEntry {
    MemberId member;
    Incarnation incarnation;  ///< Of the record held.
    Version collected;        ///< Of its record of keys: tombstones up to here were removed.
    Version version;          ///< Highest version held of that record.
    friend bool operator==(const SyncEntry&, const SyncEntry&) = default;
};
/// All entries of one bucket with ids in (after, up_to]. The sender does not know other members in
/// this range.
struct SyncEntries {
    std::uint8_t bucket = 0;
    MemberId after;
    MemberId up_to;
    std::vector<SyncEntry> entries;
    friend bool operator==(const SyncEntries&, const SyncEntries&) = default;
};
/// Asks the receiver for its data about these members.
struct SyncPull {
    struct Item {
        MemberId member;
        bool wants_record = false;
        Version state_from;       ///< The highest version held: the delta starts there.
        Version state_collected;  ///< The sender has removed tombstones up to here.
        friend bool operator==(const Item&, const Item&) = default;
    };
    std::vector<Item> items;
    friend bool operator==(const SyncPull&, const SyncPull&) = default;
};

// -- Events --

/// The channel on which members publish their writes to the shared map.
inline constexpr std::uint32_t kStateChannel = 1;

struct StreamId {
    MemberId publisher;
    Epoch epoch;
    /// 0: events for all members. kStateChannel. Others: topics that only subscribers receive.
    std::uint32_t channel = 0;
    friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

/// A part of a shared buffer. The fragments of an event and all its copies share one.
struct Slice {
    std::shared_ptr<const Bytes> buffer;
    std::size_t offset = 0;
    std::size_t size = 0;

    [[nodiscard]] ByteView view() const {
        return buffer ? ByteView(*buffer).subspan(offset, size) : ByteView{};
    }
    friend bool operator==(const Slice& a, const Slice& b) {
        return as_text(a.view()) == as_text(b.view());
    }
};

/// Part `index` of the `count` parts of an event. Every part but the last has kFragmentBytesMax
/// bytes.
struct EventFragment {
    StreamId stream;
    EventSequence sequence;
    WallTime published_at;
    std::string topic;
    std::uint32_t total_bytes = 0;  ///< Payload of the whole event.
    std::uint16_t index = 0;
    std::uint16_t count = 1;  ///< 1 .. kFragmentsMax
    Slice payload;
    /// The payload begins with the list of events that this one depends on (events/causal.hpp).
    bool has_dependencies = false;
    /// Members note how they received it.
    bool is_traced = false;
    std::uint8_t hops = 0;  ///< From the publisher; at most 255.
    /// The event is at least this old; 0 says nothing. Only on channel 0. It travels in a section
    /// of its own.
    std::uint32_t age_ms = 0;
    friend bool operator==(const EventFragment&, const EventFragment&) = default;
};

/// The range of events that the sender can send of each stream. With one item an announcement, with
/// all a digest.
struct EventFrontier {
    struct Item {
        StreamId stream;
        EventSequence lowest;   ///< The first retained event; highest + 1 if none is.
        EventSequence highest;  ///< The sender knows all events up to this one.
        friend bool operator==(const Item&, const Item&) = default;
    };
    /// The receiver answers with its own frontier where it has more.
    bool wants_reply = false;
    std::vector<Item> items;
    friend bool operator==(const EventFrontier&, const EventFrontier&) = default;
};

/// Asks for events. A range covers whole events, or fragments of one event if first == last.
struct EventRequest {
    struct Range {
        EventSequence first;
        EventSequence last;
        std::uint16_t fragment_first = 0;
        std::uint16_t fragment_count = 0;  ///< 0: all of them.
        friend bool operator==(const Range&, const Range&) = default;
    };
    StreamId stream;
    std::vector<Range> ranges;  ///< 1 .. kRequestRangesMax
    friend bool operator==(const EventRequest&, const EventRequest&) = default;
};

/// Chooses the links for the events of a stream (Plumtree). False is PRUNE: only announce events to
/// the sender, which receives them from another member. True is GRAFT: send them again.
struct EventLink {
    StreamId stream;
    bool is_eager = false;
    friend bool operator==(const EventLink&, const EventLink&) = default;
};

/// Asks the publisher to publish more slowly. Sent up the tree by members that cannot keep up.
struct EventPressure {
    StreamId stream;
    MemberId slowest;           ///< The member behind the slowest link.
    std::uint32_t backlog = 0;  ///< Events that wait for it.
    std::uint32_t rate = 0;     ///< Events per second that it receives.
    friend bool operator==(const EventPressure&, const EventPressure&) = default;
};

/// For each event that was sent as a rumor (Demers 1987): whether the receiver knew it.
struct EventFeedback {
    struct Item {
        StreamId stream;
        EventSequence sequence;
        bool was_known = false;
        std::uint8_t counter = 0;  ///< The receiver's counter, for minimisation.
        friend bool operator==(const Item&, const Item&) = default;
    };
    std::vector<Item> items;  ///< 1 .. kEventFeedbackMax
    friend bool operator==(const EventFeedback&, const EventFeedback&) = default;
};
/// Asks for the events that the receiver still spreads.
struct EventPull {
    std::uint16_t events_max = 0;
    friend bool operator==(const EventPull&, const EventPull&) = default;
};

// -- Questions to single members (query/gather.hpp) --

struct Question {
    std::uint64_t number = 0;
    std::uint8_t kind = 0;  ///< An unknown kind gets no answer.
    /// The requested parts of the answer, bit i for part i; at least one. Parts that do not exist
    /// are ignored.
    std::uint64_t parts = 1;
    Bytes body;  ///< At most kQuestionBytesMax.
    friend bool operator==(const Question&, const Question&) = default;
};
/// Part `index` of the `count` parts of an answer. Every part but the last has kAnswerPartBytes
/// bytes.
struct AnswerPart {
    std::uint64_t number = 0;
    std::uint16_t index = 0;
    std::uint16_t count = 1;  ///< 1 .. kAnswerPartsMax
    Bytes body;
    friend bool operator==(const AnswerPart&, const AnswerPart&) = default;
};

// -- Groups of workers (protocol/groups/group.hpp) --

/// A member with this version stores jobs. Only they get the sections from `JobBacklog` on.
inline constexpr std::uint8_t kStoredJobsProtocol = 3;

/// A hash of the name and the pattern of a group.
using GroupId = Strong<struct GroupIdTag, std::uint32_t>;

/// The host that may move a job, or begin the jobs of a stream. The greater row wins.
struct JobRow {
    std::uint32_t turn = 0;  ///< Rises with each move.
    MemberId holder;
    std::uint32_t failures = 0;
    bool is_resting = false;  ///< The job takes no slot, and waits to be placed again.
    friend auto operator<=>(const JobRow&, const JobRow&) = default;
};

/// Consecutive events in one state. With the turn 0 they are finished, or are no jobs.
struct JobSpan {
    std::uint64_t first = 1;
    std::uint64_t last = 1;
    JobRow row{};
    friend bool operator==(const JobSpan&, const JobSpan&) = default;
};

/// What the sender knows about the jobs of one stream. It says nothing about other sequences than
/// those of its spans, so notes can be lost, repeated and merged in any order.
struct JobNote {
    GroupId group;
    StreamId stream;
    std::uint64_t first = 1;  ///< The lowest and the highest job that the sender knows of.
    std::uint64_t last = 1;
    JobRow owner{};
    std::uint32_t slots = 0;                    ///< The slots of the sender's workers.
    std::uint32_t room = 0;                     ///< How many jobs the sender wants to hold.
    std::uint32_t seconds_without_workers = 0;  ///< In the whole group, as the sender has seen it.
    std::uint8_t page = 0;
    std::uint8_t pages = 0;  ///< The pages of the whole state; 0 in a note of changes.
    std::uint32_t rows_of_receiver = 0;
    bool wants_reply = false;
    bool has_jobs = false;
    bool is_ready = false;  ///< The sender lacks no job, and could go on without the receiver.
    bool is_leaving = false;
    std::vector<JobSpan> spans{};
    friend bool operator==(const JobNote&, const JobNote&) = default;
};

/// Asks for the unfinished jobs among these events.
struct JobRequest {
    GroupId group;
    StreamId stream;
    std::uint64_t first = 1;
    std::uint64_t last = 1;
    std::uint32_t offset = 0;  ///< The bytes of the first job that the sender has already.
    std::uint32_t number = 0;
    friend bool operator==(const JobRequest&, const JobRequest&) = default;
};

/// A piece of a requested job. The last part of an answer has an empty topic, and no job.
struct JobPart {
    GroupId group;
    StreamId stream;
    std::uint64_t sequence = 1;
    std::uint64_t skipped = 0;  ///< So many events directly before it are finished, or no jobs.
    std::string topic{};
    WallTime published_at{};
    std::uint32_t total_bytes = 0;
    std::uint32_t offset = 0;
    Bytes bytes{};
    std::uint32_t request = 0;    ///< In the last part: the number of the request.
    std::uint64_t first_job = 0;  ///< In the last part: the first job of the answer, or 0.
    friend bool operator==(const JobPart&, const JobPart&) = default;
};

/// The unfinished jobs of one stream that the sender has, in memory or on its disk.
struct JobBacklog {
    GroupId group;
    StreamId stream;
    std::uint64_t jobs = 0;
    std::uint64_t bytes = 0;
    WallTime oldest{};
    friend bool operator==(const JobBacklog&, const JobBacklog&) = default;
};

/// Each of these events is on the sender's disk, or is finished. As a request, it comes from their
/// publisher, which waits for that.
struct JobStored {
    GroupId group;
    StreamId stream;
    std::uint64_t first = 1;
    std::uint64_t last = 1;
    bool is_request = false;
    friend bool operator==(const JobStored&, const JobStored&) = default;
};

/// The last failed attempt of a job. Of two, the one with more failures counts.
struct JobFailure {
    GroupId group;
    StreamId stream;
    std::uint64_t sequence = 1;
    std::uint32_t failures = 1;
    std::uint32_t lost_workers = 0;  ///< How many of the failures were the end of a worker.
    MemberId host;
    WallTime failed_at{};
    std::string error{};
    friend bool operator==(const JobFailure&, const JobFailure&) = default;
};

/// Asks for the `JobFailure` of each of these jobs.
struct JobFailureRequest {
    GroupId group;
    StreamId stream;
    std::vector<std::uint64_t> sequences{};
    friend bool operator==(const JobFailureRequest&, const JobFailureRequest&) = default;
};

/// The sender's workers still run these jobs after their timeout. Each copy is one item.
struct JobOverdue {
    GroupId group;
    StreamId stream;
    std::vector<std::uint64_t> sequences{};
    friend bool operator==(const JobOverdue&, const JobOverdue&) = default;
};

// -- A packet --

using Section =
    std::variant<Ping, Ack, PingReq, Nack, RumorPush, RumorFeedback, SyncDigest, SyncEntries,
                 SyncPull, StateDelta, EventFragment, EventFrontier, EventRequest, EventLink,
                 EventPressure, EventFeedback, EventPull, BurstRequest, BurstVerdict, Coordinate,
                 Heartbeats, Question, AnswerPart, StateRanges, StateWant, StateHello, StateCells,
                 NoticeDigest, AggregateStep, JobNote, JobRequest, JobPart, JobBacklog, JobStored,
                 JobFailure, JobFailureRequest, JobOverdue>;

/// The age that follows this section as a further one; 0 if none does.
inline std::uint32_t age_after(const Section& section) {
    const auto* const fragment = std::get_if<EventFragment>(&section);
    return fragment != nullptr ? fragment->age_ms : 0;
}

/// The sections of one datagram, in order. At most kSectionsMax, and kPacketBytesMax bytes.
using Packet = std::vector<Section>;

}  // namespace grapevine::wire
