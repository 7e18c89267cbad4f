#pragma once

#include <cstddef>

#include "base/limits.hpp"
#include "protocol/limits.hpp"  // IWYU pragma: export

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Of all answers to one query: those of 20,000 members with 200 bytes each. Further answers are
/// left out, and their members listed. Eight queries of this size fit what may be gathered.
/// At the limit: further answers are left out, and their members listed as `too_large`.
inline constexpr std::size_t kQueryTotalBytesMax = 4 * 1024 * 1024;
/// Datagrams of users' events that an overlay seals at once, and that may wait in its socket before
/// that. Together they are far fewer than a replay window has counters.
/// At the limit: further ones wait in the overlay; above twice as many in both, publishing waits.
inline constexpr std::size_t kBulkDatagramsMax = 200;
/// Requests to publish that wait because a member cannot keep up. The newest is refused if their
/// number or their bytes reach the limit. A request is also refused if it would wait more than two
/// seconds, or has waited five.
/// At the limit: refused with 429.
inline constexpr std::size_t kPublishesWaitingMax = 512;
/// Bytes of these events.
/// At the limit: refused with 429.
inline constexpr std::size_t kPublishBytesWaitingMax = 8 * 1024 * 1024;
/// A member name of ours in an overlay of the old protocol: with it every digestAck still fits what
/// a local client can read.
inline constexpr std::size_t kOldNameBytesMax = 256;
/// Bytes of the name of an overlay that is created over the old REST API: those of an Erlang atom.
/// At the limit: refused.
inline constexpr std::size_t kOldOverlayNameBytesMax = 255;
/// Bytes that an application may put into one message: the largest datagram, less Base64 (3 bytes
/// become 4), envelope, IV and padding.
inline constexpr std::size_t kOldPayloadBytesMax = 48'000;
/// Points of statistics that wait for the database: with 30 series, five minutes of ten overlays,
/// some 10 MB. If full, the newest is refused.
inline constexpr std::size_t kInfluxQueueMax = 100'000;
/// Points sent in one request, some 400 kB; the original's database took no more than a megabyte or
/// so in good time.
inline constexpr std::size_t kInfluxBatchMax = 4096;
/// Seconds that statistics pause when the database asks for it with Retry-After. Nothing special in
/// this value.
/// At the limit: the next request is sent after this time.
inline constexpr std::size_t kInfluxPauseSecondsMax = 3600;
/// The original's settings.json; the one it came with has 800 bytes.
inline constexpr std::size_t kSettingsJsonBytesMax = 1024 * 1024;
/// Conditions that are reported at once.
/// At the limit: the rest is not reported.
inline constexpr std::size_t kConditionsMax = 64;
/// Conditions of one kind that each name a service or its file, so that others have room.
/// At the limit: the last one says how many more there are.
inline constexpr std::size_t kServiceConditionsMax = 16;
/// Entries of services.d or render.d: two for each template that a renderer can have.
/// At the limit: the folder is not read, which is reported; at a reload, what was read stays.
inline constexpr std::size_t kDropInFilesMax = 8192;
/// Rows of the tables that are cut before a statement sees them: the newest events, and of the
/// shared map the first keys. More would take too long to copy. The answer says so.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlEventsMax = 50'000;
/// Keys of the shared map that one statement reads.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlStateMax = 100'000;
/// Bytes of these keys and their values.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlStateBytesMax = 32 * 1024 * 1024;
/// Large requests to one overlay that advance side by side: twice the statements that can wait.
/// At the limit: further ones wait after their first step.
inline constexpr std::size_t kLongTasksMax = 64;
/// Statements of users that wait for their turn; at a second each, half a minute. If full, the
/// newest is refused.
/// At the limit: 429.
inline constexpr std::size_t kSqlQueueMax = 32;
/// Aggregates of one overlay. If there are more, the last ones in alphabetical order are not
/// computed.
/// At the limit: refused; of other members' aggregates the first ones in alphabetical order are
/// computed.
inline constexpr std::size_t kAggregatesMax = 64;
/// The definition as JSON: its SQL, escaped, and a frame.
/// At the limit: refused.
inline constexpr std::size_t kAggregateDefinitionBytesMax = 2 * kSqlTextBytesMax;
/// The words of a program's command line, and the bytes of all.
/// At the limit: refused.
inline constexpr std::size_t kSampleArgumentsMax = 32;
/// Bytes of the text that defines a sample.
/// At the limit: refused.
inline constexpr std::size_t kSampleTextBytesMax = 1024;
/// Bytes read of a program's output; more is an error, because a number is short.
/// At the limit: an error of the sample.
inline constexpr std::size_t kSampleOutputBytesMax = 4096;
/// The words of a `seeds_command`; nothing special in this value.
/// At the limit: refused.
inline constexpr std::size_t kSeedsCommandWordsMax = 64;
/// Bytes of its output: 10,000 addresses with ports.
/// At the limit: the run has failed, and the last seeds stay.
inline constexpr std::size_t kSeedsOutputBytesMax = std::size_t{256} * 1024;
/// Bytes of its standard error that a condition shows.
/// At the limit: the beginning is left out.
inline constexpr std::size_t kSeedsErrorBytesMax = 400;
/// Seeds that are used of one run: half of what an overlay can have, so that `seeds` has room.
/// At the limit: so many are chosen at random, others at each run.
inline constexpr std::size_t kListedSeedsMax = 32;
/// Items of an overlay (events, changes of members and keys) that wait for the thread of the API: a
/// minute of 1,000 events a second.
/// At the limit: dropped; subscribers get the number of missed items.
inline constexpr std::size_t kNewsWaitingMax = 65'536;
/// Bytes of these; one may be larger.
/// At the limit: dropped; subscribers get the number of missed items.
inline constexpr std::size_t kNewsBytesMax = 64 * 1024 * 1024;
/// Queries of members that wait for the thread of the API, of all overlays.
/// At the limit: not answered; the asker lists this member as silent.
inline constexpr std::size_t kQueriesWaitingMax = 1024;
/// Commands to a run of the lab that wait to be executed.
/// At the limit: refused.
inline constexpr std::size_t kLabCommandsWaitingMax = 64;
/// Writes that wait for the disk. An overlay has one open write of its shared map, and one for each
/// change that is being made; so many wait only if the disk does not answer.
/// At the limit: the newest is refused, as by a full disk.
inline constexpr std::size_t kStoreWritesMax = 1024;
/// Bytes of these writes; one may be larger.
/// At the limit: the newest is refused, as by a full disk.
inline constexpr std::size_t kStoreBytesMax = 64 * 1024 * 1024;
/// For this time, a repeated change of a counter with the same id counts once.
/// At the limit: it counts again.
inline constexpr std::uint64_t kReceiptLifetimeMs = 3'600'000;

}  // namespace grapevine
