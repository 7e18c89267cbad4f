#pragma once

#include <cstddef>

// The limits that several folders enforce. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// What one datagram may carry, seal included. 1,280 (the least MTU of IPv6) less 40 (IPv6) and 8
/// (UDP) leaves 1,232; the rest is room for a tunnel's header.
/// At the limit: longer ones are dropped.
inline constexpr std::size_t kDatagramBytesMax = 1200;
/// Random bytes that identify an announcement and its key. Among 2^40 announcements, more than any
/// network carries in ten thousand years, the chance of a collision is 1 in 2^49.
inline constexpr std::size_t kAnnouncementSaltBytes = 16;
/// Bytes of the head of one HTTP request.
/// At the limit: refused.
inline constexpr std::size_t kHttpHeaderBytesMax = 16 * 1024;
/// The largest event payload in base64 is 1.4 MB; the rest is room for its JSON.
/// At the limit: 413.
inline constexpr std::size_t kHttpBodyBytesMax = 2 * 1024 * 1024;
/// Bytes that may wait for one reader of a stream or WebSocket. One larger message is accepted when
/// nothing else waits, so that the largest event can pass.
/// At the limit: the stream continues when the reader has caught up.
inline constexpr std::size_t kHttpPendingBytesMax = 256 * 1024;
/// Bytes of the name of an overlay.
/// At the limit: refused.
inline constexpr std::size_t kOverlayNameBytesMax = 64;
/// Bytes of the name of a member.
/// At the limit: refused.
inline constexpr std::size_t kMemberNameBytesMax = 64;
/// Addresses a member may announce: v4 and v6, inside and outside.
/// At the limit: refused.
inline constexpr std::size_t kMemberAddressesMax = 4;
/// Labels of one member.
/// At the limit: refused.
inline constexpr std::size_t kLabelsMax = 16;
/// Bytes of the key of a label.
/// At the limit: refused.
inline constexpr std::size_t kLabelKeyBytesMax = 32;
/// Members of one overlay, every status counted. Tested to 10,000; twice that before we refuse.
/// At the limit: a dead or left member is forgotten; if there is none, new ones are refused,
/// `members_refused`.
inline constexpr std::size_t kMembersMax = 20'000;
/// Bytes of such a key.
/// At the limit: refused.
inline constexpr std::size_t kRecordKeyBytesMax = 64;
/// With its key and frame one item always fits one datagram.
/// At the limit: refused.
inline constexpr std::size_t kRecordValueBytesMax = 768;
/// Bytes of the topic of an event.
/// At the limit: refused.
inline constexpr std::size_t kTopicBytesMax = 128;
/// Bytes of one event. Use another system for bulk data.
/// At the limit: refused with 413.
inline constexpr std::size_t kEventPayloadBytesMax = 1024 * 1024;
/// Events that one event can depend on; a conversation has some eleven parts (Bailis et al. 2012),
/// of which the newest few imply the others.
/// At the limit: refused.
inline constexpr std::size_t kDependenciesMax = 8;
/// Patterns of topics whose events go to their subscribers only, of one publisher; more are
/// refused.
/// At the limit: refused; further patterns of other members are ignored.
inline constexpr std::size_t kSubscriberTopicsMax = 16;
inline constexpr std::size_t kStateValueBytesMax = 64 * 1024;
/// Elements that one request changes, and that one answer lists of a set.
inline constexpr std::size_t kStateElementsMax = 1024;
/// Cells sent as one event, and their bytes.
inline constexpr std::size_t kStateSpreadCellsMax = 1024;
inline constexpr std::size_t kStateSpreadBytesMax = 128 * 1024;
/// With its frame and number one part fits a datagram.
/// At the limit: cannot be more.
inline constexpr std::size_t kAnswerPartBytes = 1040;
/// Parts of one member's answer: 65 KiB, so that the largest cell of the shared map fits.
/// At the limit: cannot be more.
inline constexpr std::size_t kAnswerPartsMax = 64;
inline constexpr std::size_t kAnswerBytesMax = kAnswerPartsMax * kAnswerPartBytes;
/// Bytes of the name of a query.
/// At the limit: refused.
inline constexpr std::size_t kQueryNameBytesMax = 64;
/// With name, time and frame it fits a question, which fits a datagram.
/// At the limit: refused.
inline constexpr std::size_t kQueryPayloadBytesMax = 896;
/// An answer without the byte that gives its kind.
/// At the limit: the application is refused.
inline constexpr std::size_t kQueryAnswerBytesMax = kAnswerBytesMax - 1;
/// Bytes of the attributes of one row.
/// At the limit: the last ones in alphabetical order are left out.
inline constexpr std::size_t kSummaryAttributesBytesMax = 12 * 1024;
/// Keys of one overlay.
/// At the limit: refused.
inline constexpr std::size_t kKeysMax = 8;
/// Members that a rotation does not wait for.
/// At the limit: refused.
inline constexpr std::size_t kRotationWithoutMax = 64;
/// Seeds of one overlay.
/// At the limit: refused.
inline constexpr std::size_t kSeedsMax = 64;
/// Events of one run, which travels and is kept as one item. A reader that wants JSON gets them all
/// in one turn.
/// At the limit: a new run begins.
inline constexpr std::size_t kRunEventsMax = 256;
/// The payload of an event that shares its run with others: as much as is pushed in datagrams.
/// At the limit: the event is a run of its own.
inline constexpr std::size_t kRunPayloadBytesMax = std::size_t{15} * 1024;
/// Bytes of a run of several events: those of a whole batch.
/// At the limit: a new run begins.
inline constexpr std::size_t kRunBytesMax = std::size_t{128} * 1024;
/// A datagram of the old protocol is whatever UDP carries.
inline constexpr std::size_t kOldDatagramBytesMax = 65'507;
/// Names, ids, secrets, event types and addresses in messages.
inline constexpr std::size_t kOldTextBytesMax = 1024;
/// The text of one statement: a page of SQL.
/// At the limit: refused.
inline constexpr std::size_t kSqlTextBytesMax = 4096;
/// Parameters of one statement.
/// At the limit: refused.
inline constexpr std::size_t kSqlParametersMax = 32;
/// Rows that top() gives.
/// At the limit: refused.
inline constexpr std::size_t kSqlTopMax = 100;
/// Members of one run: all of them, and of those that are drawn one by one.
/// At the limit: refused.
inline constexpr std::size_t kLabMembersMax = 10'000;
/// Bytes of a link that replays a run.
/// At the limit: refused; a message of four times that closes the WebSocket.
inline constexpr std::size_t kLabLinkBytesMax = 64 * 1024;

}  // namespace grapevine
