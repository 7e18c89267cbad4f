#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "crypto/identity.hpp"
#include "sim/keeper_driver.hpp"
#include "sim/world.hpp"

namespace grapevine::sim::year {

/// web has an HTTP check and fails open, api holds a connection as a library does, and the one db
/// is watched as a process.
enum class Service : std::uint8_t { web, api, db };
inline constexpr std::array kServices = {Service::web, Service::api, Service::db};
[[nodiscard]] std::string name_of(Service service);

/// For this long after a real fault of a host or link, or after its end, requests may fail.
inline constexpr Duration kFaultAllowance = std::chrono::seconds(3);

/// It works or not, whatever its daemon does.
struct Program {
    /// misjudged: it serves requests, and fails its health check.
    enum class State : std::uint8_t { stopped, working, hanging, misjudged };

    Service service = Service::web;
    State state = State::stopped;
    std::int64_t pid = 0;
    bool is_drained = false;
    Moment excused_until{};  ///< The end of the time that its check needs for its last fault.
    std::shared_ptr<void> connection{};

    [[nodiscard]] bool serves() const {
        return state == State::working || state == State::misjudged;
    }
};

struct Host {
    std::string name;
    std::vector<crypto::OverlayKey> keys;  ///< Of its configuration.
    std::optional<admission::SecretTicket> ticket;
    HostIndex sponsor = 0;
    bool is_on = false;
    bool is_unplugged = false;  ///< From the network, for requests too.
    Moment excused_until{};
    std::uint32_t daemon_starts = 0;
    Computer computer;
    std::vector<Program> programs;
    std::unique_ptr<KeeperDriver> daemon;
};

/// The machines and programs of a company, and all that people and accidents do to them. It is the
/// truth for the judge. Calls that take time run the world meanwhile.
///
/// Host 0 runs all three services. Of the others, a third runs web, a third api, and a third none.
class Fleet {
public:
    static constexpr HostIndex kHostsMax = 30;
    static constexpr HostIndex kTemporaryMax = 6;  ///< Ephemeral. Their numbers follow kHostsMax.
    static constexpr Duration kStep = std::chrono::milliseconds(250);

    explicit Fleet(std::uint64_t seed);
    Fleet(const Fleet&) = delete;
    Fleet& operator=(const Fleet&) = delete;

    [[nodiscard]] World& world() { return world_; }
    [[nodiscard]] Host& host(HostIndex index) { return hosts_[index]; }
    /// The permanent hosts.
    [[nodiscard]] HostIndex size() const { return size_; }
    /// Null while the daemon gives no answer.
    [[nodiscard]] control::Services* api(HostIndex index);
    /// The hosts whose daemons answer.
    [[nodiscard]] std::vector<HostIndex> answering();
    [[nodiscard]] Program* program(HostIndex index, Service service);
    [[nodiscard]] HostIndex host_at(const std::string& address) const {
        return by_address_.at(address);
    }
    [[nodiscard]] std::vector<HostIndex> hosts_of(Service service);
    [[nodiscard]] const crypto::Identity& operator_key() const { return operator_; }
    /// Before the first host is installed.
    void require_admission() { has_admission_ = true; }

    // -- Time --
    void run(Duration duration);
    /// All clocks jump. Nobody is judged for the seconds in which the daemons catch up.
    void skip(Duration duration);
    std::function<void()> on_step = [] {};
    /// Called with each thing that happens, in words.
    std::function<void(std::string)> tell = [](const std::string&) {};
    /// Called when the disk of a host has been destroyed.
    std::function<void(HostIndex)> on_scrap = [](HostIndex) {};

    // -- Hosts --
    void grow() { install(size_++); }
    /// A new machine in this place. Without a name it gets a new one.
    void install(HostIndex index, const std::string& name = {});
    void boot(HostIndex index);
    /// Programs and daemon get SIGTERM.
    void shut_down(HostIndex index);
    void cut_power(HostIndex index);
    /// Drains and stops the programs, leaves the overlay, and scraps the machine.
    void retire(HostIndex index);
    void scrap(HostIndex index);
    void unplug(HostIndex index);
    /// A firewall drops its gossip, and lets requests pass.
    void block_gossip(HostIndex index);
    void fill_disk(HostIndex index);
    /// Ends every fault: all permanent hosts, their daemons and their programs run again.
    void repair();

    // -- Daemons --
    void start_daemon(HostIndex index);
    void stop_daemon(HostIndex index);
    void kill_daemon(HostIndex index);
    void pause_daemon(HostIndex index, Duration duration);

    // -- Programs --
    void start_program(HostIndex index, Service service);
    /// It deregisters, and ends.
    void stop_program(HostIndex index, Service service);
    /// A crash, or another fault.
    void break_program(HostIndex index, Service service, Program::State state);
    /// True if the daemon confirms that no reader uses the instance any more.
    bool drain(HostIndex index, Service service);
    void restore(HostIndex index, Service service);
    /// Replaces the program if its drain is confirmed.
    void deploy(HostIndex index, Service service);

    /// Sends a request to a daemon, and runs the world until the answer.
    template <typename T>
    Outcome<T> request(const std::function<void(control::Services::Reply<T>)>& send) {
        const auto answer = std::make_shared<std::optional<Outcome<T>>>();
        send([answer](Outcome<T> outcome) { answer->emplace(std::move(outcome)); });
        const Moment end = world_.now() + std::chrono::minutes(1);
        while (!*answer && world_.now() < end) run(kStep);
        return answer->value_or(refuse(Refusal::Code::unavailable, "no answer", ""));
    }

private:
    [[nodiscard]] WorldConfig config_of(std::uint64_t seed);
    void note(HostIndex index, const std::string& what);
    [[nodiscard]] service::PortAnswer connect(HostIndex from, const std::string& address,
                                              std::uint64_t port);
    void enlist(HostIndex index, Program& program);
    void end_process(HostIndex index, Program& program);
    void switch_off(HostIndex index, Crash crash);

    crypto::Identity operator_ = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    bool has_admission_ = false;
    World world_;
    std::vector<Host> hosts_;
    std::map<std::string, HostIndex> by_address_;
    HostIndex size_ = 0;
    std::uint32_t last_name_ = 0;
    std::int64_t last_pid_ = 0;
};

}  // namespace grapevine::sim::year
