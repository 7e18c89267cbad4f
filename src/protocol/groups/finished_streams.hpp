#pragma once

#include <string>
#include <string_view>

#include "protocol/groups/job_stream.hpp"
#include "protocol/map/map.hpp"
#include "protocol/map/wall_clock.hpp"

namespace grapevine::protocol {

/// Records in the shared map which jobs of an ended stream are finished. The map outlasts all
/// hosts, so a disk that returns after weeks, or from a backup, repeats none of them.
///
///     .grapevine/g/~GROUP/STREAM    "FIRST LAST " for each finished range, all in hexadecimal
class FinishedStreams {
public:
    /// These keys sort after the definitions of groups, which are listed often.
    static constexpr std::string_view kPrefix = ".grapevine/g/~";
    /// Twice as long as a host stays expected after its stop.
    static constexpr Duration kLifetime = std::chrono::days(60);

    FinishedStreams(SharedMap& map, const WallClock& clock) : map_(map), clock_(clock) {}

    /// Finishes the recorded jobs in `state`. Returns whether that has changed it.
    bool merge_into(Instant now, wire::GroupId group, const wire::StreamId& stream,
                    JobStream& state) const;
    /// Whether `record` would change nothing.
    [[nodiscard]] bool has(Instant now, wire::GroupId group, const wire::StreamId& stream,
                           const JobStream& state) const;
    /// Refused while the map is full.
    Outcome<void> record(Instant now, wire::GroupId group, const wire::StreamId& stream,
                         const JobStream& state);

private:
    SharedMap& map_;
    const WallClock& clock_;
};

}  // namespace grapevine::protocol
