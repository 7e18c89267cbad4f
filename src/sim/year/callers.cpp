#include "sim/year/callers.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

namespace grapevine::sim::year {

Callers::Callers(Fleet& fleet, Scorecard& card, WrongAnswers& wrong_answers)
    : fleet_(fleet), card_(card), wrong_answers_(wrong_answers) {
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
            // A caller may get an instance in the moment before the disk refuses its registration.
            if (program.is_drained || !program.serves() ||
                program.registration == Program::Registration::refused)
                listed_at_.erase(program.pid);
            // Otherwise an instance that flaps would never work long enough to count as listed.
            if (program.state == Program::State::sick && !card_.faults_overlap())
                listed_at_[program.pid] = fleet_.world().now();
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
    if (now > pair.away_at + kFaultAllowance || fleet_.host(pair.host).is_restarting)
        pair.informed_at = now;
    if (is_answered && has_wrong_list(pair)) {
        wrong_answers_.note_wrong_list(pair.spell);
    } else {
        pair.spell = {};
    }
    if (!fleet_.host(pair.host).is_frozen) {
        card_.verdict.requests += 2;
        wrong_answers_.note_requests(2);
        if (is_answered) {
            send(pair, 2 + static_cast<std::uint64_t>(std::exchange(pair.waiting, 0)));
        } else {
            wait_for_daemon(pair);
        }
    }
    // A host without a network has no users, and only its daemon could report its callers.
    if (!is_answered || fleet_.links().is_unplugged(pair.host)) pair.failing_for = {};
}

void Callers::wait_for_daemon(Pair& pair) {
    // The caller with a session.
    if (pair.list) {
        send(pair, 1);
    } else {
        card_.excuse(Excuse::unanswered, 1);
    }
    // The caller that asks for each request.
    if (!fleet_.host(pair.host).is_restarting) {
        card_.excuse(Excuse::unanswered, 1);
    } else if (pair.waiting * Fleet::kStep < kLookupTimeout) {
        ++pair.waiting;
    } else {
        card_.add(Score::harmed, 1, request_of(pair) + " gets no answer");
    }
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
        sights_.at(pair.host).note_listed(server, program);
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
    const Ruling ruling = judge(pair, server);
    if (const auto* const excuse = std::get_if<Excuse>(&ruling)) card_.excuse(*excuse, count);
    const auto* const mistake = std::get_if<Mistake>(&ruling);
    if (mistake == nullptr) return;
    const std::string what = fmt::format("{} {}", request_of(pair), mistake->text);
    if (!mistake->may_be_brief) return card_.add(mistake->score, count, what);
    wrong_answers_.note_failure(pair.spell, mistake->score, count, what);
}

bool Callers::has_wrong_list(const Pair& pair) const {
    const auto is_wrong = [&](HostIndex server) {
        return std::holds_alternative<Mistake>(judge(pair, server));
    };
    return pair.list->empty() ? is_wrong(kNoHost) : std::ranges::any_of(*pair.list, is_wrong);
}

Callers::Ruling Callers::judge(const Pair& pair, HostIndex server) const {
    if (server == kNoHost) return judge_failure(pair, server);
    const Program& program = *fleet_.program(server, pair.service);
    if (program.is_drain_confirmed) return judge_drained(pair, server);
    if (can_use(pair, server) || fleet_.world().now() <= excused_until(pair, server)) return {};
    if (is_blocked(pair, server)) return Excuse::blocked;
    if (program.has_stranger && fleet_.reaches(pair.host, server))
        return judge_stranger(pair, server);
    return judge_failure(pair, server);
}

Callers::Ruling Callers::judge_drained(const Pair& pair, HostIndex server) const {
    const Program& program = *fleet_.program(server, pair.service);
    if (std::ranges::count(program.warned_of, fleet_.host(pair.host).name) > 0)
        return Excuse::warned;
    return Mistake{.score = Score::misrouted,
                   .text = fmt::format("goes to {} after its drain", fleet_.host(server).name),
                   .may_be_brief = false};
}

Callers::Ruling Callers::judge_stranger(const Pair& pair, HostIndex server) const {
    if (pair.informed_at < fleet_.world().now()) return Excuse::untold;
    const Sight& sight = sights_.at(pair.host);
    const Program& program = *fleet_.program(server, pair.service);
    const auto other = alternative(pair);
    // An open port may be the program itself after a restart, and that is better than nothing.
    const bool had_better = sight.has_seen_end(program) && other && sight.hears(other->server);
    // Only its own daemon can check a process or a connection.
    const bool is_told_apart =
        sight.has_long_heard(server) || fleet_.plan(pair.service).has_telling_check();
    if (!is_told_apart && !sight.has_seen_machine_go(program) && !had_better)
        return Excuse::unknowable;
    return Mistake{.score = Score::misrouted,
                   .text = "reaches another program at the address of " + fleet_.host(server).name,
                   .may_be_brief = !is_told_apart};
}

Callers::Ruling Callers::judge_failure(const Pair& pair, HostIndex server) const {
    const auto other = alternative(pair);
    if (!other) return {};
    if (server != kNoHost) {
        // Nobody can tell this caller, and a fixed list would fail too.
        if (pair.informed_at < fleet_.world().now()) return Excuse::untold;
        if (fleet_.program(server, pair.service)->state == Program::State::hanging &&
            !sights_.at(pair.host).hears(server) &&
            !fleet_.plan(pair.service).has_check(control::CheckType::http))
            return Excuse::unchecked;
    }
    if (!other->is_owed) return Excuse::unreported;
    if (pair.informed_at <= other->known_from) return Excuse::untold;
    return Mistake{Score::harmed,
                   fmt::format("{}, although {} works",
                               server == kNoHost ? "finds no instance"
                                                 : "fails at " + fleet_.host(server).name,
                               fleet_.host(other->server).name)};
}

bool Callers::is_blocked(const Pair& pair, HostIndex server) const {
    return server != pair.host && fleet_.program(server, pair.service)->is_blocked;
}

bool Callers::can_use(const Pair& pair, HostIndex server) const {
    const Program* const program = fleet_.program(server, pair.service);
    return program != nullptr && program->serves() && fleet_.reaches(pair.host, server) &&
           !is_blocked(pair, server);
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
        found = {server, !card_.faults_overlap() || sight.is_reported(program),
                 std::max(excused_until(pair, server), listed->second + kFaultAllowance)};
        if (found->is_owed) break;
    }
    return found;
}

std::string Callers::request_of(const Pair& pair) const {
    return fmt::format("{}: a request for {}", fleet_.host(pair.host).name, name_of(pair.service));
}

std::vector<Callers::Outage> Callers::outages(Service service) const {
    std::vector<Outage> found;
    for (const Pair& pair : pairs_) {
        if (pair.service == service && pair.failing_for > Duration())
            found.push_back({pair.host, pair.failing_for});
    }
    return found;
}

std::optional<std::string> Callers::untrue_list() const {
    for (const Pair& pair : pairs_) {
        if (!fleet_.host(pair.host).is_on) continue;
        const std::vector<HostIndex> list = pair.list.value_or(std::vector<HostIndex>());
        std::vector<HostIndex> wanted = fleet_.hosts_of(pair.service);
        const auto is_primary = [&](HostIndex host) {
            return fleet_.plan(pair.service).prefers(host);
        };
        // Standbys may be listed, because a lost primary counts as missing until it is dismissed.
        if (std::ranges::any_of(wanted, is_primary)) {
            std::erase_if(wanted, [&](HostIndex host) {
                return !is_primary(host) && std::ranges::count(list, host) == 0;
            });
        }
        if (std::ranges::is_permutation(list, wanted)) continue;
        std::string names;
        for (const HostIndex host : list)
            names += (names.empty() ? "" : ", ") + fleet_.host(host).name;
        return fmt::format("{} gets the wrong list [{}]", request_of(pair), names);
    }
    return std::nullopt;
}

}  // namespace grapevine::sim::year
