#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/lifetime.hpp"
#include "control/overlay.hpp"
#include "daemon/host/location.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/interfaces.hpp"
#include "runtime/net/resolver.hpp"

namespace grapevine::daemon {

/// Follows the interfaces of this host, and finds the addresses that the settings of an overlay
/// stand for. Lives on the thread of the API.
class NetworkWatcher {
public:
    /// Calls `on_change` when addresses may have changed, and once a minute.
    NetworkWatcher(runtime::Loop& loop, runtime::Resolver& resolver,
                   std::function<void()> on_change)
        : loop_(loop), resolver_(resolver), on_change_(std::move(on_change)) {}

    void start();
    /// `bound`: where the overlay runs, if it does. Replies at once, unless a name must be looked
    /// up.
    void locate(const control::OverlaySpec& spec, const Endpoint& bound,
                control::Reply<Location> reply);
    [[nodiscard]] const std::vector<runtime::Interface>& interfaces() const { return interfaces_; }

private:
    void list_interfaces();
    void on_timer();

    runtime::Loop& loop_;
    runtime::Resolver& resolver_;
    std::function<void()> on_change_;
    runtime::Timer timer_{loop_, [this] { on_timer(); }};
    std::optional<runtime::InterfaceWatch> interface_watch_;
    std::vector<runtime::Interface> interfaces_;
    bool is_changed_ = false;
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
