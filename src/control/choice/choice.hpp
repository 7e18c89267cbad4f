#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "control/choice/policy.hpp"
#include "control/choice/rank.hpp"
#include "control/service_list.hpp"

// Which instances this host should use now: one function for DNS, both HTTP APIs and the libraries.
// Whether a host is dead is agreed and careful. This is local and quick, and harmless if it is
// wrong.
namespace grapevine::control {

/// What this host knows about the instances of one service, beside their list.
struct Outlook {
    using Key = ServiceRow::Key;

    Policy policy{};  ///< Of the service, or else of the overlay.
    std::string zone_label{};
    std::string own_zone{};
    std::vector<std::string> zones{};  ///< The others, nearest first, as far as that is known.
    /// They work again, but not yet for long enough to end a failover.
    std::set<Key> recovering{};
    /// They are critical, but not missed: stopped, dismissed, or with a port that is not open yet.
    std::set<Key> retired{};
    /// An external instance is in each zone from which it is checked.
    std::map<Key, std::set<std::string>> external_zones{};
    std::map<Key, Evidence> evidence{};  ///< Where this host knows more than `evidence_in`.
    friend bool operator==(const Outlook&, const Outlook&) = default;

    [[nodiscard]] bool is_in_tier(const ServiceRow& row, const Policy::Tier& tier) const;
    [[nodiscard]] Evidence evidence_of(const ServiceRow& row) const;
    /// The row is ordinary, and nothing is known here that could speak against it.
    [[nodiscard]] bool is_steady(const ServiceRow& row) const;
};

/// Whether this set or map has the key of any instance on this host.
[[nodiscard]] bool has_host(const auto& by_key, MemberId host) {
    if (by_key.empty()) return false;
    const auto found = by_key.lower_bound({host, {}});
    if (found == by_key.end()) return false;
    if constexpr (requires { found->first.first; }) {
        return found->first.first == host;
    } else {
        return found->first == host;
    }
}

/// The value of the label, or nothing: hosts without it form a zone too.
[[nodiscard]] std::string_view zone_of(const Labels& labels, std::string_view zone_label);

/// What became of one instance. The first three are used.
enum class Pick : std::uint8_t {
    preferred,
    failover,     ///< The tiers before its own have too few.
    last_resort,  ///< Its rank is a last resort, and there is nothing better.
    in_doubt,     ///< It is available in the agreed list, and has a lower rank here.
    recovering,
    later,  ///< The tiers before its own have enough.
    no_tier,
    unavailable,
};
[[nodiscard]] constexpr bool is_used(Pick pick) {
    return pick <= Pick::last_resort;
}

/// The instances are sorted into *tiers* by a policy. The first tier that has instances is used,
/// and further ones are added until enough *steady* instances are chosen: available, not in doubt
/// and not recovering. Enough are half of those that each used tier should have, and two if it
/// should have several, so that one survivor does not get the load of all. Instances that are
/// drained, starting or retired are not missed.
///
/// The reserve (see Rank) counts as available if it outnumbers the available instances. So one
/// silent host among several is dropped, which matters because the kernel of a frozen machine still
/// accepts connections. If nothing is left, it uses the best last resort.
class Choice {
public:
    enum class FailOpen : std::uint8_t { as_registered, always };

    /// `rows`: those that the reader would accept, also the unavailable ones. They and `outlook`
    /// outlive it.
    Choice(const Outlook& outlook, const Policy& policy, std::vector<const ServiceRow*> rows,
           FailOpen fail_open = FailOpen::as_registered);

    [[nodiscard]] const std::vector<const ServiceRow*>& rows() const { return rows_; }
    [[nodiscard]] Pick pick(std::size_t row) const { return picks_.at(row); }
    [[nodiscard]] Rank rank(std::size_t row) const { return ranks_.at(row); }
    /// It is used, because its port accepts.
    [[nodiscard]] bool is_reserve(std::size_t row) const;
    /// The row, or its stand-in if it is used and not available.
    [[nodiscard]] const ServiceRow* shown(std::size_t row) const;
    /// As they are shown.
    [[nodiscard]] std::vector<const ServiceRow*> used() const;
    /// For people. Empty if there is nothing to say.
    [[nodiscard]] std::string reason(std::size_t row) const;
    /// "1 of 3 instances in zone fra work, so zone ams is used"; empty unless it is a failover.
    [[nodiscard]] std::string failover() const;

private:
    struct Tier {
        Policy::Tier rule;
        std::size_t expected = 0;
        std::size_t steady = 0;
    };

    void make_tiers(const Policy& policy);
    [[nodiscard]] std::size_t tier_of(const ServiceRow& row) const;
    [[nodiscard]] Pick condition_of(const ServiceRow& row, Rank rank) const;
    [[nodiscard]] std::size_t count_open_tiers() const;
    void call_up_reserve(const Policy& policy);
    void fall_back();
    [[nodiscard]] std::string shortage() const;

    const Outlook& outlook_;
    std::vector<const ServiceRow*> rows_;
    bool has_preference_ = false;
    std::vector<Tier> tiers_;
    std::size_t first_ = 0;  ///< The first tier that should have instances.
    std::vector<std::size_t> tier_of_row_;
    std::vector<Rank> ranks_;
    std::vector<Pick> picks_;
};

}  // namespace grapevine::control
