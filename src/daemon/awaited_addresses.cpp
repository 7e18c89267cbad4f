#include "daemon/awaited_addresses.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "runtime/log.hpp"
#include "runtime/net/interfaces.hpp"

namespace grapevine::daemon {

AwaitedAddresses::AwaitedAddresses(const Config& config) {
    const auto look = [this](const char* setting, const std::vector<std::string>& texts) {
        Listener listener{setting, {}};
        for (const std::string& text : texts) {
            const Endpoint address = Endpoint::parse(text).value_or(Endpoint());
            if (!runtime::is_address_missing(address)) continue;
            runtime::log::warn("agent",
                               "{}: this host has no address {}; it is served when it appears",
                               setting, ip_to_string(address));
            listener.addresses.push_back(address);
        }
        if (!texts.empty() && listener.addresses.size() == texts.size())
            waiting_.push_back(std::move(listener));
    };
    look("http.bind", config.http.bind);
    look("dns.bind", config.dns.bind);
    look("consul.bind", config.consul.bind);
    look("xds.bind", config.xds.bind);
}

void AwaitedAddresses::add_conditions(std::vector<control::Condition>& found) {
    std::erase_if(waiting_, [](const Listener& listener) {
        return !std::ranges::all_of(listener.addresses, runtime::is_address_missing);
    });
    for (const Listener& listener : waiting_) {
        found.push_back(
            {control::ConditionKind::listener_waiting,
             {.item = listener.setting},
             fmt::format("no client can connect, because {} is not an address of this host",
                         ip_to_string(listener.addresses.front())),
             "bring its interface up, or give an address that `ip address` shows and "
             "restart the daemon"});
    }
}

}  // namespace grapevine::daemon
