#include "dns/reverse.hpp"

#include <ranges>
#include <utility>

#include "base/subnet.hpp"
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

void AddressOwners::Owners::add(const std::string& address, const std::string& label) {
    if (label.empty()) return;
    std::string& first = labels[address];
    if (first.empty() || label < first) first = label;
}

Name AddressOwners::find(const control::Services& services, const std::string& overlay,
                         const std::string& address) {
    if (overlay != overlay_) *this = {};
    overlay_ = overlay;
    read_hosts(services.lookup());
    const auto name_of = [&](const std::string& label, const std::string& kind) {
        // The name of an overlay need not be one of DNS. Without it, the default one is meant.
        Name name = parse_name(overlay).value_or(Name());
        name.insert(name.begin(), {label, kind});
        return name;
    };
    if (const auto host = hosts_.labels.find(address); host != hosts_.labels.end())
        return name_of(host->second, "node");
    read_services(services);
    const auto instance = instances_.labels.find(address);
    return instance == instances_.labels.end() ? Name() : name_of(instance->second, "service");
}

void AddressOwners::read_hosts(const control::ServiceLookup& lookup) {
    if (hosts_.index == lookup.indexes().hosts) return;
    hosts_ = {lookup.indexes().hosts};
    for (const control::ServiceHost& host : lookup.hosts()) {
        if (!host.is_listed()) continue;
        for (const Endpoint& address : host.addresses) {
            if (const auto bytes = address_bytes(address))
                hosts_.add(*bytes, control::dns_label(host.name));
        }
    }
}

void AddressOwners::read_services(const control::Services& services) {
    const control::ServiceLookup& lookup = services.lookup();
    if (instances_.index == lookup.indexes().registrations) return;
    instances_ = {lookup.indexes().registrations};
    auto before = std::exchange(by_service_, {});
    for (const control::ServiceSummary& service : services.list()) {
        Owners& owners = by_service_[service.name] = std::move(before[service.name]);
        if (owners.index != service.index) {
            owners = {service.index};
            const control::ServiceView view = services.find(service.name);
            for (const auto& row : view.list->rows()) {
                if (!row->instance.has_own_address) continue;
                const auto address = parse_address(row->instance.address);
                if (const auto bytes = address ? address_bytes(*address) : std::nullopt)
                    owners.add(*bytes, control::dns_label(service.name));
            }
        }
        for (const auto& [address, label] : owners.labels) instances_.add(address, label);
    }
}

}  // namespace grapevine::dns
