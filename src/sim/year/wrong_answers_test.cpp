#include "sim/year/wrong_answers.hpp"

#include <gtest/gtest.h>

#include "sim/year/fleet.hpp"

namespace grapevine::sim::year::wrong_answers_test {
namespace {

using namespace std::chrono_literals;

struct WrongAnswersTest : ::testing::Test {
    WrongAnswersTest() { card.begin("test", Faults::overlapping); }

    /// Only the first request of the spell fails.
    void be_wrong_for(Duration time, Score score = Score::harmed) {
        WrongAnswers::Spell spell;
        answers.note_wrong_list(spell);
        answers.note_failure(spell, score, 1, "it fails");
        for (; time > 0s; time -= Fleet::kStep) answers.note_wrong_list(spell);
    }

    Fleet fleet{1};
    Scorecard card{fleet.world()};
    WrongAnswers answers{card};
};

TEST_F(WrongAnswersTest, one_fault_excuses_no_request) {
    card.begin("test", Faults::single);
    be_wrong_for(0s);
    EXPECT_EQ(card.verdict.total.of(Score::harmed), 1U);
}

TEST_F(WrongAnswersTest, a_list_may_be_wrong_for_five_seconds_and_no_longer) {
    be_wrong_for(5s, Score::misrouted);
    EXPECT_TRUE(card.verdict.is_ok());
    be_wrong_for(5s + Fleet::kStep, Score::misrouted);
    EXPECT_EQ(card.verdict.total.of(Score::misrouted), 1U);
    EXPECT_EQ(card.verdict.excused_as(Excuse::brief), 1U);
}

TEST_F(WrongAnswersTest, one_request_in_1000_may_fail) {
    answers.note_requests(1000);
    be_wrong_for(0s);
    answers.judge_share();
    EXPECT_TRUE(card.verdict.is_ok());
}

TEST_F(WrongAnswersTest, one_in_999_is_too_many_whatever_other_episodes_have_served) {
    answers.note_requests(999);
    be_wrong_for(0s);
    card.begin("other", Faults::single);
    answers.note_requests(1000);
    answers.judge_share();
    EXPECT_EQ(card.verdict.total.of(Score::harmed), 1U);
    EXPECT_EQ(card.verdict.excused_as(Excuse::brief), 0U);
}

}  // namespace
}  // namespace grapevine::sim::year::wrong_answers_test
