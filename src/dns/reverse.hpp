#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "control/services_lookup.hpp"
#include "dns/message.hpp"

// From an address to its name: in-addr.arpa (RFC 1035, section 3.5) and ip6.arpa (RFC 3596).
namespace grapevine::dns {

/// The labels of in-addr.arpa, and of ip6.arpa.
inline constexpr std::size_t kReverseZoneLabels = 2;

/// 4 or 16 bytes, as `address_bytes` has them. Nothing if the name is not that of a whole address.
[[nodiscard]] std::optional<std::string> read_reverse_name(NameView name);

/// NODE.node.OVERLAY for a member, else NAME.service.OVERLAY for an instance with this address of
/// its own; to be followed by a domain. Of several, the first in the alphabet. Empty: nobody.
[[nodiscard]] Name owner_of(const control::ServiceLookup& lookup, const std::string& overlay,
                            const std::string& address);

}  // namespace grapevine::dns
