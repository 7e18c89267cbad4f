#include "service/offer/off_hosts.hpp"

#include <algorithm>
#include <set>

namespace grapevine::service {

std::vector<Endpoint> off_hosts_to_greet(Instant now, const Catalogue& catalogue,
                                         const Selector& selector) {
    std::set<Endpoint> needed;
    for (const std::string& name : selector.names()) {
        const auto list = catalogue.find(name);
        const auto is_up = [](const auto& row) { return row->instance.is_available; };
        if (!list->has_fallbacks() ||
            (std::ranges::any_of(list->rows(), is_up) && !selector.is_probing(name)))
            continue;
        for (const auto& row : list->rows()) {
            const HostRecord& host = catalogue.host_table().records().at(row->host_id);
            if (host.was_found_off && row->fallback == control::Fallback::silent_daemon)
                needed.insert(host.visible.addresses().front());
        }
    }
    std::vector<Endpoint> all(needed.begin(), needed.end());
    if (all.size() <= kHellosPerSecondMax) return all;
    const auto second = static_cast<std::size_t>(now.time_since_epoch() / std::chrono::seconds(1));
    const auto first = static_cast<std::ptrdiff_t>(second * kHellosPerSecondMax % all.size());
    std::ranges::rotate(all, all.begin() + first);
    all.resize(kHellosPerSecondMax);
    return all;
}

}  // namespace grapevine::service
