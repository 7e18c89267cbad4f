#include "sim/year/fleet.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "control/choice/wishes.hpp"
#include "sim/operator.hpp"

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

/// An HTTP check with the defaults: three failures, 2 s apart, the last after its timeout of 1 s.
constexpr Duration kHttpCheckAllowance = 7s;
/// The end of a process or connection is noticed at once.
constexpr Duration kEndAllowance = 1s;
constexpr std::uint64_t kFirstPort = 8000;

control::ServiceSpec spec_of(Service service) {
    control::ServiceSpec spec{.id = name_of(service),
                              .name = name_of(service),
                              .port = kFirstPort + static_cast<std::uint64_t>(service)};
    if (service == Service::web) {
        spec.checks.push_back({.type = control::CheckType::http, .target = "/health"});
        spec.metadata.emplace_back(control::kFailOpenKey, "true");
    }
    if (service == Service::api) spec.checks.push_back({.type = control::CheckType::connection});
    if (service == Service::db) {
        spec.checks.push_back({.type = control::CheckType::process});
        spec.needs = 1;
    }
    return spec;
}

Computer::Port port_of(const Program& program) {
    using enum Computer::Port;
    constexpr std::array kByState = {closed, working, silent, failing};
    return kByState.at(static_cast<std::size_t>(program.state));
}

}  // namespace

std::string name_of(Service service) {
    constexpr std::array kNames = {"web", "api", "db"};
    return kNames.at(static_cast<std::size_t>(service));
}

Fleet::Fleet(std::uint64_t seed) : world_(config_of(seed)), hosts_(world_.size()) {
    world_.on_act([this](HostIndex index, const overlay::Overlay::Action& action) {
        if (host(index).daemon) host(index).daemon->take(action);
    });
    for (HostIndex index = 0; index < hosts_.size(); ++index) {
        for (const Service service : kServices) {
            if (index == 0 || index % 3 == static_cast<HostIndex>(service) + 1)
                host(index).programs.push_back({service});
        }
        by_address_[ip_to_string(Network::endpoint_of(index))] = index;
        host(index).computer.is_ephemeral = index >= kHostsMax;
        host(index).computer.connect = std::bind_front(&Fleet::connect, this, index);
        host(index).computer.port_of = [this, index](const control::ServiceSpec&) {
            return port_of(*program(index, Service::web));
        };
    }
}

WorldConfig Fleet::config_of(std::uint64_t seed) {
    WorldConfig config;
    config.seed = seed;
    config.hosts = kHostsMax + kTemporaryMax;
    config.protocol = protocol::profile_config(protocol::Profile::lan);
    config.names = [this](HostIndex index) { return host(index).name; };
    config.keys = [this](HostIndex index) { return host(index).keys; };
    config.operators = {operator_.public_key()};
    config.adjust = [this](HostIndex index, overlay::Settings& settings) {
        settings.ticket = host(index).ticket;
        if (settings.ticket)
            settings.seeds.push_back(to_string(Network::endpoint_of(host(index).sponsor)));
    };
    config.drift_ppm_max = 0;  // A time server keeps the clocks together.
    config.is_checked = false;
    return config;
}

control::Services* Fleet::api(HostIndex index) {
    KeeperDriver* const daemon = host(index).daemon.get();
    return daemon == nullptr || daemon->is_paused() ? nullptr : &daemon->services();
}

std::vector<HostIndex> Fleet::answering() {
    std::vector<HostIndex> all = world_.members();
    std::erase_if(all, [this](HostIndex index) { return api(index) == nullptr; });
    return all;
}

Program* Fleet::program(HostIndex index, Service service) {
    const auto found = std::ranges::find(host(index).programs, service, &Program::service);
    return found == host(index).programs.end() ? nullptr : &*found;
}

std::vector<HostIndex> Fleet::hosts_of(Service service) {
    std::vector<HostIndex> all;
    for (HostIndex index = 0; index < size_; ++index) {
        if (program(index, service) != nullptr) all.push_back(index);
    }
    return all;
}

/// The kernel accepts connections for a program that hangs, too.
service::PortAnswer Fleet::connect(HostIndex from, const std::string& address, std::uint64_t port) {
    using enum service::PortAnswer;
    const HostIndex to = by_address_.contains(address) ? host_at(address) : from;
    const bool is_cut = to != from && (host(from).is_unplugged || host(to).is_unplugged);
    if (is_cut || !host(to).is_on) return silent;
    const bool is_open = std::ranges::any_of(host(to).programs, [&](const Program& each) {
        return port == kFirstPort + static_cast<std::uint64_t>(each.service) &&
               each.state != Program::State::stopped;
    });
    return is_open ? accepts : refuses;
}

void Fleet::note(HostIndex index, const std::string& what) {
    tell(fmt::format("{}: {}", host(index).name, what));
}

// -- Time --

void Fleet::run(Duration duration) {
    for (const Moment end = world_.now() + duration; world_.now() < end;) {
        world_.run_for(kStep);
        on_step();
    }
}

void Fleet::skip(Duration duration) {
    // The map takes a jump of more than six hours for a wrong clock, and ages by six hours only.
    constexpr Duration kJumpMax = 4h;
    for (; duration > 0s; duration -= kJumpMax) {
        world_.skip(std::min(duration, kJumpMax));
        world_.run_for(1500ms);
    }
}

// -- Hosts --

void Fleet::install(HostIndex index, const std::string& name) {
    const std::vector<HostIndex> members = answering();
    host(index).name = name.empty() ? fmt::format("host-{}", ++last_name_) : name;
    if (members.empty()) {
        host(index).keys = {{KeyId(1), crypto::Secret<32>(std::array<std::uint8_t, 32>{1})}};
    } else {
        host(index).keys = world_.overlay(members.front()).rotation().ring();
    }
    if (has_admission_ && !members.empty()) {
        host(index).sponsor = std::ranges::min(
            members, {}, [this](HostIndex each) { return world_.started_at(each); });
        host(index).ticket = invite(world_, {host(index).sponsor}, operator_);
    }
    note(index, "the machine is new");
    boot(index);
    if (!has_admission_ || !members.empty()) return;
    using Action = control::AdmissionOrder::Action;
    rule(world_, index, operator_, {Action::admit, {"*"}}).value();
    rule(world_, index, operator_, {Action::enforce}).value();
}

void Fleet::boot(HostIndex index) {
    host(index).is_on = true;
    host(index).computer.boot(world_.now());
    start_daemon(index);
    for (const Program& each : host(index).programs) start_program(index, each.service);
}

void Fleet::switch_off(HostIndex index, Crash crash) {
    Host& machine = host(index);
    machine.daemon.reset();
    for (Program& each : machine.programs) end_process(index, each);
    if (std::exchange(machine.is_on, false)) machine.excused_until = world_.now() + kFaultAllowance;
    world_.switch_off(index, crash);
}

void Fleet::shut_down(HostIndex index) {
    note(index, "the machine shuts down");
    host(index).excused_until = world_.now() + kFaultAllowance;
    // Only a library deregisters by itself.
    if (program(index, Service::api) != nullptr) stop_program(index, Service::api);
    stop_daemon(index);
    run(kStep);
    world_.disk(index).apply({{}, storage::Durability::flush});
    switch_off(index, Crash::power);
}

void Fleet::cut_power(HostIndex index) {
    note(index, "the power fails");
    switch_off(index, Crash::power);
}

void Fleet::retire(HostIndex index) {
    for (const Program& each : host(index).programs) {
        drain(index, each.service);
        stop_program(index, each.service);
    }
    note(index, "it leaves the overlay");
    host(index).daemon->leave();
    run(1s);
    scrap(index);
}

void Fleet::scrap(HostIndex index) {
    note(index, "the machine and its disk are gone");
    switch_off(index, Crash::disk_lost);
    for (Program& each : host(index).programs) each.is_drained = false;
    on_scrap(index);
}

void Fleet::unplug(HostIndex index) {
    note(index, "the network cable is pulled");
    host(index).is_unplugged = true;
    host(index).excused_until = world_.now() + kFaultAllowance;
    world_.partition({index});
}

void Fleet::block_gossip(HostIndex index) {
    note(index, "a firewall drops its gossip");
    world_.partition({index});
}

void Fleet::fill_disk(HostIndex index) {
    note(index, "the disk is full");
    host(index).computer.is_disk_full = true;
}

void Fleet::repair() {
    tell("all faults end");
    world_.heal();
    for (HostIndex index = 0; index < size_; ++index) {
        Host& machine = host(index);
        const bool was_full = std::exchange(machine.computer.is_disk_full, false);
        if (std::exchange(machine.is_unplugged, false))
            machine.excused_until = world_.now() + kFaultAllowance;
        if (!machine.is_on) boot(index);
        if (!machine.daemon) start_daemon(index);
        while (api(index) == nullptr) run(kStep);
        for (Program& each : machine.programs) {
            if (each.state != Program::State::working) {
                start_program(index, each.service);
            } else if (was_full) {
                enlist(index, each);
            }
            if (each.is_drained) restore(index, each.service);
        }
    }
}

// -- Daemons --

void Fleet::start_daemon(HostIndex index) {
    note(index, "the daemon starts");
    Host& machine = host(index);
    world_.kill(index, Crash::process);
    world_.start(index);
    ++machine.daemon_starts;
    machine.daemon = std::make_unique<KeeperDriver>(world_, index, machine.computer);
    // A library connects again.
    if (Program* const library = program(index, Service::api);
        library != nullptr && library->serves())
        enlist(index, *library);
}

void Fleet::stop_daemon(HostIndex index) {
    note(index, "the daemon is stopped");
    host(index).daemon->terminate();
    host(index).daemon.reset();
}

void Fleet::kill_daemon(HostIndex index) {
    note(index, "the daemon is killed");
    host(index).daemon.reset();
    world_.kill(index, Crash::process);
}

void Fleet::pause_daemon(HostIndex index, Duration duration) {
    note(index, fmt::format("the daemon hangs for {} ms", duration / 1ms));
    host(index).daemon->pause(duration);
}

// -- Programs --

/// A program goes on without its registration, and the callers show what that costs.
void Fleet::enlist(HostIndex index, Program& program) {
    control::Services* const services = api(index);
    if (services == nullptr) return;
    control::Registrar by;
    if (program.service != Service::web) by.process = program.pid;
    services->put(spec_of(program.service), by, [](const auto&) {});
    if (program.service != Service::api) return;
    const auto owner = static_cast<control::ServiceOwner>(program.pid);
    program.connection =
        services->hold(name_of(program.service), owner, [](control::HoldNews) {}).value_or(nullptr);
}

void Fleet::end_process(HostIndex index, Program& program) {
    program.state = Program::State::stopped;
    program.connection.reset();
    host(index).computer.processes.erase(program.pid);
    if (host(index).daemon) host(index).daemon->process_ended(program.pid);
}

void Fleet::start_program(HostIndex index, Service service) {
    note(index, name_of(service) + " starts");
    Program& started = *program(index, service);
    end_process(index, started);
    started.state = Program::State::working;
    started.pid = ++last_pid_;
    host(index).computer.processes.insert(started.pid);
    enlist(index, started);
}

void Fleet::stop_program(HostIndex index, Service service) {
    note(index, name_of(service) + " is stopped");
    Program& stopped = *program(index, service);
    if (!stopped.is_drained) stopped.excused_until = world_.now() + kEndAllowance;
    if (api(index) != nullptr)
        api(index)->erase(name_of(service), control::kUnknownOwner, [](const auto&) {});
    end_process(index, stopped);
}

void Fleet::break_program(HostIndex index, Service service, Program::State state) {
    constexpr std::array kByState = {" crashes", " works", " hangs", " fails its check, and works"};
    note(index, name_of(service) + kByState.at(static_cast<std::size_t>(state)));
    Program& broken = *program(index, service);
    broken.excused_until =
        world_.now() + (service == Service::web ? kHttpCheckAllowance : kEndAllowance);
    broken.state = state;
    if (state == Program::State::stopped) end_process(index, broken);
}

bool Fleet::drain(HostIndex index, Service service) {
    const std::string name = name_of(service);
    program(index, service)->is_drained = true;
    const auto taken_out = request<void>(
        [&](auto reply) { api(index)->maintain(name, control::Maintenance{"deploy"}, reply); });
    const auto readers = request<control::ReadersView>([&](auto reply) {
        api(index)->readers().survey({name, control::ReaderQuestion::Purpose::drain, 30s}, reply);
    });
    const bool is_confirmed = taken_out && readers && readers->is_confirmed();
    note(index, fmt::format("the drain of {} {}", name, is_confirmed ? "is confirmed" : "fails"));
    return is_confirmed;
}

void Fleet::restore(HostIndex index, Service service) {
    const auto restored = request<void>(
        [&](auto reply) { api(index)->maintain(name_of(service), std::nullopt, reply); });
    note(index, name_of(service) + (restored ? " is restored" : " cannot be restored"));
    program(index, service)->is_drained = !restored;
}

void Fleet::deploy(HostIndex index, Service service) {
    if (drain(index, service)) {
        stop_program(index, service);
        run(2s);
        start_program(index, service);
    }
    restore(index, service);
    run(1s);
}

}  // namespace grapevine::sim::year
