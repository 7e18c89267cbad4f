#include "control/choice/choice.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace grapevine::control {
namespace {

using By = Policy::Tier::By;

Outlook::Key key_of(const ServiceInstance& instance) {
    return {instance.host_id, instance.id};
}

/// Whether its tier has lost something if it does not work.
bool is_expected(const Outlook& outlook, const ServiceInstance& instance) {
    if (instance.is_available) return true;
    const bool is_broken =
        instance.status == ServiceStatus::critical || instance.status == ServiceStatus::flapping;
    const bool has_left = instance.host_status.value_or(MemberStatus::left) == MemberStatus::left;
    return is_broken && !has_left && !outlook.retired.contains(key_of(instance));
}

std::string name_of(const Policy::Tier& tier) {
    if (tier.by == By::anything) return "the others";
    if (tier.by == By::tag) return "tag " + tier.name;
    return tier.name.empty() ? "no zone" : "zone " + tier.name;
}

}  // namespace

std::string_view zone_of(const Labels& labels, std::string_view zone_label) {
    for (const auto& [key, value] : labels) {
        if (key == zone_label) return value;
    }
    return {};
}

bool Outlook::is_in_tier(const ServiceInstance& instance, const Policy::Tier& tier) const {
    if (tier.by == By::anything) return true;
    if (tier.by == By::tag) return std::ranges::count(instance.tags, tier.name) > 0;
    const auto checked =
        instance.is_external ? external_zones.find(key_of(instance)) : external_zones.end();
    if (checked != external_zones.end()) return checked->second.contains(tier.name);
    return zone_of(instance.labels, zone_label) == tier.name;
}

Choice::Choice(const Outlook& outlook, const Policy& policy, std::vector<const ServiceRow*> rows)
    : outlook_(outlook), rows_(std::move(rows)) {
    make_tiers(policy);
    for (const ServiceRow* row : rows_) {
        const ServiceInstance& instance = row->instance;
        const std::size_t place = tier_of_row_.emplace_back(tier_of(instance));
        const Pick pick = picks_.emplace_back(condition_of(instance));
        if (place == tiers_.size()) continue;
        Tier& tier = tiers_[place];
        tier.expected += is_expected(outlook, instance) ? 1 : 0;
        tier.available += instance.is_available ? 1 : 0;
        tier.steady += pick == Pick::preferred ? 1 : 0;
    }
    while (first_ < tiers_.size() && tiers_[first_].expected == 0) ++first_;
    const std::size_t open = count_open_tiers();
    // The last open tier that has steady instances takes the place of those that recover before it.
    std::size_t last_steady = 0;
    for (std::size_t place = 0; place < open; ++place) {
        if (tiers_[place].steady > 0) last_steady = place;
    }
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        Pick& pick = picks_[row];
        const std::size_t place = tier_of_row_[row];
        if (pick == Pick::unavailable) continue;
        if (place >= open) {
            pick = place == tiers_.size() ? Pick::no_tier : Pick::later;
        } else if (pick == Pick::preferred || (pick == Pick::recovering && place >= last_steady)) {
            pick = place == first_ ? Pick::preferred : Pick::failover;
        }
    }
    fall_back();
}

void Choice::make_tiers(const Policy& policy) {
    using enum Policy::Kind;
    const bool has_zones = !outlook_.zone_label.empty();
    has_preference_ = policy.kind == order || (policy.kind != all && has_zones);
    if (!has_preference_) return tiers_.push_back({});
    for (const Policy::Tier& rule : policy.order) tiers_.push_back({rule});
    if (policy.kind == order) return;
    tiers_.push_back({{By::zone, outlook_.own_zone}});
    if (policy.kind == local) return;
    std::set<std::string_view> unmeasured;
    for (const ServiceRow* row : rows_)
        unmeasured.insert(zone_of(row->instance.labels, outlook_.zone_label));
    for (const std::string& zone : outlook_.zones) {
        tiers_.push_back({{By::zone, zone}});
        unmeasured.erase(zone);
    }
    for (const std::string_view zone : unmeasured)
        tiers_.push_back({{By::zone, std::string(zone)}});
}

std::size_t Choice::tier_of(const ServiceInstance& instance) const {
    const auto found = std::ranges::find_if(
        tiers_, [&](const Tier& tier) { return outlook_.is_in_tier(instance, tier.rule); });
    return static_cast<std::size_t>(found - tiers_.begin());
}

Pick Choice::condition_of(const ServiceInstance& instance) const {
    if (!instance.is_available) return Pick::unavailable;
    // The host of an external instance only checks it.
    if (!instance.is_external && outlook_.doubts.contains(instance.host_id)) return Pick::in_doubt;
    const bool is_recovering =
        !outlook_.recovering.empty() && outlook_.recovering.contains(key_of(instance));
    return is_recovering ? Pick::recovering : Pick::preferred;
}

std::size_t Choice::count_open_tiers() const {
    std::size_t steady = 0;
    std::size_t enough = 1;
    std::size_t open = 0;
    while (open < tiers_.size() && steady < enough) {
        const Tier& tier = tiers_[open++];
        steady += tier.steady;
        enough =
            std::max({enough, (tier.expected + 1) / 2, std::min<std::size_t>(tier.expected, 2)});
    }
    return open;
}

void Choice::fall_back() {
    if (std::ranges::any_of(picks_, is_used)) return;
    const auto best =
        std::ranges::find_if(tiers_, [](const Tier& tier) { return tier.available > 0; });
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        const bool is_best = tier_of_row_[row] == static_cast<std::size_t>(best - tiers_.begin());
        if (picks_[row] == Pick::in_doubt && is_best) picks_[row] = Pick::last_resort;
    }
}

std::vector<const ServiceRow*> Choice::used() const {
    std::vector<const ServiceRow*> chosen;
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (is_used(picks_[row])) chosen.push_back(rows_[row]);
    }
    return chosen;
}

// -- Explanations --

std::string Choice::shortage() const {
    const Tier& first = tiers_.at(first_);
    return fmt::format("{} has {} of {} instances that work", name_of(first.rule), first.steady,
                       first.expected);
}

std::string Choice::reason(std::size_t row) const {
    const auto doubt = [&]() -> std::string {
        return outlook_.doubts.at(rows_[row]->instance.host_id) == Doubt::silent
                   ? "its host does not answer this host"
                   : "its host is suspected";
    };
    switch (picks_.at(row)) {
        case Pick::preferred:
            return has_preference_ ? name_of(tiers_[first_].rule) + " comes first" : "";
        case Pick::failover:
            return shortage();
        case Pick::last_resort:
            return doubt() + ", but nothing else is left";
        case Pick::in_doubt:
            return doubt();
        case Pick::recovering:
            return "it has only just recovered";
        case Pick::later:
            return "enough instances come before those of " +
                   name_of(tiers_[tier_of_row_[row]].rule);
        case Pick::no_tier:
            return "the policy leaves it out";
        case Pick::unavailable:
            break;
    }
    return {};
}

std::string Choice::failover() const {
    std::set<std::size_t> places;
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (picks_[row] == Pick::failover) places.insert(tier_of_row_[row]);
    }
    if (places.empty()) return {};
    std::vector<std::string> names;
    names.reserve(places.size());
    for (const std::size_t place : places) names.push_back(name_of(tiers_[place].rule));
    return fmt::format("{}, so requests go to {}", shortage(), fmt::join(names, " and "));
}

}  // namespace grapevine::control
