#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "render/pace.hpp"
#include "render/view.hpp"

namespace grapevine::render {

/// The members whose daemon may be restarting, as they were when they were last alive. Lists with
/// a `grace` show these rows in place of those of the view.
///
/// These rows outlive the view, which is read again after a restart of our own daemon. That daemon
/// does not know a member that has stopped at the same time, as when a tool restarts all daemons.
/// So a member that the new view lacks gets the grace too.
///
/// Bounds: one row for each member that was alive within the longest grace. Without a grace, none.
class StoppedMembers {
public:
    void want(Duration grace);

    /// Call it before `view` is replaced by a new reading.
    void note_reading(const View& view, Instant now);
    /// Takes the `changes` that have led to `view`, and appends one for each grace that has ended.
    void advance(const View& view, Moment& moment, std::vector<Change>& changes);

    /// The members of `view`, with the last living row of each that is within `grace`.
    [[nodiscard]] View::Rows rows(const View& view, Duration grace, Instant now) const;

private:
    struct Stopped {
        json::value row;
        Instant since;
    };

    std::set<Duration> graces_;
    std::map<std::string, Stopped> stopped_;  ///< By the id of the member.
    Instant advanced_at_{};
};

}  // namespace grapevine::render
