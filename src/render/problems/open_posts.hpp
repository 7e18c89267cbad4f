#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "render/values.hpp"

namespace grapevine::render {

/// The rows that this host has posted, until some host has posted their end.
///
/// In a partition each side posts its own rows, and afterwards the shared map keeps the lists of
/// one side. A row that is missing there may have ended, or may never have been known to that side.
/// To tell these apart, each host publishes the ends that it has posted, under a key of its own.
///
/// It keeps kAlertsMax rows and publishes as many ends. At the limit, the oldest are forgotten.
class OpenPosts {
public:
    /// The ends of another host arrive within this time after its lists.
    static constexpr Duration kNewsTime = std::chrono::seconds(15);
    /// A host that was away for longer can post an end again.
    static constexpr std::chrono::milliseconds kEndsLifetime = std::chrono::days(7);

    /// From `saved`, or null.
    explicit OpenPosts(const json::value& saved);
    [[nodiscard]] json::value saved() const { return posts_; }

    /// This host has posted these changes. `ends`: those that it has published so far. Returns what
    /// it must publish instead; empty if nothing has ended.
    [[nodiscard]] std::string note_run(WallTime now, const json::array& changes,
                                       const json::value& ends);
    /// Some of its rows are not in these lists by name.
    [[nodiscard]] bool are_missing_in(const json::value& lists) const;
    /// Forgets the missing rows that any host has ended, and puts the others back into `lists`.
    /// Returns the ids of the latter.
    std::vector<std::string> restore(json::object& lists, const std::vector<json::value>& ends);

private:
    json::array posts_;  ///< Oldest first; each has `list`, `row` and `at_ms`.
};

}  // namespace grapevine::render
