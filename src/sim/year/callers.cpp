#include "sim/year/callers.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

namespace grapevine::sim::year {

Callers::Callers(Fleet& fleet, Scorecard& card) : fleet_(fleet), card_(card) {
    for (const HostIndex host : kHosts) {
        sights_.try_emplace(host, fleet, host);
        for (const Service service : kServices) pairs_.push_back({host, service});
    }
}

void Callers::step() {
    for (auto& [host, sight] : sights_) {
        const control::Services* const services = fleet_.api(host);
        sight.step(services != nullptr && services->lookup().is_settled());
    }
    for (Pair& pair : pairs_) step(pair);
    for (HostIndex host = 0; host < fleet_.world().size(); ++host) {
        for (const Program& program : fleet_.host(host).programs) {
            if (program.is_drained || !program.serves()) listed_at_.erase(program.pid);
        }
    }
}

void Callers::step(Pair& pair) {
    const Moment now = fleet_.world().now();
    if (!fleet_.host(pair.host).is_on) {
        pair = {.host = pair.host, .service = pair.service, .away_at = now};
        return;
    }
    const bool is_answered = look_up(pair);
    if (!is_answered) pair.away_at = now;
    if (now > pair.away_at + kFaultAllowance) pair.informed_at = now;
    if (!fleet_.host(pair.host).is_frozen) {
        const std::uint64_t sent = is_answered ? 2 : pair.list ? 1 : 0;
        card_.verdict.requests += 2;
        card_.excuse(Excuse::unanswered, 2 - sent);
        if (sent > 0) send(pair, sent);
    }
    // A host without a network has no users, and only its daemon could report its callers.
    if (!is_answered || fleet_.links().is_unplugged(pair.host)) pair.failing_for = {};
}

bool Callers::look_up(Pair& pair) {
    control::Services* const services = fleet_.api(pair.host);
    if (services == nullptr || !services->lookup().knows(name_of(pair.service))) return false;
    Host& host = fleet_.host(pair.host);
    const std::string name = name_of(pair.service);
    if (std::exchange(pair.daemon_start, host.daemon_starts) != host.daemon_starts) {
        // It may have been away only between two steps.
        pair.away_at = std::max(pair.away_at, fleet_.world().now() - Fleet::kStep);
        pair.session =
            services->readers().attach({.who = "caller", .names = {name}}, [](const auto&) {});
    }
    pair.list.emplace();
    for (const control::ServiceInstance& instance : host.daemon->choose(name)) {
        const HostIndex server = pair.list->emplace_back(fleet_.host_at(instance.address));
        const Program& program = *fleet_.program(server, pair.service);
        listed_at_.try_emplace(program.pid, fleet_.world().now());
        sights_.at(pair.host).note_listed(program);
    }
    services->readers().note({.kind = control::ReaderKind::dns, .name = name});
    services->readers().has_list(pair.session.number, name, services->lookup().index_of(name), "");
    return true;
}

void Callers::send(Pair& pair, std::uint64_t count) {
    const std::vector<HostIndex>& list = *pair.list;
    const HostIndex server = list.empty() ? kNoHost : list[pair.turn++ % list.size()];
    const bool is_served = server != kNoHost && can_use(pair, server);
    pair.failing_for = is_served ? Duration() : pair.failing_for + Fleet::kStep;
    if (is_served) return judge_drained(pair, server, count);
    if (server != kNoHost && fleet_.world().now() <= excused_until(pair, server)) return;
    if (server != kNoHost && fleet_.reaches(pair.host, server) &&
        fleet_.program(server, pair.service)->has_stranger)
        return judge_stranger(pair, server, count);
    judge_failure(pair, server, count);
}

void Callers::judge_drained(const Pair& pair, HostIndex server, std::uint64_t count) {
    const Program& program = *fleet_.program(server, pair.service);
    if (!program.is_drain_confirmed) return;
    if (std::ranges::count(program.warned_of, fleet_.host(pair.host).name) > 0)
        return card_.excuse(Excuse::warned, count);
    card_.add(
        Score::misrouted, count,
        fmt::format("{} reaches {} after its drain", request_of(pair), fleet_.host(server).name));
}

void Callers::judge_stranger(const Pair& pair, HostIndex server, std::uint64_t count) {
    if (pair.informed_at < fleet_.world().now()) return card_.excuse(Excuse::untold, count);
    const Sight& sight = sights_.at(pair.host);
    const Program& program = *fleet_.program(server, pair.service);
    const auto other = alternative(pair);
    // An open port may be the program itself after a restart, and that is better than nothing.
    const bool had_better = sight.has_seen_end(program) && other && sight.hears(other->server);
    if (!sight.has_long_heard(server) && !fleet_.plan(pair.service).has_telling_check() &&
        !sight.has_seen_machine_go(program) && !had_better)
        return card_.excuse(Excuse::unknowable, count);
    card_.add(Score::misrouted, count,
              fmt::format("{} reaches another program at the address of {}", request_of(pair),
                          fleet_.host(server).name));
}

void Callers::judge_failure(const Pair& pair, HostIndex server, std::uint64_t count) {
    const auto other = alternative(pair);
    if (!other) return;
    if (server != kNoHost) {
        const Program& program = *fleet_.program(server, pair.service);
        // Nobody can tell this caller, and a fixed list would fail too. A drain has no such excuse.
        const bool is_informed = pair.informed_at == fleet_.world().now();
        if (!is_informed && !program.is_drain_confirmed) return card_.excuse(Excuse::untold, count);
        if (program.is_drain_confirmed &&
            std::ranges::count(program.warned_of, fleet_.host(pair.host).name) > 0)
            return card_.excuse(Excuse::warned, count);
        if (program.state == Program::State::hanging && !sights_.at(pair.host).hears(server) &&
            !fleet_.plan(pair.service).has_check(control::CheckType::http))
            return card_.excuse(Excuse::unchecked, count);
    }
    if (!other->is_provable) return card_.excuse(Excuse::rebooted, count);
    if (pair.informed_at <= other->known_from) return card_.excuse(Excuse::untold, count);
    card_.add(Score::harmed, count,
              fmt::format(
                  "{} {}, although {} works", request_of(pair),
                  server == kNoHost ? "finds no instance" : "fails at " + fleet_.host(server).name,
                  fleet_.host(other->server).name));
}

bool Callers::can_use(const Pair& pair, HostIndex server) const {
    const Program* const program = fleet_.program(server, pair.service);
    return program != nullptr && program->serves() && fleet_.reaches(pair.host, server);
}

Moment Callers::excused_until(const Pair& pair, HostIndex server) const {
    return sights_.at(pair.host).excused_until(server, *fleet_.program(server, pair.service));
}

std::optional<Callers::Alternative> Callers::alternative(const Pair& pair) const {
    const Sight& sight = sights_.at(pair.host);
    std::optional<Alternative> found;
    for (HostIndex server = 0; server < fleet_.world().size(); ++server) {
        if (!can_use(pair, server) || fleet_.world().now() <= excused_until(pair, server)) continue;
        const Program& program = *fleet_.program(server, pair.service);
        const auto listed = listed_at_.find(program.pid);
        if (program.is_drained || listed == listed_at_.end() ||
            !sight.has_listed(server, program, listed->second))
            continue;
        found = {server, !sight.has_lost_track_of(server),
                 std::max(excused_until(pair, server), listed->second + kFaultAllowance)};
        if (found->is_provable) break;
    }
    return found;
}

std::string Callers::request_of(const Pair& pair) const {
    return fmt::format("{}: a request for {}", fleet_.host(pair.host).name, name_of(pair.service));
}

Callers::Outage Callers::longest_outage(Service service) const {
    const Pair& worst = *std::ranges::max_element(pairs_, {}, [&](const Pair& pair) {
        return pair.service == service ? pair.failing_for : -Fleet::kStep;
    });
    return {worst.failing_for, fmt::format("{}: all requests for {} have failed for {} s",
                                           fleet_.host(worst.host).name, name_of(service),
                                           worst.failing_for / std::chrono::seconds(1))};
}

}  // namespace grapevine::sim::year
