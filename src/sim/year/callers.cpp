#include "sim/year/callers.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

namespace grapevine::sim::year {

Callers::Callers(Fleet& fleet, Scorecard& card) : fleet_(fleet), card_(card) {
    for (const HostIndex host : kHosts) {
        for (const Service service : kServices) pairs_.push_back({host, service});
    }
}

void Callers::step() {
    for (Pair& pair : pairs_) {
        if (!fleet_.host(pair.host).is_on) {
            pair = {pair.host, pair.service};
            continue;
        }
        const bool is_answered = look_up(pair);
        const Moment now = fleet_.world().now();
        if (!is_answered) pair.away_at = now;
        if (now > pair.away_at + kFaultAllowance) pair.informed_at = now;
        const std::uint64_t sent = is_answered ? 2 : pair.list ? 1 : 0;
        card_.verdict.requests += 2;
        card_.verdict.unanswered += 2 - sent;
        if (sent > 0) send(pair, sent);
    }
    for (HostIndex host = 0; host < fleet_.world().size(); ++host) {
        for (const Program& program : fleet_.host(host).programs) {
            if (program.is_drained) listed_at_.erase(program.pid);
        }
    }
}

bool Callers::look_up(Pair& pair) {
    control::Services* const services = fleet_.api(pair.host);
    if (services == nullptr || !services->lookup().knows(name_of(pair.service))) return false;
    Host& host = fleet_.host(pair.host);
    const std::string name = name_of(pair.service);
    if (std::exchange(pair.daemon_start, host.daemon_starts) != host.daemon_starts)
        pair.session =
            services->readers().attach({.who = "caller", .names = {name}}, [](const auto&) {});
    pair.list.emplace();
    for (const control::ServiceInstance& instance : host.daemon->choose(name)) {
        const HostIndex server = pair.list->emplace_back(fleet_.host_at(instance.address));
        const Program* const program = fleet_.program(server, pair.service);
        if (program != nullptr) listed_at_.try_emplace(program->pid, fleet_.world().now());
    }
    services->readers().note({.kind = control::ReaderKind::dns, .name = name});
    services->readers().has_list(pair.session.number, name, services->lookup().index_of(name), "");
    return true;
}

void Callers::send(Pair& pair, std::uint64_t count) {
    const std::vector<HostIndex>& list = *pair.list;
    const HostIndex server = list.empty() ? kNoHost : list[pair.turn++ % list.size()];
    const Host& caller = fleet_.host(pair.host);
    const bool is_served = server != kNoHost && can_use(pair, server);
    // A host without a network has no users.
    pair.failing_for =
        is_served || caller.is_unplugged ? Duration() : pair.failing_for + Fleet::kStep;
    if (is_served || fleet_.world().now() <= caller.excused_until) return;
    if (server != kNoHost && is_excused(pair, server)) return;
    const auto other = alternative(pair);
    if (!other) return;
    // Nobody can tell this caller, and a fixed list would fail too. A drain has no such excuse.
    if (server != kNoHost && has_broken_since_answer(pair, server)) {
        card_.verdict.untold += count;
        return;
    }
    card_.add(Score::harmed, count,
              fmt::format(
                  "{}: a request for {} {}, although {} works", caller.name, name_of(pair.service),
                  server == kNoHost ? "finds no instance" : "fails at " + fleet_.host(server).name,
                  fleet_.host(*other).name));
}

bool Callers::can_use(const Pair& pair, HostIndex server) const {
    const Program* const program = fleet_.program(server, pair.service);
    const bool is_cut = fleet_.host(server).is_unplugged || fleet_.host(pair.host).is_unplugged;
    return program != nullptr && program->serves() && (server == pair.host || !is_cut);
}

bool Callers::is_excused(const Pair& pair, HostIndex server) const {
    const Program* const program = fleet_.program(server, pair.service);
    const Moment now = fleet_.world().now();
    return now <= fleet_.host(server).excused_until ||
           (program != nullptr && now <= program->excused_until);
}

bool Callers::has_broken_since_answer(const Pair& pair, HostIndex server) const {
    const Program* const program = fleet_.program(server, pair.service);
    return pair.informed_at <= fleet_.host(server).excused_until ||
           (program != nullptr && pair.informed_at <= program->excused_until);
}

std::optional<HostIndex> Callers::alternative(const Pair& pair) const {
    for (HostIndex server = 0; server < fleet_.world().size(); ++server) {
        if (!can_use(pair, server) || is_excused(pair, server)) continue;
        const Program& program = *fleet_.program(server, pair.service);
        const auto listed = listed_at_.find(program.pid);
        if (program.is_drained || listed == listed_at_.end()) continue;
        if (fleet_.world().now() > listed->second + kFaultAllowance) return server;
    }
    return std::nullopt;
}

Callers::Outage Callers::longest_outage() const {
    const Pair& worst = *std::ranges::max_element(pairs_, {}, &Pair::failing_for);
    return {worst.failing_for, fmt::format("{}: all requests for {} have failed for {} s",
                                           fleet_.host(worst.host).name, name_of(worst.service),
                                           worst.failing_for / std::chrono::seconds(1))};
}

}  // namespace grapevine::sim::year
