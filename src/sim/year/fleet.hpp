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
#include "sim/year/links.hpp"
#include "sim/year/programs.hpp"

namespace grapevine::sim::year {

/// For this long after a real fault of a host or link, or after its end, requests may fail.
inline constexpr Duration kFaultAllowance = std::chrono::seconds(3);

/// An HTTP check with the defaults: three failures, 2 s apart, the last after its timeout of 1 s.
inline constexpr Duration kHttpCheckAllowance = std::chrono::seconds(7);
/// The end of a process or connection is noticed at once.
inline constexpr Duration kEndAllowance = std::chrono::seconds(1);

struct Host {
    std::string name;
    std::vector<crypto::OverlayKey> keys;  ///< Of its configuration.
    std::optional<admission::SecretTicket> ticket;
    HostIndex sponsor = 0;
    bool is_on = false;
    bool is_scrapped = false;
    bool has_stranger = false;  ///< It is scrapped, and a machine without a daemon has its address.
    bool is_frozen = false;     ///< Only its kernel runs.
    bool has_wrong_clock = false;
    /// Its daemon restarts as under the shipped unit, or has just done so. Lookups wait for it.
    bool is_restarting = false;
    /// Rises whenever its daemon may have lost what it had stored without a flush.
    std::uint32_t memory_losses = 0;
    std::uint32_t daemon_starts = 0;
    Computer computer;
    std::vector<Program> programs;
    std::unique_ptr<KeeperDriver> daemon;
};

/// The machines and programs of a company, and all that people and accidents do to them. It is the
/// truth for the judge. Calls that take time run the world meanwhile.
class Fleet {
public:
    static constexpr HostIndex kHostsMax = 30;
    static constexpr HostIndex kTemporaryMax = 6;  ///< Ephemeral. Their numbers follow kHostsMax.
    static constexpr Duration kStep = std::chrono::milliseconds(250);

    explicit Fleet(std::uint64_t seed);
    Fleet(const Fleet&) = delete;
    Fleet& operator=(const Fleet&) = delete;

    [[nodiscard]] World& world() { return world_; }
    [[nodiscard]] Links& links() { return links_; }
    [[nodiscard]] Host& host(HostIndex index) { return hosts_[index]; }
    [[nodiscard]] const Plan& plan(Service service) const {
        return plans_.at(static_cast<std::size_t>(service));
    }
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
    /// Some machine answers at the address of `to`.
    [[nodiscard]] bool reaches(HostIndex from, HostIndex to);
    /// The time that the checks of this broken program need to notice its fault.
    [[nodiscard]] Duration allowance_of(const Program& program) const;
    /// Anything is not as it should be, or a host has gone for good and nobody has said so.
    [[nodiscard]] bool has_fault();
    void note_dismissals() { has_lost_host_ = false; }
    [[nodiscard]] const crypto::Identity& operator_key() const { return operator_; }
    /// Before the first host is installed.
    void require_admission() { has_admission_ = true; }

    // -- Time --
    void run(Duration duration);
    /// All clocks jump. Nobody is judged for the seconds in which the daemons catch up.
    void skip(Duration duration);
    /// Runs `task` after the first step that is so much later, unless the repair comes before.
    void later(Duration delay, std::function<void()> task) {
        tasks_.emplace(world_.now() + delay, std::move(task));
    }
    std::function<void()> on_step = [] {};
    /// Called with each thing that happens, in words.
    std::function<void(std::string)> tell = [](const std::string&) {};
    /// Called when the disk of a host has been destroyed, or replaced by an old copy.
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
    /// Scraps a permanent host without a word to anybody.
    void terminate(HostIndex index);
    /// A machine without a daemon gets the address of a scrapped one, and uses its ports.
    void reuse_address(HostIndex index);
    /// Daemon and programs hang, as under heavy swapping. The kernel still accepts connections.
    void freeze(HostIndex index, Duration duration);
    void set_clock(HostIndex index, Duration error);
    Links::Number unplug(HostIndex index);
    /// A firewall drops its gossip, and lets requests pass.
    Links::Number block_gossip(HostIndex index);
    void fill_disk(HostIndex index);
    /// Ends every fault: all permanent hosts, their daemons and their programs run again. A new
    /// machine takes the place of a scrapped one.
    void repair();

    // -- Daemons --
    void start_daemon(HostIndex index);
    void stop_daemon(HostIndex index);
    void kill_daemon(HostIndex index);
    void pause_daemon(HostIndex index, Duration duration);
    /// Restarts it with the state folder of the last World::snapshot.
    void restore_state(HostIndex index);

    // -- Programs --
    void start_program(HostIndex index, Service service);
    /// It deregisters, and ends.
    void stop_program(HostIndex index, Service service);
    /// A crash, or another fault.
    void break_program(HostIndex index, Service service, Program::State state);
    /// It works again, without a restart.
    void mend_program(HostIndex index, Service service);
    /// A program of some other service takes the port of this stopped one.
    void reuse_port(HostIndex index, Service service);
    void block_port(HostIndex index, Service service);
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
    /// Null if nothing listens there.
    [[nodiscard]] const Program* listener(HostIndex index, std::uint64_t port);
    [[nodiscard]] service::PortAnswer connect(HostIndex from, const std::string& address,
                                              std::uint64_t port);
    [[nodiscard]] Computer::Port get(HostIndex from, HostIndex to, std::uint64_t port,
                                     const std::string& path);
    void repair(HostIndex index);
    void enlist(HostIndex index, Program& program);
    void end_process(HostIndex index, Program& program);
    void switch_off(HostIndex index, Crash crash);

    crypto::Identity operator_ = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    bool has_admission_ = false;
    bool has_lost_host_ = false;
    World world_;
    Links links_{world_};
    std::vector<Plan> plans_;
    std::multimap<Moment, std::function<void()>> tasks_;
    std::vector<Host> hosts_;
    std::map<std::string, HostIndex> by_address_;
    HostIndex size_ = 0;
    std::uint32_t last_name_ = 0;
    std::int64_t last_pid_ = 0;
};

}  // namespace grapevine::sim::year
