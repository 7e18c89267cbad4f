#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "sim/keeper_driver.hpp"
#include "sim/lab/frame.hpp"
#include "sim/world.hpp"

namespace grapevine::sim::lab {

/// One service in a world, with the machines that a daemon uses for services. Host 0 is the client.
/// Each other host runs a program that holds an instance by a connection to its daemon.
///
/// The client asks its daemon which instances to use, and sends its requests to them in turn. A
/// request is no datagram: it takes no time, and fails if the program cannot be reached. It is not
/// repeated. The film gets each request, and each change in the list of instances of each host.
class Shop {
public:
    /// Both outlive the shop.
    Shop(World& world, Film& film);
    Shop(const Shop&) = delete;
    Shop& operator=(const Shop&) = delete;
    Shop(Shop&&) = delete;
    Shop& operator=(Shop&&) = delete;
    ~Shop() = default;

    /// The overlay of the host has just started.
    void start(HostIndex host);
    /// Call it before the world kills the host.
    void lose_power(HostIndex host);
    // The daemon of the host runs. False if nothing changes.
    bool start_program(HostIndex host);
    bool end_program(HostIndex host);
    void take(HostIndex host, const overlay::Overlay::Action& action);

    [[nodiscard]] bool has_crashed(HostIndex host) const {
        return host != kClient && !machines_[host].holder;
    }
    [[nodiscard]] std::uint64_t requests() const { return requests_; }
    [[nodiscard]] std::uint64_t failed_requests() const { return failed_requests_; }

private:
    static constexpr HostIndex kClient = 0;
    struct Machine {
        Computer computer;
        std::shared_ptr<void> holder;  ///< While the program runs.
        std::unique_ptr<KeeperDriver> daemon;
        std::vector<std::string_view> listed;  ///< By host, as last told.
    };

    void look(std::int64_t at_ms);
    [[nodiscard]] std::vector<std::string_view> list_of(HostIndex owner);
    [[nodiscard]] HostIndex host_of(const control::ServiceInstance& instance) const;
    void send_request(std::int64_t at_ms);

    World* world_;
    Film* film_;
    std::vector<Machine> machines_;
    control::ServiceOwner last_owner_ = 0;
    HostIndex last_asked_ = kClient;
    std::uint64_t requests_ = 0;
    std::uint64_t failed_requests_ = 0;
};

}  // namespace grapevine::sim::lab
