#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/limits.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// The renderers that have not confirmed an eviction yet. Those whose time is over are overdue.
class OverdueRenderers {
public:
    /// A renderer that is away for good cannot end its condition. As long as for a crash.
    static constexpr Duration kLife = std::chrono::hours(24);

    OverdueRenderers() = default;
    explicit OverdueRenderers(std::vector<OverdueRenderer> stored) : all_(std::move(stored)) {}

    /// It is overdue after `patience`, or as soon as it is for another eviction.
    void add(Instant now, const std::string& who, OverdueRenderer::Eviction eviction,
             Duration patience = {}) {
        auto found = find(who);
        if (found == all_.end() && all_.size() >= kReadersNamedMax) return;
        if (found == all_.end()) found = all_.insert(found, {who});
        found->until = std::clamp(found->until, now + kLife, now + patience + kLife);
        auto& evictions = found->evictions;
        if (evictions.size() < kInquiriesMax &&
            std::ranges::count(evictions, eviction.host, &OverdueRenderer::Eviction::host) == 0)
            evictions.push_back(std::move(eviction));
    }
    void has_dropped(const std::string& who, MemberId evicted) {
        const auto found = find(who);
        if (found == all_.end()) return;
        std::erase_if(found->evictions, [&](const auto& each) { return each.host == evicted; });
        if (found->evictions.empty()) all_.erase(found);
    }
    void rename(const std::string& from, const std::string& to) {
        const auto found = find(from);
        if (found == all_.end()) return;
        const OverdueRenderer old = std::move(*found);
        all_.erase(found);
        for (const auto& eviction : old.evictions) add(old.until - kLife, to, eviction);
    }
    void expire(Instant now) {
        std::erase_if(all_, [&](const OverdueRenderer& each) { return each.until <= now; });
    }

    [[nodiscard]] const std::vector<OverdueRenderer>& all() const { return all_; }
    [[nodiscard]] std::vector<OverdueRenderer::Eviction> evictions_of(
        const std::string& who) const {
        const auto found = std::ranges::find(all_, who, &OverdueRenderer::who);
        return found == all_.end() ? std::vector<OverdueRenderer::Eviction>() : found->evictions;
    }
    [[nodiscard]] std::vector<std::string> names(Instant now) const {
        std::vector<std::string> found;
        for (const OverdueRenderer& each : all_) {
            if (now >= each.until - kLife && now < each.until) found.push_back(each.who);
        }
        return found;
    }

private:
    std::vector<OverdueRenderer>::iterator find(const std::string& who) {
        return std::ranges::find(all_, who, &OverdueRenderer::who);
    }

    std::vector<OverdueRenderer> all_;  ///< At most kReadersNamedMax.
};

}  // namespace grapevine::service
