#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Bytes of a name that a gRPC client asks for, as of a name in DNS.
/// At the limit: the name gets no answer, and a condition says so.
inline constexpr std::size_t kXdsNameBytesMax = 253;
/// Names on one xDS stream, of each type of resource. Only Node asks for several on one stream.
/// At the limit: further names get no answer, and a condition says so.
inline constexpr std::size_t kXdsStreamNamesMax = 256;
/// Resources that all xDS streams together ask for. A client needs three for each service.
/// At the limit: further names get no answer, and a condition says so.
inline constexpr std::size_t kXdsSubscriptionsMax = 65'536;
/// Different names whose instances xDS follows.
/// At the limit: further names get no answer, and a condition says so.
inline constexpr std::size_t kXdsTargetsMax = 1024;
/// Addresses that a gRPC client gets for one name. It connects to each.
/// At the limit: further ones are left out, and a condition says so.
inline constexpr std::size_t kXdsEndpointsMax = 4096;
/// Bytes that are kept of the text with which a gRPC client rejects an update.
/// At the limit: the rest is cut off.
inline constexpr std::size_t kXdsRejectionBytesMax = 400;
/// Conditions of xDS of each kind.
/// At the limit: those of further names are not listed.
inline constexpr std::size_t kXdsConditionsMax = 8;

}  // namespace grapevine
