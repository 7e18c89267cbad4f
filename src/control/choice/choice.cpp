#include "control/choice/choice.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace grapevine::control {
namespace {

using By = Policy::Tier::By;

/// Whether its tier has lost something if it does not work.
bool is_expected(const Outlook& outlook, const ServiceRow& row) {
    const ServiceInstance& instance = row.instance;
    if (instance.is_available) return true;
    const bool is_broken =
        instance.status == ServiceStatus::critical || instance.status == ServiceStatus::flapping;
    const bool has_left = instance.host_status.value_or(MemberStatus::left) == MemberStatus::left;
    return is_broken && !has_left && !outlook.retired.contains(row.key());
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

bool Outlook::is_in_tier(const ServiceRow& row, const Policy::Tier& tier) const {
    const ServiceInstance& instance = row.instance;
    if (tier.by == By::anything) return true;
    if (tier.by == By::tag) return std::ranges::count(instance.tags, tier.name) > 0;
    const bool is_external = !row.is_ordinary && instance.is_external;
    const auto checked = is_external ? external_zones.find(row.key()) : external_zones.end();
    if (checked != external_zones.end()) return checked->second.contains(tier.name);
    return zone_of(instance.labels, zone_label) == tier.name;
}

Evidence Outlook::evidence_of(const ServiceRow& row) const {
    const auto found = evidence.empty() ? evidence.end() : evidence.find(row.key());
    return found == evidence.end() ? evidence_in(row) : found->second;
}

bool Outlook::is_steady(const ServiceRow& row) const {
    return row.is_ordinary && !has_host(evidence, row.host_id) &&
           !has_host(recovering, row.host_id);
}

Choice::Choice(const Outlook& outlook, const Policy& policy, std::vector<const ServiceRow*> rows,
               FailOpen fail_open)
    : outlook_(outlook), rows_(std::move(rows)) {
    make_tiers(policy);
    tier_of_row_.reserve(rows_.size());
    for (const ServiceRow* row : rows_) {
        tier_of_row_.push_back(has_preference_ ? tier_of(*row) : 0);
        if (outlook.is_steady(*row)) {
            ranks_.push_back(Rank::available);
            picks_.push_back(Pick::preferred);
            continue;
        }
        Evidence evidence = outlook.evidence_of(*row);
        if (fail_open == FailOpen::always) evidence.wishes.fails_open = true;
        ranks_.push_back(rank_of(evidence));
        picks_.push_back(condition_of(*row, ranks_.back()));
    }
    if (!outlook.evidence.empty()) call_up_reserve(policy);
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (tier_of_row_[row] == tiers_.size()) continue;
        Tier& tier = tiers_[tier_of_row_[row]];
        const bool is_steady = picks_[row] == Pick::preferred;
        tier.expected += is_steady || is_expected(outlook, *rows_[row]) ? 1 : 0;
        tier.steady += is_steady ? 1 : 0;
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

std::size_t Choice::tier_of(const ServiceRow& row) const {
    const auto found = std::ranges::find_if(
        tiers_, [&](const Tier& tier) { return outlook_.is_in_tier(row, tier.rule); });
    return static_cast<std::size_t>(found - tiers_.begin());
}

void Choice::call_up_reserve(const Policy& policy) {
    std::size_t usable = 0;
    std::size_t first_usable = tiers_.size();
    std::vector<std::size_t> reserve;
    std::vector<std::size_t> queued;
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (tier_of_row_[row] == tiers_.size()) continue;
        if (picks_[row] == Pick::preferred || picks_[row] == Pick::recovering) {
            ++usable;
            first_usable = std::min(first_usable, tier_of_row_[row]);
        }
        if (ranks_[row] == Rank::reserve) reserve.push_back(row);
        if (ranks_[row] != Rank::unverified) continue;
        const Evidence evidence = outlook_.evidence_of(*rows_[row]);
        if (evidence.port == Evidence::Port::queued && !evidence.has_break) queued.push_back(row);
    }
    if (reserve.size() <= usable) return;
    // The few that were asked first must not get the load of all.
    if (usable == 0) reserve.insert(reserve.end(), queued.begin(), queued.end());
    for (const std::size_t row : reserve) {
        const bool has_standby =
            policy.kind == Policy::Kind::order && usable > 0 && tier_of_row_[row] < first_usable;
        if (!has_standby) picks_[row] = Pick::preferred;
    }
}

Pick Choice::condition_of(const ServiceRow& row, Rank rank) const {
    if (rank != Rank::available)
        return row.instance.is_available ? Pick::in_doubt : Pick::unavailable;
    const bool is_recovering =
        !outlook_.recovering.empty() && outlook_.recovering.contains(row.key());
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
    std::map<std::pair<Rank, std::size_t>, std::vector<std::size_t>> by_rank;
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (ranks_[row] != Rank::out && tier_of_row_[row] < tiers_.size())
            by_rank[{ranks_[row], tier_of_row_[row]}].push_back(row);
    }
    if (by_rank.empty()) return;
    for (const std::size_t row : by_rank.begin()->second) picks_[row] = Pick::last_resort;
}

bool Choice::is_reserve(std::size_t row) const {
    return picks_.at(row) < Pick::last_resort && !rows_[row]->instance.is_available;
}

const ServiceRow* Choice::shown(std::size_t row) const {
    if (rows_.at(row)->is_ordinary) return rows_[row];
    const ServiceRow* const stand_in = rows_[row]->stand_in.get();
    return stand_in != nullptr && is_used(picks_[row]) ? stand_in : rows_[row];
}

std::vector<const ServiceRow*> Choice::used() const {
    std::vector<const ServiceRow*> chosen;
    chosen.reserve(rows_.size());
    for (std::size_t row = 0; row < rows_.size(); ++row) {
        if (is_used(picks_[row])) chosen.push_back(shown(row));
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
    const Evidence evidence = outlook_.evidence_of(*rows_.at(row));
    std::string objection(objection_to(evidence));
    if (is_reserve(row) || (picks_[row] < Pick::last_resort && ranks_[row] != Rank::available)) {
        return evidence.port == Evidence::Port::accepts
                   ? objection + ", but its port accepts connections"
                   : objection + ", and its port is not asked yet";
    }
    switch (picks_.at(row)) {
        case Pick::preferred:
            return has_preference_ ? name_of(tiers_[first_].rule) + " comes first" : "";
        case Pick::failover:
            return shortage();
        case Pick::last_resort:
            return objection + ", but nothing else is left";
        case Pick::in_doubt:
            return objection;
        case Pick::recovering:
            return "it has only just recovered";
        case Pick::later:
            return "enough instances come before those of " +
                   name_of(tiers_[tier_of_row_[row]].rule);
        case Pick::no_tier:
            return "the policy leaves it out";
        case Pick::unavailable:
            if (ranks_[row] == Rank::reserve) return "it is in reserve, and enough others work";
            // Otherwise the reason in the agreed list says as much.
            if (evidence.port >= Evidence::Port::accepts) return objection;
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
