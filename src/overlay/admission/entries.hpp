#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admission/ledger.hpp"
#include "protocol/node.hpp"
#include "service/publication.hpp"

// The entries of services in the shared map, as admission sees them.
namespace grapevine::overlay {

[[nodiscard]] std::set<MemberId> hosts_in_map(const protocol::Node& node, Instant now);
/// The hosts that are not retired, and that this daemon knows only by their entries: they went
/// before it started, or it has forgotten them.
[[nodiscard]] std::vector<std::string> names_of_unmet_hosts(const protocol::Node& node,
                                                            Instant now);
[[nodiscard]] std::vector<protocol::StateEntry> entries_of(const protocol::Node& node, Instant now,
                                                           MemberId host);
/// Whether the host has written nothing after `unix_ms`, and is not known to be gone for good.
[[nodiscard]] bool is_awaited_since(const protocol::Node& node, Instant now, MemberId host,
                                    std::int64_t unix_ms);
/// See admission::Enrolment. Nothing if the host is away, and its entries do not say so.
[[nodiscard]] std::optional<bool> is_dispensable(const protocol::Node& node, Instant now,
                                                 MemberId host);
/// One input to the node.
void erase_entries_of(protocol::Node& node, Instant now, MemberId host);

/// Nothing unless the entry is an instance. Its signature is not checked.
[[nodiscard]] std::optional<std::string> service_in(std::string_view key, std::string_view value);

/// Whether the catalogue must take the entry as absent. It stays in the map, so that the maps of
/// all members stay equal.
[[nodiscard]] bool is_hidden(const admission::Ledger& ledger, std::string_view key,
                             std::string_view value);

/// The hosts to whose entries these keys of the map belong. A host can appear more than once.
[[nodiscard]] std::vector<MemberId> hosts_of_keys(const std::vector<std::string>& keys);

}  // namespace grapevine::overlay
