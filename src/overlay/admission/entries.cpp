#include "overlay/admission/entries.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/mutant.hpp"
#include "crypto/signed_bytes.hpp"
#include "service/expectations.hpp"

namespace grapevine::overlay {
namespace {

/// All keys of a host begin with that of its statuses.
std::string prefix_of_host(MemberId host) {
    return service::key_of({host, service::EntryKind::statuses});
}

std::optional<std::string> service_of_instance(std::string_view value) {
    auto name = service::decode_service_name(crypto::unverified_content(as_bytes(value)));
    return name ? std::optional(*std::move(name)) : std::nullopt;
}

}  // namespace

std::set<MemberId> hosts_in_map(const protocol::Node& node, Instant now) {
    std::set<MemberId> hosts;
    for (std::string after;;) {
        const auto page = node.state().list(node.moment(now), service::kPrefix, after, 1, SIZE_MAX);
        const auto name =
            page.entries.empty() ? std::nullopt : service::parse_key(page.entries.front().key);
        if (name && name->host != kNobody) hosts.insert(name->host);
        if (page.next.empty()) return hosts;
        after = name ? std::max(page.next, prefix_of_host(name->host) + '\x7f') : page.next;
    }
}

std::vector<std::string> names_of_unmet_hosts(const protocol::Node& node, Instant now) {
    std::vector<std::string> names;
    for (const MemberId host : hosts_in_map(node, now)) {
        const auto find = [&](service::EntryKind kind) {
            return node.state().find(node.moment(now), service::key_of({host, kind}));
        };
        if (node.membership().find(host) != nullptr || find(service::EntryKind::retirement))
            continue;
        const auto entry = find(service::EntryKind::host);
        if (!entry) continue;
        auto description = service::decode_host(crypto::unverified_content(as_bytes(entry->value)));
        if (description) names.push_back(std::move(description->name));
    }
    return names;
}

std::vector<MemberId> hosts_of_keys(const std::vector<std::string>& keys) {
    static const std::size_t prefix_bytes = prefix_of_host(kNobody).size();
    std::vector<MemberId> hosts;
    std::string_view last;
    for (const std::string_view key : keys) {
        if (std::exchange(last, key.substr(0, prefix_bytes)) == key.substr(0, prefix_bytes))
            continue;
        if (const auto name = service::parse_key(last)) hosts.push_back(name->host);
    }
    return hosts;
}

std::vector<protocol::StateEntry> entries_of(const protocol::Node& node, Instant now,
                                             MemberId host) {
    return node.state()
        .list(node.moment(now), prefix_of_host(host), "", kStateCellsMax, SIZE_MAX)
        .entries;
}

bool is_awaited_since(const protocol::Node& node, Instant now, MemberId host,
                      std::int64_t unix_ms) {
    return std::ranges::none_of(
        entries_of(node, now, host), [&](const protocol::StateEntry& entry) {
            if (std::cmp_greater(protocol::milliseconds_of(entry.version), unix_ms) ||
                entry.key == service::key_of({host, service::EntryKind::retirement}))
                return true;
            if (entry.key != prefix_of_host(host)) return false;
            const auto statuses = service::decode_statuses(as_bytes(entry.value));
            return statuses && (statuses->has_left || statuses->is_ephemeral);
        });
}

std::optional<bool> is_dispensable(const protocol::Node& node, Instant now, MemberId host) {
    const auto value_of = [&](service::EntryKind kind) {
        auto entry = node.state().find(node.moment(now), service::key_of({host, kind}));
        return entry ? std::move(entry->value) : std::string();
    };
    const auto statuses =
        service::decode_statuses(as_bytes(value_of(service::EntryKind::statuses)));
    if (statuses && statuses->is_ephemeral) return true;
    const protocol::Member* const member = node.membership().find(host);
    if (member != nullptr && member->is_present()) return false;
    const auto retirement =
        service::decode_retirement(as_bytes(value_of(service::EntryKind::retirement)));
    return retirement && !retirement->is_automatic ? std::optional(true) : std::nullopt;
}

void erase_entries_of(protocol::Node& node, Instant now, MemberId host) {
    const std::vector<protocol::StateEntry> entries = entries_of(node, now, host);
    const auto map = node.state(now);
    // They are hidden anyway, and the next review tries again.
    for (const protocol::StateEntry& entry : entries)
        std::ignore = map->erase(node.moment(now), entry.key, std::nullopt);
}

std::optional<std::string> service_in(std::string_view key, std::string_view value) {
    const auto name = service::parse_key(key);
    if (!name || name->kind != service::EntryKind::instance) return std::nullopt;
    return service_of_instance(value);
}

bool is_hidden(const admission::Ledger& ledger, std::string_view key, std::string_view value) {
    if (!ledger.is_in_use() || GV_MUTANT(list_any_service)) return false;
    const auto name = service::parse_key(key);
    // The publisher must see its own entries, and withholds the forbidden ones itself.
    if (!name || name->host == kNobody || name->host == ledger.setup().self) return false;
    if (!ledger.is_enforced() || name->kind != service::EntryKind::instance)
        return !ledger.lets_in(name->host);
    const control::Role* const role = ledger.role_of(name->host);
    if (role == nullptr) return true;
    return role->name != control::kAnyRole &&
           !role->permits_service(service_of_instance(value).value_or(""));
}

}  // namespace grapevine::overlay
