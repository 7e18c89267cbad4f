#include "service/offer/slow_probes.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/text/shell.hpp"
#include "control/limits.hpp"

namespace grapevine::service {
namespace {

constexpr Duration kSlowTick = std::chrono::seconds(1);
constexpr std::int64_t kReadersPerTick = kSlowTick / kProbeSpacing;

std::string address_with_port(const control::ServiceRow& row) {
    const control::ServiceInstance& one = row.instance;
    return one.address.contains(':') ? fmt::format("[{}]:{}", one.address, one.port)
                                     : fmt::format("{}:{}", one.address, one.port);
}

bool wants_slow_probe(const control::ServiceRow& row) {
    const control::ServiceInstance& one = row.instance;
    return one.is_available && !row.is_unconfirmed && !one.is_own && !one.is_external &&
           one.port != 0 && has_trusted_address(row) &&
           control::wishes_of(one.metadata).when_silent <= control::WhenSilent::prefer;
}

bool is_reported_on_loopback(const HostRecords& hosts, const Probes::Key& key) {
    const auto host = hosts.find(key.first);
    if (host == hosts.end()) return false;
    const auto held = host->second.notes.find("");
    if (held == host->second.notes.end()) return false;
    const Bulletin bulletin = decode_bulletin(held->second.content).value_or(Bulletin());
    return std::ranges::any_of(bulletin.conditions, [&](const control::Condition& each) {
        return each.kind == control::ConditionKind::service_on_loopback &&
               each.subject == key.second;
    });
}

}  // namespace

// -- Which ports --

void SlowProbes::set_enabled(bool is_enabled) {
    is_enabled_ = is_enabled;
    while (!is_enabled_ && !services_.empty()) forget(services_.begin()->first);
}

void SlowProbes::want(const std::string& name, Instant until) {
    auto found = services_.find(name);
    if (found == services_.end()) {
        // Names that do not exist must not take the room of others.
        if (!is_enabled_ || services_.size() >= kChosenServicesMax ||
            catalogue_.find(name)->rows().empty())
            return;
        found = services_.try_emplace(name).first;
    }
    found->second.until = std::max(found->second.until, until);
}

void SlowProbes::forget(const std::string& name) {
    const auto found = services_.find(name);
    if (found == services_.end()) return;
    for (const auto& [key, port] : found->second.ports) unplan(port);
    services_.erase(found);
}

/// Instances that have gone are removed when they are due, which saves comparing two lists.
void SlowProbes::follow_list(const std::string& name, Service& service, std::size_t& room) {
    const std::uint64_t index = catalogue_.index_of(name);
    if (service.index == index || room == 0) return;
    const auto list = catalogue_.find(name);
    for (const auto& row : list->rows()) {
        if (row->index <= service.index) continue;
        const Port* const known = port_of(*row);
        if (known != nullptr && known->row->index == row->index) continue;
        take_row(service, row);
        if (--room == 0) return;
    }
    service.index = index;
}

void SlowProbes::take_row(Service& service, const std::shared_ptr<const control::ServiceRow>& row) {
    const Key key = row->key();
    const Port* const known = port_of(*row);
    if (known != nullptr && address_with_port(*known->row) != address_with_port(*row))
        remove(service, key);
    const auto turn = catalogue_.host_table().turn_among_readers(row->instance.name);
    Tick due = tick_ + (turn.place / kReadersPerTick);
    Port& port = service.ports[key];
    if (port.row && port.running == 0) {
        unplan(port);
        due = std::min(due, port.due);
    }
    port.row = row;
    port.changed_at = tick_;
    if (!wants_slow_probe(*row)) {
        service.blocked.erase(key);
        port.failing_since.reset();
        port.running = 0;
    }
    if (port.running == 0) plan(port, due);
}

void SlowProbes::remove(Service& service, const Key& key) {
    const Port port = std::move(service.ports.extract(key).mapped());
    unplan(port);
    service.blocked.erase(key);
    if (!port.has_accepted) return;
    service.former.push_back(address_with_port(*port.row));
    if (service.former.size() > kFormerPortsMax) service.former.pop_front();
}

// -- When --

void SlowProbes::unplan(const Port& port) {
    Queue& queue = port.failing_since ? failing_ : others_;
    queue.erase({port.due, port.row->instance.name, port.row->key()});
}

void SlowProbes::plan(Port& port, Tick due) {
    port.due = due;
    Queue& queue = port.failing_since ? failing_ : others_;
    queue.emplace(due, port.row->instance.name, port.row->key());
}

/// A pause is a whole number of rounds over all readers, so that each of them keeps its turn.
void SlowProbes::plan_next(Port& port, Duration pause) {
    const auto turn = catalogue_.host_table().turn_among_readers(port.row->instance.name);
    const Tick round = (turn.count + kReadersPerTick - 1) / kReadersPerTick;
    const Tick rounds = ((pause / kSlowTick) + round - 1) / round;
    plan(port, port.due + (rounds * round));
}

std::vector<Probes::Ask> SlowProbes::tick(Instant now) {
    // The timer of the caller is not exact.
    constexpr Duration kTolerance = std::chrono::milliseconds(50);
    if (now < next_tick_at_ - kTolerance) return {};
    next_tick_at_ = now + kSlowTick;
    ++tick_;
    std::size_t room = kSlowInstancesPerTickMax;
    for (auto each = services_.begin(); each != services_.end();) {
        auto& [name, service] = *each++;
        if (now >= service.until) {
            forget(name);
        } else {
            follow_list(name, service, room);
        }
    }
    const auto is_due = [this](const Queue& queue) {
        return !queue.empty() && std::get<Tick>(*queue.begin()) <= tick_;
    };
    std::vector<Probes::Ask> starting;
    for (std::size_t visits = 0; visits < kSlowInstancesPerTickMax; ++visits) {
        if (starting.size() == kSlowProbesPerSecondMax || !selector_.has_spare_probe(now)) break;
        const bool takes_failing = is_due(failing_) && (visits % 2 == 0 || !is_due(others_));
        if (!takes_failing && !is_due(others_)) break;
        visit_first(now, takes_failing ? failing_ : others_, starting);
    }
    return starting;
}

void SlowProbes::visit_first(Instant now, Queue& queue, std::vector<Probes::Ask>& starting) {
    const auto [due, name, key] = std::move(queue.extract(queue.begin()).value());
    Service& service = services_.at(name);
    const auto found = catalogue_.host_table().records().find(key.first);
    if (found == catalogue_.host_table().records().end()) return remove(service, key);
    const HostRecord& host = found->second;
    const auto instance = host.instances.find(key.second);
    if (instance == host.instances.end() || *instance->second.name != name ||
        !instance->second.counted.is_listed)
        return remove(service, key);

    Port& port = service.ports.at(key);
    port.due = tick_;
    const bool is_wanted = wants_slow_probe(*port.row) && host.has_tcp_port(key.second);
    const auto outlook = selector_.outlook_of(now, name);
    const bool is_in_doubt = host.status != control::MemberStatus::alive ||
                             host.statuses.is_restarting || selector_.is_cut_off() ||
                             (outlook && outlook->evidence.contains(key));
    if (is_wanted && !is_in_doubt) {
        selector_.spend_probe(now);
        port.running = ++last_number_;
        starting.push_back(
            {name, key, port.running, port.row->instance.address, port.row->instance.port});
        return;
    }
    service.blocked.erase(key);
    port.failing_since.reset();
    port.is_open = !is_wanted;
    // Its host may be about to find that the port is one of TCP, which changes no row.
    const bool is_new = (tick_ - port.changed_at) * kSlowTick < 2 * kListenerPause;
    plan_next(port, is_wanted || is_new ? kFailedProbePause : kSlowProbePause);
}

void SlowProbes::answered(const Probes::Ask& ask, std::optional<PortAnswer> answer) {
    const auto named = services_.find(ask.service);
    if (named == services_.end()) return;
    Service& service = named->second;
    const auto found = service.ports.find(ask.key);
    if (found == service.ports.end() || found->second.running != ask.number) return;
    Port& port = found->second;
    port.running = 0;
    if (answer == PortAnswer::accepts) {
        port.is_open = port.has_accepted = true;
        port.failing_since.reset();
        service.blocked.erase(ask.key);
        return plan_next(port, kSlowProbePause);
    }
    if (answer) {
        port.is_open = false;
        port.failing_since = port.failing_since.value_or(port.due);
        if ((port.due - *port.failing_since) * kSlowTick >= kBlockedAfter) {
            if (is_reported_on_loopback(catalogue_.host_table().records(), ask.key)) answer.reset();
            service.blocked[ask.key] = answer;
        }
    }
    plan_next(port, kFailedProbePause);
}

// -- What was found --

const SlowProbes::Port* SlowProbes::port_of(const control::ServiceRow& row) const {
    const auto service = services_.find(row.instance.name);
    if (service == services_.end()) return nullptr;
    const auto port = service->second.ports.find(row.key());
    return port == service->second.ports.end() ? nullptr : &port->second;
}

bool SlowProbes::has_blocked(const std::string& name) const {
    const auto service = services_.find(name);
    return service != services_.end() && !service->second.blocked.empty();
}

SlowProbes::Reach SlowProbes::reach_of(const control::ServiceRow& row) const {
    const Port* const port = port_of(row);
    if (port == nullptr || port->is_open) return Reach::open;
    return services_.at(row.instance.name).blocked.contains(row.key()) ? Reach::blocked
                                                                       : Reach::unproven;
}

bool SlowProbes::has_accepted(const control::ServiceRow& row) const {
    const Port* const port = port_of(row);
    if (port == nullptr) return false;
    return port->has_accepted ||
           std::ranges::count(services_.at(row.instance.name).former, address_with_port(row)) > 0;
}

void SlowProbes::add_conditions(const std::string& overlay,
                                std::vector<control::Condition>& found) const {
    const auto is_unexplained = [](const auto& each) { return each.second.has_value(); };
    for (const auto& [name, service] : services_) {
        const auto first = std::ranges::find_if(service.blocked, is_unexplained);
        if (first == service.blocked.end()) continue;
        const control::ServiceRow& row = *service.ports.at(first->first).row;
        const auto count = std::ranges::count_if(service.blocked, is_unexplained);
        found.push_back(
            {control::ConditionKind::port_unreachable,
             {overlay, name},
             fmt::format(
                 "{} on {} {}, although its daemon reports '{}' as working{}",
                 address_with_port(row), row.instance.host,
                 first->second == PortAnswer::refuses ? "refuses connections" : "does not answer",
                 row.instance.id, count > 1 ? fmt::format("; {} ports fail", count) : ""),
             fmt::format("open the port in the firewall, and let the program listen at that "
                         "address. Set 'slow_probe' to off on a host that need not reach it. To "
                         "test it, run on the caller's host: grapevine service show {}",
                         shell_word(name))});
    }
}

}  // namespace grapevine::service
