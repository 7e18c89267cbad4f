#include "sim/testing/service_world.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <numeric>
#include <utility>

#include "sim/testing.hpp"
#include "sim/testing/service_twin.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongTtl = 10h;

WorldConfig service_config(std::uint64_t seed, const std::vector<std::size_t>& zones,
                           protocol::Profile profile, ServiceWorld::Names names,
                           const crypto::PublicKey& operator_key) {
    WorldConfig config = world_config(std::reduce(zones.begin(), zones.end()), profile, seed);
    config.seeds = config.hosts;
    config.operators = {operator_key};
    if (names == ServiceWorld::Names::in_pairs)
        config.names = [](HostIndex host) { return fmt::format("m{}", host / 2); };
    // Other tests check the invariants of the node, which take most of the time.
    config.is_checked = false;
    if (zones.size() == 1) return config;
    config.protocol.zone_label = "dc";
    if (profile == protocol::Profile::fast) config.protocol.zone_interval = 300ms;
    config.labels = [zones](HostIndex host) {
        std::size_t zone = 0;
        for (std::size_t end = zones[0]; host >= end;) end += zones[++zone];
        return std::vector<wire::Label>{{"dc", fmt::format("z{}", zone)}};
    };
    return config;
}

std::string service_of(const std::string& id) {
    return id == ServiceWorld::kLookalike ? id : id.substr(0, 1);
}

control::ServiceSpec spec_of(const std::string& id, std::uint16_t port, ServiceWorld::Check check) {
    using enum ServiceWorld::Check;
    control::ServiceSpec spec{.id = id, .name = service_of(id), .port = port};
    if (check == connection) spec.checks.push_back({.type = control::CheckType::connection});
    if (check == http) spec.checks.push_back({.type = control::CheckType::http, .target = "/"});
    if (check == long_ttl || check == short_ttl) {
        const Duration ttl = check == long_ttl ? kLongTtl : ServiceWorld::kShortTtl;
        spec.checks.push_back(
            {.type = control::CheckType::ttl, .ttl_ms = static_cast<std::uint64_t>(ttl / 1ms)});
    }
    return control::completed(spec).value();
}

/// A full disk does not refuse a program with a connection, because a real one registers again with
/// the next daemon. These programs do not, so such a success does not say that it will last.
auto unless_disk_is_full(auto answer, const Computer& computer) {
    answer.acknowledged = [stored = answer.acknowledged, &computer,
                           was_full = computer.is_disk_full] {
        if (!was_full && !computer.is_disk_full) stored();
    };
    return answer;
}

}  // namespace

ServiceWorld::ServiceWorld(std::uint64_t seed, const std::vector<std::size_t>& zones,
                           protocol::Profile profile, Names names)
    : world_(service_config(seed, zones, profile, names, operator_.public_key())),
      machines_(world_.size()) {
    world_.on_act([this](HostIndex host, const overlay::Overlay::Action& action) {
        if (is_member(host)) daemon(host)->take(action);
    });
    for (HostIndex host = 0; host < world_.size(); ++host) {
        computer(host).boots = 1000 * host;  // A clone is never on the boot of its original.
        computer(host).port_of = [this, host](const control::ServiceSpec& spec) {
            return machines_[host].failing.contains(spec.id) ? Computer::Port::failing
                                                             : Computer::Port::working;
        };
    }
}

bool ServiceWorld::Acknowledged::is_certain(const std::string& id) const {
    return !open.contains("") && !open.contains(service_of(id));
}

bool ServiceWorld::is_member(HostIndex host) const {
    return machines_[host].daemon && !machines_[host].has_left;
}

// -- Daemons and machines --

void ServiceWorld::start(HostIndex host) {
    Machine& machine = machines_[host];
    if (machine.daemon) return;
    world_.kill(host, Crash::process);
    world_.start(host);
    machine.has_left = false;
    machine.daemon = std::make_unique<KeeperDriver>(world_, host, machine.computer);
    machine.daemon->on_current([this, host] { check_catalogue(host); });
    read_files(host);
    for (auto& [id, instance] : machine.truth.instances) {
        std::erase_if(instance.processes, [](const Process& one) { return one.is_stopping; });
        for (const Process& process : instance.processes) hold(host, id, process.owner);
    }
    check_states(host);
}

void ServiceWorld::start_all() {
    for (HostIndex host = 0; host < world_.size(); ++host) start(host);
}

void ServiceWorld::stop(HostIndex host) {
    if (daemon(host) == nullptr || daemon(host)->is_paused()) return;
    daemon(host)->terminate();
    machines_[host].daemon.reset();
}

void ServiceWorld::kill(HostIndex host, Crash crash) {
    Machine& machine = machines_[host];
    machine.daemon.reset();
    if (!world_.is_up(host)) world_.disk(host).crash(crash, world_.random());
    world_.kill(host, crash);
    if (crash == Crash::process) return;
    machine.computer.boot(world_.now());
    if (crash == Crash::disk_lost) machine.truth = {};
    for (auto& [id, instance] : machine.truth.instances) {
        instance.passes_until = {};
        instance.processes.clear();
    }
}

void ServiceWorld::leave(HostIndex host) {
    if (!is_member(host) || daemon(host)->is_paused()) return;
    daemon(host)->leave();
    machines_[host].has_left = true;
}

void ServiceWorld::renew(HostIndex host) {
    if (!is_member(host) || daemon(host)->is_paused()) return;
    daemon(host)->renew();
}

void ServiceWorld::snapshot(HostIndex host) {
    world_.snapshot(host);
    machines_[host].copy = machines_[host].truth;
}

void ServiceWorld::restore(HostIndex host) {
    Machine& machine = machines_[host];
    if (!machine.copy) return;
    machine.truth = *machine.copy;
    kill(host, Crash::power);
    world_.restore(host);
}

void ServiceWorld::clone(HostIndex host, HostIndex original) {
    if (host == original) return;
    machines_[host].truth = machines_[original].truth;
    kill(host, Crash::power);
    world_.disk(host).restore(world_.disk(original).snapshot());
}

bool ServiceWorld::wipe(HostIndex host, const std::string& part) {
    return is_member(host) && !daemon(host)->is_paused() && world_.wipe(host, part, operator_);
}

// -- Applications and operators --

void ServiceWorld::command(HostIndex host, const std::string& id,
                           const std::function<void(control::Services&, const Answer&)>& call) {
    if (daemon(host) == nullptr || daemon(host)->is_paused()) return;
    Answer answer;
    if (computer(host).disk_delay > 0s || computer(host).is_disk_full ||
        daemon(host)->is_writing()) {
        std::multiset<std::string>& open = machines_[host].truth.open;
        open.insert(service_of(id));
        answer.acknowledged = [&open, id] { open.erase(open.find(service_of(id))); };
    }
    control::Services& services = daemon(host)->services();
    const auto others = [&] {
        std::map<std::string, service::Status> statuses;
        for (const control::OwnService& own : services.list_own()) {
            if (!id.empty() && own.spec.name != service_of(id)) statuses[own.spec.id] = own.status;
        }
        return statuses;
    };
    daemon(host)->services().advance();
    const auto before = others();
    call(services, answer);
    if (others() != before)
        violation_ = fmt::format("on m{} a command for {} has changed another service", host, id);
    check_states(host);
}

void ServiceWorld::hold(HostIndex host, const std::string& id, control::ServiceOwner owner) {
    machines_[host].holds[owner] =
        daemon(host)->services().hold(id, owner, [](control::HoldNews) {}).value_or(nullptr);
}

void ServiceWorld::put(HostIndex host, const std::string& id, std::uint16_t port, Check check) {
    command(host, id, [&](control::Services& services, const Answer& answer) {
        services.put(
            spec_of(id, port, check), {},
            check == Check::connection ? unless_disk_is_full(answer, computer(host)) : answer);
        if (*answer.is_refused) return;
        Instance& instance = machines_[host].truth.instances[id];
        instance.port = port;
        if (instance.check == check) return;
        for (const Process& process : instance.processes)
            machines_[host].holds.erase(process.owner);
        instance = {.port = port, .check = check};
    });
}

void ServiceWorld::erase(HostIndex host, const std::string& id) {
    command(host, id, [&](control::Services& services, const Answer& answer) {
        services.erase(id, control::kUnknownOwner, answer);
        if (!*answer.is_refused) machines_[host].truth.instances.erase(id);
    });
}

void ServiceWorld::set_file(HostIndex host, const std::string& id,
                            std::optional<std::uint16_t> port) {
    command(host, id, [&](control::Services&, const Answer&) {
        machines_[host].files.erase(id);
        if (port) machines_[host].files[id] = *port;
        read_files(host);
    });
}

void ServiceWorld::read_files(HostIndex host) {
    Machine& machine = machines_[host];
    auto& instances = machine.truth.instances;
    std::erase_if(instances, [](const auto& entry) { return entry.second.is_file; });
    std::vector<control::ServiceSpec> specs;
    for (const auto& [id, port] : machine.files) {
        specs.push_back(spec_of(id, port, Check::none));
        // At a start too, the instance that a file replaces may stay on the disk.
        if (instances.contains(id) &&
            (computer(host).disk_delay > 0s || computer(host).is_disk_full))
            machine.truth.open.insert(service_of(id));
        for (const Process& process : instances[id].processes) machine.holds.erase(process.owner);
        instances[id] = {.port = port, .is_file = true};
    }
    machine.daemon->services().set_files(specs, service::Registry::Files::all);
}

void ServiceWorld::report(HostIndex host, const std::string& id, service::Status status) {
    machines_[host].failing.erase(id);
    if (!is_available(status)) machines_[host].failing.insert(id);
    const auto found = machines_[host].truth.instances.find(id);
    if (found == machines_[host].truth.instances.end()) return;
    if (found->second.check != Check::long_ttl && found->second.check != Check::short_ttl) return;
    command(host, id, [&](control::Services& services, const Answer&) {
        if (!services.report(id, {.check = {}, .status = status})) return;
        Instance& instance = found->second;
        const Duration ttl = instance.check == Check::long_ttl ? kLongTtl : kShortTtl;
        instance.passes_until = is_available(status) ? world_.now() + ttl : Moment();
    });
}

void ServiceWorld::drain(HostIndex host, const std::string& id, bool is_drained) {
    command(host, id, [&](control::Services& services, const Answer& answer) {
        std::optional<control::Maintenance> wanted;
        if (is_drained) wanted = {.reason = "repairs"};
        services.maintain(id, wanted, answer);
        if (*answer.is_refused) return;
        std::set<std::string>& drained = machines_[host].truth.drained;
        drained.erase(id);
        if (is_drained) drained.insert(id);
    });
}

void ServiceWorld::move_program(HostIndex host, const std::string& id) {
    auto& instances = machines_[host].truth.instances;
    const auto found = instances.find(id);
    if (found == instances.end() || found->second.check != Check::connection) return;
    Instance& instance = found->second;
    command(host, id, [&](control::Services& services, const Answer&) {
        std::vector<Process>& all = instance.processes;
        if (all.empty()) {
            all.push_back({++last_owner_});
            return hold(host, id, last_owner_);
        }
        if (!std::exchange(all.front().is_stopping, true)) {
            const Answer answer;
            services.stop(id, all.front().owner, answer);
            if (!*answer.is_refused) return;
        }
        machines_[host].holds.erase(all.front().owner);
        all.erase(all.begin());
    });
}

void ServiceWorld::start_beside(HostIndex host, const std::string& id, std::uint16_t port) {
    command(host, id, [&](control::Services& services, const Answer& answer) {
        const std::string given = services.id_for_program(spec_of(id, port, Check::connection));
        services.put(spec_of(given, port, Check::connection), {},
                     unless_disk_is_full(answer, computer(host)));
        if (*answer.is_refused) return;
        Instance& instance = machines_[host].truth.instances[given];
        if (!instance.processes.empty() && instance.port != port &&
            machines_[host].truth.is_certain(id))
            violation_ = fmt::format("on m{} a program has replaced the living {}", host, given);
        if (instance.check != Check::connection) instance = {.check = Check::connection};
        instance.port = port;
        instance.asked_id = id;
        instance.processes.push_back({++last_owner_});
        hold(host, given, last_owner_);
    });
}

void ServiceWorld::kill_program(HostIndex host, const std::string& id) {
    command(host, id, [&](control::Services&, const Answer&) {
        std::vector<Process>& all = machines_[host].truth.instances.at(id).processes;
        if (all.empty()) return;
        machines_[host].holds.erase(all.back().owner);
        all.pop_back();
    });
}

std::vector<std::string> ServiceWorld::programs(HostIndex host) const {
    std::vector<std::string> ids;
    for (const auto& [id, instance] : machines_[host].truth.instances) {
        if (instance.check == Check::connection) ids.push_back(id);
    }
    return ids;
}

// -- The checker --

/// What must hold on the host of an instance after every command, however the network is.
void ServiceWorld::check_states(HostIndex host) {
    const Acknowledged& truth = machines_[host].truth;
    for (const auto& [id, instance] : truth.instances) {
        if (!truth.is_certain(id)) continue;
        const auto own = daemon(host)->services().find_own(id);
        // After many crashes that is intended; `why_not_true` sees that it ends.
        if (own && own->status == service::Status::flapping) continue;
        const bool is_listed = own && is_available(own->status);
        const bool is_drained = truth.is_drained(id, instance);
        if (violation_.empty() &&
            (is_drained ? is_listed : instance.has_running_process() && !is_listed)) {
            violation_ =
                fmt::format("on m{}, {} is {} and {}", host, id, is_drained ? "drained" : "healthy",
                            own ? to_string(own->status) : "missing");
        }
    }
}

void ServiceWorld::check_catalogue(HostIndex host) {
    if (!violation_.empty()) return;
    const service::Registry& registry = daemon(host)->services().registry();
    std::string difference = registry.follower().repairs() > 0
                                 ? "an audit has found a difference"
                                 : difference_to_twin(world_.overlay(host).node(),
                                                      world_.clock(host), registry.catalogue());
    if (difference.empty()) {
        difference = difference_to_plain_status(daemon(host)->now(), registry,
                                                daemon(host)->services().status_watch());
    }
    if (difference.empty()) return;
    violation_ = fmt::format("at {:.3f} s the catalogue of m{}: {}",
                             seconds(world_.now() - Moment()), host, difference);
}

std::set<std::string> ServiceWorld::listed(HostIndex host) const {
    std::set<std::string> list;
    machines_[host].daemon->services().registry().catalogue().visit(
        {}, [&](const control::ServiceInstance& one) {
            if (one.is_available)
                list.insert(fmt::format("{}/{}:{}", one.host_id, one.id, one.port));
        });
    return list;
}

std::set<std::string> ServiceWorld::true_list() const {
    std::set<std::string> list;
    for (HostIndex host = 0; host < world_.size(); ++host) {
        const Acknowledged& truth = machines_[host].truth;
        if (!is_member(host)) continue;
        const auto add = [&](const std::string& id, std::uint64_t port) {
            list.insert(
                fmt::format("{}/{}:{}", control::id_text(world_.member_of(host)), id, port));
        };
        for (const auto& [id, instance] : truth.instances) {
            const bool answers =
                instance.check == Check::http && !machines_[host].failing.contains(id);
            const bool works = instance.check == Check::none || answers ||
                               instance.has_running_process() ||
                               world_.now() < instance.passes_until;
            if (truth.is_certain(id) && works && !truth.is_drained(id, instance))
                add(id, instance.port);
        }
        for (const control::OwnService& own : machines_[host].daemon->services().list_own()) {
            if (!truth.is_certain(own.spec.id) && is_available(own.status))
                add(own.spec.id, own.spec.port);
        }
    }
    return list;
}

std::string ServiceWorld::why_not_true() const {
    const std::set<std::string> truth = true_list();
    for (HostIndex host = 0; host < world_.size(); ++host) {
        if (!machines_[host].daemon) continue;
        const bool is_answering =
            machines_[host].daemon->services().registry().follower().is_settled();
        if (is_answering != is_member(host))
            return fmt::format("m{} {}", host,
                               is_answering ? "answers after it left" : "does not answer");
        if (is_answering && listed(host) != truth)
            return fmt::format("m{} lists {}, and true is {}", host, listed(host), truth);
    }
    return {};
}

std::string ServiceWorld::settle(Duration limit) {
    constexpr Duration kStep = 250ms;
    constexpr Duration kStable = 3s;
    const Moment end = world_.now() + limit;
    for (Moment true_since = world_.now(); violation_.empty(); world_.run_for(kStep)) {
        std::string wrong = why_not_true();
        if (!wrong.empty() && world_.now() >= end) return wrong;
        if (!wrong.empty()) true_since = world_.now();
        if (world_.now() - true_since >= kStable) break;
    }
    return violation_;
}

}  // namespace grapevine::sim
