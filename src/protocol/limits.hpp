#pragma once

#include <cstddef>
#include <cstdint>

#include "base/limits.hpp"
#include "wire/limits.hpp"

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Pings on behalf of others that a detector remembers; the oldest is displaced. If a fraction f of
/// a group has just died, each survivor receives k f such requests per period, so 64 is enough.
/// At the limit: the oldest is displaced.
inline constexpr std::size_t kFavoursMax = 64;
/// Last-chance probes at the same time; further ones wait. Each needs k + 2 datagrams.
/// At the limit: the rest waits.
inline constexpr std::size_t kLastChancesMax = 32;
/// Members whose failure a ring detector confirms at the same time. K are its own subjects. The
/// rest is for "port unreachable", and for new subjects after many neighbours failed together.
inline constexpr std::size_t kConfirmationsMax = 32;
/// Members that are pinged in bursts at the same time, with 5 pings each. A further request is
/// refused; its sender can ask other members.
inline constexpr std::size_t kBurstsMax = 64;
/// Members that wait for the result of one burst; further ones are refused and ask again.
inline constexpr std::size_t kBurstAskersMax = 16;
/// Members that are asked to confirm one failure.
inline constexpr std::size_t kBurstAskedMax = 16;
/// Members whose failure was checked because of "port unreachable", and is not checked again for a
/// while. If this is full, no further member is checked for this reason.
inline constexpr std::size_t kDoubtedMax = 64;
/// How far the incarnation of an accusation may be ahead of the newest record that we hold of its
/// member. An honest one is ahead by the refutations that we missed. Without the limit, one forged
/// accusation with the highest incarnation would cause a death that nobody can refute.
/// At the limit: dropped, `news_dropped_forged`.
inline constexpr std::uint32_t kIncarnationLeadMax = 16;
/// Incarnations by which accusations may raise ours, at once and in the long run per second; a
/// record that we have signed ourselves may raise it by any number. Each costs a flushed write, and
/// an unhealthy network needs less than one a second. At this rate, 32 bits last for 17 years. The
/// number at once is larger than kIncarnationLeadMax, for a disk that was restored from an old copy
/// when no member holds our last record any more.
/// At the limit: not refuted until the accusation arrives again.
inline constexpr double kIncarnationsLostMax = 64;
/// The same in the long run, per second.
/// At the limit: not refuted until the accusation arrives again.
inline constexpr double kIncarnationsLostPerSecond = 8;
/// Members that were forgotten and that old news must not add again; the one that expires first is
/// displaced.
/// At the limit: the one that expires first is displaced.
inline constexpr std::size_t kForgottenMax = kMembersMax;
/// Deaths reported as one change: some 100 kB of JSON. More deaths are several changes.
inline constexpr std::size_t kTogetherMax = 256;
/// If at most this many members are known, ourselves and the accused included, one vote is a
/// quorum, because there is only one other member.
inline constexpr std::size_t kQuorumExemptMembers = 3;
/// Accusers whose refuted accusations are remembered; the one refuted longest ago is displaced. Few
/// members are unhealthy. If more than these accuse in turn, none is considered unreliable.
inline constexpr std::size_t kAccusersMax = 256;
/// Members whose recent deaths are remembered: 120 kB.
inline constexpr std::size_t kFlapsMax = 1024;
/// Members that a host declares dead or suspects together if none of them answers. Each one must
/// refute that when the link works again, and each refutation goes to all members.
/// At the limit: the host declares none dead, and only reports that it is cut off.
inline constexpr std::size_t kRollCallMembersMax = 256;
/// Counters of the heartbeat detector in one round: eight packets, the first counter of each is the
/// sender's own. At one round per second that is 9 kB/s, for any number of members.
inline constexpr std::size_t kHeartbeatsPerRoundMax = 8 * (kHeartbeatsPerPacketMax - 1);
/// Members that were removed and that old heartbeat counters must not add again; the one that
/// expires first is displaced.
inline constexpr std::size_t kHeartbeatsDepartedMax = kMembersMax;
/// Members whose coordinates and round trips are known (72 bytes each), and members whose paths are
/// known (72 bytes). If full, the one without news for longest is displaced.
inline constexpr std::size_t kPlacesMax = 2048;
inline constexpr std::size_t kPathsMax = 2048;
/// Members whose paths are examined at the same time; further ones wait. An examination is one ping
/// if the path works, otherwise at most 8 pings and 2 ping-reqs in 1.2 s.
inline constexpr std::size_t kExaminationsMax = 32;
/// Pushes for which we still expect feedback; the oldest is displaced and counts as unanswered.
/// At the limit: the oldest counts as unanswered.
inline constexpr std::size_t kPushesOutstandingMax = 64;
/// Members that are known to have a rumor, per rumor; the oldest is displaced.
/// At the limit: the oldest is displaced.
inline constexpr std::size_t kKnowersMax = 4;
/// Keys in the record of one member.
/// At the limit: refused.
inline constexpr std::size_t kRecordKeysMax = 64;
/// All keys and values of one member's record: small, because 10,000 members replicate it.
/// At the limit: refused.
inline constexpr std::size_t kRecordBytesMax = 8 * 1024;
/// Deleted keys that a member remembers in its record. Above this, the oldest is removed early. The
/// reset rule makes this safe; only members that are far behind then need a new copy.
/// At the limit: the oldest is removed early, which is safe.
inline constexpr std::size_t kRecordTombstonesMax = 256;
/// Items of a copy, tombstones included. For a moment, a copy can hold keys that their owner has
/// deleted together with their replacements, so this is more than an owner may have. A larger copy
/// is invalid.
/// At the limit: the delta is dropped.
inline constexpr std::size_t kRecordItemsMax = 512;
/// Parts into which a range that differs is split.
/// At the limit: cannot be more.
inline constexpr std::size_t kStateSplitParts = 16;
/// Ranges with fewer entries are listed instead of split.
/// At the limit: cannot be more.
inline constexpr std::size_t kStateListBelow = 32;
/// Sections in the answer to one section. If all 54 fingerprints of a full datagram differ, 864 are
/// sent in 18 sections. 128 requests for lists of at most 31 ids need 29 sections.
/// At the limit: the rest is asked again.
inline constexpr std::size_t kStateReplySectionsMax = 32;
/// Ranges of one exchange that differ and are not resolved yet. The oldest wait for the next
/// exchange.
/// At the limit: the oldest wait for the next exchange.
inline constexpr std::size_t kStateOpenRangesMax = 16'384;
/// Entries that one exchange finds missing here, and as many there. The next one finds the rest.
/// At the limit: the rest is found by the next exchange.
inline constexpr std::size_t kStateFoundMax = 8192;
/// Entries of ours that are compared with one list; a longer range is split further.
/// At the limit: the range is split further.
inline constexpr std::size_t kStateScanMax = 2048;
/// Entries examined for one section of wants. An honest one has some 60 ranges of 32 to 128.
/// At the limit: the rest is not found.
inline constexpr std::size_t kStateWantScanMax = 8192;
/// Sections that one exchange sends. 10,000 differences among a million entries need 800.
/// At the limit: it ends, the next goes on.
inline constexpr std::size_t kStateExchangeSectionsMax = 4096;
/// Publishers (with epochs) whose streams are followed at once.
/// At the limit: an idle one is forgotten, or the new one refused.
inline constexpr std::size_t kStreamsMax = 4096;
/// Expired streams whose last sequence is remembered, in case their publisher returns.
/// At the limit: the oldest is forgotten; if it continues, its earlier events count as a gap.
inline constexpr std::size_t kExpiredStreamsMax = 1024;
/// Bytes of events that a publisher is ahead of its receivers; at most an eighth
/// of `retention_bytes`.
/// At the limit: requests to publish wait.
inline constexpr std::size_t kWindowBytesMax = 2 * 1024 * 1024;
/// Members from which a member gets feeds, and members to which it sends them: twice a full star.
/// At the limit: the events of further ones travel in datagrams.
inline constexpr std::size_t kFeedPeersMax = 128;
/// Streams that one connection carries at a time.
/// At the limit: further ones travel in datagrams.
inline constexpr std::size_t kFeedsPerPeerMax = 64;
/// Bytes of feeds that are under way to one member: 50 MB a second at 40 ms.
/// At the limit: further runs wait in the retention.
inline constexpr std::size_t kFeedWindowBytesMax = 2 * 1024 * 1024;
/// Members that a publisher asks how far they are: half of them chosen at random,
/// the others because they reported a backlog.
/// At the limit: further ones slow the publisher only by their reports.
inline constexpr std::size_t kWindowMembersMax = 64;
/// Fragments that were requested and have not arrived, over all streams: as many as a receive
/// buffer of 212 kB (Linux's default) holds.
/// At the limit: the rest is asked for later.
inline constexpr std::size_t kInFlightMax = 160;
/// Those of one stream that count for this limit. Further ones are on a long line, not in a buffer.
/// At the limit: a stream from a near member requests no more.
inline constexpr std::size_t kBufferedPartsMax = 96;
/// Fragments of one stream that were requested and have not arrived: 25 MB a second at 40 ms.
/// At the limit: the rest is asked for later.
inline constexpr std::size_t kRequestWindowMax = 1024;
/// Fragments sent in answer to one request, so that 60 bytes never cause a megabyte.
/// At the limit: the rest is asked for again.
inline constexpr std::size_t kRequestAnswerMax = 64;
/// Bytes of events of which some fragments are missing, over all streams: 32 of the largest. On a
/// lossy line, a backlog has hundreds of small ones.
/// At the limit: refused for now, asked for again.
inline constexpr std::size_t kAssemblyBytesMax = std::size_t{32} * 1024 * 1024;
/// Bytes of complete events that wait for missing earlier events, over all streams.
/// At the limit: refused for now, asked for again.
inline constexpr std::size_t kWaitingBytesMax = 16 * 1024 * 1024;
/// Members remembered per stream that have what we lack, and members that reported the opposite.
/// At the limit: the one mentioned longest ago is forgotten.
inline constexpr std::size_t kSourcesMax = 8;
/// Earlier streams of one publisher whose ends it announces: one for each start that published.
/// At the limit: the oldest is left out, and a member that was away so long misses its notice.
inline constexpr std::size_t kStreamEndsMax = 4;
/// A claim about a stream may be at most this far ahead of what we hold: seven weeks at 1,000
/// events a second. A larger one is invalid, and must not reach calculations with sequences.
/// At the limit: the claim is dropped.
inline constexpr std::uint64_t kSequenceAheadMax = std::uint64_t{1} << 32U;
/// Fragments of an event that is forwarded as a whole without a request; of a larger one, only the
/// first is forwarded. A publisher sends to 64 members at most: 1,024 datagrams, half of its send
/// queue, and 16 of the some 90 of full size for which each receive buffer has room.
/// At the limit: of a larger one only the first is forwarded.
inline constexpr std::size_t kEagerFragmentsMax = 16;
/// Streams whose trees are remembered; the one idle for longest is forgotten, and its next event is
/// sent on all links again.
/// At the limit: the one idle for longest is forgotten.
inline constexpr std::size_t kTreeStreamsMax = 1024;
/// Links of one stream, including those that others have requested. A new link displaces one that
/// carries no events. If there is none, the member without a link requests events instead.
/// At the limit: a lazy one is displaced, or the new one is refused.
inline constexpr std::size_t kTreeLinksMax = 64;
/// Streams of others for which we forward reports that a member cannot keep up; the one without
/// reports for longest is displaced.
/// At the limit: the one without reports for longest is displaced.
inline constexpr std::size_t kPressuredStreamsMax = 64;
/// Copies of events that wait to be sent together to a member (ProtocolConfig::event_gather), over
/// all members; further copies are sent at once.
/// At the limit: the rest is sent at once.
inline constexpr std::size_t kGatheredMax = 16'384;
/// Events sent as rumors at once; the one sent most often is displaced. Each has some 300 bytes.
/// At the limit: the one sent most often is displaced, and repaired where it is missing.
inline constexpr std::size_t kHotEventsMax = 1024;
/// Events sent to one partner in one round: 64 datagrams at most, as for a request.
/// At the limit: the rest waits for the next.
inline constexpr std::uint16_t kEventsPerContactMax = 64;
/// Members whose pulls are answered in one round; the rest ask another member in the next.
/// At the limit: they ask others.
inline constexpr std::size_t kPullsAnsweredMax = 64;
/// Copies per event for which we wait for answers; the oldest is displaced and then counts as
/// unanswered.
/// At the limit: the oldest counts as unanswered.
inline constexpr std::size_t kAnswersAwaitedMax = 16;
/// Events (and gaps) that wait until the events before them are delivered to subscribers, and their
/// bytes; the one that has waited longest is delivered, with a flag.
/// At the limit: the one that has waited longest is delivered, with a flag.
inline constexpr std::size_t kCausalWaitingMax = 4096;
/// Bytes of these events.
/// At the limit: the one that has waited longest is delivered, with a flag.
inline constexpr std::size_t kCausalBytesMax = 16 * 1024 * 1024;
/// Patterns of topics that one member requests. Above this, or if they exceed the size of a
/// record's value, it requests all topics.
/// At the limit: it subscribes to all (`>`).
inline constexpr std::size_t kInterestPatternsMax = 32;
/// Traced events for which a member keeps notes, some 150 bytes each; the oldest is displaced.
/// At the limit: the oldest is displaced.
inline constexpr std::size_t kTraceNotesMax = 4096;
/// Bytes of the key of an entry of the shared map.
inline constexpr std::size_t kStateKeyBytesMax = 256;
/// Bytes of one element of a set.
inline constexpr std::size_t kStateElementBytesMax = 256;
/// Bytes of the keys and contents of all cells of the shared map, without those of services.
/// At the limit: writes are refused; an eighth more is taken from other members.
inline constexpr std::size_t kStateBytesMax = std::size_t{1} << 30U;
/// Cells of the shared map with the deletions of the last day, without those of services.
/// At the limit: writes are refused; 50,000 more are taken from other members.
inline constexpr std::size_t kStateUserCellsMax = 1'800'000;
/// Bytes of what all hosts publish about their services.
/// At the limit: refused; from half of it on, already for a host that has a tenth of them.
inline constexpr std::size_t kStateServiceBytesMax = std::size_t{512} << 20U;
/// Cells of services, with the deregistrations of the last day, that any host may add to.
/// At the limit: a host that has a tenth of them can add no more; the others can.
inline constexpr std::size_t kStateServiceCellsMax = 100'000;
/// Days for which a member remembers a deletion from the shared map.
/// At the limit: a host that was away for longer can bring the key back, with a condition.
inline constexpr std::size_t kDormantDaysMax = 60;
/// Deletions older than a day that a member remembers, some 200 bytes each. It remembers a tenth as
/// many expired values, and a tenth as many entries of services.
/// At the limit: the oldest of its kind is dropped.
inline constexpr std::size_t kDormantCellsMax = 100'000;
/// Returned or damaged cells that a member can name.
/// At the limit: further ones are only counted.
inline constexpr std::size_t kReportedCellsMax = 10'000;
/// Bytes of a cell in addition to the user's data: name, stamps, writer, lengths.
inline constexpr std::size_t kStateCellFrameMax = 64;
inline constexpr std::size_t kStateCellBytesMax =
    kStateKeyBytesMax + kStateElementBytesMax + kStateValueBytesMax + kStateCellFrameMax;
/// Members that may compare their cells with ours, because they have sent a hello; the one without
/// a message for longest must send it again.
inline constexpr std::size_t kStateAgreedMax = 256;
/// How far the time of another member's write may be ahead of our clock; later ones are refused.
inline constexpr std::uint64_t kClockAheadMaxMs = 60'000;
/// Members in one answer about reachability: 16 bytes each at most, so that they fit. If there are
/// more members, those with problems are included first.
inline constexpr std::size_t kReachRowsMax = 4000;
/// Members of an overlay for which a reachability matrix is made. More are refused, because it
/// costs too much to ask all members about all members.
inline constexpr std::size_t kReachMatrixMax = 1000;
/// Questions about reachability that wait for examinations; more are answered with known data.
inline constexpr std::size_t kReachWaitingMax = 8;
/// Members examined for one such question.
inline constexpr std::size_t kReachFreshMax = kReachMatrixMax;
/// Questions of ours that can be open at the same time, however many members they ask.
/// At the limit: a further one must fit kGathersMax.
inline constexpr std::size_t kGathersOfAnySizeMax = 32;
/// Open questions of ours, where each counts once for every part of an answer that it waits for:
/// one second of 1,000 small queries a second. The pace can request them all in 0.64 s, so an asker
/// that wants too much is refused before healthy members seem silent.
/// At the limit: refused.
inline constexpr std::size_t kGathersMax = 1024;
/// Parts of answers that are requested in one burst: 16 kB of answers in 10 ms, 1.6 MB/s. This is
/// an eighth of the receive buffer of 212 kB, so that they never displace a probe.
/// At the limit: the others wait.
inline constexpr std::size_t kGatherBurst = 16;
/// Members that small questions ask at once, without waiting for a burst. With one burst, their
/// answers fit the some 90 datagrams of full size that a receive buffer of 212 kB holds.
/// At the limit: the others wait for a burst.
inline constexpr std::size_t kUnpacedBurst = 64;
/// The same for each second: 1,000 queries to two members, and a fifth more to catch up.
/// At the limit: the others wait for a burst.
inline constexpr std::size_t kUnpacedPerSecond = 2400;
/// Bytes of the received answers to all open questions: 20,000 members with 1.6 kB each. An answer
/// that does not fit is dropped, and its member is listed as silent.
/// At the limit: further answers are dropped, and their members listed as silent.
inline constexpr std::size_t kGatherBytesMax = 32 * 1024 * 1024;
/// Questions of others that we remember, some 200 bytes each: more than one asker can send in the
/// longest pause between two repetitions (4,000 a second for 3 s).
/// At the limit: the oldest is forgotten; if it is repeated, it counts as new.
inline constexpr std::size_t kHeldQuestionsMax = 16'384;
/// Bytes of our answers to the questions of others that we remember.
/// At the limit: the oldest is forgotten.
inline constexpr std::size_t kAnswersHeldBytesMax = 4 * 1024 * 1024;
/// Parts of answers that one member may request from us at once: enough for all its open questions.
/// A question costs one part, even if it is not answered.
/// At the limit: it asks again.
inline constexpr std::size_t kAnswerPartsBurst = 2 * kGathersMax;
/// Parts that one asker gets per second after the first ones. This only stops a faulty member: one
/// that keeps its pace sends at most 4,000 questions a second, and each costs two parts.
/// At the limit: it asks again.
inline constexpr std::size_t kAnswerPartsPerSecond = 8000;
/// Members that have used part of their allowance. If full, questions of others are refused.
/// At the limit: others ask again.
inline constexpr std::size_t kAskersMax = 1024;
/// Aggregation runs that a member takes part in at the same time. If full, the newest is ignored.
/// At the limit: a local one is refused; of others the newest is ignored.
inline constexpr std::size_t kAggregateRunsMax = 8;
/// The size of a member's number in an estimate of a count, mean or sum. Its square must be finite,
/// and its inverse must fit a float.
/// At the limit: the member counts as one without a number.
inline constexpr double kAggregateNumberMax = 1e30;
/// Members with which one run has exchanged data: some 60 in 30 rounds.
/// At the limit: no more exchanges.
inline constexpr std::size_t kAggregatePartnersMax = 512;
/// Levels of zones, the host included: with 25 in each zone, a million hosts need five levels.
/// At the limit: refused in the configuration.
inline constexpr std::size_t kSummaryLevelsMax = 8;
/// Rows of one table: twice the 125 above which zones should be split. The newest is refused.
/// At the limit: the newest is refused.
inline constexpr std::size_t kSummaryRowsMax = 256;
/// Bytes of the name of a zone or host in its row: as many as in the value of a label.
/// At the limit: refused.
inline constexpr std::size_t kSummaryNameBytesMax = 128;
/// Attributes of one row: two sketches and some numbers.
/// At the limit: the last ones in alphabetical order are left out.
inline constexpr std::size_t kSummaryAttributesMax = 64;
/// Members that a row names as its representatives.
/// At the limit: malformed.
inline constexpr std::size_t kSummaryRepresentativesMax = 8;
/// Bytes of one statement: with its frame it is the body of a notice.
/// At the limit: refused; of other members' statements the first ones in alphabetical order run.
inline constexpr std::size_t kSummarySqlBytesMax = 640;
/// Bytes of the key of an attribute.
/// At the limit: refused.
inline constexpr std::size_t kSummaryKeyBytesMax = 64;
/// How far the epoch of a notice may be ahead of the one that it replaces. Without the limit, a bad
/// notice with the highest epoch could never be replaced.
/// At the limit: dropped, `notices_dropped_lead`.
inline constexpr std::uint64_t kNoticeEpochLeadMax = std::uint64_t{1} << 32U;

}  // namespace grapevine
