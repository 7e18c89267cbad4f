#include "keeper/lookup.hpp"

#include <set>

#include "base/text.hpp"

namespace grapevine::keeper {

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
