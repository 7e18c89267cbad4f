#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Addresses in `dns.bind`, and in `xds.bind`.
/// At the limit: refused.
inline constexpr std::size_t kDnsBindsMax = 4;
/// Networks in `dns.networks`, and in `xds.networks`.
/// At the limit: refused.
inline constexpr std::size_t kDnsNetworksMax = 64;
/// Bytes of `dns.domain`. The rest of a name's 253 is for a member and an overlay.
/// At the limit: refused.
inline constexpr std::size_t kDnsDomainBytesMax = 100;
/// Bytes of a DNS answer over UDP, if the client accepts so many. Only this host gets such answers,
/// so they are not fragmented.
/// At the limit: a random part of the records is sent, marked as truncated.
inline constexpr std::size_t kDnsDatagramBytesMax = 8192;
/// Bytes of a DNS answer over TCP: 4,000 addresses, or 1,000 SRV records.
/// At the limit: a random part of the records is sent, marked as truncated.
inline constexpr std::size_t kDnsMessageBytesMax = 65'535;
/// Names and records that are kept ready for further DNS questions, about 200 bytes each.
/// At the limit: all are dropped, and made again when they are asked for.
inline constexpr std::size_t kDnsCachedMax = 50'000;
/// Host names of instances whose addresses are kept for DNS answers.
/// At the limit: those that were not asked for in 30 s make room, or the new one has no address.
inline constexpr std::size_t kDnsHostNamesMax = 4096;
/// Addresses of one such host name.
/// At the limit: the further ones are left out.
inline constexpr std::size_t kDnsHostAddressesMax = 64;
/// Host names of instances that are looked up at the same time, each on a thread.
/// At the limit: further names wait.
inline constexpr std::size_t kDnsLookupsMax = 8;
/// Names of other services that are followed for one DNS answer, as addresses of instances.
/// At the limit: further names have no address.
inline constexpr std::size_t kDnsFollowedMax = 32;
/// DNS names that fit several services, and that the log has reported.
/// At the limit: further ones are not logged.
inline constexpr std::size_t kDnsClashesMax = 64;

}  // namespace grapevine
