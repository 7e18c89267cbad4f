#pragma once

#include <cassert>
#include <cstdint>
#include <deque>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/random.hpp"
#include "overlay/admin/rollout.hpp"
#include "overlay/overlay.hpp"
#include "protocol/events/event.hpp"
#include "sim/checkers.hpp"
#include "sim/connections.hpp"
#include "sim/disk.hpp"
#include "sim/moment.hpp"
#include "sim/network.hpp"
#include "sim/statistics.hpp"
#include "sim/timers.hpp"
#include "sim/trace.hpp"
#include "storage/writes.hpp"

// A second driver: it runs the overlays of many daemons in one thread, with virtual time, network,
// disks and clocks. Like the daemon, it gives a machine one input, executes its actions and waits
// for its deadline (protocol/machine.hpp). The network carries bytes, so codec and cryptography are
// tested too.
//
// One 64-bit seed determines everything: the same seed and the same calls give the same trace hash
// on every machine, compiler and optimisation level.
namespace grapevine::sim {

class JobStore;
class WriteDriver;

struct WorldConfig {
    std::uint64_t seed = 1;
    std::size_t hosts = 5;
    protocol::ProtocolConfig protocol;
    NetworkConfig network;
    /// How many hosts, counted from the first, all others know as seeds. 0: no host finds another.
    std::size_t seeds = 3;
    /// The name of each host; empty: m0, m1 and so on.
    std::function<std::string(HostIndex host)> names;
    /// The labels of each host; empty: rack=r0 to r7 in turn.
    std::function<std::vector<wire::Label>(HostIndex host)> labels;
    /// The ring that each host starts with; empty: one key for all, drawn from the seed.
    std::function<std::vector<crypto::OverlayKey>(HostIndex host)> keys;
    /// Who may sign notices.
    std::vector<crypto::PublicKey> operators;
    /// Changes the settings with which a host starts, such as its ticket.
    std::function<void(HostIndex host, overlay::Settings& settings)> adjust;
    /// Which hosts get and serve feeds; empty: all.
    std::function<bool(HostIndex host)> has_feeds;
    /// Patterns of topics that every host sends to their subscribers only.
    std::vector<std::string> subscriber_topics;
    /// See overlay::Settings::summarise.
    overlay::Summarise summarise;
    /// All hosts are in one network with a multicast group, and announce themselves there.
    bool has_multicast = false;
    /// Each clock is fast or slow by at most this, drawn for each host.
    std::int32_t drift_ppm_max = 100;
    /// Room for the datagrams that arrive while a process is stalled; further ones are lost. The
    /// default of Linux.
    std::size_t socket_buffer_bytes = 212'992;
    /// A host that sends more datagrams in a simulated second is stopped, which counts as a
    /// violation. A megabyte to 30 members at once takes 33,000. The limit grows by 500 for each
    /// host, because a thousand hosts that join at once all ask the same seeds.
    std::uint32_t datagrams_per_second_max = 50'000;
    /// Off only for measurements: properties are then not checked.
    bool is_checked = true;
    /// Off for a large world in which no host restarts: its disks take most of its memory.
    bool has_disks = true;
    /// Overlays write through `storage::Writes`, as in the daemon, and meet the `DiskFaults`.
    /// Otherwise each write happens at once.
    bool is_written_later = false;
};

class World {
public:
    explicit World(WorldConfig config);
    ~World();
    World(const World&) = delete;
    World& operator=(const World&) = delete;

    // -- Time --
    [[nodiscard]] Moment now() const { return now_; }
    /// The true civil time.
    [[nodiscard]] WallTime wall() const;
    /// What the clock of this host shows.
    [[nodiscard]] WallTime wall(HostIndex host) const {
        return {wall().unix_ms + hosts_[host].wall_error / std::chrono::milliseconds(1)};
    }
    /// From now on the civil clock of the host is this much ahead, also after a restart.
    void set_wall_error(HostIndex host, Duration error);

    // The shared map (world_state.cpp). Writes must be legal; a host that is down writes nothing.
    void put_state(HostIndex host, std::string_view key, std::string_view value);
    void put_state(HostIndex host, const std::vector<std::pair<std::string, std::string>>& values);
    void erase_state(HostIndex host, std::string_view key);
    void count_state(HostIndex host, std::string_view key, std::int64_t change);
    [[nodiscard]] const protocol::SharedMap& state(HostIndex host) const;
    /// Whether the handshake of a copy between two running hosts succeeds.
    [[nodiscard]] bool has_key_to_copy(HostIndex to, HostIndex from);
    /// Whether a running `client` that asks `member` for feeds passes the handshake of `server`.
    [[nodiscard]] bool has_key_for_feeds(HostIndex client, MemberId member, HostIndex server);
    /// True if all running hosts have the same map, byte by byte.
    [[nodiscard]] bool has_equal_state() const;
    void run_until(Moment end);
    void run_for(Duration duration) { run_until(now_ + duration); }
    /// Runs until `predicate` is true, checked every `step`; false if it is not true within
    /// `limit`.
    bool run_until(const std::function<bool()>& predicate, Duration limit,
                   Duration step = std::chrono::milliseconds(10));
    /// All clocks jump ahead together. What was due meanwhile happens then.
    void skip(Duration duration) {
        now_ += duration;
        next_second_ = now_;
    }
    /// Calls `task` at `when`, between two inputs of hosts.
    void at(Moment when, std::function<void()> task);

    // -- Hosts --
    [[nodiscard]] std::size_t size() const { return hosts_.size(); }
    /// fresh: as a daemon that has left its identity to a twin.
    enum class Identity : std::uint8_t { stored, fresh };
    void start(HostIndex host, Identity identity = Identity::stored);
    /// Starts all stopped hosts, evenly spread over `within`.
    void start_all(Duration within);
    void kill(HostIndex host, Crash crash);
    /// As `kill`, also if only the machine is still running.
    void switch_off(HostIndex host, Crash crash);
    /// Kills the host after `actions` more of its actions, so between two that belong together.
    void kill_after(HostIndex host, std::uint64_t actions, Crash crash);
    /// The process stops for this long. Datagrams wait in its socket and timers are late.
    void stall(HostIndex host, Duration duration);
    /// Makes the kernel of `host` report that the port of `about` is closed, as a stray or forged
    /// ICMP message would.
    void refuse_falsely(HostIndex host, HostIndex about);
    /// The host announces that it leaves. Its process ends two seconds later.
    void leave(HostIndex host);
    void snapshot(HostIndex host);
    /// Each host gets them at its next start.
    void set_operators(std::vector<crypto::PublicKey> keys) { config_.operators = std::move(keys); }
    /// Restores the copy on a host that is down. False if there is none.
    bool restore(HostIndex host);
    /// For what a daemon stores beside its overlay.
    [[nodiscard]] Disk& disk(HostIndex host) { return hosts_[host].disk; }
    [[nodiscard]] DiskFaults& disk_faults(HostIndex host) { return hosts_[host].disk_faults; }
    /// Of a host that is up, with `WorldConfig::is_written_later`.
    [[nodiscard]] storage::Writes& writes(HostIndex host);
    /// Executes a command of a user: `call` gets the overlay and the time on its clock.
    template <typename Call>
    auto command(HostIndex host, std::string_view name, Call call) {
        assert(is_up(host));
        trace_.happened(now_, host, name);
        auto result = call(*hosts_[host].overlay, clock(host));
        drain(host);
        return result;
    }

    /// Called with each announcement that a host sends.
    void on_announce(std::function<void(const Bytes&)> listener) {
        on_announce_ = std::move(listener);
    }
    /// Called with each event that is delivered to a host.
    void on_deliver(std::function<void(HostIndex host, const protocol::Event& event)> listener) {
        on_deliver_ = std::move(listener);
    }
    /// Called with each action of a host that concerns its users: members, events and queries.
    void on_act(std::function<void(HostIndex host, const overlay::Overlay::Action& action)> hear) {
        on_act_ = std::move(hear);
    }
    /// The answer of a host to a query; empty: no answer. Without this, no host answers.
    void on_query(
        std::function<std::optional<Bytes>(HostIndex host, const protocol::Gather::Asked& asked)>
            answer) {
        on_query_ = std::move(answer);
    }
    /// Sends an announcement from an address outside the group to all running hosts, now.
    void announce_from_outside(const Endpoint& from, const Bytes& bytes);

    Outcome<EventSequence> publish(HostIndex host, std::string topic, Bytes payload);
    /// See protocol::Node::publish_batch.
    std::vector<protocol::Node::Published> publish_batch(HostIndex host, ByteView batch);
    /// See protocol::EventBus::publish_at; the time of the host.
    [[nodiscard]] Instant publish_at(HostIndex host) {
        return hosts_[host].overlay->node(clock(host))->bus().publish_at(clock(host));
    }
    /// See protocol::Channels::set_interest.
    void set_interest(HostIndex host, const std::vector<std::string>& patterns);
    void held_up(HostIndex host) { hosts_[host].overlay->node(clock(host))->bus().held_up(); }
    Outcome<Version> set_record(HostIndex host, std::string_view key, std::string_view value);
    Outcome<Version> erase_record(HostIndex host, std::string_view key);
    Outcome<void> forget(HostIndex host, MemberId member);
    /// See overlay::Administration::rotate_keys; the new key comes from the seed.
    Outcome<void> rotate_keys(HostIndex host, overlay::Administration::RotationOrder order = {});
    /// See overlay::Administration::wipe.
    Outcome<protocol::WipeOrder> wipe(HostIndex host, const std::string& part,
                                      const crypto::Identity& signer);
    /// See overlay::Administration; the salt of a roll-out comes from the seed.
    Outcome<std::uint64_t> propose_settings(HostIndex host, overlay::RolloutOrder order,
                                            const crypto::Identity& signer);
    Outcome<void> take_settings_back(HostIndex host);
    /// See overlay::Administration::set_summary and set_zone_value.
    Outcome<void> set_summary(HostIndex host, const std::string& name, const std::string& text,
                              const crypto::Identity& signer);
    Outcome<void> set_zone_value(HostIndex host, std::string_view key, std::string_view value) {
        return hosts_[host].overlay->summaries().set_own(key, value);
    }
    /// Names two running hosts of which one seals with a key that the other does not have; empty if
    /// there are none.
    [[nodiscard]] std::string why_no_common_key() const;
    /// See protocol::Node::ask; `gathered` gives the result.
    Outcome<std::uint64_t> ask(
        HostIndex host, const std::vector<MemberId>& targets, protocol::QuestionKind kind,
        Bytes body, Duration patience,
        protocol::Gather::Telling telling = protocol::Gather::Telling::at_the_end);
    /// See protocol::Node::estimate; `estimated` gives the result.
    Outcome<std::uint64_t> estimate(HostIndex host, protocol::Aggregates::Method method,
                                    protocol::Aggregates::Of of, std::string key);
    [[nodiscard]] const protocol::Aggregates::Estimate* estimated(HostIndex host,
                                                                  std::uint64_t run) const;
    /// The result of that question; null while it is open. Valid until the next one ends.
    [[nodiscard]] const protocol::Gather::Gathered* gathered(HostIndex host,
                                                             std::uint64_t number) const;

    // -- Faults of the network --
    Network& network() { return network_; }
    [[nodiscard]] const Network& network() const { return network_; }
    /// The TCP connections of feeds, which have faults of their own.
    Connections& connections() { return connections_; }
    void partition(const std::vector<HostIndex>& island);
    void cut(const std::vector<HostIndex>& from, const std::vector<HostIndex>& to);
    void clog(HostIndex host, Duration duration);
    void heal();
    /// Delivers a datagram now, whatever address it claims to come from.
    void inject(Datagram datagram);
    /// For random faults: determined by the seed, and not shared with the network or the hosts.
    Random& random() { return random_; }

    // -- Observing --
    [[nodiscard]] bool is_up(HostIndex host) const { return hosts_[host].overlay != nullptr; }
    /// The process is stopped by `stall`.
    [[nodiscard]] bool is_stalled(HostIndex host) const {
        return hosts_[host].stalled_until > now_;
    }
    /// Runs and is not leaving.
    [[nodiscard]] bool is_member(HostIndex host) const {
        return is_up(host) && !hosts_[host].is_leaving;
    }
    [[nodiscard]] std::vector<HostIndex> members() const;
    /// Of a host that is up.
    [[nodiscard]] const overlay::Overlay& overlay(HostIndex host) const {
        return *hosts_[host].overlay;
    }
    [[nodiscard]] const protocol::Membership& membership(HostIndex host) const {
        return overlay(host).node().membership();
    }
    /// The identity of the host, or that of its last life; kNobody before its first.
    [[nodiscard]] MemberId member_of(HostIndex host) const { return hosts_[host].member; }
    /// The key pair of the host's last start.
    [[nodiscard]] crypto::BootKey boot_key_of(HostIndex host) const {
        return crypto::BootKey::from_seed(hosts_[host].boot_key);
    }
    /// The host with this identity; kNoHost if there is none.
    [[nodiscard]] HostIndex host_of(MemberId member) const;
    /// The incarnation at the start of the present life.
    [[nodiscard]] Incarnation born_as(HostIndex host) const { return hosts_[host].born_as; }
    /// The epoch of its event stream since the start of the present life.
    [[nodiscard]] Epoch epoch_of(HostIndex host) const { return hosts_[host].epoch; }
    [[nodiscard]] Moment started_at(HostIndex host) const { return hosts_[host].started; }
    /// The time that the clock of the host shows.
    [[nodiscard]] Instant clock(HostIndex host) const { return hosts_[host].clock.at(now_); }
    /// True if all members have the same view, in which exactly these members are alive.
    [[nodiscard]] bool has_converged() const;
    /// The reason, for people; empty if they have converged.
    [[nodiscard]] std::string why_not_converged() const;

    [[nodiscard]] const Statistics& statistics() const { return statistics_; }
    [[nodiscard]] const Checkers& checkers() const { return checkers_; }
    /// Some properties are checked at all times. This checks those that must be true when the group
    /// is complete and quiet.
    void check_settled() { checkers_.check_settled(); }
    [[nodiscard]] std::uint64_t trace_hash() const { return trace_.hash(); }
    Trace& trace() { return trace_; }
    [[nodiscard]] const WorldConfig& config() const { return config_; }

private:
    struct Host {
        std::unique_ptr<overlay::Overlay> overlay;
        HostClock clock;
        Disk disk;
        DiskFaults disk_faults;
        std::unique_ptr<WriteDriver> write_driver;
        std::unique_ptr<JobStore> job_store;
        std::optional<Disk::Image> copy;
        MemberId member;
        std::array<std::uint8_t, 32> boot_key{};
        Incarnation born_as;
        Epoch epoch;
        Moment started{};
        Moment stalled_until{};
        std::deque<Datagram> socket;  ///< Filled while stalled.
        std::size_t socket_bytes = 0;
        std::int32_t drift_ppm = 0;
        Duration wall_error{};
        bool is_leaving = false;
        bool is_machine_up =
            true;  ///< If only the process is down, its port answers "unreachable".
        std::uint32_t life = 0;
        std::uint32_t sent_this_second = 0;
        MemberId copy_from = kNobody;  ///< The member whose complete map it wants.
        std::vector<protocol::Gather::Gathered> gathered;  ///< Only tests ask, so there are few.
        std::vector<protocol::Aggregates::Estimate> estimates;
        std::deque<protocol::Gather::Asked> asked;  ///< Without an answer so far.
        std::uint64_t actions_left = UINT64_MAX;    ///< Until the crash of `kill_after`.
        Crash arranged_crash = Crash::process;
    };

    [[nodiscard]] overlay::Settings settings_for(HostIndex host) const;
    void step();
    void deliver(HostIndex host, Datagram datagram);
    void refuse(HostIndex host, const Endpoint& from);
    void receive(HostIndex host, const Datagram& datagram);
    void announce(HostIndex host, const Bytes& bytes);
    void wake(HostIndex host);
    void wake_from_stall(HostIndex host);
    /// Executes all actions of a host, then sets its timer.
    void drain(HostIndex host);
    void execute(HostIndex host, overlay::Overlay::Action action);
    void transmit(HostIndex host, overlay::Overlay::Transmit transmit);
    bool copy_state(HostIndex index);
    bool answer_query(HostIndex host);
    void storm(HostIndex host);
    void resolve(HostIndex host, const std::string& name);
    void set_timer(HostIndex host);

    WorldConfig config_;
    Random random_;
    Random births_;  ///< Identities, boots and seeds of the hosts.
    Network network_;
    Connections connections_{*this};
    std::shared_ptr<overlay::RecordCache> records_;
    crypto::OverlayKey key_;
    std::uint64_t datagrams_per_second_max_;
    std::vector<Host> hosts_;
    std::unordered_map<MemberId, HostIndex> owners_;
    Timers timers_;
    Schedule<std::function<void()>> tasks_;
    Moment now_{};
    Moment next_second_{};
    HostIndex last_woken_ = kNoHost;
    std::uint32_t wakes_without_progress_ = 0;
    std::function<void(const Bytes&)> on_announce_;
    std::function<void(HostIndex, const protocol::Event&)> on_deliver_;
    std::function<void(HostIndex, const overlay::Overlay::Action&)> on_act_;
    std::function<std::optional<Bytes>(HostIndex, const protocol::Gather::Asked&)> on_query_;
    Trace trace_;
    Statistics statistics_;
    Checkers checkers_;
};

}  // namespace grapevine::sim
