#pragma once

#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "control/conditions.hpp"
#include "daemon/settings/config.hpp"

namespace grapevine::daemon {

/// Reports the addresses of listeners that the host lacked when the daemon started. The kernel lets
/// the sockets wait for them. A bridge for containers may be missing for days, so only a listener
/// without any address is a condition; the others are in the log.
class AwaitedAddresses {
public:
    /// `config` is checked.
    explicit AwaitedAddresses(const Config& config);

    void add_conditions(std::vector<control::Condition>& found);

private:
    struct Listener {
        std::string setting;
        std::vector<Endpoint> addresses;
    };

    std::vector<Listener> waiting_;
};

}  // namespace grapevine::daemon
