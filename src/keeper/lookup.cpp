#include "keeper/lookup.hpp"

#include <algorithm>
#include <set>

namespace grapevine::keeper {

bool Lookup::knows(const std::string& name) const {
    if (!is_settled()) return false;
    if (!is_partial() && (name.empty() || !registry_.follower().may_miss_services())) return true;
    const auto list = catalogue().find(name);
    // Readers must learn that the last instance of this host has gone, or its drain would not end.
    if (!is_partial()) return !list->rows().empty() || registry_.local().has_had(name);
    return std::ranges::any_of(list->rows(), [](const auto& row) {
        return row->instance.is_own && row->instance.is_available;
    });
}

const std::vector<std::string>& Lookup::zones() const {
    const std::pair source(indexes().hosts, zone_label());
    if (std::exchange(zones_source_, source) == source) return zones_;
    std::set<std::string_view> names;
    visit_hosts([&](const control::HostBrief& host) {
        if (host.is_listed) names.insert(control::zone_of(host.labels, zone_label()));
    });
    names.erase("");
    zones_.assign(names.begin(), names.end());
    return zones_;
}

}  // namespace grapevine::keeper
