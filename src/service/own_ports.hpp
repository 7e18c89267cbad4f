#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "control/conditions.hpp"

namespace grapevine::service {

/// Finds out from the kernel which instances of this host have a TCP port, and which of them listen
/// only on loopback although callers get another address.
///
/// A port without a listener proves nothing: it may be one of UDP, or be forwarded to a container.
/// A look asks for at most six single addresses, so the number of sockets does not matter. A tick
/// makes at most kListenerLooksPerTickMax looks, the longest overdue first.
class OwnPorts {
public:
    struct Instance {
        std::string id;
        std::uint32_t number = 0;
        std::string address;  ///< As callers get it.
        std::uint64_t port = 0;
        bool has_own_address = false;
        bool is_published_as_tcp = false;
        /// It gets no warning, for example because a check passes at that address.
        bool is_excused = false;
    };
    struct Kernel {
        /// A listener on all addresses counts for any address of its family.
        std::function<bool(const std::string& address, std::uint64_t port)> is_listening;
        std::function<bool(const std::string& address)> is_this_host;
    };

    /// Once a second, with all instances that have a port and are not external. Returns the ids of
    /// those that it has found listening at the address that callers get.
    std::vector<std::string> tick(Instant now, std::vector<Instance> instances,
                                  const Kernel& kernel);

    /// See PublishedStatuses::tcp. A port stays in it when its program ends.
    [[nodiscard]] std::vector<std::uint32_t> tcp_numbers() const;
    void add_conditions(const std::string& overlay, std::vector<control::Condition>& found) const;

private:
    struct Port {
        Instance instance;
        Instant due{};
        bool is_tcp = false;
        std::string loopback{};  ///< The address, if the last look found it only there.
        /// The look before it did too. A program opens its listeners one after the other.
        bool is_confirmed = false;
    };

    /// Returns whether a program listens for the callers of the instance.
    static bool look(Port& port, const Kernel& kernel);

    std::map<std::uint32_t, Port> ports_;
};

}  // namespace grapevine::service
