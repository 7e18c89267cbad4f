// What counts as evidence: votes, quorums, and what is passed on of them.

#include <gtest/gtest.h>

#include "protocol/membership/membership.hpp"
#include "protocol/testing.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol::membership_votes_test {
namespace {

using namespace std::chrono_literals;
using testing::drain;
using testing::only;
using testing::record_of;
using testing::votes_of;
using wire::Status;
using Kind = MemberChange::Kind;

constexpr MemberId kSelf(1);

/// Member 1 with peers 2 .. count in their life 5, everything drained.
struct View {
    Membership membership;
    Instant now = Instant{} + 1s;

    explicit View(std::uint32_t count = 8) : membership(record_of(kSelf, 5), {}) {
        for (std::uint32_t id = 2; id <= count; ++id) {
            membership.handle_record(Instant{}, kNobody, record_of(MemberId(id), 5));
        }
        drain(membership);
    }
    ~View() { membership.check_invariants(); }
    View(const View&) = delete;
    View& operator=(const View&) = delete;

    bool accuse(std::uint64_t member, Status status, const std::vector<std::uint64_t>& voters,
                std::uint32_t incarnation = 5) {
        const bool is_news = membership.handle_accusation(
            now, MemberId(3),
            {MemberId(member), Incarnation(incarnation), status, MemberId(3), votes_of(voters)});
        membership.check_invariants();
        return is_news;
    }
    [[nodiscard]] Status status(std::uint64_t member) const {
        return membership.find(MemberId(member))->status;
    }
    [[nodiscard]] std::vector<std::uint64_t> voters_told(std::uint64_t member) const {
        std::vector<std::uint64_t> voters;
        const auto item = membership.item_for(MemberId(member));
        for (const wire::Vote& vote : std::get<wire::Accusation>(*item).votes) {
            voters.push_back(vote.voter.value());
        }
        return voters;
    }
};

using Voters = std::vector<std::uint64_t>;

TEST(Votes, a_death_needs_two_different_voters) {
    View view;
    EXPECT_TRUE(view.accuse(2, Status::dead, {3}));
    EXPECT_EQ(view.status(2), Status::suspect) << "one vote is one accuser";
    EXPECT_TRUE(view.accuse(2, Status::dead, {3, 4}));
    EXPECT_EQ(view.status(2), Status::dead);
}

TEST(Votes, deaths_by_one_vote_each_are_accusers_of_one_suspicion) {
    View view;
    EXPECT_TRUE(view.accuse(2, Status::dead, {3}));
    EXPECT_TRUE(view.accuse(2, Status::dead, {4}));
    EXPECT_EQ(view.status(2), Status::suspect)
        << "each is judged by what it brings, or their order would matter";
    EXPECT_EQ(view.voters_told(2), (Voters{3, 4}));
}

TEST(Votes, an_accusation_without_votes_is_nothing) {
    View view;
    EXPECT_FALSE(view.accuse(2, Status::suspect, {}));
    EXPECT_FALSE(view.accuse(2, Status::dead, {}));
    EXPECT_EQ(view.status(2), Status::alive);
    EXPECT_EQ(view.membership.counters().dropped_unproven, 2U);
}

TEST(Votes, strangers_and_the_accused_itself_bear_no_witness) {
    View view;
    EXPECT_FALSE(view.accuse(2, Status::suspect, {2, 4711}));
    EXPECT_EQ(view.status(2), Status::alive);
    EXPECT_TRUE(view.accuse(2, Status::dead, {2, 3, 4711}));
    EXPECT_EQ(view.status(2), Status::suspect);
    EXPECT_EQ(view.voters_told(2), Voters{3});
}

TEST(Votes, the_dead_and_the_left_keep_their_vote) {
    View view;
    EXPECT_TRUE(view.accuse(7, Status::dead, {3, 4}));
    view.membership.handle_record(view.now, MemberId(6), record_of(MemberId(6), 5, 1, true));
    EXPECT_TRUE(view.accuse(2, Status::dead, {6, 7}));
    EXPECT_EQ(view.status(2), Status::dead);
}

TEST(Votes, newcomers_make_a_suspect_and_no_death) {
    View view;
    view.now += 1min;
    for (const std::uint64_t id : {77, 78}) {
        view.membership.handle_record(view.now, MemberId(3), record_of(MemberId(id), 1));
    }
    view.accuse(2, Status::dead, {77, 78});
    EXPECT_EQ(view.status(2), Status::suspect) << "whoever holds the key can make two members";
    view.accuse(4, Status::dead, {5, 78});
    EXPECT_EQ(view.status(4), Status::suspect);
    view.now += Newcomers::kTime;
    view.accuse(4, Status::dead, {5, 78});
    EXPECT_EQ(view.status(4), Status::dead);
}

TEST(Votes, a_newcomer_that_was_found_dead_stays_one) {
    View view;
    view.now += 1min;
    for (const std::uint64_t id : {77, 78}) {
        view.membership.handle_record(view.now, MemberId(3), record_of(MemberId(id), 1));
        view.accuse(id, Status::dead, {3, 4}, 1);
    }
    view.now += 10 * Newcomers::kTime;
    view.accuse(2, Status::dead, {77, 78});
    EXPECT_EQ(view.status(2), Status::suspect);
}

TEST(Votes, among_newcomers_all_votes_count) {
    View view(3);
    view.now += 1min;
    for (const std::uint64_t id : {77, 78, 79}) {
        view.membership.handle_record(view.now, MemberId(3), record_of(MemberId(id), 1));
    }
    view.accuse(79, Status::dead, {77, 78}, 1);
    EXPECT_EQ(view.status(79), Status::dead);
}

TEST(Votes, with_three_members_known_one_vote_is_a_quorum) {
    View three(3);
    EXPECT_TRUE(three.accuse(2, Status::dead, {3}));
    EXPECT_EQ(three.status(2), Status::dead);
    View four(4);
    EXPECT_TRUE(four.accuse(2, Status::dead, {3}));
    EXPECT_EQ(four.status(2), Status::suspect);
}

TEST(Votes, several_votes_at_once_shorten_the_suspicion_as_if_they_came_one_by_one) {
    View together;
    View apart;
    together.accuse(2, Status::suspect, {3, 4, 5});
    for (const std::uint64_t voter : {3, 4, 5}) apart.accuse(2, Status::suspect, {voter});
    EXPECT_EQ(together.membership.deadline(), apart.membership.deadline());
    View one;
    one.accuse(2, Status::suspect, {3});
    EXPECT_LT(together.membership.deadline(), one.membership.deadline());
}

TEST(Votes, a_suspicion_passes_on_the_latest_votes_and_ours_is_blank) {
    View view;
    view.membership.missed(view.now, MemberId(2));
    EXPECT_EQ(view.voters_told(2), Voters{1});
    view.accuse(2, Status::suspect, {3});
    view.accuse(2, Status::suspect, {4});
    view.accuse(2, Status::suspect, {5});
    EXPECT_EQ(view.voters_told(2), (Voters{3, 4, 5})) << "at most kVotesMax";
}

TEST(Votes, a_death_by_timer_carries_all_votes_and_ours) {
    View view;
    view.accuse(2, Status::suspect, {3});
    view.membership.advance(view.membership.deadline());
    view.membership.confirmed(view.now + 60s, MemberId(2), false);
    EXPECT_EQ(view.status(2), Status::dead);
    EXPECT_EQ(view.voters_told(2), (Voters{1, 3}));
}

TEST(Votes, ours_is_among_those_of_a_death_even_if_there_are_more_than_fit) {
    View view;
    for (const std::uint64_t voter : {3, 4, 5, 6}) view.accuse(2, Status::suspect, {voter});
    view.membership.advance(view.membership.deadline());
    view.membership.confirmed(view.now + 60s, MemberId(2), false);
    EXPECT_EQ(view.voters_told(2), (Voters{1, 5, 6}));
}

TEST(Votes, the_evidence_of_a_death_grows_until_it_proves_it) {
    View view;
    view.membership.missed(view.now, MemberId(2));
    view.membership.advance(view.membership.deadline());
    view.membership.confirmed(view.now + 60s, MemberId(2), false);
    drain(view.membership);
    EXPECT_EQ(view.voters_told(2), Voters{1});
    EXPECT_TRUE(view.accuse(2, Status::suspect, {4})) << "news: now others will believe it";
    EXPECT_EQ(only<Membership::Spread>(drain(view.membership)).size(), 1U);
    EXPECT_EQ(view.voters_told(2), (Voters{1, 4}));
    EXPECT_FALSE(view.accuse(2, Status::dead, {5, 6})) << "more of the same is none";
    EXPECT_TRUE(only<Membership::Spread>(drain(view.membership)).empty());
    EXPECT_EQ(view.voters_told(2), (Voters{1, 4, 5}));
}

TEST(Votes, evidence_ends_with_the_life_that_it_speaks_of) {
    View view;
    view.accuse(2, Status::dead, {3, 4});
    view.membership.handle_record(view.now, MemberId(2), record_of(MemberId(2), 6));
    EXPECT_TRUE(view.accuse(2, Status::suspect, {5}, 6));
    EXPECT_EQ(view.voters_told(2), Voters{5});
}

// -- Those who are refuted, and those who refute --------------------------------------------------

/// 3 accuses members from 10 on, each of which clears itself.
void refute_lone_accusations(View& view, std::uint64_t victims, std::uint64_t accuser = 3) {
    for (std::uint64_t victim = 10; victim < 10 + victims; ++victim) {
        EXPECT_TRUE(view.accuse(victim, Status::suspect, {accuser}));
        view.membership.handle_record(view.now, MemberId(victim), record_of(MemberId(victim), 6));
        view.now += 1s;
    }
    drain(view.membership);
}

TEST(Unreliable, who_is_refuted_by_four_members_is_not_believed_alone) {
    View view(20);
    refute_lone_accusations(view, 4);
    EXPECT_FALSE(view.accuse(2, Status::suspect, {3}));
    EXPECT_FALSE(view.accuse(2, Status::dead, {3}));
    EXPECT_EQ(view.status(2), Status::alive);
    EXPECT_EQ(view.membership.counters().dropped_unreliable, 2U);
    EXPECT_TRUE(view.accuse(2, Status::dead, {3, 4})) << "with a reliable one it counts";
    EXPECT_EQ(view.status(2), Status::dead);
}

TEST(Unreliable, its_vote_confirms_the_suspicion_of_another) {
    View view(20);
    refute_lone_accusations(view, 4);
    EXPECT_TRUE(view.accuse(2, Status::suspect, {4}));
    EXPECT_TRUE(view.accuse(2, Status::suspect, {3}));
    EXPECT_EQ(view.voters_told(2), (Voters{4, 3}));
}

TEST(Unreliable, two_of_them_are_no_quorum) {
    View view(20);
    refute_lone_accusations(view, 4, 3);
    for (std::uint64_t victim = 10; victim < 14; ++victim) {
        view.accuse(victim, Status::suspect, {4}, 6);
        view.membership.handle_record(view.now, kNobody, record_of(MemberId(victim), 7));
    }
    EXPECT_FALSE(view.accuse(2, Status::dead, {3, 4}));
    EXPECT_EQ(view.status(2), Status::alive);
}

TEST(Unreliable, a_refuted_accusation_that_others_shared_is_held_against_nobody) {
    View view(20);
    for (std::uint64_t victim = 10; victim < 16; ++victim) {
        view.accuse(victim, Status::suspect, {3, 4});
        view.membership.handle_record(view.now, kNobody, record_of(MemberId(victim), 6));
    }
    EXPECT_TRUE(view.accuse(2, Status::suspect, {3}));
}

TEST(Unreliable, a_restart_is_no_refutation) {
    View view(20);
    for (std::uint64_t victim = 10; victim < 16; ++victim) {
        view.accuse(victim, Status::suspect, {3});
        view.membership.handle_record(view.now, kNobody, record_of(MemberId(victim), 6, 99));
    }
    EXPECT_TRUE(view.accuse(2, Status::suspect, {3})) << "they had been down indeed";
}

TEST(Unreliable, a_refutation_after_a_partition_is_held_against_nobody) {
    View view(20);
    for (std::uint64_t victim = 10; victim < 16; ++victim)
        view.accuse(victim, Status::suspect, {3});
    view.now += 5s;
    for (std::uint64_t victim = 10; victim < 16; ++victim)
        view.membership.handle_record(view.now, kNobody, record_of(MemberId(victim), 6));
    EXPECT_TRUE(view.accuse(2, Status::suspect, {3}));
}

TEST(Unreliable, we_hold_ourselves_to_the_same) {
    View view(20);
    for (std::uint64_t victim = 10; victim < 14; ++victim) {
        view.membership.missed(view.now, MemberId(victim));
        view.membership.handle_record(view.now, kNobody, record_of(MemberId(victim), 6));
    }
    view.membership.missed(view.now, MemberId(2));
    EXPECT_EQ(view.status(2), Status::alive);
    EXPECT_TRUE(view.accuse(2, Status::suspect, {3}));
    view.membership.missed(view.now, MemberId(2));
    EXPECT_EQ(view.voters_told(2), (Voters{3, 1}));
}

/// Member 2 has died three times by the votes of 3 and 4, and is dead with incarnation 7.
struct Flapper : View {
    explicit Flapper(bool were_voters_away = false) : View(20) {
        now += 1min;
        if (were_voters_away) {
            accuse(3, Status::dead, {5, 6});
            accuse(4, Status::dead, {5, 6});
            membership.handle_record(now, kNobody, record_of(MemberId(4), 6));
        }
        for (std::uint32_t incarnation = 5; incarnation <= 7; ++incarnation) {
            EXPECT_EQ(after(record_of(MemberId(2), incarnation)), Status::alive);
            accuse(2, Status::dead, {3, 4}, incarnation);
        }
    }
    Status after(const wire::SharedRecord& record) {
        membership.handle_record(now, kNobody, record);
        return status(2);
    }
};

TEST(Flapping, the_third_return_is_believed_after_the_hold) {
    Flapper view;
    view.now += Flaps::kFirstHold - 1ns;
    EXPECT_EQ(view.after(record_of(MemberId(2), 8)), Status::dead);
    EXPECT_FALSE(view.accuse(2, Status::suspect, {3}, 8)) << "a suspect would count as returned";
    EXPECT_EQ(view.membership.counters().dropped_held, 2U);
    view.now += 1ns;
    EXPECT_EQ(view.after(record_of(MemberId(2), 8)), Status::alive);
}

TEST(Flapping, the_next_silence_is_a_death_at_once) {
    Flapper view;
    view.now += Flaps::kFirstHold;
    ASSERT_EQ(view.after(record_of(MemberId(2), 8)), Status::alive);
    view.membership.declared(view.now, MemberId(2), Incarnation(8), votes_of({3}));
    EXPECT_EQ(view.status(2), Status::dead);
}

TEST(Flapping, a_restart_is_believed_at_once_and_begins_anew) {
    Flapper view;
    EXPECT_EQ(view.after(record_of(MemberId(2), 8, 99)), Status::alive);
    view.accuse(2, Status::dead, {3, 4}, 8);
    EXPECT_EQ(view.after(record_of(MemberId(2), 9, 99)), Status::alive);
}

TEST(Flapping, a_member_that_leaves_is_believed_at_once) {
    Flapper view;
    EXPECT_EQ(view.after(record_of(MemberId(2), 8, 1, true)), Status::left);
}

TEST(Flapping, deaths_from_the_other_side_of_a_partition_do_not_count) {
    Flapper view(true);
    EXPECT_EQ(view.after(record_of(MemberId(2), 8)), Status::alive);
}

// -- Deaths from the other side of a partition ----------------------------------------------------

/// 7 and 8 were cut off. 7 has just returned, 8 is still dead.
struct Healed : View {
    Healed() {
        accuse(7, Status::dead, {3, 4});
        accuse(8, Status::dead, {3, 4});
        now += 1min;
        membership.handle_record(now, kNobody, record_of(MemberId(7), 6));
        drain(membership);
    }
};

TEST(OtherSide, its_death_of_a_member_that_answers_is_a_suspicion) {
    Healed view;
    EXPECT_TRUE(view.accuse(2, Status::dead, {7, 8}));
    EXPECT_FALSE(view.accuse(2, Status::dead, {7, 8}));
    EXPECT_EQ(only<Membership::Confirm>(drain(view.membership)).size(), 1U);
    view.membership.confirmed(view.now, MemberId(2), true);
    EXPECT_EQ(view.status(2), Status::suspect);
}

TEST(OtherSide, its_death_of_a_silent_member_costs_one_probe) {
    Healed view;
    view.accuse(2, Status::dead, {7, 8});
    view.membership.confirmed(view.now, MemberId(2), false);
    EXPECT_EQ(view.status(2), Status::dead);
    EXPECT_EQ(view.voters_told(2), (Voters{1, 7, 8}));
}

TEST(OtherSide, one_voter_that_has_stayed_for_ten_seconds_is_enough) {
    Healed view;
    view.accuse(2, Status::dead, {3, 8});
    EXPECT_EQ(view.status(2), Status::dead);
    view.now += 10s - 1ns;
    view.accuse(5, Status::dead, {7, 8});
    EXPECT_EQ(view.status(5), Status::suspect);
    view.now += 1ns;
    view.accuse(5, Status::dead, {7, 8});
    EXPECT_EQ(view.status(5), Status::dead);
}

// -- Verdicts of observers -----------------------------------------------------------------------

TEST(Declared, a_quorum_of_observers_is_a_death_at_once) {
    View view;
    view.membership.declared(view.now, MemberId(2), Incarnation(5), votes_of({3}));
    EXPECT_EQ(view.status(2), Status::dead);
    EXPECT_EQ(view.voters_told(2), (Voters{1, 3}));
    const auto changes = only<Membership::Change>(drain(view.membership));
    ASSERT_EQ(changes.size(), 1U) << "never suspected";
    EXPECT_EQ(changes[0].change.kind, Kind::died);
    EXPECT_EQ(view.membership.counters().deaths, 1U);
}

TEST(Declared, a_verdict_that_only_we_share_is_a_suspicion) {
    View view;
    view.membership.declared(view.now, MemberId(2), Incarnation(5), {});
    EXPECT_EQ(view.status(2), Status::suspect);
    view.membership.declared(view.now, MemberId(4), Incarnation(5), votes_of({4711, 4, 1}));
    EXPECT_EQ(view.status(4), Status::suspect);
}

TEST(Declared, who_has_spoken_up_since_is_left_alone) {
    View view;
    view.membership.handle_record(view.now, MemberId(2), record_of(MemberId(2), 6));
    drain(view.membership);
    view.membership.declared(view.now, MemberId(2), Incarnation(5), votes_of({3, 4}));
    view.membership.declared(view.now, kSelf, Incarnation(5), votes_of({3, 4}));
    view.membership.declared(view.now, MemberId(77), Incarnation(5), votes_of({3, 4}));
    EXPECT_TRUE(drain(view.membership).empty());
    EXPECT_EQ(view.status(2), Status::alive);
}

TEST(Declared, a_suspect_that_observers_find_silent_is_dead) {
    View view;
    view.accuse(2, Status::suspect, {6});
    view.membership.declared(view.now, MemberId(2), Incarnation(5), votes_of({3}));
    EXPECT_EQ(view.status(2), Status::dead);
    EXPECT_EQ(view.membership.deadline(), view.now + ProtocolConfig{}.certificate_life);
}

}  // namespace
}  // namespace grapevine::protocol::membership_votes_test
