#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those with an "At the
// limit:".
namespace grapevine {

/// Blocking queries of Consul's clients that wait; at most four fifths of `http.connections_max`.
/// At the limit: 429.
inline constexpr std::size_t kConsulWaitingMax = 8'000;
/// Bytes of a filter expression of Consul's API.
/// At the limit: 400.
inline constexpr std::size_t kConsulFilterBytesMax = 2048;
/// Nesting of brackets and `not` in such a filter.
/// At the limit: 400.
inline constexpr std::size_t kConsulFilterDepthMax = 16;
/// Steps of all regular expressions of such a filter: about one for each letter, ten for `.` and
/// 1,200 for a Unicode class such as `\pL`, with counted repetitions written out.
/// At the limit: 400.
inline constexpr std::size_t kConsulPatternStepsMax = 32'768;
/// Keys below the prefix of one key-value request of Consul's API, which has no pages.
/// At the limit: 413, and nothing is deleted.
inline constexpr std::size_t kConsulKeysMax = 10'000;
/// Bytes of the values in the answer to such a request.
/// At the limit: 413.
inline constexpr std::size_t kConsulValuesBytesMax = std::size_t{8} * 1024 * 1024;
/// Keys of the shared map whose last change is remembered for blocking queries.
/// At the limit: all keys count as changed once.
inline constexpr std::size_t kConsulChangedKeysMax = 10'000;
/// Path and query of a request. The note of a failure is in the query, and can be a stack trace.
/// At the limit: 414.
inline constexpr std::size_t kConsulTargetBytesMax = std::size_t{32} * 1024;
/// Events that Consul's API lists, as in Consul.
/// At the limit: the oldest is forgotten.
inline constexpr std::size_t kConsulEventsMax = 256;
/// Bytes of such an event as JSON, with its payload in base64. Consul takes 512.
/// At the limit: 413.
inline constexpr std::size_t kConsulEventBytesMax = std::size_t{16} * 1024;

}  // namespace grapevine
