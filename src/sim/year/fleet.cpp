#include "sim/year/fleet.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "sim/operator.hpp"

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

}  // namespace

Fleet::Fleet(std::uint64_t seed) : world_(config_of(seed)), hosts_(world_.size()) {
    world_.on_act([this](HostIndex index, const overlay::Overlay::Action& action) {
        if (host(index).daemon) host(index).daemon->take(action);
    });
    for (const Service service : kServices) plans_.emplace_back(service, world_.random());
    for (HostIndex index = 0; index < hosts_.size(); ++index) {
        for (const Service service : kServices) {
            if (runs_on(service, index)) host(index).programs.push_back({service});
        }
        by_address_[ip_to_string(Network::endpoint_of(index))] = index;
        Computer& computer = host(index).computer;
        computer.is_ephemeral = index >= kHostsMax;
        computer.connect = std::bind_front(&Fleet::connect, this, index);
        computer.get = [this, index](const std::string& address, std::uint64_t port,
                                     const std::string& path) {
            return get(index, host_at(address), port, path);
        };
        computer.port_of = [this, index](const control::ServiceSpec& spec) {
            return get(index, index, spec.port, spec.checks.front().target);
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

bool Fleet::reaches(HostIndex from, HostIndex to) {
    return (host(to).is_on || host(to).has_stranger) && links_.carries_requests(from, to);
}

Duration Fleet::allowance_of(const Program& program) const {
    const Plan& checks = plan(program.service);
    const bool is_watched_end =
        program.state == Program::State::stopped && checks.has_check(control::CheckType::process);
    return checks.has_check(control::CheckType::http) && !is_watched_end ? kHttpCheckAllowance
                                                                         : kEndAllowance;
}

bool Fleet::has_fault() {
    // The first host rightly reports that its other seeds do not answer.
    if (has_lost_host_ || !links_.is_sound() || size_ == 1) return true;
    const auto is_broken = [](const Program& each) {
        return each.state != Program::State::working || each.is_drained || each.is_blocked;
    };
    for (HostIndex index = 0; index < size_; ++index) {
        const Host& machine = host(index);
        if (api(index) == nullptr || machine.computer.is_disk_full || machine.has_wrong_clock ||
            std::ranges::any_of(machine.programs, is_broken))
            return true;
    }
    return false;
}

const Program* Fleet::listener(HostIndex index, std::uint64_t port) {
    for (const Program& each : host(index).programs) {
        const bool is_open = each.state != Program::State::stopped || each.has_stranger;
        if (is_open && port_of(each.service) == port) return &each;
    }
    return nullptr;
}

/// The kernel accepts connections for a program that hangs, too.
service::PortAnswer Fleet::connect(HostIndex from, const std::string& address, std::uint64_t port) {
    using enum service::PortAnswer;
    const HostIndex to = by_address_.contains(address) ? host_at(address) : from;
    if (!reaches(from, to)) return silent;
    const Program* const found = listener(to, port);
    if (found == nullptr) return refuses;
    return found->is_blocked && from != to ? silent : accepts;
}

Computer::Port Fleet::get(HostIndex from, HostIndex to, std::uint64_t port,
                          const std::string& path) {
    using enum Computer::Port;
    if (!reaches(from, to)) return silent;
    const Program* const found = listener(to, port);
    if (found == nullptr) return closed;
    if (found->is_blocked && from != to) return silent;
    if (found->has_stranger) return path == "/" ? working : unknown_path;
    constexpr std::array kByState = {closed, working, silent, failing, failing, silent};
    return kByState.at(static_cast<std::size_t>(found->state));
}

void Fleet::note(HostIndex index, const std::string& what) {
    tell(fmt::format("{}: {}", host(index).name, what));
}

// -- Time --

void Fleet::run(Duration duration) {
    for (const Moment end = world_.now() + duration; world_.now() < end;) {
        world_.run_for(kStep);
        on_step();
        while (!tasks_.empty() && tasks_.begin()->first <= world_.now())
            tasks_.extract(tasks_.begin()).mapped()();
        for (HostIndex index = 0; index < hosts_.size(); ++index) {
            for (Program& each : host(index).programs) {
                if (each.must_register) enlist(index, each);
            }
        }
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
        host(index).keys = world_.overlay(members.front()).admin().rotation().ring();
    }
    if (has_admission_ && !members.empty()) {
        host(index).sponsor = std::ranges::min(
            members, {}, [this](HostIndex each) { return world_.started_at(each); });
        host(index).ticket = invite(world_, {host(index).sponsor}, operator_);
    }
    note(index, "the machine is new");
    if (host(index).has_wrong_clock) set_clock(index, 0s);
    boot(index);
    if (!has_admission_ || !members.empty()) return;
    using Action = control::AdmissionOrder::Action;
    rule(world_, index, operator_, {Action::admit, {"*"}}).value();
    rule(world_, index, operator_, {Action::enforce}).value();
}

void Fleet::boot(HostIndex index) {
    host(index).is_on = true;
    host(index).is_scrapped = host(index).has_stranger = false;
    host(index).computer.is_shutting_down = false;
    host(index).computer.boot(world_.now());
    start_daemon(index);
    for (const Program& each : host(index).programs) start_program(index, each.service);
}

void Fleet::switch_off(HostIndex index, Crash crash) {
    Host& machine = host(index);
    machine.daemon.reset();
    for (Program& each : machine.programs) end_process(index, each);
    machine.is_on = false;
    ++machine.memory_losses;
    world_.switch_off(index, crash);
}

void Fleet::shut_down(HostIndex index) {
    note(index, "the machine shuts down");
    // Only a library deregisters by itself.
    for (const Program& each : host(index).programs) {
        if (plan(each.service).has_check(control::CheckType::connection))
            stop_program(index, each.service);
    }
    for (Program& each : host(index).programs) each.excused_until = world_.now() + kFaultAllowance;
    host(index).computer.is_shutting_down = true;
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
    host(index).is_scrapped = true;
    for (Program& each : host(index).programs) each.is_drained = each.is_drain_confirmed = false;
    on_scrap(index);
}

void Fleet::terminate(HostIndex index) {
    has_lost_host_ = true;
    scrap(index);
}

void Fleet::reuse_address(HostIndex index) {
    note(index, "a machine without a daemon gets its address");
    host(index).has_stranger = true;
    for (Program& each : host(index).programs) each.has_stranger = true;
}

void Fleet::freeze(HostIndex index, Duration duration) {
    note(index, fmt::format("the machine freezes for {} ms", duration / 1ms));
    host(index).is_frozen = true;
    host(index).daemon->pause(duration);
    std::vector<Program*> frozen;
    for (Program& each : host(index).programs) {
        if (each.state != Program::State::working) continue;
        each.state = Program::State::hanging;
        each.excused_until = world_.now() + kHttpCheckAllowance;
        frozen.push_back(&each);
    }
    world_.at(world_.now() + duration, [this, index, frozen] {
        host(index).is_frozen = false;
        for (Program* each : frozen) {
            if (each->state == Program::State::hanging) each->state = Program::State::working;
        }
    });
}

void Fleet::set_clock(HostIndex index, Duration error) {
    note(index, fmt::format("the clock is wrong by {} s", error / 1s));
    host(index).has_wrong_clock = error != 0s;
    world_.set_wall_error(index, error);
}

Links::Number Fleet::unplug(HostIndex index) {
    note(index, "the network cable is pulled");
    return links_.add({Links::Fault::Kind::cut, {index}});
}

Links::Number Fleet::block_gossip(HostIndex index) {
    note(index, "a firewall drops its gossip");
    return links_.add({Links::Fault::Kind::firewall, {index}});
}

void Fleet::fill_disk(HostIndex index) {
    note(index, "the disk is full");
    host(index).computer.is_disk_full = true;
}

void Fleet::repair() {
    tell("all faults end");
    tasks_.clear();
    links_.clear();
    for (HostIndex index = 0; index < size_; ++index) {
        if (!host(index).is_scrapped) repair(index);
    }
    // Last, because a new host needs an invitation from a running one.
    for (HostIndex index = 0; index < size_; ++index) {
        if (host(index).is_scrapped) install(index);
    }
}

void Fleet::repair(HostIndex index) {
    Host& machine = host(index);
    const bool was_full = std::exchange(machine.computer.is_disk_full, false);
    if (machine.has_wrong_clock) set_clock(index, 0s);
    machine.is_restarting = false;
    if (!machine.is_on) boot(index);
    if (!machine.daemon) start_daemon(index);
    while (api(index) == nullptr) run(kStep);
    for (Program& each : machine.programs) {
        each.is_blocked = false;
        if (each.state != Program::State::working) {
            start_program(index, each.service);
        } else if (was_full) {
            enlist(index, each);
        }
        if (each.is_drained) restore(index, each.service);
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
    for (Program& each : machine.programs) {
        if (each.serves() && plan(each.service).has_check(control::CheckType::connection))
            enlist(index, each);
    }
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

void Fleet::restore_state(HostIndex index) {
    kill_daemon(index);
    note(index, "its state folder is restored from a backup");
    on_scrap(index);
    world_.restore(index);
    ++host(index).memory_losses;
    start_daemon(index);
    for (Program& each : host(index).programs)
        each.must_register = each.state != Program::State::stopped;
}

// -- Programs --

/// A program goes on without its registration, and the callers show what that costs.
void Fleet::enlist(HostIndex index, Program& program) {
    control::Services* const services = api(index);
    program.must_register = services == nullptr;
    if (services == nullptr) return;
    const Plan& wanted = plan(program.service);
    const bool is_library = wanted.has_check(control::CheckType::connection);
    const bool is_watched = wanted.has_check(control::CheckType::process);
    control::Registrar by;
    if (is_library || is_watched) by.process = program.pid;
    const bool may_be_refused = is_watched && host(index).computer.is_disk_full;
    services->put(wanted.spec_on(index), by,
                  [&program, pid = program.pid, may_be_refused](const auto& outcome) {
                      using enum Program::Registration;
                      if (program.pid != pid || program.registration == accepted) return;
                      program.registration = outcome ? accepted : may_be_refused ? refused : asked;
                  });
    if (!is_library) return;
    const auto owner = static_cast<control::ServiceOwner>(program.pid);
    program.connection =
        services->hold(name_of(program.service), owner, [](control::HoldNews) {}).value_or(nullptr);
}

void Fleet::end_process(HostIndex index, Program& program) {
    program.state = Program::State::stopped;
    program.must_register = program.has_stranger = false;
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
    started.registration = Program::Registration::asked;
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
    constexpr std::array kByState = {" crashes", " works",  " hangs", " fails its check, and works",
                                     " fails",   " is busy"};
    note(index, name_of(service) + kByState.at(static_cast<std::size_t>(state)));
    Program& broken = *program(index, service);
    broken.state = state;
    broken.excused_until = world_.now() + allowance_of(broken);
    if (state == Program::State::stopped) end_process(index, broken);
}

void Fleet::mend_program(HostIndex index, Service service) {
    note(index, name_of(service) + " works again");
    program(index, service)->state = Program::State::working;
}

void Fleet::reuse_port(HostIndex index, Service service) {
    note(index, "another program takes the port of " + name_of(service));
    program(index, service)->has_stranger = true;
}

void Fleet::block_port(HostIndex index, Service service) {
    note(index, "a firewall blocks the port of " + name_of(service));
    program(index, service)->is_blocked = true;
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
    Program& drained = *program(index, service);
    drained.is_drain_confirmed = is_confirmed;
    drained.warned_of.clear();
    if (!is_confirmed) return false;
    for (const control::ReaderView& reader : readers->readers) {
        if (reader.kind == control::ReaderKind::daemon) drained.warned_of.push_back(reader.host);
    }
    return true;
}

void Fleet::restore(HostIndex index, Service service) {
    program(index, service)->is_drain_confirmed = false;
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
