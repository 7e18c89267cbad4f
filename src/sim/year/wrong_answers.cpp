#include "sim/year/wrong_answers.hpp"

#include <fmt/core.h>
#include <utility>

#include "sim/year/fleet.hpp"

namespace grapevine::sim::year {
namespace {

bool is_too_long(const WrongAnswers::Spell& spell) {
    return (spell.lookups - 1) * Fleet::kStep > WrongAnswers::kSpellMax;
}

}  // namespace

void WrongAnswers::note_requests(std::uint64_t count) {
    if (card_.faults_overlap()) requests_ += count;
}

void WrongAnswers::note_wrong_list(Spell& spell) {
    ++spell.lookups;
    if (!is_too_long(spell)) return;
    for (const auto& [score, count] : std::exchange(spell.excused, {})) {
        card_.withdraw(Excuse::brief, count);
        card_.add(score, count,
                  fmt::format("{}; the list has been wrong for more than {} s", spell.text,
                              kSpellMax / std::chrono::seconds(1)));
    }
}

void WrongAnswers::note_failure(Spell& spell, Score score, std::uint64_t count,
                                const std::string& what) {
    if (!card_.faults_overlap() || is_too_long(spell)) return card_.add(score, count, what);
    card_.excuse(Excuse::brief, count);
    spell.excused[score] += count;
    spell.text = what;
    if (spell.excused[score] <= worst_count_) return;
    worst_count_ = spell.excused[score];
    worst_text_ = fmt::format("on day {}, {}", card_.day(), what);
}

void WrongAnswers::judge_share() {
    const std::uint64_t failed = card_.verdict.excused_as(Excuse::brief);
    if (failed * kRequestsPerFailureMin <= requests_) return;
    card_.begin("all overlapping faults together");
    card_.withdraw(Excuse::brief, failed);
    card_.add(
        Score::harmed, failed,
        fmt::format("wrong lists failed {} of {} requests, more than one in {}; for example {}",
                    failed, requests_, kRequestsPerFailureMin, worst_text_));
}

}  // namespace grapevine::sim::year
