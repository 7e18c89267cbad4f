#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "api/consul/call.hpp"

namespace grapevine::api::consul {

/// Decides how often the blocking queries of a route are answered. In a large overlay something
/// changes all the time, so one watcher of all hosts would keep a processor busy.
///
/// A route *pauses* while an answer of it is made in steps. After that it pauses for kPerStep for
/// each step but the first, at most for kPauseMax. Its watchers then get one answer together.
class RoutePauses {
public:
    /// Ten times the work of a step.
    static constexpr Duration kPerStep = std::chrono::milliseconds(10);
    static constexpr Duration kPauseMax = std::chrono::seconds(1);

    /// An answer is being made, and has taken its first step.
    void begin(const Route* route) { ++pauses_[route].making; }
    /// It is done, after so many further steps. `advance` is due.
    void end(const Route* route, std::uint64_t steps) {
        Pause& pause = pauses_.at(route);
        --pause.making;
        pause.length = std::min(kPauseMax, kPerStep * static_cast<std::int64_t>(steps));
    }
    [[nodiscard]] bool has(const Route* route) const { return pauses_.contains(route); }

    /// True if a pause has ended.
    [[nodiscard]] bool advance(Instant now) {
        for (auto& [route, pause] : pauses_) {
            if (const auto length = std::exchange(pause.length, std::nullopt))
                pause.until = now + *length;
        }
        return std::erase_if(pauses_, [now](const auto& each) {
                   return each.second.making == 0 && now >= each.second.until;
               }) > 0;
    }
    [[nodiscard]] Instant deadline() const {
        Instant due = kNever;
        for (const auto& [route, pause] : pauses_) {
            if (pause.making == 0) due = std::min(due, pause.length ? Instant() : pause.until);
        }
        return due;
    }

private:
    struct Pause {
        int making = 0;
        std::optional<Duration> length{};  ///< It begins at the next `advance`.
        Instant until{};
    };
    std::map<const Route*, Pause> pauses_;
};

}  // namespace grapevine::api::consul
