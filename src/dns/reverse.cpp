#include "dns/reverse.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/text.hpp"
#include "control/services_lookup.hpp"
#include "dns/zone.hpp"

namespace grapevine::dns {
namespace {

std::optional<std::string> reverse_of_v4(NameView labels) {
    constexpr std::size_t kBytes = 4;
    if (labels.size() != kBytes) return std::nullopt;
    std::string address;
    for (const std::string& label : std::views::reverse(labels)) {
        const auto byte = parse_number<std::uint8_t>(label);
        if (!byte || std::to_string(*byte) != label) return std::nullopt;
        address += static_cast<char>(*byte);
    }
    return address;
}

std::optional<std::string> reverse_of_v6(NameView labels) {
    constexpr std::size_t kDigits = 32;
    if (labels.size() != kDigits) return std::nullopt;
    std::string address;
    unsigned byte = 0;
    bool is_half = false;
    for (const std::string& label : std::views::reverse(labels)) {
        const auto digit = parse_number<std::uint8_t>(label, 16);
        if (!digit || label.size() != 1) return std::nullopt;
        byte = ((byte << 4U) | *digit) & 0xffU;
        is_half = !is_half;
        if (!is_half) address += static_cast<char>(byte);
    }
    return address;
}

}  // namespace

std::optional<std::string> read_reverse_name(NameView name) {
    if (name.size() < kReverseZoneLabels || name.back() != "arpa") return std::nullopt;
    const NameView front = name.first(name.size() - kReverseZoneLabels);
    if (name[front.size()] == "in-addr") return reverse_of_v4(front);
    if (name[front.size()] == "ip6") return reverse_of_v6(front);
    return std::nullopt;
}

Name owner_of(const control::ServiceLookup& lookup, const std::string& overlay,
              const std::string& address) {
    constexpr std::size_t kV4Bytes = 4;
    Endpoint endpoint = address.size() == kV4Bytes ? Endpoint::v4(0, 0, 0, 0, 0) : Endpoint();
    std::ranges::copy_backward(as_bytes(address), endpoint.ip.end());
    if (address_bytes(endpoint) != address) return {};
    const control::AddressOwners owners = lookup.owners_of(endpoint);
    const bool is_host = !owners.hosts.empty();
    std::set<std::string> labels;
    for (const std::string& name : is_host ? owners.hosts : owners.services)
        labels.insert(control::dns_label(name));
    if (labels.empty()) return {};
    // The name of an overlay need not be one of DNS. Without it, the default one is meant.
    Name name = parse_name(overlay).value_or(Name());
    name.insert(name.begin(), {*labels.begin(), is_host ? "node" : "service"});
    return name;
}

}  // namespace grapevine::dns
