#pragma once

#include <optional>
#include <vector>

#include "control/views.hpp"
#include "overlay/group_reports.hpp"
#include "overlay/overlay.hpp"

// Explains to users why joining does not work, on both sides.
namespace grapevine::overlay {

/// The result of contacting each seed. `bound`: where the overlay listens.
std::vector<control::SeedReport> seed_reports(Instant now, const Overlay& overlay,
                                              const Endpoint& bound);

/// See service::EntryPage::may_be_first.
[[nodiscard]] bool may_be_first(Instant now, const Overlay& overlay, const Endpoint& bound);
/// See service::EntryPage::may_miss_seeds.
[[nodiscard]] bool may_miss_seeds(Instant now, const Overlay& overlay, const Endpoint& bound);

/// Finds the conditions of one overlay that only its own thread can see.
class OverlayWatch {
public:
    /// Hosts that start together need some seconds until all listen.
    static constexpr Duration kAlonePatience = std::chrono::seconds(10);
    /// Longer than the pause between two attempts of a member that is not alone.
    static constexpr Duration kRefusalLife = std::chrono::seconds(45);

    /// Longer than all members need to obey a decision about their common settings.
    static constexpr Duration kDifferencePatience = std::chrono::seconds(20);

    /// After a start, a member fetches old events, which the others may drop meanwhile. Nothing
    /// special in this value: a full retention arrives within seconds.
    static constexpr Duration kRefillTime = std::chrono::seconds(30);

    explicit OverlayWatch(Instant now)
        : started_at_(now), had_company_at_(now), had_equal_settings_at_(now) {}

    /// The conditions that hold, once a second at most, and only if there are or were any.
    std::optional<std::vector<control::Condition>> look(Instant now, const Overlay& overlay,
                                                        const Endpoint& bound);

private:
    /// Adds `never_joined` until this member has met another, or has found that it is the first.
    void add_never_joined(Instant now, const Overlay& overlay, const Endpoint& bound,
                          std::vector<control::Condition>& present);
    void add_loss(Instant now, const Overlay& overlay,
                  std::vector<control::Condition>& present) const;

    Instant started_at_;
    bool has_joined_ = false;
    Instant had_company_at_;
    Instant had_equal_settings_at_;
    Instant next_look_{};
    bool had_any_ = false;
    std::uint64_t dropped_cells_ = 0;
    Instant map_full_until_{};
    GroupWatch groups_;
};

}  // namespace grapevine::overlay
