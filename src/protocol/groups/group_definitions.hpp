#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/groups/group_context.hpp"
#include "protocol/map/map.hpp"
#include "protocol/map/wall_clock.hpp"

namespace grapevine::protocol {

/// The keys of the shared map that define groups, so that a group outlasts its workers and all
/// restarts:
///
///     .grapevine/g/ID      "NAME PATTERN"; its version is the time of the first worker
///     .grapevine/g/ID!     the group was declared, or has still had workers an hour later
///     .grapevine/g/~ID     its version is the time of the last retirement
///     .grapevine/g/~ID@    its version is the time from which events are jobs
///
/// A missing definition is no retirement: the map may have been wiped, or may not have arrived.
class GroupDefinitions {
public:
    static constexpr std::string_view kPrefix = ".grapevine/g/";
    /// Which events a new group takes.
    enum class Begin : std::uint8_t { with_retained, now };

    GroupDefinitions(SharedMap& map, const WallClock& clock) : map_(map), clock_(clock) {}

    [[nodiscard]] static bool is_own_key(const std::string& key) {
        return key.starts_with(kPrefix);
    }
    [[nodiscard]] static wire::GroupId id_of(std::string_view text);

    void wipe_events(WallTime before) { wiped_before_ = before; }
    Outcome<void> define(Instant now, const std::string& text, Begin begin);
    Outcome<void> establish(Instant now, wire::GroupId id);
    Outcome<void> retire(Instant now, wire::GroupId id);

    [[nodiscard]] std::vector<GroupTerms> all(Instant now) const;
    [[nodiscard]] bool has(Instant now, wire::GroupId id) const;
    /// The terms of a group that the map does not define. Nothing if it was retired since.
    [[nodiscard]] std::optional<GroupTerms> revive(Instant now,
                                                   const StoredDefinition& definition) const;

private:
    [[nodiscard]] GroupTerms terms_of(Instant now, const StoredDefinition& definition) const;
    [[nodiscard]] WallTime date_of(Instant now, const std::string& key) const;

    SharedMap& map_;
    const WallClock& clock_;
    WallTime wiped_before_{};
};

}  // namespace grapevine::protocol
