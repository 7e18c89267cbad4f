#include "protocol/groups/group_definitions.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/checksum.hpp"
#include "protocol/groups/limits.hpp"
#include "protocol/notices.hpp"

namespace grapevine::protocol {
namespace {

constexpr SharedMap::PutOptions kDateOptions{
    .lifetime_ms = FinishedStreams::kLifetime / std::chrono::milliseconds(1), .expected = {}};

std::string definition_key(wire::GroupId id) {
    return fmt::format("{}{:08x}", GroupDefinitions::kPrefix, id.value());
}

std::string established_key(wire::GroupId id) {
    return definition_key(id) + '!';
}

std::string retirement_key(wire::GroupId id) {
    return fmt::format("{}{:08x}", FinishedStreams::kPrefix, id.value());
}

std::string begin_key(wire::GroupId id) {
    return retirement_key(id) + '@';
}

}  // namespace

wire::GroupId GroupDefinitions::id_of(std::string_view text) {
    return wire::GroupId(static_cast<std::uint32_t>(mix64(fnv1a(as_bytes(text)))));
}

// A date is written before the change that it belongs to, so that members get it first.
Outcome<void> GroupDefinitions::define(Instant now, const std::string& text, Begin begin) {
    const Moment moment = clock_.moment(now);
    if (begin == Begin::now) GV_TRY(map_.put(moment, begin_key(id_of(text)), "", kDateOptions));
    GV_TRY(map_.put(moment, definition_key(id_of(text)), text, {}));
    return {};
}

Outcome<void> GroupDefinitions::establish(Instant now, wire::GroupId id) {
    GV_TRY(map_.put(clock_.moment(now), established_key(id), "", {}));
    return {};
}

Outcome<void> GroupDefinitions::retire(Instant now, wire::GroupId id) {
    const Moment moment = clock_.moment(now);
    GV_TRY(map_.put(moment, retirement_key(id), "", kDateOptions));
    for (const std::string& key : {established_key(id), definition_key(id)}) {
        if (map_.find(moment, key)) GV_TRY(map_.erase(moment, key, std::nullopt));
    }
    return {};
}

WallTime GroupDefinitions::date_of(Instant now, const std::string& key) const {
    const auto entry = map_.find(clock_.moment(now), key);
    // Events of the same millisecond count as earlier.
    return entry ? WallTime{wall_of(entry->version).unix_ms + 1} : WallTime();
}

GroupTerms GroupDefinitions::terms_of(Instant now, const StoredDefinition& definition) const {
    const std::size_t blank = definition.text.find(' ');
    GroupTerms terms{.id = id_of(definition.text),
                     .name = definition.text.substr(0, blank),
                     .pattern = definition.text.substr(blank + 1),
                     .defined_at = definition.defined_at,
                     .is_established = definition.is_established};
    terms.deleted_before = std::max(wiped_before_, date_of(now, retirement_key(terms.id)));
    terms.begins_at = std::max(terms.deleted_before, date_of(now, begin_key(terms.id)));
    return terms;
}

std::vector<GroupTerms> GroupDefinitions::all(Instant now) const {
    const Moment moment = clock_.moment(now);
    std::vector<GroupTerms> found;
    // Two keys for each group. The sides of a partition can each define kGroupsMax.
    for (const StateEntry& entry :
         map_.list(moment, kPrefix, "", 4 * kGroupsMax, SIZE_MAX).entries) {
        const wire::GroupId id = id_of(entry.value);
        if (entry.key != definition_key(id) || !entry.value.contains(' ')) continue;
        found.push_back(terms_of(now, {entry.value, wall_of(entry.version),
                                       map_.find(moment, established_key(id)).has_value()}));
    }
    return found;
}

bool GroupDefinitions::has(Instant now, wire::GroupId id) const {
    return map_.find(clock_.moment(now), definition_key(id)).has_value();
}

std::optional<GroupTerms> GroupDefinitions::revive(Instant now,
                                                   const StoredDefinition& definition) const {
    if (date_of(now, retirement_key(id_of(definition.text))) > definition.defined_at)
        return std::nullopt;
    return terms_of(now, definition);
}

}  // namespace grapevine::protocol
