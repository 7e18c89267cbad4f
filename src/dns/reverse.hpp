#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "control/services.hpp"
#include "dns/message.hpp"

// From an address to its name: in-addr.arpa (RFC 1035, section 3.5) and ip6.arpa (RFC 3596).
namespace grapevine::dns {

/// The labels of in-addr.arpa, and of ip6.arpa.
inline constexpr std::size_t kReverseZoneLabels = 2;

/// 4 or 16 bytes, as `address_bytes` has them. Nothing if the name is not that of a whole address.
[[nodiscard]] std::optional<std::string> read_reverse_name(NameView name);

/// Who has an address in one overlay. A question costs a lookup. After a change, the next one reads
/// the hosts again, or those services that have changed.
class AddressOwners {
public:
    /// NODE.node.OVERLAY for a member, else NAME.service.OVERLAY for an instance with this address
    /// of its own; to be followed by a domain. Of several, the first in the alphabet. Empty:
    /// nobody.
    [[nodiscard]] Name find(const control::Services& services, const std::string& overlay,
                            const std::string& address);

private:
    /// The first label of a name, by address.
    struct Owners {
        std::uint64_t index = 0;
        std::map<std::string, std::string> labels{};

        void add(const std::string& address, const std::string& label);
    };

    void read_hosts(const control::ServiceLookup& lookup);
    void read_services(const control::Services& services);

    std::string overlay_;
    Owners hosts_;
    Owners instances_;
    std::map<std::string, Owners> by_service_;
};

}  // namespace grapevine::dns
