#pragma once

#include <chrono>
#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Overlays of one daemon.
/// At the limit: refused.
inline constexpr std::size_t kOverlaysMax = 256;
/// Racks of one overlay, and seeds of all its racks; more are refused. A round writes to one seed.
inline constexpr std::size_t kOldRacksMax = 64;
inline constexpr std::size_t kOldSeedsMax = 1024;
/// A body for the old REST API: the limit of the original.
inline constexpr std::size_t kOldRequestBodyBytesMax = 8 * 1024 * 1024;
/// Path and query together. Names in paths are at most 64 bytes, thrice that percent-encoded.
/// At the limit: refused.
inline constexpr std::size_t kTargetBytesMax = 8 * 1024;
/// An event of 1 MiB in base64 is 4/3 of that; the rest is room for its envelope.
/// At the limit: 413.
inline constexpr std::size_t kRequestBodyBytesMax = 1536 * 1024;
/// Our deepest document has three levels; the rest is so that an error can name the place.
/// At the limit: 400.
inline constexpr std::size_t kJsonDepthMax = 16;
/// Server-sent event streams and WebSockets together. One that waits costs 4 to 10 kB, one
/// whose reader is slow up to `kStreamPendingBytesMax`. Less than the connections, so that requests
/// remain possible.
/// At the limit: 503.
inline constexpr std::size_t kApiStreamsMax = 8'000;
/// A stream reads on from the log only while less than this waits to be sent. Not more than the
/// HTTP server keeps for one reader.
/// At the limit: the same.
inline constexpr std::size_t kStreamPendingBytesMax = 128 * 1024;
/// A WebSocket whose peer sends requests without reading the answers is closed above this. An event
/// of full size is at most 6 MiB of JSON, if all of it must be escaped; the rest is room for
/// answers.
/// At the limit: the WebSocket is closed.
inline constexpr std::size_t kSocketUnsentBytesMax = 8 * 1024 * 1024;
/// Topic patterns of one subscription.
/// At the limit: 422.
inline constexpr std::size_t kStreamTopicsMax = 32;
/// One message from a client; the same as a request body, since a publish fits both.
/// At the limit: closed.
inline constexpr std::size_t kSocketMessageBytesMax = kRequestBodyBytesMax;
/// Subscriptions of one WebSocket.
/// At the limit: refused.
inline constexpr std::size_t kSocketSubscriptionsMax = 16;
/// Publishes of one WebSocket that are not yet answered.
/// At the limit: further messages wait at the client.
inline constexpr std::size_t kSocketPublishesMax = 256;
/// The name that a client gives to a request or subscription.
/// At the limit: refused.
inline constexpr std::size_t kSocketIdBytesMax = 64;
/// Subscriptions, lookups, registrations and query handlers of one session.
/// At the limit: 422.
inline constexpr std::size_t kSessionPartsMax = 256;
/// What a subscription of a session sends before its client has to ask for more.
/// At the limit: it pauses; further items wait in the log.
inline constexpr std::size_t kSubscriptionWindowBytes = 1024 * 1024;
/// The window of a subscription with batches, once its client has read one and asks for more.
/// At the limit: it pauses; further items wait in the log.
inline constexpr std::size_t kBatchWindowBytes = 4 * 1024 * 1024;
/// Sites in `http.origins`.
/// At the limit: refused.
inline constexpr std::size_t kHttpOriginsMax = 64;
/// Items of one page of events, and of one read of a stream.
/// At the limit: the page ends; `next` continues.
inline constexpr std::size_t kPageItemsMax = 1000;
/// A page ends early at this, always with at least one item: two events of full size.
/// At the limit: the page ends; `next` continues.
inline constexpr std::size_t kPageBytesMax = 2 * 1024 * 1024;
/// Access tokens of one daemon.
/// At the limit: refused.
inline constexpr std::size_t kTokensMax = 256;
/// Names or patterns of services to which one token is limited.
/// At the limit: refused.
inline constexpr std::size_t kTokenServicesMax = 256;
/// Prefixes of keys to which one token is limited. Each write is compared with all of them.
/// At the limit: refused.
inline constexpr std::size_t kTokenKeysMax = 64;
/// Bytes of such a prefix: those of the longest key.
/// At the limit: refused.
inline constexpr std::size_t kTokenKeyPrefixBytesMax = 256;
/// Patterns of topics to which one token is limited. Each event is compared with all of them.
/// At the limit: refused.
inline constexpr std::size_t kTokenTopicsMax = 64;
/// Bytes of the name of a token.
/// At the limit: refused.
inline constexpr std::size_t kTokenNameBytesMax = 64;
/// Log lines of one API for deletions of keys; the same for deregistrations, and for drains. Both
/// APIs then write at most 3,000 a minute; journald drops lines above 10,000 in 30 seconds.
/// At the limit: one line says so; the first such change of a later minute logs their number.
inline constexpr std::size_t kAuditLinesPerMinuteMax = 500;
/// One text of a user in such a line: the longest key, and room for the route of Consul.
/// At the limit: it is cut.
inline constexpr std::size_t kAuditTextBytesMax = 300;
/// Answers about all hosts or services that one API makes side by side. Each can take 40 MB.
/// At the limit: further ones wait after their first step.
inline constexpr std::size_t kLongAnswersMax = 4;
/// Frames are sent while less than this waits for the watcher; otherwise they are merged.
/// At the limit: frames merge.
inline constexpr std::size_t kLabPendingBytesMax = 64 * 1024;
/// Bytes of the id with which a change of a counter counts once.
/// At the limit: refused.
inline constexpr std::size_t kRequestIdBytesMax = 256;

/// Clients that were disconnected because they did not read, and that are still listed.
/// At the limit: the oldest is no longer listed.
inline constexpr std::size_t kGivenUpClientsMax = 100;
/// How long they stay listed: longer than the warning about their losses lasts.
inline constexpr std::chrono::minutes kGivenUpTime(10);

}  // namespace grapevine
