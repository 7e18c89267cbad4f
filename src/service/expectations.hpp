#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "service/publication.hpp"

// What should exist, apart from what does. Any member writes these entries of the shared map
// (status::Clerk), so they are not signed:
//
//     .grapevine/s/NOBODY?NAME   a service is expected although it may have no instance
//     .grapevine/s/MEMBER~       this host is no longer expected
//
// Times are those of the overlay, in milliseconds since 1970.
namespace grapevine::service {

struct ExpectedService {
    std::uint32_t needs = 0;
    std::int64_t needs_ms = 0;    ///< When that number was written.
    std::int64_t lost_ms = 0;     ///< When its last instance went unasked, or 0. So for the next.
    std::int64_t retired_ms = 0;  ///< When a person retired it.
    bool is_optional = false;     ///< Its last instances were.
    friend bool operator==(const ExpectedService&, const ExpectedService&) = default;
};
using ExpectedServices = std::map<std::string, ExpectedService>;

struct Retirement {
    std::int64_t at_ms = 0;
    /// No person has said so. The host may live on behind a partition.
    bool is_automatic = false;
    friend bool operator==(const Retirement&, const Retirement&) = default;
};

[[nodiscard]] Bytes encode(const ExpectedService& service);
[[nodiscard]] Bytes encode(const Retirement& retirement);
/// Fields that later releases add at the end are ignored.
Result<ExpectedService> decode_expected(ByteView bytes);
Result<Retirement> decode_retirement(ByteView bytes);

}  // namespace grapevine::service
