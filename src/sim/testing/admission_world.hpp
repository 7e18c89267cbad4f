#pragma once

#include <array>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/keeper_driver.hpp"
#include "sim/operator.hpp"
#include "sim/testing/service_scenarios.hpp"

namespace grapevine::sim {

/// Hosts with the service "web", their operator, and an eavesdropper who has the overlay's keys.
/// At all times, no member may list or write to a host that it knows to be evicted, and the
/// eavesdropper may read nothing but introductions from members that enforce.
class AdmissionWorld {
public:
    static constexpr HostIndex kFounders = 4;
    static constexpr HostIndex kHosts = 9;
    using Action = control::AdmissionOrder::Action;
    using Hosts = std::vector<HostIndex>;

    struct Machine {
        std::optional<admission::SecretTicket> ticket;
        /// In the place of the overlay's. It then takes no ruling, like a modified daemon.
        std::optional<std::vector<crypto::PublicKey>> operators;
        Computer computer;
        std::unique_ptr<KeeperDriver> daemon;
        bool has_enforced = false;  ///< At the last step.
    };

    explicit AdmissionWorld(std::uint64_t seed);

    void start(HostIndex host);
    void kill(HostIndex host, Crash crash);
    void restart(HostIndex host, Crash crash = Crash::power);
    /// Starts the founders, and waits until they list each other.
    void found();
    /// Admits all members with the role "web", and enforces that.
    void enforce(std::vector<std::string> without = {});
    void order(HostIndex at, control::AdmissionOrder wanted);
    void run(Duration duration);

    /// Empty if each of `readers` has exactly `hosts` as living members and as instances of "web",
    /// and lists no other service.
    [[nodiscard]] std::string why_not(const Hosts& readers, const Hosts& hosts);
    /// These become a group of their own within `limit`.
    void expect_group(const Hosts& hosts, Duration limit = std::chrono::seconds(90));
    /// They are one at each step of this time.
    void expect_no_gap(const Hosts& hosts, Duration duration);
    void expect(bool holds, const std::string& otherwise);
    [[nodiscard]] bool has_key(HostIndex host, std::string_view key) const;

    crypto::Identity chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    World world;
    std::array<Machine, kHosts> machines{};
    std::string finding;  ///< The first one.

private:
    WorldConfig config_of(std::uint64_t seed);
    void eavesdrop(HostIndex from, HostIndex to, ByteView datagram);
};

/// Random faults, invitations and evictions; then all must agree on who belongs.
[[nodiscard]] std::string admission_chaos(std::uint64_t seed);
/// A scenario is listed once for each planted bug that it shows.
[[nodiscard]] std::span<const ServiceScenario> admission_scenarios();

}  // namespace grapevine::sim
