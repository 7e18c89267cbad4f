#include "protocol/aggregate/aggregates.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cmath>
#include <fmt/core.h>

#include "base/checksum.hpp"
#include "base/error.hpp"
#include "base/math.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {
namespace {

using Step = wire::AggregateStep;
using Method = Step::Method;

// The values of each member that are averaged.
constexpr std::size_t kValue = 0;   ///< Its number, or 0.
constexpr std::size_t kHas = 1;     ///< 1 if it has one.
constexpr std::size_t kSquare = 2;  ///< Of its number; push-sum only.
constexpr std::size_t kSummed = 3;  ///< Number of sums of push-sum.

/// Rounds after those in which all members learn of the run.
constexpr std::uint32_t kAveragingRounds = 22;
constexpr std::uint32_t kSumRounds = 25;
constexpr std::uint32_t kExtremaRounds = 8;

/// The factor of the variance per round of push-sum if a tenth of the datagrams is lost.
constexpr double kSumFactor = 0.55;
/// Push-sum assumes that at least this share of datagrams is lost: one member's weight varies too
/// much to show less.
constexpr double kLossMin = 0.1;
/// A normal distribution is within so many standard deviations in 98 of 100 cases.
constexpr double kDeviations = 2.4;
/// An exchange that is lost when the values are almost equal does less harm than a run can show.
constexpr double kErrorMin = 1e-6;

/// The spread of the timers of members, as a part of a round.
constexpr double kSpread = 0.2;

/// Set in the number of a count that only checks the run with the same other bits.
constexpr std::uint64_t kCheckBit = 1;

/// Rounds until all members know of a run. Only members that know it send steps, so their number
/// doubles until half know it; then each round misses 1/e of the others. One run in 20,000 misses a
/// member; with a tenth of the steps lost, one in 5,000.
std::uint32_t spread_rounds(std::size_t members) {
    constexpr double kBeyond = 10;
    const double last = math::log(static_cast<double>(members));
    return static_cast<std::uint32_t>(std::bit_width(members)) +
           static_cast<std::uint32_t>(std::ceil(last + kBeyond));
}

std::uint32_t mixing_rounds(Method method) {
    switch (method) {
        case Method::push_pull:
            return kAveragingRounds;
        case Method::push_sum:
            return kSumRounds;
        case Method::extrema:
            return kExtremaRounds;
    }
    return kAveragingRounds;
}

Outcome<void> check_question(Method method, Step::Of of, const std::string& key) {
    if (of != Step::Of::count && key.empty()) {
        return refuse(Refusal::Code::invalid, "is missing",
                      "name the key of the members' records, as mean:load", "of");
    }
    const bool is_extreme = of == Step::Of::max || of == Step::Of::min;
    if (method == Method::push_sum && of != Step::Of::mean) {
        return refuse(Refusal::Code::invalid,
                      "push-sum finds means only: where the weight begins at one member, a lost "
                      "message takes a large part of it",
                      "use push-pull or extrema", "method");
    }
    if (method == Method::extrema && of == Step::Of::mean) {
        return refuse(Refusal::Code::invalid,
                      "extrema propagation finds only counts, sums and extremes",
                      "use push-pull or push-sum", "method");
    }
    if (method == Method::push_pull && is_extreme) {
        return refuse(Refusal::Code::invalid, "averaging does not find extremes", "use extrema",
                      "method");
    }
    return {};
}

/// A member can send any number, and no step may carry an infinite sum of them.
bool could_overflow(const Step& step) {
    constexpr double kAddendMax = 1e250;  // Far from kAggregateNumberMax squared, and from 1e308.
    return step.method != Method::extrema && std::ranges::any_of(step.values, [](double value) {
               return std::abs(value) > kAddendMax;
           });
}

Averaging::Amounts amounts_of(const Step& step) {
    Averaging::Amounts amounts{step.values, {}};
    for (const auto& [starter, amount] : step.instances) amounts.instances[starter] = amount;
    return amounts;
}

void put(Step& step, const Averaging::Amounts& amounts) {
    step.values = amounts.values;
    for (const auto& [starter, amount] : amounts.instances) {
        step.instances.push_back({starter, amount});
    }
}

/// How far the worst instance is from its right value among `members`, as a share of that value.
double imbalance_of(const Averaging& averaging, double members) {
    double worst = 0;
    for (const auto& [starter, amount] : averaging.now().instances) {
        worst = std::max(worst, std::abs(amount * members - 1));
    }
    return worst;
}

Refusal disturbed_run(std::string message) {
    return {Refusal::Code::unavailable, std::move(message),
            "try again when `grapevine members` shows no more changes, or compute the exact value "
            "with `grapevine sql`",
            ""};
}

}  // namespace

Aggregates::Aggregates(MemberId self, const Peers& peers, Duration round, ValueOf value_of,
                       std::uint64_t seed)
    : self_(self), peers_(peers), round_(round), value_of_(std::move(value_of)), random_(seed) {}

std::uint32_t Aggregates::rounds_for(Method method, std::size_t members) {
    // Each run waits for the averaging that checks it.
    return spread_rounds(members) + std::max(mixing_rounds(method), kAveragingRounds);
}

// -- Runs --

Outcome<std::uint64_t> Aggregates::begin(Instant now, Method method, Step::Of of, std::string key) {
    GV_TRY_VOID(check_question(method, of, key));
    const bool needs_check = method != Method::push_pull;
    if (runs_.size() + (needs_check ? 2 : 1) > kAggregateRunsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} estimates are already running", runs_.size()),
                      "try again in a few seconds");
    }
    Step about;
    about.starter = self_;
    about.run = random_.next() & ~kCheckBit;
    about.method = method;
    about.of = of;
    about.key = std::move(key);
    about.rounds = static_cast<std::uint8_t>(rounds_for(method, peers_.peer_count() + 1));
    const auto start = [&](const Step& step) {
        Run run = make_run(now, step);
        run.next = now;
        watch(run);
        runs_.insert_or_assign({self_, step.run}, std::move(run));
    };
    start(about);
    if (needs_check) {
        Step check = about;
        check.run |= kCheckBit;
        check.method = Method::push_pull;
        check.of = Step::Of::count;
        check.key.clear();
        start(check);
    }
    ++counters_.begun;
    advance(now);
    return about.run;
}

Aggregates::Run Aggregates::make_run(Instant now, const Step& about) {
    auto number = about.key.empty() ? std::nullopt : value_of_(about.key);
    const bool is_extreme = about.of == Step::Of::max || about.of == Step::Of::min;
    if (number && !is_extreme && std::abs(*number) > kAggregateNumberMax) number.reset();
    const bool takes_part = about.key.empty() || number;
    const double value = number.value_or(0);
    Run run{about, about.round, {}, Extreme{number}, 0, false};
    if (about.method == Method::push_sum) {
        run.state = PushSum({value, takes_part ? 1.0 : 0.0, value * value});
    } else if (about.method == Method::push_pull) {
        Averaging::Amounts own{{value, takes_part ? 1.0 : 0.0}, {}};
        const double members = static_cast<double>(peers_.peer_count() + 1);
        const bool is_starter = about.starter == self_ || random_.chance(kStarters / members);
        if (is_starter) own.instances[self_] = 1;
        run.state = Averaging(std::move(own));
    } else if (about.of == Step::Of::count || about.of == Step::Of::sum) {
        const double rate = about.of == Step::Of::sum ? value : (takes_part ? 1 : 0);
        // A member that restarts during the run draws the same numbers, and so counts once.
        Random draws(mix64(about.run + mix64(self_.value())));
        run.state = Extrema(rate, draws);
    }
    set_next(now, run);
    return run;
}

void Aggregates::set_next(Instant now, Run& run) {
    const double stretch = 1 - kSpread / 2 + kSpread * random_.unit();
    run.next = now + std::chrono::duration_cast<Duration>(round_ * stretch);
}

Aggregates::Run* Aggregates::join(Instant now, const Step& step) {
    const RunId id{step.starter, step.run};
    const auto found = runs_.find(id);
    if (found != runs_.end()) {
        const Step& about = found->second.about;
        const bool is_same = about.method == step.method && about.of == step.of &&
                             about.key == step.key && about.rounds == step.rounds;
        if (!is_same) ++counters_.dropped;
        return is_same ? &found->second : nullptr;
    }
    const bool is_late = step.round + mixing_rounds(step.method) > step.rounds;
    const bool is_legal = check_question(step.method, step.of, step.key).has_value();
    if (is_late || !is_legal || step.starter == self_ || runs_.size() >= kAggregateRunsMax)
        return drop_input(counters_.passed_over, nullptr);
    Step about = step;
    about.values.clear();
    about.instances.clear();
    about.minima.clear();
    ++counters_.joined;
    return &runs_.emplace(id, make_run(now, about)).first->second;
}

void Aggregates::handle(Instant now, MemberId from, const Step& step) {
    if (could_overflow(step)) return drop_input(counters_.dropped);
    Run* const run = join(now, step);
    if (run == nullptr) return decline(from, step);
    std::visit([&](auto& state) { take(*run, state, from, step); }, run->state);
    watch(*run);
}

/// We do not take part, but reply so that the sender does not wait for us.
void Aggregates::decline(MemberId from, const Step& step) {
    if (step.method != Method::push_pull || step.part != Step::Part::offer) return;
    Step reply = step;
    reply.part = Step::Part::reply;
    std::ranges::fill(reply.values, 0);
    reply.instances.clear();
    ++counters_.steps_sent;
    outbox_.push(Send{from, std::move(reply)});
}

void Aggregates::peer_left(MemberId member) {
    for (auto& [id, run] : runs_) {
        if (auto* averaging = std::get_if<Averaging>(&run.state)) averaging->peer_left(member);
        watch(run);
    }
}

void Aggregates::advance(Instant now) {
    for (auto& [id, run] : runs_) {
        if (run.next <= now) turn(now, run);
    }
    std::erase_if(runs_, [](const auto& entry) {
        return entry.second.round >= entry.second.about.rounds + kLinger;
    });
}

Instant Aggregates::deadline() const {
    Instant next = kNever;
    for (const auto& [id, run] : runs_) next = std::min(next, run.next);
    return next;
}

void Aggregates::turn(Instant now, Run& run) {
    ++run.round;
    watch(run);
    set_next(now, run);
    if (run.round >= run.about.rounds) {
        if (!run.is_told) tell(run);
        return;
    }
    std::visit([&](auto& state) { turn(run, state); }, run.state);
}

std::optional<MemberId> Aggregates::pick() {
    const auto picked = peers_.pick(random_, 1);
    if (picked.empty()) return std::nullopt;
    return picked.front();
}

void Aggregates::send_step(MemberId to, const Run& run, Step::Part part, Step step) {
    step.starter = run.about.starter;
    step.run = run.about.run;
    step.method = run.about.method;
    step.of = run.about.of;
    step.key = run.about.key;
    step.rounds = run.about.rounds;
    step.round = static_cast<std::uint8_t>(std::min<std::uint32_t>(run.round, run.about.rounds));
    step.part = part;
    ++counters_.steps_sent;
    outbox_.push(Send{to, std::move(step)});
}

// -- A round --

void Aggregates::turn(Run& run, Averaging& averaging) {
    if (averaging.open_with() != kNobody && run.offers >= kOffersMax) {
        averaging.give_up();
        ++counters_.given_up;
    }
    std::optional<Averaging::Offer> offer = averaging.repeat();
    MemberId to = averaging.open_with();
    if (!offer) {
        const auto picked = pick();
        if (!picked) return;
        to = *picked;
        run.offers = 0;
        offer = averaging.begin(to);
        if (!offer) return;
    }
    ++run.offers;
    Step step;
    step.sequence = offer->sequence;
    put(step, offer->has);
    send_step(to, run, Step::Part::offer, std::move(step));
}

template <typename State>
void Aggregates::turn(Run& run, State& state) {
    const auto to = pick();
    // Without other members we keep our whole share.
    if (!to) return;
    Step step;
    if constexpr (std::same_as<State, PushSum>) {
        const PushSum::Share share = state.split();
        step.values = share.sums;
        step.values.push_back(share.weight);
    } else if constexpr (std::same_as<State, Extrema>) {
        step.minima = state.minima();
    } else if (state.value) {
        step.values = {*state.value};
    }
    send_step(*to, run, Step::Part::offer, std::move(step));
}

// -- A step of another member --

void Aggregates::take(Run& run, Averaging& averaging, MemberId from, const Step& step) {
    if (step.part == Step::Part::reply) {
        averaging.handle(from, Averaging::Reply{step.sequence, amounts_of(step)});
        return;
    }
    // Reply even if our run has ended: the run of the other member ends soon too.
    const auto reply = averaging.handle(from, Averaging::Offer{step.sequence, amounts_of(step)});
    if (!reply) return drop_input(counters_.dropped);
    Step answer;
    answer.sequence = reply->sequence;
    put(answer, reply->moved);
    send_step(from, run, Step::Part::reply, std::move(answer));
}

void Aggregates::take(Run& run, PushSum& sum, MemberId, const Step& step) {
    // After the end no member reads the sums, so the rest of the mass is not needed.
    if (step.values.size() != kSummed + 1 || run.is_told) return;
    sum.take({{step.values.begin(), step.values.end() - 1}, step.values.back()});
}

void Aggregates::take(Run& run, Extrema& extrema, MemberId from, const Step& step) {
    extrema.merge(step.minima);
    if (step.part == Step::Part::reply || extrema.minima() == step.minima) return;
    Step answer;
    answer.minima = extrema.minima();
    send_step(from, run, Step::Part::reply, std::move(answer));
}

void Aggregates::take(Run& run, Extreme& extreme, MemberId from, const Step& step) {
    const auto theirs = step.values.empty() ? std::nullopt : std::optional(step.values.front());
    const auto better = [&](double a, double b) {
        return run.about.of == Step::Of::max ? a > b : a < b;
    };
    if (theirs && (!extreme.value || better(*theirs, *extreme.value))) extreme.value = theirs;
    if (step.part == Step::Part::reply || extreme.value == theirs) return;
    Step answer;
    answer.values = {*extreme.value};
    send_step(from, run, Step::Part::reply, std::move(answer));
}

// -- The end --

void Aggregates::watch(Run& run) const {
    if (run.about.starter != self_ || run.is_told) return;
    run.members.add(static_cast<double>(peers_.peer_count() + 1));
    if (run.round + kWatchedRounds < run.about.rounds) return;
    if (const auto value = result_of(run).value) run.results.add(*value);
}

void Aggregates::tell(Run& run) {
    run.is_told = true;
    if (run.about.starter != self_ || (run.about.run & kCheckBit) != 0) return;
    Estimate told = result_of(run);
    const double change = run.members.high / run.members.low - 1;
    const auto check = runs_.find({self_, run.about.run | kCheckBit});
    const auto* averaging =
        std::get_if<Averaging>(check == runs_.end() ? &run.state : &check->second.state);
    const auto members = static_cast<double>(peers_.peer_count() + 1);
    const double imbalance = averaging == nullptr ? 1 : imbalance_of(*averaging, members);
    if (GV_MUTANT(trust_every_run)) return outbox_.push(std::move(told));
    if (change > kDisturbanceMax) {
        told.refusal = disturbed_run(
            fmt::format("the number of members changed during the estimate, between {} and {}",
                        run.members.low, run.members.high));
    } else if (imbalance > kDisturbanceMax) {
        told.refusal = disturbed_run(
            fmt::format("the estimate miscounted the {} members by {:.1f}%: a member restarted "
                        "or was not reached, or too many datagrams were lost",
                        members, 100 * imbalance));
    }
    if (told.refusal) {
        told.value.reset();
        told.contributors.reset();
    } else if (told.value) {
        // An exchange moves our result half of the way to that of the partner.
        const double apart = 2 * (run.results.high - run.results.low);
        const double size = *told.value == 0 ? apart : std::abs(*told.value);
        told.error += (apart > 0 ? apart / size : 0) + 2 * imbalance + change;
    }
    outbox_.push(std::move(told));
}

/// The result so far, with the error of its method only.
Aggregates::Estimate Aggregates::result_of(const Run& run) {
    Estimate told;
    told.run = run.about.run;
    told.rounds = run.about.rounds;
    std::visit(Overloaded{
                   [&](const Averaging& averaging) { estimate(run, averaging, told); },
                   [&](const PushSum& sum) { estimate(run, sum, told); },
                   [&](const Extrema& extrema) {
                       told.value = extrema.estimate();
                       told.error = kDeviations * Extrema::deviation();
                   },
                   [&](const Extreme& extreme) { told.value = extreme.value; },
               },
               run.state);
    return told;
}

void Aggregates::estimate(const Run& run, const Averaging& averaging, Estimate& told) {
    const auto members = count_of(averaging.now().instances);
    const double value = averaging.now().values[kValue];
    const double has = averaging.now().values[kHas];
    told.error = kErrorMin;
    if (members) told.contributors = *members * has;
    // Below this, fewer than one member in ten thousand has the number, or none.
    constexpr double kHasMin = 1e-4;
    const bool is_held = has > kHasMin;
    if (run.about.of == Step::Of::count) {
        told.value = told.contributors;
    } else if (is_held) {
        told.value = run.about.of == Step::Of::mean ? value / has : value * members.value_or(0);
        if (run.about.of == Step::Of::sum && !members) told.value.reset();
    }
}

void Aggregates::estimate(const Run& run, const PushSum& sum, Estimate& told) {
    const double has = sum.mean(kHas);
    constexpr double kHasMin = 1e-4;
    if (!(has > kHasMin)) return;
    const double mean = sum.mean(kValue) / has;
    told.value = mean;
    const double variance = std::max(0.0, sum.mean(kSquare) / has - mean * mean);
    // Each round sends half of all weight, so the weight that is left shows the loss.
    const double kept = math::pow(sum.has().weight, 1.0 / run.about.rounds);
    const double loss = std::max(kLossMin, 2 * (1 - kept));
    // Each lost message shifts the mean by half of a member's weight times its deviation;
    // deviations fall with the rounds. Weights are not equal: their mean square is about 2.
    const double lost = std::sqrt(2 * loss / run.members.low / (1 - kSumFactor)) / 2;
    const double relative = mean == 0 ? 0 : std::sqrt(variance) / std::abs(mean);
    told.error = kErrorMin + kDeviations * relative * lost;
}

void Aggregates::check_invariants() const {
    assert(runs_.size() <= kAggregateRunsMax);
    for (const auto& [id, run] : runs_) {
        assert(run.about.starter == id.first && run.about.run == id.second);
        assert(run.round < run.about.rounds + kLinger);
        assert(run.is_told == (run.round >= run.about.rounds));
    }
}

}  // namespace grapevine::protocol
