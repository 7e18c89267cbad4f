#include "sim/year/sight.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::sim::year {
namespace {

/// To notice the fault, and then to notice that it lasts and to store that.
constexpr Duration kWatchedEndMin = 2 * kFaultAllowance;
/// The same, with the five seconds after which the manual calls a machine off.
constexpr Duration kWatchedAbsenceMin = 3 * kFaultAllowance;

}  // namespace

void Sight::follow(HostIndex server) {
    const Moment now = fleet_.world().now();
    Server& seen = servers_[server];
    const bool is_reached = fleet_.reaches(self_, server);
    const bool is_heard =
        fleet_.api(server) != nullptr && fleet_.links().carries_gossip(self_, server);
    if (std::exchange(seen.is_reached, is_reached) != is_reached) seen.path_changed_at = now;
    if (std::exchange(seen.is_heard, is_heard) != is_heard) seen.heard_changed_at = now;
    // A machine can return behind a broken link, and a daemon can restart between two steps.
    const Host& host = fleet_.host(server);
    if (std::exchange(seen.is_on, host.is_on) != host.is_on) seen.path_changed_at = now;
    if (std::exchange(seen.daemon_starts, host.daemon_starts) != host.daemon_starts && is_heard)
        seen.heard_changed_at = now;
    if (!is_reached) seen.was_unreachable = true;
    if (is_heard && std::exchange(seen.was_unreachable, false)) seen.path_changed_at = now;
}

void Sight::step(bool is_informed) {
    const std::uint32_t losses = fleet_.host(self_).memory_losses;
    if (std::exchange(memory_losses_, losses) != losses) processes_.clear();
    bool has_company = false;
    for (HostIndex server = 0; server < servers_.size(); ++server) {
        follow(server);
        has_company = has_company || (server != self_ && hears(server));
    }
    const auto count = [](Duration& watched, Duration enough, bool goes_on) {
        if (watched < enough) watched = goes_on ? watched + Fleet::kStep : Duration();
    };
    for (HostIndex server = 0; server < servers_.size(); ++server) {
        for (const Program& program : fleet_.host(server).programs) {
            Process& process = processes_[&program];
            if (process.pid != program.pid) process = {.pid = program.pid};
            if (program.is_drained || !program.serves()) process.listed_at = kEndOfTime;
            const bool is_told = is_informed && program.serves() && hears(server);
            process.heard_working = is_told ? process.heard_working + Fleet::kStep : Duration();
            process.is_reported = servers_[server].is_reached &&
                                  (process.is_reported || process.heard_working > kFaultAllowance);
            const bool sees_end =
                is_informed && program.state == Program::State::stopped && !program.has_stranger;
            count(process.watched_end, kWatchedEndMin, sees_end);
            count(process.watched_absence, kWatchedAbsenceMin,
                  sees_end && has_company && fleet_.host(server).is_scrapped);
        }
    }
}

void Sight::note_listed(HostIndex server, const Program& program) {
    Process& process = processes_[&program];
    // A list that has had it all the time shows no news.
    if (process.listed_at != kEndOfTime) return;
    process.listed_at = fleet_.world().now();
    if (program.serves() && hears(server)) process.is_reported = true;
}

bool Sight::has_long_heard(HostIndex server) const {
    // The ten seconds that the manual gives a program to connect again.
    constexpr Duration kReconnectTime = std::chrono::seconds(10);
    return hears(server) && fleet_.world().now() >
                                servers_[server].heard_changed_at + kReconnectTime + kEndAllowance;
}

Moment Sight::excused_until(HostIndex server, const Program& program) const {
    const Server& seen = servers_[server];
    // The change happened within the step before.
    const Moment of_path = seen.path_changed_at - Fleet::kStep + kFaultAllowance;
    // The checks begin again when another host takes them over.
    Duration of_checks{};
    if (program.state == Program::State::stopped) {
        // A program that ends just as its daemon falls silent is like a host that fails.
        of_checks = seen.is_heard ? fleet_.allowance_of(program) : kFaultAllowance;
    } else if (fleet_.plan(program.service).has_check(control::CheckType::http)) {
        of_checks = kHttpCheckAllowance;
    }
    const bool is_broken = !program.serves() && !program.is_drained;
    return std::max({of_path, program.excused_until,
                     is_broken ? seen.heard_changed_at - Fleet::kStep + of_checks : Moment()});
}

bool Sight::has_listed(HostIndex server, const Program& program, Moment anywhere) const {
    const Server& seen = servers_[server];
    Moment listed_at = processes_.at(&program).listed_at;
    if (seen.is_heard) {
        const bool has_heard_it = seen.heard_changed_at <= anywhere;
        listed_at =
            std::min(listed_at, has_heard_it ? anywhere : seen.heard_changed_at + kListedAllowance);
    }
    return listed_at < fleet_.world().now() - kFaultAllowance;
}

bool Sight::has_seen_end(const Program& program) const {
    return processes_.at(&program).watched_end >= kWatchedEndMin;
}

bool Sight::has_seen_machine_go(const Program& program) const {
    return processes_.at(&program).watched_absence >= kWatchedAbsenceMin;
}

}  // namespace grapevine::sim::year
