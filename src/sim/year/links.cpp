#include "sim/year/links.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace grapevine::sim::year {
namespace {

bool is_one_of(const std::vector<HostIndex>& hosts, HostIndex host) {
    return std::ranges::find(hosts, host) != hosts.end();
}

bool separates(const Links::Fault& fault, HostIndex one, HostIndex other) {
    return (is_one_of(fault.some, one) && is_one_of(fault.others, other)) ||
           (is_one_of(fault.some, other) && is_one_of(fault.others, one));
}

}  // namespace

Links::Number Links::add(Fault fault) {
    const bool is_against_all = fault.others.empty() && fault.kind != Fault::Kind::loss;
    for (HostIndex host = 0; is_against_all && host < world_.size(); ++host) {
        if (!is_one_of(fault.some, host)) fault.others.push_back(host);
    }
    faults_.emplace(++last_number_, std::move(fault));
    apply();
    return last_number_;
}

void Links::remove(Number number) {
    if (faults_.erase(number) > 0) apply();
}

void Links::clear() {
    faults_.clear();
    apply();
}

void Links::apply() {
    world_.heal();
    for (const Fault& fault : faults_ | std::views::values) {
        if (fault.kind != Fault::Kind::loss) {
            world_.cut(fault.some, fault.others);
            if (fault.kind != Fault::Kind::one_way) world_.cut(fault.others, fault.some);
            continue;
        }
        for (const HostIndex host : fault.some) {
            world_.network().set_inbound_loss(host, kLoss);
            world_.network().set_outbound_loss(host, kLoss);
        }
    }
}

bool Links::carries_requests(HostIndex one, HostIndex other) const {
    return std::ranges::none_of(faults_ | std::views::values, [&](const Fault& fault) {
        return fault.kind == Fault::Kind::cut && separates(fault, one, other);
    });
}

bool Links::carries_gossip(HostIndex one, HostIndex other) const {
    return std::ranges::none_of(faults_ | std::views::values,
                                [&](const Fault& fault) { return separates(fault, one, other); });
}

bool Links::is_unplugged(HostIndex host) const {
    return std::ranges::any_of(faults_ | std::views::values, [&](const Fault& fault) {
        return fault.kind == Fault::Kind::cut && fault.some == std::vector{host} &&
               fault.others.size() + 1 == world_.size();
    });
}

bool Links::concerns(HostIndex host) const {
    return std::ranges::any_of(faults_ | std::views::values, [&](const Fault& fault) {
        return is_one_of(fault.some, host) || is_one_of(fault.others, host);
    });
}

}  // namespace grapevine::sim::year
