#include "sim/year/witnesses.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::sim::year {

void Witnesses::step() {
    const Moment now = fleet_.world().now();
    for (HostIndex index = 0; index < daemons_.size(); ++index) {
        const Host& host = fleet_.host(index);
        Daemon& daemon = daemons_[index];
        if (std::exchange(daemon.starts, host.daemon_starts) != host.daemon_starts ||
            fleet_.api(index) == nullptr || fleet_.links().is_unplugged(index))
            daemon.away_at = now;
        for (const Program& program : host.programs) {
            if (program.serves() && !program.is_drained) served_at_[program.service] = now;
        }
    }
    for (const Service service : kServices) {
        for (const Callers::Outage& outage : callers_.outages(service))
            daemons_[outage.host].failed_at[service] = now;
    }
}

bool Witnesses::has_stayed(HostIndex host, Duration span) const {
    return daemons_[host].away_at < fleet_.world().now() - span;
}

bool Witnesses::has_any_stayed(Duration span) const {
    return std::ranges::any_of(fleet_.answering(),
                               [&](HostIndex host) { return has_stayed(host, span); });
}

bool Witnesses::were_away(std::optional<Service> down, Duration span) const {
    if (!has_any_stayed(span)) return true;
    const auto is_recent = [&](const std::map<Service, Moment>& times) {
        return down && times.contains(*down) && times.at(*down) >= fleet_.world().now() - span;
    };
    // One host testifies for all callers that fail, and the judge does not know which.
    return is_recent(served_at_) && std::ranges::any_of(Callers::kHosts, [&](HostIndex host) {
               return is_recent(daemons_[host].failed_at) && !has_stayed(host, span);
           });
}

bool Witnesses::were_all_away(const std::set<std::string>& names, Duration span) const {
    const std::vector<HostIndex> running = fleet_.answering();
    return !names.empty() && std::ranges::none_of(running, [&](HostIndex host) {
        const auto is_heard = [&](HostIndex other) {
            return other != host && fleet_.links().carries_gossip(host, other);
        };
        return names.contains(fleet_.host(host).name) && has_stayed(host, span) &&
               std::ranges::any_of(running, is_heard);
    });
}

}  // namespace grapevine::sim::year
