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
using service::LocalServices;

constexpr Duration kLongTtl = 10h;

WorldConfig service_config(std::uint64_t seed, const std::vector<std::size_t>& zones,
                           protocol::Profile profile, const crypto::PublicKey& operator_key) {
    WorldConfig config = world_config(std::reduce(zones.begin(), zones.end()), profile, seed);
    config.seeds = config.hosts;
    config.operators = {operator_key};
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

control::ServiceSpec spec_of(const std::string& id, std::uint16_t port, ServiceWorld::Check check) {
    using enum ServiceWorld::Check;
    control::ServiceSpec spec{.id = id, .name = id.substr(0, 1), .port = port};
    if (check == connection) spec.checks.push_back({.type = "connection"});
    if (check == long_ttl || check == short_ttl) {
        const Duration ttl = check == long_ttl ? kLongTtl : ServiceWorld::kShortTtl;
        spec.checks.push_back({.type = "ttl", .ttl_ms = static_cast<std::uint64_t>(ttl / 1ms)});
    }
    return control::completed(spec).value();
}

}  // namespace

ServiceWorld::ServiceWorld(std::uint64_t seed, const std::vector<std::size_t>& zones,
                           protocol::Profile profile)
    : world_(service_config(seed, zones, profile, operator_.public_key())),
      machines_(world_.size()) {
    world_.on_act([this](HostIndex host, const overlay::Overlay::Action& action) {
        if (is_member(host)) daemon(host)->take(action);
    });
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
    machine.daemon = std::make_unique<ServiceDaemon>(
        world_, host,
        service::TimeBase{std::to_string(machine.boots), world_.now() - machine.booted},
        [this](const std::string& text) {
            if (violation_.empty())
                violation_ = fmt::format("at {:.3f} s {}", seconds(world_.now() - Moment()), text);
        },
        difference_to_twin);
    read_files(host);
    machine.daemon->overlay_started();
    command(host, [&](LocalServices& local, service::Moment moment) {
        for (auto& [id, instance] : machine.truth.instances) {
            std::erase_if(instance.processes, [](const Process& one) { return one.is_stopping; });
            for (Process& process : instance.processes)
                process.holder = local.hold(moment, id, process.owner).value_or(0);
        }
    });
}

void ServiceWorld::start_all() {
    for (HostIndex host = 0; host < world_.size(); ++host) start(host);
}

void ServiceWorld::stop(HostIndex host) {
    if (daemon(host) == nullptr || daemon(host)->is_paused()) return;
    daemon(host)->input([](service::Registry& registry, service::Moment moment) {
        registry.announce_restart(moment);
    });
    daemon(host)->catch_up();
    machines_[host].daemon.reset();
    world_.leave(host);
}

void ServiceWorld::kill(HostIndex host, Crash crash) {
    Machine& machine = machines_[host];
    machine.daemon.reset();
    if (!world_.is_up(host)) world_.disk(host).crash(crash, world_.random());
    world_.kill(host, crash);
    if (crash == Crash::process) return;
    ++machine.boots;
    machine.booted = world_.now();
    if (crash == Crash::disk_lost) machine.truth = {};
    for (auto& [id, instance] : machine.truth.instances) {
        instance.passes_until = {};
        instance.processes.clear();
    }
}

void ServiceWorld::leave(HostIndex host) {
    if (!is_member(host) || daemon(host)->is_paused()) return;
    daemon(host)->overlay_left();
    machines_[host].has_left = true;
    world_.leave(host);
}

void ServiceWorld::renew(HostIndex host) {
    if (!is_member(host) || daemon(host)->is_paused()) return;
    world_.kill(host, Crash::process);
    world_.start(host);
    daemon(host)->overlay_started();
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

bool ServiceWorld::wipe(HostIndex host, const std::string& part) {
    return is_member(host) && !daemon(host)->is_paused() && world_.wipe(host, part, operator_);
}

// -- Applications and operators --

void ServiceWorld::command(HostIndex host,
                           const std::function<void(LocalServices&, service::Moment)>& call) {
    if (daemon(host) == nullptr || daemon(host)->is_paused()) return;
    daemon(host)->input([&](service::Registry& registry, service::Moment moment) {
        call(registry.local(), moment);
        check_states(host, registry.local(), moment.now);
    });
}

void ServiceWorld::put(HostIndex host, const std::string& id, std::uint16_t port, Check check) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        if (!local.put(moment, {.spec = spec_of(id, port, check)})) return;
        Instance& instance = machines_[host].truth.instances[id];
        instance.port = port;
        if (instance.check == check) return;
        for (const Process& process : instance.processes) local.release(moment, id, process.holder);
        instance = {.port = port, .check = check};
    });
}

void ServiceWorld::erase(HostIndex host, const std::string& id) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        if (local.erase(moment, id)) machines_[host].truth.instances.erase(id);
    });
}

void ServiceWorld::set_file(HostIndex host, const std::string& id,
                            std::optional<std::uint16_t> port) {
    if (daemon(host) == nullptr || daemon(host)->is_paused()) return;
    Machine& machine = machines_[host];
    machine.files.erase(id);
    if (port) machine.files[id] = *port;
    read_files(host);
}

void ServiceWorld::read_files(HostIndex host) {
    Machine& machine = machines_[host];
    auto& instances = machine.truth.instances;
    std::erase_if(instances, [](const auto& entry) { return entry.second.is_file; });
    machine.daemon->input([&](service::Registry& registry, service::Moment moment) {
        std::vector<control::ServiceSpec> specs;
        for (const auto& [id, port] : machine.files) {
            specs.push_back(spec_of(id, port, Check::none));
            for (const Process& process : instances[id].processes)
                registry.local().release(moment, id, process.holder);
            instances[id] = {.port = port, .is_file = true};
        }
        if (!registry.set_files(moment, specs).empty()) violation_ = "a file was refused";
    });
}

void ServiceWorld::report(HostIndex host, const std::string& id, service::Status status) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        if (!local.report(moment, id, {.check = {}, .status = status})) return;
        Instance& instance = machines_[host].truth.instances[id];
        const Duration ttl = instance.check == Check::long_ttl ? kLongTtl : kShortTtl;
        instance.passes_until = is_available(status) ? world_.now() + ttl : Moment();
    });
}

void ServiceWorld::drain(HostIndex host, const std::string& id, bool is_drained) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        std::optional<control::Maintenance> wanted;
        if (is_drained) wanted = {.reason = "repairs"};
        if (!local.maintain(moment, id, wanted)) return;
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
    command(host, [&](LocalServices& local, service::Moment moment) {
        std::vector<Process>& all = instance.processes;
        if (all.empty()) {
            ++last_owner_;
            all.push_back({last_owner_, local.hold(moment, id, last_owner_).value_or(0)});
        } else if (!all.front().is_stopping && local.stop(moment, id, all.front().owner)) {
            all.front().is_stopping = true;
        } else {
            local.release(moment, id, all.front().holder);
            all.erase(all.begin());
        }
    });
}

void ServiceWorld::start_beside(HostIndex host, const std::string& id, std::uint16_t port) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        const std::string given = local.id_for_program(spec_of(id, port, Check::connection));
        if (!local.put(moment, {.spec = spec_of(given, port, Check::connection)})) return;
        Instance& instance = machines_[host].truth.instances[given];
        if (!instance.processes.empty() && instance.port != port)
            violation_ = fmt::format("on m{} a program has replaced the living {}", host, given);
        if (instance.check != Check::connection) instance = {.check = Check::connection};
        instance.port = port;
        instance.asked_id = id;
        ++last_owner_;
        instance.processes.push_back(
            {last_owner_, local.hold(moment, given, last_owner_).value_or(0)});
    });
}

void ServiceWorld::kill_program(HostIndex host, const std::string& id) {
    command(host, [&](LocalServices& local, service::Moment moment) {
        std::vector<Process>& all = machines_[host].truth.instances.at(id).processes;
        if (all.empty()) return;
        local.release(moment, id, all.back().holder);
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
void ServiceWorld::check_states(HostIndex host, const LocalServices& local, Instant now) {
    const Acknowledged& truth = machines_[host].truth;
    for (const auto& [id, instance] : truth.instances) {
        const auto own = local.view_of(now, id);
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

std::set<std::string> ServiceWorld::listed(HostIndex host) const {
    std::set<std::string> list;
    machines_[host].daemon->registry().catalogue().visit(
        {}, [&](const control::ServiceInstance& one) {
            if (one.is_available)
                list.insert(fmt::format("{}@{}/{}:{}", one.host, one.host_id.substr(0, 4), one.id,
                                        one.port));
        });
    return list;
}

std::set<std::string> ServiceWorld::true_list() const {
    std::set<std::string> list;
    for (HostIndex host = 0; host < world_.size(); ++host) {
        const Acknowledged& truth = machines_[host].truth;
        if (!is_member(host)) continue;
        for (const auto& [id, instance] : truth.instances) {
            const bool works = instance.check == Check::none || instance.has_running_process() ||
                               world_.now() < instance.passes_until;
            if (!works || truth.is_drained(id, instance)) continue;
            list.insert(fmt::format("m{}@{}/{}:{}", host,
                                    control::id_text(world_.member_of(host)).substr(0, 4), id,
                                    instance.port));
        }
    }
    return list;
}

std::string ServiceWorld::why_not_true() const {
    const std::set<std::string> truth = true_list();
    for (HostIndex host = 0; host < world_.size(); ++host) {
        if (!machines_[host].daemon) continue;
        const bool is_answering = machines_[host].daemon->registry().follower().is_settled();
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
