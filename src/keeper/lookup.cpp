#include "keeper/lookup.hpp"

#include <algorithm>
#include <set>

#include "base/text.hpp"

namespace grapevine::keeper {

bool Lookup::knows(const std::string& name) const {
    if (!is_settled()) return false;
    if (!is_partial()) return true;
    const auto list = catalogue().find(name);
    return std::ranges::any_of(list->rows(), [](const auto& row) {
        return row->instance.is_own && row->instance.is_available;
    });
}

const std::vector<std::string>& Lookup::zones() const {
    const std::pair source(indexes().hosts, zone_label());
    if (std::exchange(zones_source_, source) == source) return zones_;
    std::set<std::string> names;
    for (const control::ServiceHost& host : hosts()) {
        if (host.is_listed()) names.emplace(control::zone_of(host.labels, zone_label()));
    }
    names.erase("");
    return zones_ = {names.begin(), names.end()};
}

control::ServiceRows Lookup::find_on(const std::string& host_id) const {
    const MemberId host(parse_number<std::uint64_t>(host_id, 16).value_or(0));
    return catalogue().rows_on(host);
}

}  // namespace grapevine::keeper
