#include "sim/year/overlaps.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <span>

#include "sim/dice.hpp"

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

/// One fault, and whom it hits. The daemon of `host` answers, and its program `service` works.
struct Strike {
    Fleet& fleet;
    HostIndex host;
    Service service;

    [[nodiscard]] Random& random() const { return fleet.world().random(); }
    [[nodiscard]] Host& machine() const { return fleet.host(host); }
    [[nodiscard]] Program& program() const { return *fleet.program(host, service); }
    [[nodiscard]] Duration any_time() const { return between(random(), 2s, 60s); }
    /// Most faults end by themselves. Other faults may have hit the same host by then.
    void end_with(std::function<void()> end) const {
        if (random().chance(0.75)) fleet.later(any_time(), std::move(end));
    }
};

// -- Daemons --

void start_daemon_later(const Strike& strike) {
    strike.end_with([strike] {
        if (strike.machine().is_on && !strike.machine().daemon)
            strike.fleet.start_daemon(strike.host);
    });
}

void strike_daemon(const Strike& strike) {
    const std::uint64_t how = strike.random().below(3);
    if (how == 0) return strike.fleet.pause_daemon(strike.host, strike.any_time());
    if (how == 1) strike.fleet.kill_daemon(strike.host);
    if (how == 2) strike.fleet.stop_daemon(strike.host);
    start_daemon_later(strike);
}

void strike_all_daemons(const Strike& strike) {
    for (const HostIndex host : strike.fleet.hosts_of(strike.service)) {
        if (strike.fleet.api(host) != nullptr) strike_daemon({strike.fleet, host, strike.service});
    }
}

void restore_backup(const Strike& strike) {
    strike.fleet.restore_state(strike.host);
}

// -- Programs --

void end_program(const Strike& strike) {
    strike.fleet.break_program(strike.host, strike.service, Program::State::stopped);
    const auto is_still_down = [strike, pid = strike.program().pid] {
        return strike.machine().is_on && !strike.machine().is_frozen && strike.program().pid == pid;
    };
    if (strike.random().chance(0.5)) {
        strike.fleet.later(between(strike.random(), 7s, 20s), [=] {
            if (is_still_down()) strike.fleet.reuse_port(strike.host, strike.service);
        });
    }
    strike.end_with([=] {
        if (is_still_down()) strike.fleet.start_program(strike.host, strike.service);
    });
}

/// Without an HTTP check, not even its own daemon could notice it.
void spoil_program(const Strike& strike) {
    if (!strike.fleet.plan(strike.service).has_check(control::CheckType::http)) return;
    const auto state = strike.random().chance(0.5) ? Program::State::hanging : Program::State::sick;
    strike.fleet.break_program(strike.host, strike.service, state);
    strike.end_with([=] {
        if (strike.program().state == state && !strike.machine().is_frozen)
            strike.fleet.mend_program(strike.host, strike.service);
    });
}

void strike_program(const Strike& strike) {
    strike.random().chance(0.6) ? end_program(strike) : spoil_program(strike);
}

void strike_unwatched_program(const Strike& strike) {
    strike_daemon(strike);
    strike.fleet.run(between(strike.random(), 0s, 10s));
    strike_program(strike);
}

void deploy_program(const Strike& strike) {
    strike.fleet.deploy(strike.host, strike.service);
}

// -- Machines --

void strike_power(const Strike& strike) {
    strike.random().chance(0.5) ? strike.fleet.cut_power(strike.host)
                                : strike.fleet.shut_down(strike.host);
    strike.end_with([strike] { strike.fleet.boot(strike.host); });
}

void terminate_machine(const Strike& strike) {
    strike.fleet.terminate(strike.host);
    strike.fleet.later(between(strike.random(), 7s, 40s),
                       [strike] { strike.fleet.reuse_address(strike.host); });
}

void freeze_machine(const Strike& strike) {
    strike.fleet.freeze(strike.host, strike.any_time());
}

void step_clock(const Strike& strike) {
    strike.fleet.set_clock(strike.host, strike.random().chance(0.5) ? 1h : -1h);
    strike.end_with([strike] { strike.fleet.set_clock(strike.host, 0s); });
}

// -- The network --

void strike_network(const Strike& strike) {
    using Kind = Links::Fault::Kind;
    constexpr std::array kKinds = {Kind::cut, Kind::firewall, Kind::one_way, Kind::loss};
    constexpr std::array kTexts = {"nothing passes", "no gossip passes", "no gossip goes one way",
                                   "gossip is lost"};
    Fleet& fleet = strike.fleet;
    std::vector<HostIndex> all(fleet.size());
    for (HostIndex host = 0; host < fleet.size(); ++host) all[host] = host;
    strike.random().shuffle(std::span(all));
    const std::size_t kind = strike.random().below(kKinds.size());
    Links::Fault fault{kKinds.at(kind), {all[0]}};
    // One host and all others, one link, or two sides.
    const std::uint64_t shape = fault.kind == Kind::loss ? 0 : strike.random().below(3);
    if (shape == 1) fault.others = {all[1]};
    if (shape == 2) fault.some.assign(all.begin(), all.begin() + std::ssize(all) / 2);
    const auto names = [&](const std::vector<HostIndex>& hosts) {
        std::vector<std::string> found;
        found.reserve(hosts.size());
        for (const HostIndex host : hosts) found.push_back(fleet.host(host).name);
        return hosts.empty() ? "the others" : fmt::format("{}", fmt::join(found, ", "));
    };
    const std::string text = fmt::format("{} between {} and {}", kTexts.at(kind), names(fault.some),
                                         names(fault.others));
    fleet.tell(text);
    strike.end_with([&fleet, text, number = fleet.links().add(std::move(fault))] {
        fleet.tell("over: " + text);
        fleet.links().remove(number);
    });
}

/// A kind that stands here several times is more frequent.
constexpr std::array kStrikes = {strike_daemon,     strike_daemon,
                                 strike_daemon,     strike_all_daemons,
                                 restore_backup,    strike_program,
                                 strike_program,    strike_unwatched_program,
                                 deploy_program,    strike_unwatched_program,
                                 deploy_program,    strike_power,
                                 terminate_machine, strike_power,
                                 freeze_machine,    step_clock,
                                 strike_network,    strike_network,
                                 strike_network,    strike_network};

void strike_anybody(Fleet& fleet) {
    Random& random = fleet.world().random();
    const Service service = kServices.at(random.below(kServices.size()));
    const std::vector<HostIndex> hosts = fleet.hosts_of(service);
    const Strike strike{fleet, hosts[random.below(hosts.size())], service};
    if (fleet.api(strike.host) == nullptr || strike.program().state != Program::State::working)
        return;
    kStrikes.at(random.below(kStrikes.size()))(strike);
}

void play_overlaps(Judge& judge) {
    Fleet& fleet = judge.fleet;
    Random& random = fleet.world().random();
    for (HostIndex host = 0; host < fleet.size(); ++host) fleet.world().snapshot(host);
    for (std::uint64_t left = 6 + random.below(7); left > 0; --left) {
        strike_anybody(fleet);
        fleet.run(between(random, 0s, 15s));
    }
    // Sometimes for so long that what is still broken must page.
    fleet.run(random.chance(0.2) ? Pager::kQuietAllowance + 20s : 20s);
}

}  // namespace

Episode overlapping_faults() {
    return {"faults overlap", Need::person, play_overlaps, Faults::overlapping};
}

}  // namespace grapevine::sim::year
