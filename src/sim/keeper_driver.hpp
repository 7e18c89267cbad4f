#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/lifetime.hpp"
#include "keeper/keeper.hpp"
#include "overlay/join_watch.hpp"
#include "overlay/path_reporter.hpp"
#include "sim/world.hpp"

namespace grapevine::sim {

[[nodiscard]] control::MemberView member_view_of(const protocol::Member& member, Instant now);

/// What a simulated daemon finds on its machine. It outlives the daemon.
struct Computer {
    enum class Port : std::uint8_t { closed, silent, failing, unknown_path, working };

    std::uint32_t boots = 0;
    Moment booted{};
    control::Policy policy{};  ///< As configured for the overlay.
    bool is_ephemeral = false;
    bool is_shutting_down = false;
    std::set<std::int64_t> processes{};
    /// What a check of this instance finds.
    std::function<Port(const control::ServiceSpec&)> port_of = [](const auto&) {
        return Port::closed;
    };
    /// What a connection from this machine finds.
    std::function<service::PortAnswer(const std::string& address, std::uint64_t port)> connect =
        [](const std::string&, std::uint64_t) { return service::PortAnswer::refuses; };
    /// What an HTTP request from this machine finds.
    std::function<Port(const std::string& address, std::uint64_t port, const std::string& path)>
        get = [](const auto&, std::uint64_t, const auto&) { return Port::closed; };
    /// These two concern the writes of the keeper; the overlay writes at once.
    Duration disk_delay{};
    bool is_disk_full = false;

    void boot(Moment now) {
        ++boots;
        booted = now;
        processes.clear();
    }
};

/// The simulator's keeper::Driver, for one run of one daemon. Questions to the overlay and its news
/// wait in a queue for a random time, as between two threads.
class KeeperDriver final : private keeper::Driver {
public:
    /// The overlay of `host` has just started.
    KeeperDriver(World& world, HostIndex host, const Computer& computer);
    ~KeeperDriver() override { lifetime_.end(); }

    [[nodiscard]] keeper::Keeper& services() { return keeper_; }
    [[nodiscard]] Instant now() const override { return Instant(world_.now() - started_); }
    /// The instances that a lookup gives. The verdicts about paths reach the keeper with it, and
    /// otherwise once a second.
    [[nodiscard]] std::vector<control::ServiceInstance> choose(const std::string& name);

    // -- What happens to the daemon --
    void take(const overlay::Overlay::Action& action);
    /// The process is no longer in `Computer::processes`.
    void process_ended(std::int64_t pid);
    /// Restarts the overlay within the daemon.
    void renew(World::Identity identity = World::Identity::stored);
    /// The daemon goes on, without the overlay.
    void leave();
    /// As by SIGTERM. Destroy the driver then.
    void terminate();
    /// Drops the next news, as a daemon does whose API cannot keep up.
    void lose_news(std::size_t count) { news_to_lose_ = count; }
    /// Both threads stop for this long.
    void pause(Duration duration);
    [[nodiscard]] bool is_paused() const { return world_.now() < paused_until_; }

    // -- For checkers --
    /// Calls `check` after each input, if the keeper has all news of the overlay.
    void on_current(Task check) { on_current_ = std::move(check); }
    [[nodiscard]] bool is_writing() const { return !writes_.empty(); }

private:
    [[nodiscard]] service::Moment moment() const override { return {now(), world_.wall(host_)}; }
    void wake_at(Instant deadline) override;
    void defer(Task task) override { after({}, std::move(task)); }
    void store(const storage::Batch& batch, Reply<void> done) override;
    bool run_check(const service::Registration& instance, std::size_t check,
                   const std::string& address,
                   std::function<void(service::Health::Result)> done) override;
    bool probe(const service::Probes::Ask& ask,
               std::function<void(service::Health::Result)> done) override;
    [[nodiscard]] std::optional<bool> is_listening(const std::string& address,
                                                   std::uint64_t port) const override {
        return computer_.connect(address, port) == service::PortAnswer::accepts;
    }
    [[nodiscard]] service::Process identify_process(std::int64_t pid) const override;
    [[nodiscard]] Outcome<Handle> watch_process(const service::Process& process,
                                                Task ended) override;
    [[nodiscard]] keeper::CheckScope check_scope() const override;
    [[nodiscard]] Duration reader_delay() const override;
    void publish(control::LogItem::Service /*change*/) override {}
    void log(control::Severity /*severity*/, std::string_view /*area*/,
             const std::string& /*text*/) override {}
    void read_members(TakeMembers done) override;
    void read_entries(const std::string& after, Reply<service::EntryPage> done) override;
    void write_entries(service::EntryWrites entries, Reply<void> done) override;
    void watch_paths(std::vector<MemberId> hosts) override;
    void forget_member(MemberId member) override;
    void contact(const Endpoint& address) override;
    void try_addresses(std::vector<MemberId> hosts,
                       Reply<service::AnsweredAddresses> done) override;
    [[nodiscard]] Handle ask_hosts(Question question) override;
    void answer_host(MemberId host, std::uint64_t number, Bytes payload) override;

    /// Runs `task` after this time, or at the end of a pause.
    void after(Duration delay, Task task);
    /// The same through the queue, in order.
    void post(Task task);
    void run_next();
    void post_news(std::vector<control::LogItem::What> news);
    /// Runs `question` on the overlay, and later passes its outcome on.
    template <typename T>
    void ask(std::function<Outcome<T>(overlay::Overlay&, Instant)> question, Reply<T> done);
    /// Passes on what a check or probe has found, after the time that this takes.
    void answer(Computer::Port port, const control::ServiceCheck& check,
                std::function<void(service::Health::Result)> done);
    void take_query(const overlay::Overlay::Action& action);
    void finish_write();
    void overlay_started();
    void tell_surroundings();
    void tell_paths();
    void tick();
    [[nodiscard]] bool is_current() const;

    World& world_;
    HostIndex host_;
    const Computer& computer_;
    Moment started_ = world_.now();
    Random random_ = world_.random().fork();
    std::deque<Task> queue_;
    std::deque<std::pair<storage::Batch, Reply<void>>> writes_;
    std::multimap<std::int64_t, std::weak_ptr<Task>> watches_;
    std::map<std::uint64_t, std::weak_ptr<Question>> questions_;
    std::map<MemberId, wire::Status> told_;  ///< The last news of each member.
    overlay::OverlayWatch overlay_watch_{Instant()};
    std::vector<control::Condition> overlay_conditions_;
    Task on_current_;
    overlay::PathReporter path_reporter_;
    std::size_t news_to_lose_ = 0;
    bool is_overlay_running_ = false;
    bool has_write_failed_ = false;
    Moment paused_until_{};
    Instant armed_at_ = kNever;
    Lifetime lifetime_;
    keeper::Keeper keeper_;
};

}  // namespace grapevine::sim
