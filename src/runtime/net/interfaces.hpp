#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/subnet.hpp"
#include "runtime/handle.hpp"
#include "runtime/loop.hpp"

// The network interfaces of this host, and their changes.
namespace grapevine::runtime {

struct Interface {
    std::uint32_t index = 0;
    std::string name{};
    std::string kind{};        ///< "bridge", "veth", "wireguard"; empty for hardware and loopback.
    std::uint32_t master = 0;  ///< The bridge or bond of which it is a port.
    bool is_up = true;
    bool has_carrier = true;
    bool is_loopback = false;
    bool can_multicast = true;
    std::vector<Subnet> addresses{};  ///< Link-local IPv6 addresses have `index` as their scope.
    /// Those of `addresses` that will end by themselves: temporary or deprecated ones of IPv6.
    std::vector<Endpoint> passing{};
};

/// All of them, by index.
Outcome<std::vector<Interface>> list_interfaces();

/// Calls a function on the loop when interfaces or their addresses may have changed.
class InterfaceWatch {
public:
    static Outcome<InterfaceWatch> open(Loop& loop, std::move_only_function<void()> on_change);

private:
    struct State;
    explicit InterfaceWatch(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

/// The kernel would refuse to bind a socket to it, because this host does not have it.
[[nodiscard]] bool is_address_missing(const Endpoint& address);

}  // namespace grapevine::runtime
