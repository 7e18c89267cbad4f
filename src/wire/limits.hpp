#pragma once

#include <cstddef>
#include <cstdint>

#include "base/limits.hpp"

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// The smallest sealed datagram: header 28 and tag 16.
/// At the limit: shorter ones are dropped.
inline constexpr std::size_t kDatagramBytesMin = 44;
/// Header 28 and tag 16: what sealing adds to a packet.
/// At the limit: the rest goes into another datagram.
inline constexpr std::size_t kSealBytes = 44;
/// Flags and cookie in front of the sections of the first datagrams between two members.
/// At the limit: cannot be more.
inline constexpr std::size_t kProofBytesMax = 17;
/// What is left for a body: flags, perhaps a cookie, sections.
/// At the limit: the rest goes into another datagram.
inline constexpr std::size_t kPacketBytesMax = kDatagramBytesMax - kSealBytes;
/// A hello is padded to this, so that its answer is always the smaller one (no amplification).
/// At the limit: any other size is malformed.
inline constexpr std::size_t kHelloDatagramBytes = 160;
/// The smallest announcement: version, kind, key and flags, the salt, and the tag.
/// At the limit: shorter ones are dropped.
inline constexpr std::size_t kAnnouncementBytesMin = 4 + kAnnouncementSaltBytes + 16;
/// Sections of one packet. Probes are 5 bytes, so garbage could claim hundreds.
/// At the limit: the datagram is dropped.
inline constexpr std::size_t kSectionsMax = 64;
/// Pings answered per datagram (memberlist issue 371: 255 pings in one packet caused 255 acks).
/// At the limit: the datagram is dropped.
inline constexpr std::size_t kPingsPerDatagramMax = 4;
/// Bytes of the value of a label.
/// At the limit: refused.
inline constexpr std::size_t kLabelValueBytesMax = 128;
/// Keys and values of all labels together. With key, signature and addresses the signed record
/// stays below 900 bytes, so it always fits one datagram.
/// At the limit: refused.
inline constexpr std::size_t kLabelsBytesMax = 512;
/// What later releases may add to a signed record: kept and passed on by members that do not know
/// what it means. Room for a key (32) and a few numbers within the 900 bytes.
/// At the limit: refused.
inline constexpr std::size_t kRecordExtensionBytesMax = 48;
/// A member's record as it travels, signature included; `wire/native` checks the arithmetic.
/// At the limit: refused.
inline constexpr std::size_t kEncodedRecordBytesMax = 900;
/// Voters that one accusation names: two make a quorum, the third is a reserve.
inline constexpr std::size_t kVotesMax = 3;
/// Counters in one packet of the heartbeat detector: 12 bytes each.
inline constexpr std::size_t kHeartbeatsPerPacketMax = 90;
/// Entries of an overlay's shared map, tombstones counted: a million keys, and as many deletions.
/// At the limit: refused.
inline constexpr std::size_t kStateCellsMax = 2'000'000;
/// Ranges in one section. Those that ask for a list take three bytes each, so without a limit 380
/// of them could cause 90 kB of answers.
/// At the limit: the rest goes into another; more are malformed.
inline constexpr std::size_t kStateRangesMax = 128;
/// Ids in one range. With 8 bytes each, they nearly fill a datagram.
/// At the limit: the range is cut; more are malformed.
inline constexpr std::size_t kStateIdsMax = 128;
/// The dependencies in front of a payload: a count, and for each its publisher, epoch, channel and
/// sequence at their longest.
inline constexpr std::size_t kDependencyBlockBytesMax = 1 + kDependenciesMax * (8 + 4 + 5 + 10);
/// The bytes sent for one event: payload and dependencies.
inline constexpr std::size_t kEventBytesMax = kEventPayloadBytesMax + kDependencyBlockBytesMax;
/// Payload bytes in one fragment: a packet less the frame of an event section with the longest
/// topic.
/// At the limit: cannot be more.
inline constexpr std::size_t kFragmentBytesMax = 960;
/// 1 MiB and its dependencies in fragments of 960 bytes.
/// At the limit: cannot be more.
inline constexpr std::size_t kFragmentsMax =
    (kEventBytesMax + kFragmentBytesMax - 1) / kFragmentBytesMax;
/// Fragments asked for in one request section, and at first in flight per stream.
/// At the limit: the rest is asked for later.
inline constexpr std::size_t kRequestRangesMax = 32;
/// Rumors in one section of feedback: at most 29 bytes each.
/// At the limit: the rest goes into another.
inline constexpr std::size_t kEventFeedbackMax = 32;
/// A larger cell does not travel in a section, but is asked for by a question.
inline constexpr std::size_t kStateInlineBytesMax = 1024;
/// Large cells that are requested at once; the rest follows in the next exchange.
inline constexpr std::size_t kStateFetchesMax = 8;
/// Raises of the floor that a member remembers and sends (map/floor.hpp).
inline constexpr std::size_t kFloorRaisesMax = 12;
/// Of the body of a question: with its frame it fits a datagram.
/// At the limit: refused.
inline constexpr std::size_t kQuestionBytesMax = 1024;
/// Instances of one count, each begun by another member; three are intended.
/// At the limit: those with the highest ids are left out.
inline constexpr std::size_t kAggregateInstancesMax = 8;
/// Numbers in one message, in addition to the instances.
/// At the limit: a message with more is refused.
inline constexpr std::size_t kAggregateValuesMax = 8;
/// Minima in one message, if it has any: 1 kB, and an error of 6%.
/// At the limit: cannot be more.
inline constexpr std::size_t kAggregateMinima = 256;
/// Rounds of one run; among a million members it has 69.
/// At the limit: cannot be more.
inline constexpr std::size_t kAggregateRoundsMax = 100;
/// Jobs of one group and publisher in their first attempt. Their state then fits kJobPagesMax.
/// At the limit: the publisher's later jobs wait.
inline constexpr std::size_t kBegunJobsMax = 2048;
/// The sequence of a job: far below the end of the numbers, so that no sum overflows.
/// At the limit: only a faulty member gets there, and its events are no jobs.
inline constexpr std::uint64_t kJobSequenceMax = std::uint64_t{1} << 62U;
/// Datagrams with the state of one stream of jobs.
/// At the limit: each note has another part of the resting and finished jobs.
inline constexpr std::size_t kJobPagesMax = 64;
/// The last error of a job.
/// At the limit: the text is cut.
inline constexpr std::size_t kJobErrorBytesMax = 512;
/// Jobs that one section names singly.
/// At the limit: the rest goes into another.
inline constexpr std::size_t kNamedJobsMax = 100;
/// Payload bytes in one part of a fetched job: a packet less the frame with the longest topic.
/// At the limit: the rest goes into another.
inline constexpr std::size_t kJobPartBytesMax = 900;
/// Records that all members hold (protocol/notices.hpp), one per kind and name; a further name is
/// refused. One packet lists them all.
/// At the limit: a new one is refused, `notices_dropped_full`.
inline constexpr std::size_t kNoticesMax = 32;
/// Bytes of the name of a notice.
/// At the limit: refused.
inline constexpr std::size_t kNoticeNameBytesMax = 64;
/// With name, author and signature it fits one datagram together with its other content.
/// At the limit: refused.
inline constexpr std::size_t kNoticeBodyBytesMax = 700;
/// Entries of a membership or subscription list and of a list of event types in one message. A
/// datagram holds fewer of them.
inline constexpr std::size_t kOldListMax = 4096;
/// Structs and lists within each other in one message. Ours go two deep; the rest is for fields
/// that we do not know and skip.
inline constexpr std::uint8_t kOldNestingMax = 32;

}  // namespace grapevine
