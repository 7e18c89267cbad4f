#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "crypto/identity.hpp"
#include "sim/keeper_driver.hpp"
#include "sim/world.hpp"

namespace grapevine::sim {

/// Simulated hosts with services, their applications and their operators. It knows the truth: which
/// instances work, by what was acknowledged to them, and by nothing that a daemon says.
///
/// A command to a host whose daemon does not run, or is paused, does nothing. One that meets a
/// slow or full disk may or may not last, until it is acknowledged. Meanwhile all hosts must list
/// that service as its own host does.
class ServiceWorld {
public:
    /// How an instance is checked. A short TTL is over before the end of a run, a long one is not.
    enum class Check : std::uint8_t { none, long_ttl, short_ttl, connection, http };
    enum class Names : std::uint8_t { unique, in_pairs };
    /// A service of its own, although its id looks like that of "db" on the port 90.
    static constexpr const char* kLookalike = "db-90";
    static constexpr Duration kShortTtl = std::chrono::seconds(8);

    /// `zones`: the number of hosts in each. With one number the overlay has no zones.
    ServiceWorld(std::uint64_t seed, const std::vector<std::size_t>& zones,
                 protocol::Profile profile = protocol::Profile::fast, Names names = Names::unique);

    [[nodiscard]] World& world() { return world_; }
    [[nodiscard]] Computer& computer(HostIndex host) { return machines_[host].computer; }
    /// Null while none runs.
    [[nodiscard]] KeeperDriver* daemon(HostIndex host) { return machines_[host].daemon.get(); }
    /// Its daemon runs, and has not left.
    [[nodiscard]] bool is_member(HostIndex host) const;

    // -- Daemons and machines --
    void start(HostIndex host);
    void start_all();
    /// As by SIGTERM: it announces that it will be started again.
    void stop(HostIndex host);
    void kill(HostIndex host, Crash crash);
    /// The daemon goes on, without the overlay.
    void leave(HostIndex host);
    /// Restarts the overlay within the daemon, as after a leap of the clock.
    void renew(HostIndex host);
    void snapshot(HostIndex host);
    /// Ends the machine, and puts its last snapshot in the place of its disk.
    void restore(HostIndex host);
    /// Ends the machine, and gives it a copy of the disk of another.
    void clone(HostIndex host, HostIndex original);
    /// False if it is refused.
    bool wipe(HostIndex host, const std::string& part);

    // -- Applications and operators. The name of a service is the first letter of its id. --
    void put(HostIndex host, const std::string& id, std::uint16_t port, Check check = Check::none);
    void erase(HostIndex host, const std::string& id);
    /// Writes or removes a file, and reloads the daemon.
    void set_file(HostIndex host, const std::string& id, std::optional<std::uint16_t> port);
    /// With an HTTP check, the program answers in this way from now on.
    void report(HostIndex host, const std::string& id, service::Status status);
    /// An empty id means the whole host.
    void drain(HostIndex host, const std::string& id, bool is_drained);
    /// The oldest process of an instance with a connection starts, begins to stop, or ends.
    void move_program(HostIndex host, const std::string& id);
    /// A process asks for this id, beside those that run, and gets the one that the daemon chooses.
    void start_beside(HostIndex host, const std::string& id, std::uint16_t port);
    /// The newest process of the instance is killed, whether it is stopping or not.
    void kill_program(HostIndex host, const std::string& id);
    /// The instances with a connection.
    [[nodiscard]] std::vector<std::string> programs(HostIndex host) const;

    // -- The checker --
    /// "MEMBER/ID:PORT" of each instance that the host lists as available.
    [[nodiscard]] std::set<std::string> listed(HostIndex host) const;
    /// Names a host that lists a ghost or lacks an instance, or answers although it has left.
    [[nodiscard]] std::string why_not_true() const;
    /// Runs until all lists are true and stay so. Returns what is wrong after `limit`, or the first
    /// violation at any time; empty if all is well.
    [[nodiscard]] std::string settle(Duration limit);

private:
    struct Process {
        control::ServiceOwner owner = 0;
        bool is_stopping = false;
    };
    struct Instance {
        std::uint16_t port = 0;
        Check check = Check::none;
        bool is_file = false;
        Moment passes_until{};  ///< By its last report.
        std::vector<Process> processes{};
        std::string asked_id{};  ///< If it got another one.

        [[nodiscard]] bool has_running_process() const {
            return !std::ranges::all_of(processes, &Process::is_stopping);
        }
    };
    /// What a disk must keep.
    struct Acknowledged {
        std::map<std::string, Instance> instances;
        std::set<std::string> drained;
        /// Commands without an acknowledgement, by service; the empty name is the whole host.
        std::multiset<std::string> open;

        [[nodiscard]] bool is_certain(const std::string& id) const;
        [[nodiscard]] bool is_drained(const std::string& id, const Instance& instance) const {
            return drained.contains("") || drained.contains(id) ||
                   drained.contains(instance.asked_id);
        }
    };
    struct Machine {
        Computer computer;
        bool has_left = false;
        std::set<std::string> failing;  ///< Ids whose HTTP check fails.
        std::map<std::string, std::uint16_t> files;
        Acknowledged truth;
        std::optional<Acknowledged> copy;
        std::map<control::ServiceOwner, std::shared_ptr<void>> holds;
        std::unique_ptr<KeeperDriver> daemon;
    };

    /// Gets the answer of the daemon. A refusal comes at once, an acknowledgement later.
    struct Answer {
        std::function<void()> acknowledged = [] {};
        std::shared_ptr<bool> is_refused = std::make_shared<bool>(false);

        void operator()(const auto& outcome) const {
            *is_refused = !outcome;
            if (outcome) acknowledged();
        }
    };

    void command(HostIndex host, const std::string& id,
                 const std::function<void(control::Services&, const Answer&)>& call);
    void hold(HostIndex host, const std::string& id, control::ServiceOwner owner);
    void check_states(HostIndex host);
    void check_catalogue(HostIndex host);
    void read_files(HostIndex host);
    [[nodiscard]] std::set<std::string> true_list() const;

    crypto::Identity operator_ = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    World world_;
    std::vector<Machine> machines_;
    control::ServiceOwner last_owner_ = 0;
    std::string violation_;
};

}  // namespace grapevine::sim
