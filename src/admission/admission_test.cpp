#include <fstream>
#include <gtest/gtest.h>

#include "admission/document_fields.hpp"
#include "admission/exchange.hpp"
#include "admission/introductions.hpp"
#include "admission/orders.hpp"
#include "admission/roll_call.hpp"
#include "base/random.hpp"
#include "storage/checked.hpp"
#include "support/checkout.hpp"
#include "support/seeds.hpp"

namespace grapevine::admission::admission_test {
namespace {

using namespace std::chrono_literals;
using Kind = Ruling::Kind;
using Taken = Ledger::Taken;
using Action = control::AdmissionOrder::Action;

PublicKey key(std::size_t number) {
    return {static_cast<std::uint8_t>(number), static_cast<std::uint8_t>(number >> 8U),
            static_cast<std::uint8_t>(1 + (number >> 16U))};
}
MemberId id(std::size_t number) {
    return crypto::member_id_of(key(number));
}
Ruling member(std::size_t number) {
    return {.kind = Kind::member, .key = key(number), .name = "a", .role = {"any"}};
}
Ruling eviction(const PublicKey& of) {
    return {.kind = Kind::evicted, .key = of};
}

/// What was stored is not verified again, so large ledgers need no signatures.
storage::Entry row(const std::string& name, const auto& document) {
    return {name, *storage::checked_write("", name, encode_fields(document)).value};
}
std::vector<storage::Entry> rows_of(const storage::Batch& batch) {
    std::vector<storage::Entry> rows;
    rows.reserve(batch.writes.size());
    for (const storage::Write& write : batch.writes)
        rows.push_back({write.key, write.value.value()});
    return rows;
}

struct Admitting : ::testing::Test {
    [[nodiscard]] Ruling sign(Ruling ruling) const {
        return signed_by(chief, "prod", std::move(ruling));
    }
    [[nodiscard]] SecretTicket ticket(std::uint32_t uses = 1, std::size_t number = 0) const {
        return issue_ticket(chief, "prod",
                            {.names = "a*",
                             .issued_ms = 400'000,
                             .expires_ms = 500'000,
                             .uses = uses,
                             .sponsors = {self.public_key()}},
                            key(number + 100));
    }
    [[nodiscard]] Claim claim(std::size_t host, std::uint32_t uses = 1) const {
        return make_claim(ticket(uses), "prod", key(host), "a");
    }
    [[nodiscard]] Pass pass(std::size_t host) const {
        return signed_by(self, "prod", Pass{claim(host)});
    }
    Outcome<Draft> draft(control::AdmissionOrder order) {
        order.signer = to_base64url(chief.public_key());
        return draft_rulings(ledger, entries, hosts, order, 0);
    }

    crypto::Identity chief = crypto::Identity::from_seed(key(1));
    crypto::Identity self = crypto::Identity::from_seed(key(2));
    Ledger::Setup setup{"prod", {chief.public_key()}, self.member()};
    Ledger ledger{setup, {}};
    Register entries{ledger, {}};
    Sponsor sponsor{ledger, self, {}};
    Sponsor::Situation in_time{450'000, 450'000};
    storage::Batch batch;
    KnownHosts hosts{{id(1), {.key = key(1), .name = "a", .services = {"db"}}}};
};

TEST_F(Admitting, the_order_of_arrival_changes_no_verdict) {
    Messages all{pass(1),
                 pass(2),
                 pass(3),
                 sign(member(2)),
                 sign(member(3)),
                 sign(eviction(key(3))),
                 sign({.kind = Kind::voided, .key = ticket().ticket.key, .after = 2}),
                 sign({.mode = Mode::off}),
                 sign({.mode = Mode::enforce, .after = 2})};
    testing::for_each_seed(30, [&](std::uint64_t seed) {
        Random(seed).shuffle(std::span(all));
        Ledger each(setup, {});
        for (const Message& paper : all) {
            if (const auto* const ruling = std::get_if<Ruling>(&paper)) each.take(*ruling);
            if (const auto* const its_pass = std::get_if<Pass>(&paper)) each.take(*its_pass);
            EXPECT_TRUE(each.lets_in(id(2)));
        }
        const Ledger restored({"prod", {}}, rows_of(each.take_changes().batch));
        for (const Ledger& held : {std::cref(each), std::cref(restored)}) {
            EXPECT_TRUE(held.is_enforced());
            EXPECT_EQ(held.verdict(id(1)).error(), Reason::voided);
            EXPECT_EQ(held.verdict(id(3)).error(), Reason::evicted);
            EXPECT_TRUE(held.verdict(id(2)));
        }
    });
}

TEST_F(Admitting, no_changed_byte_of_a_document_is_accepted) {
    const auto flip = [&]<typename Document>(const Document& document) {
        for (std::size_t at = 0; at < size_of_fields(document); ++at) {
            Bytes bytes = encode_fields(document);
            bytes[at] ^= 1U;
            const auto changed = decode_fields<Document>(bytes, "");
            EXPECT_TRUE(!changed || ledger.take(*changed) != Taken::news) << at;
        }
        EXPECT_EQ(ledger.take(document), Taken::news);
    };
    flip(pass(1));
    flip(sign(member(2)));
}

TEST_F(Admitting, each_signer_can_sign_only_its_own_part) {
    EXPECT_EQ(ledger.take(signed_by(self, "prod", member(1))), Taken::stranger);
    EXPECT_EQ(ledger.take(signed_by(chief, "test", member(1))), Taken::forged);
    Claim without_secret = claim(1);
    without_secret.key = key(2);
    SecretTicket widened = ticket();
    widened.ticket.role = "db";
    for (const Claim& each : {without_secret, make_claim(widened, "prod", key(1), "a"),
                              make_claim(ticket(), "prod", key(1), "b")}) {
        EXPECT_EQ(ledger.take(signed_by(self, "prod", Pass{each})), Taken::forged);
        EXPECT_FALSE(sponsor.countersign(each, in_time, batch));
    }
}

TEST_F(Admitting, an_evicted_sponsor_admits_nobody) {
    ledger.take(sign(eviction(self.public_key())));
    ledger.take(pass(1));
    EXPECT_EQ(ledger.verdict(id(1)).error(), Reason::voided);
}

TEST_F(Admitting, a_newcomer_ignores_a_mode_from_before_its_ticket) {
    Ledger newcomer({"prod", setup.operators, id(1), true, 2}, {});
    newcomer.take(sign({.epoch = 1, .mode = Mode::off}));
    EXPECT_TRUE(newcomer.is_enforced());
    newcomer.take(sign({.epoch = 3, .mode = Mode::off}));
    EXPECT_FALSE(newcomer.is_enforced());
}

TEST_F(Admitting, a_newcomer_believes_only_its_sponsor_until_it_knows_the_evictions) {
    ledger.take(sign(eviction(key(9))));
    Ledger own({"prod", setup.operators, id(1), true}, {});
    const Introductions newcomer(own, self, ticket(), {});
    EXPECT_FALSE(newcomer.may_begin_with(id(9)));
    own.take(sponsor.countersign(claim(1), in_time, batch).value());
    EXPECT_FALSE(newcomer.may_begin_with(id(9)));
    EXPECT_TRUE(newcomer.may_begin_with(self.member()));
    own.take(sign(eviction(key(9))));
    EXPECT_TRUE(newcomer.may_begin_with(id(8)));
}

TEST_F(Admitting, a_ledger_that_is_full_of_members_takes_evictions) {
    std::vector<storage::Entry> rows;
    for (std::size_t number = 1; number < kRulingsMax; ++number)
        rows.push_back(
            row("ruling/", number <= kGrantsMax ? member(number) : eviction(key(number))));
    Ledger full(setup, rows);
    EXPECT_EQ(full.take(sign(member(0))), Taken::full);
    EXPECT_EQ(full.take(sign(eviction(key(1)))), Taken::news);
    EXPECT_EQ(full.take(sign(eviction(key(2)))), Taken::full);
}

TEST_F(Admitting, a_full_register_keeps_every_pass_until_its_invitation_is_withdrawn) {
    std::vector<storage::Entry> rows;
    Pass each = pass(0);
    for (std::size_t number = 1; number <= kPassesMax; ++number) {
        each.claim.key = key(number);
        rows.push_back(row("pass/", each));
    }
    Ledger full(setup, rows);
    const auto review = [&] {
        for (int count = 0; count < 2; ++count)
            full.forget_passes([known = id(1)](MemberId host) { return host == known; });
    };
    review();
    EXPECT_EQ(full.take(pass(0)), Taken::full);
    EXPECT_EQ(Sponsor(full, self, {}).countersign(claim(0), in_time, batch).error(),
              Reason::register_full);
    full.take(sign({.kind = Kind::voided, .key = ticket().ticket.key}));
    review();
    EXPECT_EQ(full.passes().size(), 1U);
}

TEST_F(Admitting, the_register_takes_more_invitations_when_some_have_expired) {
    std::vector<storage::Entry> rows;
    Ticket each = ticket().ticket;
    for (std::size_t number = 1; number <= kInvitationsMax; ++number) {
        each.key = key(number);
        rows.push_back(row("ticket/", each));
    }
    Register full(ledger, rows);
    const Ticket later =
        issue_ticket(chief, "prod", {.expires_ms = 900'000, .sponsors = {key(1)}}, key(9)).ticket;
    EXPECT_EQ(full.take(later, 0), Taken::full);
    full.forget_expired(each.expires_ms);
    Ticket widened = later;
    ++widened.uses;
    EXPECT_EQ(full.take(widened, each.expires_ms), Taken::forged);
    EXPECT_EQ(full.take(later, each.expires_ms), Taken::news);
    EXPECT_EQ(full.invitations().size(), 1U);
}

TEST_F(Admitting, a_comparison_brings_the_whole_register_and_then_ends) {
    constexpr std::size_t kCount = 250;
    for (std::size_t host = 1; host <= kCount; ++host) {
        ledger.take(signed_by(self, "prod", Pass{claim(host, 300)}));
        entries.enrol(id(host), 450'000);
    }
    entries.set_dispensable(id(7), true);
    entries.take(ticket(1, 1).ticket, 0);
    entries.follow(ledger.take_changes());
    Ledger other(setup, {});
    Register theirs(other, {});
    for (Instant now{}; now < Instant(5s); now += 1s) {
        for (Messages sent{Fingerprint{entries.fingerprint()}}; !sent.empty();) {
            sent = entries.receive(now, 0, theirs.receive(now, 0, sent));
            theirs.follow(other.take_changes());
        }
    }
    EXPECT_EQ(theirs.receive(Instant(9s), 0, {Fingerprint{entries.fingerprint()}}).size(), 0U);
    const Register restarted(other, rows_of(theirs.take_writes()));
    EXPECT_EQ(restarted.fingerprint(), entries.fingerprint());
    EXPECT_EQ(restarted.enrolment_of(id(7)), (Enrolment{id(7), 450'000, true}));
    std::multiset<std::uint64_t> left;
    for (const auto& each : restarted.invitations()) left.insert(each.uses_left);
    EXPECT_EQ(left, (std::multiset<std::uint64_t>{1, 300 - kCount}));
}

TEST_F(Admitting, an_eviction_keeps_the_hosts_of_its_invitation_unless_they_are_gone) {
    ledger.take(sign({.mode = Mode::enforce}));
    for (std::size_t host = 1; host <= 50; ++host) {
        ledger.take(pass(host));
        hosts[id(host)] = {.key = key(host), .name = "a", .is_dispensable = host != 3};
    }
    hosts[id(2)].status = control::MemberStatus::alive;
    EXPECT_TRUE(
        draft({Action::evict, {"a"}}).error().message.starts_with("50 hosts have the name"));
    const Draft made = draft({Action::evict, {control::id_text(id(1))}}).value();
    EXPECT_EQ(made.rulings.size(), 4U);
    EXPECT_EQ(made.withdrawal.kept.size(), 2U);
    EXPECT_EQ(made.withdrawal.dropped, 47U);
}

TEST_F(Admitting, a_roll_call_asks_in_turn_until_each_member_has_shown_the_eviction) {
    ledger.take(sign(eviction(key(0))));
    RollCall call(ledger);
    call.add({}, id(0));
    std::vector<MemberId> living;
    for (std::size_t host = 1; host <= RollCall::kRulingsPerRound + 1; ++host)
        living.push_back(id(host));
    std::set<MemberId> asked;
    for (int round = 0; round < 2; ++round) {
        const std::vector<MemberId> now_asked = call.advance(call.deadline(), living);
        EXPECT_EQ(now_asked.size(), RollCall::kRulingsPerRound);
        asked.insert(now_asked.begin(), now_asked.end());
    }
    EXPECT_EQ(asked.size(), living.size());
    Ledger other(setup, {});
    Exchange member(other, {});
    member.receive({}, id(9), call.question());
    call.hear(id(1), member.take_sends().at(id(9)));
    call.hear(id(2), {Refused{}});
    EXPECT_EQ(call.advance(call.deadline(), {id(1), id(2)}), std::vector{id(2)});
}

TEST_F(Admitting, the_largest_role_fits_a_datagram) {
    const control::Role largest{std::string(kRoleNameBytesMax, 'r'),
                                {std::string(kRoleBytesMax - 1, 's')}};
    EXPECT_TRUE(check_role(largest));
    EXPECT_EQ(encode_sections(wire::native::SectionType::admission,
                              {sign({.kind = Kind::role, .role = largest})})
                  .size(),
              1U);
    EXPECT_FALSE(check_role({largest.name + "r"}));
    EXPECT_FALSE(check_role({"r", {largest.services[0] + "s"}}));
    EXPECT_FALSE(try_encode_fields(Ticket{.sponsors = std::vector(kSponsorsMax + 1, key(1))}));
}

TEST_F(Admitting, a_withdrawal_shares_its_datagram_with_the_hosts_that_stay) {
    const Ruling stays = sign({.kind = Kind::member,
                               .key = key(1),
                               .name = "web-17.eu-west-1.example.com",
                               .role = {"web"},
                               .ticket = key(2)});
    for (const std::size_t hosts : {1U, 4U, 20U}) {
        for (std::size_t others = 0; others < 12; ++others) {
            Messages messages(others, Sums{});
            messages.insert(messages.end(), hosts, stays);
            messages.emplace_back(sign({.kind = Kind::voided, .key = key(2)}));
            const Bytes last =
                encode_sections(wire::native::SectionType::admission, messages).back();
            // The type and the length of the section take three bytes.
            EXPECT_GT(decode_messages(ByteView(last).subspan(3)).value().size(),
                      std::min<std::size_t>(hosts, 4));
        }
    }
}

TEST_F(Admitting, a_sponsor_needs_both_clocks_in_the_period) {
    EXPECT_EQ(sponsor.countersign(claim(1), {99'999, 450'000}, batch).error(), Reason::early);
    EXPECT_EQ(sponsor.countersign(claim(1), {450'000, 500'000}, batch).error(), Reason::expired);
    EXPECT_EQ(sponsor.countersign(claim(1), {450'000, 450'000, true}, batch).error(),
              Reason::name_taken);
    EXPECT_EQ(sponsor.countersign(claim(1), {100'000, 499'999}, batch).value(), pass(1));
    EXPECT_EQ(batch.durability, storage::Durability::flush);
}

TEST_F(Admitting, another_member_misses_a_sponsor_only_for_a_ticket_that_could_work) {
    const auto other = crypto::Identity::from_seed(key(3));
    Sponsor bystander(ledger, other, {});
    EXPECT_EQ(bystander.countersign(claim(1), in_time, batch).error(), Reason::no_sponsor);
    EXPECT_EQ(bystander.countersign(claim(1), {500'000, 500'000}, batch).error(), Reason::expired);
    EXPECT_EQ(bystander.countersign(claim(1), {450'000, 450'000, true}, batch).error(),
              Reason::name_taken);
    ledger.take(sponsor.countersign(claim(2, 1), in_time, batch).value());
    EXPECT_EQ(bystander.countersign(claim(1, 1), in_time, batch).error(), Reason::used_up);
}

TEST_F(Admitting, a_clock_that_is_set_back_revives_no_ticket) {
    EXPECT_FALSE(sponsor.countersign(claim(1), {500'000, 500'000}, batch));
    EXPECT_EQ(Sponsor(ledger, self, rows_of(batch)).countersign(claim(1), in_time, batch).error(),
              Reason::expired);
}

TEST_F(Admitting, only_the_latest_hosts_repeat_their_claims_for_free) {
    constexpr std::uint32_t kUses = kRepeatableClaimsMax + 1;
    for (std::size_t host = 0; host < kUses; ++host)
        ASSERT_TRUE(sponsor.countersign(claim(host, kUses), in_time, batch));
    EXPECT_TRUE(sponsor.countersign(claim(1, kUses), in_time, batch));
    EXPECT_EQ(sponsor.countersign(claim(0, kUses), in_time, batch).error(), Reason::used_up);
}

TEST_F(Admitting, sponsors_share_the_uses_that_they_have_heard_of) {
    const auto second = crypto::Identity::from_seed(key(3));
    const SecretTicket shared = issue_ticket(
        chief, "prod",
        {.expires_ms = 900'000, .uses = 2, .sponsors = {self.public_key(), second.public_key()}},
        key(9));
    const auto claim_of = [&](std::size_t host) {
        return make_claim(shared, "prod", key(host), "a");
    };
    Sponsor other(ledger, second, {});
    ledger.take(other.countersign(claim_of(1), in_time, batch).value());
    EXPECT_EQ(entries.invitations().at(0).uses_left, 1U);
    ledger.take(other.countersign(claim_of(2), in_time, batch).value());
    EXPECT_EQ(entries.invitations().at(0).uses_left, 0U);
    EXPECT_EQ(sponsor.countersign(claim_of(3), in_time, batch), std::unexpected(Reason::used_up));
    EXPECT_TRUE(sponsor.countersign(claim_of(2), in_time, batch)) << "its first answer was lost";
}

TEST_F(Admitting, a_full_sponsor_forgets_only_expired_tickets) {
    ASSERT_TRUE(sponsor.countersign(claim(1), in_time, batch));
    std::vector<storage::Entry> rows = rows_of(batch);
    while (rows.size() < kSponsoredTicketsMax)
        rows.push_back({"uses/" + std::to_string(rows.size()), {}});
    Sponsor full(ledger, self, rows);
    const Claim other =
        make_claim(issue_ticket(chief, "prod",
                                {.expires_ms = 900'000, .sponsors = {self.public_key()}}, key(9)),
                   "prod", key(1), "a");
    EXPECT_EQ(full.countersign(other, in_time, batch).error(), Reason::sponsor_full);
    EXPECT_TRUE(full.countersign(other, {500'000, 500'000}, batch));
}

TEST_F(Admitting, strangers_use_bounded_memory) {
    Introductions introductions(ledger, self, std::nullopt, {});
    for (std::size_t host = 0; host <= kKnockingHostsMax; ++host)
        (void)introductions.answer({}, Claim{{}, key(host)}, in_time, batch);
    EXPECT_EQ(introductions.knocking().size(), kKnockingHostsMax);
    Exchange exchange(ledger, [](std::size_t) { return std::vector<MemberId>(); });
    for (std::size_t host = 0; host <= kWantedHostsMax; ++host)
        exchange.want({}, id(host), id(0), {});
    EXPECT_EQ(exchange.take_sends().at(id(0)).size(), kWantedHostsMax / kHostsPerWantMax);
    for (int turn = 0; turn < 9; ++turn) exchange.advance(exchange.deadline());
    EXPECT_EQ(exchange.deadline(), kNever);
}

TEST_F(Admitting, a_comparison_brings_all_rulings_and_then_only_what_differs) {
    Ledger other(setup, {});
    Exchange ours(ledger, {});
    Exchange theirs(other, {});
    const auto compare = [&](Instant now) {
        std::size_t count = 0;
        for (Messages sent{Fingerprint{ledger.fingerprint()}}; !sent.empty();
             count += sent.size()) {
            theirs.receive(now, id(1), sent);
            ours.receive(now, id(2), theirs.take_sends()[id(1)]);
            sent = ours.take_sends()[id(2)];
        }
        return count;
    };
    for (std::size_t number = 1; number <= 1000; ++number) ledger.take(sign(member(number)));
    for (int second = 1; second <= 3; ++second) compare(Instant(second * 1s));
    EXPECT_EQ(other.rulings().size(), 1000U);
    ledger.take(sign(eviction(key(7))));
    EXPECT_LT(compare(Instant(9s)), 10U);
    EXPECT_TRUE(other.is_evicted(id(7)));
}

TEST_F(Admitting, a_damaged_mode_is_enforced_until_a_member_supplies_it) {
    ledger.take(sign({.mode = Mode::report}));
    std::vector<storage::Entry> rows = rows_of(ledger.take_changes().batch);
    rows.at(0).value.pop_back();
    Ledger restarted(setup, rows);
    EXPECT_EQ(restarted.mode(), Mode::enforce);
    restarted.take(sign({.mode = Mode::report}));
    EXPECT_EQ(restarted.mode(), Mode::report);
}

TEST_F(Admitting, silence_is_not_taken_for_a_host_without_papers) {
    ledger.take(sign({.mode = Mode::enforce}));
    const auto gives_up_at = [&](Instant answers_from) {
        const auto pick = [](std::size_t) { return std::vector{id(1)}; };
        Exchange asking(ledger, pick);
        Exchange asked(ledger, pick);
        Instant now{};
        for (asking.want(now, id(7), kNobody, {}); asking.wanted_count() > 0; asking.advance(now)) {
            asked.receive(now, id(2), asking.take_sends().at(id(1)));
            const Messages answer = asked.take_sends().at(id(2));
            if (now >= answers_from) asking.receive(now, id(1), answer);
            now = asking.deadline();
        }
        return now;
    };
    EXPECT_EQ(gives_up_at(Instant(10s)), Instant(12'250ms));
    EXPECT_EQ(gives_up_at(kNever), Instant(60'250ms));
}

TEST_F(Admitting, orders_that_would_do_harm_by_accident_are_refused) {
    EXPECT_FALSE(draft({Action::evict, {"a"}}));
    for (const Ruling& each : {member(1), Ruling{.kind = Kind::role, .role = {"web", {"web"}}},
                               Ruling{.mode = Mode::enforce}})
        ledger.take(sign(each));
    hosts[id(2)] = {.source = KnownHost::Source::knocking, .key = key(2), .name = "a"};
    EXPECT_EQ(draft({Action::admit, {"*"}})->rulings.size(), 1U);
    EXPECT_EQ(draft({Action::evict, {"a"}})->rulings.at(0).key, key(1));
    EXPECT_FALSE(draft({Action::evict, {"*"}}));
    EXPECT_TRUE(draft({Action::evict, {"a"}})->warnings.at(0).starts_with("no other host runs db"));
    EXPECT_TRUE(draft({Action::withdraw, {invitation_id(key(1))}}));
    EXPECT_FALSE(draft({Action::withdraw, {invitation_id(key(1)).replace(0, 1, "f")}}));
    EXPECT_TRUE(draft({Action::admit, {"a"}}).error().message.contains(control::id_text(id(2))));
    hosts.erase(id(2));
    EXPECT_FALSE(draft({Action::admit, {"a"}, {"wbe"}}));
    EXPECT_FALSE(draft({Action::admit, {"a"}, {"web"}}));
    EXPECT_TRUE(draft({Action::admit, {"a"}, {"web"}, true}));
    EXPECT_EQ(draft({Action::role, {}, {"other", {"W*"}}})->warnings.size(), 1U);
}

TEST_F(Admitting, enforcing_names_the_hosts_that_it_leaves_out) {
    hosts[id(2)] = {.key = key(2), .name = "old", .obstacle = Reason::unfit};
    EXPECT_FALSE(draft({Action::enforce}));
    EXPECT_TRUE(draft({Action::enforce, {"old"}})->warnings.at(0).contains("refuses old"));
    hosts[id(2)].obstacle.reset();
    hosts[id(2)].forbidden = {"db"};
    EXPECT_TRUE(draft({Action::enforce, {"old"}})->warnings.at(0).contains("until you evict it"));
}

TEST_F(Admitting, an_operator_signs_no_other_decision) {
    EXPECT_FALSE(follows_from({Action::enforce}, {.mode = Mode::off}));
    EXPECT_FALSE(follows_from({Action::admit, {"b"}}, member(1)));
    EXPECT_FALSE(follows_from({Action::admit, {"a"}, {"web"}}, member(1)));
    EXPECT_FALSE(follows_from({Action::evict, {"b"}}, eviction(key(1))));
    EXPECT_FALSE(follows_from({Action::withdraw, {"b"}},
                              {.kind = Kind::voided, .key = all_tickets_before(2)}));
    EXPECT_FALSE(follows_from({Action::withdraw, {"*"}}, {.mode = Mode::off}));
    EXPECT_TRUE(follows_from({Action::admit, {"a"}}, member(1)));
}

TEST_F(Admitting, the_bytes_of_all_messages_stay_as_they_are) {
    const Messages all{sign({}),
                       sign(member(1)),
                       sign({.kind = Kind::role, .role = {"r", {"s"}, {"k"}}}),
                       sign(eviction(key(1))),
                       sign({.kind = Kind::voided}),
                       pass(1),
                       claim(1),
                       OwnRecord{{1}},
                       Refused{Reason::expired},
                       Fingerprint{1},
                       Range{},
                       Sums{},
                       Want{{id(1)}}};
    const auto expect_golden = [](wire::native::SectionType type, const Messages& messages,
                                  const std::string& name) {
        std::string text;
        for (const Bytes& section : encode_sections(type, messages)) text += to_hex(section);
        std::ifstream file(grapevine::testing::checkout_path("tests/golden/native-v1/" + name));
        std::string golden;
        for (std::string line; std::getline(file, line);)
            golden += line.starts_with('#') ? "" : line;
        EXPECT_EQ(text, golden);
    };
    expect_golden(wire::native::SectionType::admission, all, "admission.hex");
    expect_golden(wire::native::SectionType::host_register,
                  {Enrolment{id(1), 450'000, true}, ticket().ticket}, "host_register.hex");
}

}  // namespace
}  // namespace grapevine::admission::admission_test
