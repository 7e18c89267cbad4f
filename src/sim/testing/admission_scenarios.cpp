#include <algorithm>
#include <fmt/core.h>
#include <map>

#include "overlay/admission/entries.hpp"
#include "overlay/admission/reports.hpp"
#include "overlay/peers/insider_testing.hpp"
#include "overlay/services.hpp"
#include "sim/testing.hpp"
#include "sim/testing/admission_world.hpp"

namespace grapevine::sim {
namespace admission_runs {
namespace {

using namespace std::chrono_literals;
using admission::Reason;
using Action = AdmissionWorld::Action;
using Hosts = AdmissionWorld::Hosts;

/// The founders, and m4 and m5, which have shared an invitation of m0.
struct Grown : AdmissionWorld {
    explicit Grown(std::uint64_t seed) : AdmissionWorld(seed) {
        found();
        enforce();
        machines[4].ticket = machines[5].ticket =
            invite(world, {0}, chief, {.role = "web", .uses = 2});
        start(4);
        start(5);
        expect_group(all, 5s);
        run(5s);
    }
    void expect_refused(HostIndex host, Reason reason) {
        run(5s);
        const auto given = world.overlay(host).gates().own_refusal();
        expect(given == reason,
               fmt::format("m{} says: {}", host, given ? explain(*given).text : "nothing"));
    }

    Hosts all{0, 1, 2, 3, 4, 5};
};

std::string switching(std::uint64_t seed) {
    Grown group(seed);
    group.world.cut({0, 1, 2, 4, 5}, {3});
    group.order(
        1, {Action::withdraw, {admission::invitation_id(group.machines[4].ticket->ticket.key)}});
    // m3 gets the withdrawal before the rulings that keep m4 and m5, as after a lost datagram.
    const admission::Ruling* const withdrawal = group.world.overlay(1).ledger().find(
        admission::Ruling::Kind::voided,
        crypto::member_id_of(group.machines[4].ticket->ticket.key));
    if (withdrawal == nullptr) return "m1 has no withdrawal";
    group.world.command(3, "withdrawal", [&](overlay::Overlay& overlay, Instant now) {
        return overlay.gates(now)->take_rulings(now, {*withdrawal}).has_value();
    });
    group.expect_no_gap(group.all, 20ms);
    group.world.heal();
    for (const Action action : {Action::report, Action::off, Action::enforce, Action::off}) {
        group.expect_no_gap(group.all, 3s);
        group.order(static_cast<HostIndex>(seed % 6), {action});
    }
    group.expect_no_gap(group.all, 3s);
    group.start(6);
    group.expect_group({0, 1, 2, 3, 4, 5, 6}, 10s);
    return group.finding;
}

std::string theft(std::uint64_t seed) {
    Grown group(seed);
    World& world = group.world;
    const Hosts rest{0, 1, 2, 3, 4};
    const MemberId stolen = world.member_of(5);
    // A thief's daemon would not fall silent: this one does not believe the operator any more.
    group.machines[5].operators = {{crypto::PublicKey{1}}};
    group.restart(5, Crash::process);
    group.run(5s);
    group.expect_group(group.all, 0s);
    group.order(2, {Action::evict, {"m5"}});
    group.expect_group(rest, 1s);
    world.put_state(0, "secret", "1");
    world.put_state(5, "forged", "1");
    group.expect(
        world.rotate_keys(1, {.key = {}, .fresh = {}, .without = {}, .signer = &group.chief})
            .has_value(),
        "no rotation");
    group.expect(!world.has_key_to_copy(5, 0) && world.has_key_to_copy(4, 0), "copies are wrong");
    group.expect_no_gap(rest, 15s);
    group.expect(world.overlay(0).admin().rotation().ring().front().id == KeyId(2),
                 "the rotation waits");
    group.expect(world.overlay(5).admin().rotation().ring().size() == 1,
                 "the thief has the new key");
    group.expect(!overlay::hosts_in_map(world.overlay(3).node(), world.clock(3)).contains(stolen),
                 "its entries stay");
    group.expect(!group.has_key(5, "secret") && !group.has_key(0, "forged"), "data has passed");
    return group.finding;
}

std::string restart_of_all(std::uint64_t seed) {
    Grown group(seed);
    group.order(2, {Action::evict, {"m5"}});
    group.expect_refused(5, Reason::evicted);
    group.machines[6].ticket = invite(group.world, {0}, group.chief);
    group.start(6);
    group.expect_group({0, 1, 2, 3, 4, 6});
    group.run(2s);
    for (HostIndex host = 0; host <= 6; ++host)
        group.kill(host, host == 5 ? Crash::disk_lost : Crash::power);
    // The sponsor stays off, and the invitations have long expired.
    for (HostIndex host = 1; host <= 6; ++host) {
        group.world.set_wall_error(host, std::chrono::years(74));
        group.start(host);
    }
    group.run(10s);
    group.expect_refused(5, Reason::voided);
    for (const HostIndex host : Hosts{1, 2, 3, 4, 6})
        group.expect(group.world.membership(host).alive_count() == 5,
                     "the group has not formed again");
    return group.finding;
}

std::string old_invitations(std::uint64_t seed) {
    Grown group(seed);
    group.machines[6].ticket = group.machines[4].ticket;
    group.machines[7].ticket =
        invite(group.world, {1}, group.chief, {.expires_ms = group.world.wall().unix_ms + 1000});
    group.machines[8].ticket = invite(group.world, {2}, group.chief, {.names = "db-*"});
    group.restart(0);
    group.run(1100ms);
    for (const HostIndex host : Hosts{6, 7, 8}) group.start(host);
    group.expect_refused(6, Reason::used_up);
    group.expect_refused(7, Reason::expired);
    group.expect_refused(8, Reason::wrong_name);
    group.order(1, {Action::admit, {control::id_text(group.world.member_of(7))}});
    group.expect_group({0, 1, 2, 3, 4, 5, 7});
    return group.finding;
}

/// m3 knows nothing of admission, and goes on as before.
std::string old_daemon(std::uint64_t seed) {
    AdmissionWorld group(seed);
    group.machines[3].operators.emplace();
    group.found();
    group.order(0, {Action::admit, {"m0", "m1", "m2"}});
    group.expect(!rule(group.world, 0, group.chief, {Action::enforce}), "m3 is forgotten");
    group.order(0, {Action::enforce, {"m3"}});
    group.expect_group({0, 1, 2}, 1s);
    for (int count = 0; count < 40; ++count) {
        group.world.put_state(3, "forged", std::to_string(count));
        group.run(50ms);
    }
    group.expect(!group.has_key(0, "forged"), "a refused host writes");
    group.expect(!group.world.has_key_to_copy(3, 0), "a refused host copies the map");
    return group.finding;
}

/// m3 is admitted, but checks nothing: it lets m4 in, and publishes against its role.
std::string careless_member(std::uint64_t seed) {
    AdmissionWorld group(seed);
    group.machines[3].operators = group.machines[4].operators = {{crypto::PublicKey{1}}};
    group.found();
    group.enforce({"m3"});
    group.run(1s);
    group.start(4);
    group.machines[3].daemon->services().put({.id = "db", .name = "db", .port = 1}, {},
                                             [](const auto&) {});
    group.run(10s);
    group.expect(group.has_key(0, service::key_of({group.world.member_of(3),
                                                   service::EntryKind::instance, "db"})),
                 "db is not in the map");
    const std::string wrong = group.why_not({0, 1, 2}, {0, 1, 2, 3});
    group.expect(wrong.empty(), wrong);
    group.order(0, {Action::role, {}, {"web", {"web", "db"}}});
    group.run(1s);
    group.expect(group.why_not({1}, {0, 1, 2, 3}).contains("db@m3"), "a wider role shows nothing");
    return group.finding;
}

std::string new_operator(std::uint64_t seed) {
    Grown group(seed);
    group.order(2, {Action::evict, {"m3"}});
    group.run(1s);
    const Hosts rest{0, 1, 2, 4, 5};
    group.chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{8});
    group.world.set_operators({group.chief.public_key()});
    for (const HostIndex host : group.all) group.restart(host, Crash::process);
    group.expect_group(rest);
    group.run(10s);
    group.expect(overlay::unadopted_count(group.world.overlay(4)) > 0,
                 "nothing asks for an adoption");
    group.order(1, {Action::adopt});
    group.expect_no_gap(rest, 2s);
    group.machines[6].ticket = invite(group.world, {1}, group.chief);
    group.start(6);
    group.expect_group({0, 1, 2, 4, 5, 6}, 10s);
    group.expect(overlay::unadopted_count(group.world.overlay(4)) == 0,
                 "the adoption is not complete");
    return group.finding;
}

std::string away_during_an_eviction(std::uint64_t seed) {
    Grown group(seed);
    World& world = group.world;
    const auto rotate = [&] {
        return world.rotate_keys(1, {.key = {}, .fresh = {}, .without = {}, .signer = &group.chief})
            .has_value();
    };
    group.machines[4].daemon->terminate();
    group.machines[4].daemon.reset();
    group.run(3s);
    group.order(1, {Action::evict, {"m0"}});
    group.run(500ms);
    const std::uint64_t sent = world.overlay(0).counters().datagrams_sent;
    group.expect(!rotate(), "the rotation leaves m4 with the evicted host");
    group.run(2s);
    for (const HostIndex host : Hosts{1, 2, 3, 5}) group.restart(host, Crash::process);
    group.run(40s);
    group.expect(!rotate(), "after a restart, the rotation forgets m4");
    group.restart(4, Crash::process);
    group.expect_group({1, 2, 3, 4, 5}, 10s);
    group.expect(rotate(), "no rotation");
    group.expect(world.overlay(0).counters().datagrams_sent == sent, "the evicted daemon goes on");
    return group.finding;
}

std::string new_name(std::uint64_t seed) {
    Grown group(seed);
    group.world.command(5, "rename", [](overlay::Overlay& overlay, Instant now) {
        overlay.change_self(now, "m8", {}, overlay.settings().addresses);
        return true;
    });
    // No member passes a refused record on, so only those that m5 has told know the new name.
    const MemberId renamed = group.world.member_of(5);
    group.run(10s);
    const auto told = std::ranges::find_if(group.all, [&](HostIndex host) {
        return group.world.overlay(host).gates().introductions().knocking().contains(renamed);
    });
    if (told == group.all.end()) return "no member lists the new name";
    group.order(*told, {Action::admit, {control::id_text(renamed)}});
    group.run(5s);
    const std::string wrong = group.why_not(group.all, {0, 1, 2, 3, 4, 8});
    group.expect(wrong.empty(), wrong);
    return group.finding;
}

/// A member that has never met m5 evicts it.
std::string long_absence(std::uint64_t seed) {
    Grown group(seed);
    World& world = group.world;
    const MemberId stolen = world.member_of(5);
    group.machines[5].daemon->services().erase("web", {}, [](const auto&) {});
    group.run(2s);
    group.kill(5, Crash::power);
    group.run(10s);
    control::RetireRequest retirement{{"m5"}};
    group.machines[0].daemon->services().status().retire(retirement, [](const auto&) {});
    for (int hours = 0; hours < 60; hours += 4) {
        world.skip(4h);
        group.run(2s);
    }
    group.machines[6].ticket = invite(world, {0}, group.chief);
    group.start(6);
    group.expect_group({0, 1, 2, 3, 4, 6});
    group.run(3s);
    group.order(6, {Action::evict, {"m5"}});
    group.run(1s);
    const auto holders = overlay::eviction_holders(world.overlay(6), world.clock(6));
    group.expect(holders.count == 6 && holders.pending.empty(), "members have not confirmed");
    group.start(5);
    group.expect_refused(5, Reason::evicted);
    group.expect(world.member_of(5) == stolen, "it is another host");
    return group.finding;
}

/// m6 and m7 join behind a partition, with an invitation that is withdrawn on the other side.
std::string refused_together(std::uint64_t seed) {
    Grown group(seed);
    const auto ticket = invite(group.world, {1}, group.chief, {.role = "web", .uses = 2});
    group.world.partition({0, 4, 5});
    group.order(0, {Action::withdraw, {admission::invitation_id(ticket.ticket.key)}});
    // A ruling that m6 and m7 never get, so that the withdrawal does not act there.
    group.order(0, {Action::admit, {"m4"}});
    group.order(0, {Action::withdraw, {admission::invitation_id(ticket.ticket.key)}});
    for (const HostIndex host : Hosts{6, 7}) {
        group.machines[host].ticket = ticket;
        group.start(host);
    }
    group.run(5s);
    group.world.heal();
    group.expect_group(group.all);
    for (const HostIndex host : Hosts{6, 7}) {
        group.expect_refused(host, Reason::voided);
        group.expect(!group.world.overlay(host).gates().check_may_change(), "it accepts writes");
    }
    const auto told = std::ranges::find_if(group.all, [&](HostIndex host) {
        return group.world.overlay(host).gates().introductions().knocking().contains(
            group.world.member_of(6));
    });
    if (told == group.all.end()) return "no member lists m6";
    group.order(*told, {Action::admit, {control::id_text(group.world.member_of(6))}});
    group.expect_group({0, 1, 2, 3, 4, 5, 6});
    const auto* const role = group.world.overlay(0).ledger().role_of(group.world.member_of(6));
    group.expect(role != nullptr && role->name == "web", "it has not the role of its invitation");
    return group.finding;
}

/// The rulings of m3 reach the number that the withdrawal waits for, and do not keep m4 and m5.
std::string rulings_on_both_sides(std::uint64_t seed) {
    Grown group(seed);
    group.world.partition({3});
    group.order(
        1, {Action::withdraw, {admission::invitation_id(group.machines[4].ticket->ticket.key)}});
    for (const char* const role : {"a", "b"}) group.order(3, {Action::role, {}, {role}});
    group.run(200ms);
    group.world.heal();
    for (int step = 0; step < 3000; ++step) {
        group.world.run_for(1ms);
        for (const HostIndex host : Hosts{4, 5})
            group.expect(group.world.membership(3).find(group.world.member_of(host)) != nullptr,
                         "a host that stays is put out");
    }
    group.expect_group(group.all);
    return group.finding;
}

/// m6 has a pass that no member holds.
std::string forgotten_pass(std::uint64_t seed) {
    Grown group(seed);
    World& world = group.world;
    group.machines[6].ticket = invite(world, {0}, group.chief);
    for (const HostIndex host : group.all) world.snapshot(host);
    group.start(6);
    group.expect_group({0, 1, 2, 3, 4, 5, 6});
    for (HostIndex host = 0; host <= 6; ++host) group.kill(host, Crash::process);
    for (const HostIndex host : group.all) {
        world.restore(host);
        group.start(host);
    }
    group.expect_group(group.all);
    group.order(1, {Action::withdraw, {"*"}});
    group.expect_no_gap(group.all, 3s);
    group.start(6);
    group.expect_refused(6, Reason::voided);
    group.machines[7].ticket = invite(world, {1}, group.chief);
    group.start(7);
    group.expect_group({0, 1, 2, 3, 4, 5, 7});
    return group.finding;
}

std::string lost_operators(std::uint64_t seed) {
    Grown group(seed);
    for (const HostIndex host : Hosts{0, 1, 2, 3}) {
        group.machines[host].operators.emplace();
        group.restart(host, Crash::process);
    }
    group.expect_group(group.all);
    group.order(0, {Action::evict, {"m5"}});
    group.expect_group({0, 1, 2, 3, 4}, 2s);
    const auto conditions =
        overlay::admission_conditions(group.world.overlay(2), group.world.clock(2));
    group.expect(std::ranges::count(conditions, control::ConditionKind::operators_missing,
                                    &control::Condition::kind) == 1,
                 "nothing asks for the line");
    return group.finding;
}

/// The copy of host 2 starts first.
std::string image(std::uint64_t seed) {
    WorldConfig config = world_config(4, protocol::Profile::lan, seed);
    const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    config.operators = {chief.public_key()};
    config.names = [](HostIndex host) { return std::to_string(std::min<HostIndex>(host, 2)); };
    config.is_checked = false;  // The checkers assume one host for each identity.
    World world(config);
    for (HostIndex host = 0; host < 3; ++host) world.start(host);
    world.run_for(5s);
    if (!rule(world, 0, chief, {Action::admit, {"*"}}) || !rule(world, 0, chief, {Action::enforce}))
        return "admission is not enforced";
    world.run_for(5s);
    world.kill(2, Crash::process);
    world.disk(3).restore(world.disk(2).snapshot());
    world.start(3);
    world.run_for(2min);
    world.start(2);
    world.run_for(10s);
    const bool is_right =
        world.overlay(3).twins().yielded_to() && !world.overlay(2).twins().yielded_to();
    return is_right ? "" : "the copy keeps the identity";
}

/// The copy of host 2 has another name, with which the members refuse it.
std::string renamed_image(std::uint64_t seed) {
    WorldConfig config = world_config(4, protocol::Profile::lan, seed);
    const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    config.operators = {chief.public_key()};
    config.is_checked = false;  // The checkers assume one host for each identity.
    World world(config);
    for (HostIndex host = 0; host < 3; ++host) world.start(host);
    world.run_for(5s);
    if (!rule(world, 0, chief, {Action::admit, {"*"}}) || !rule(world, 0, chief, {Action::enforce}))
        return "admission is not enforced";
    world.run_for(5s);
    world.disk(3).restore(world.disk(2).snapshot());
    world.start(3);
    world.run_for(10s);
    const bool is_right =
        world.overlay(3).twins().yielded_to() && !world.overlay(2).twins().yielded_to();
    return is_right ? "" : "the copy keeps the identity";
}

/// A packet brings the vote of an evicted host together with its record.
std::string vote_with_record(std::uint64_t /*seed*/) {
    using namespace overlay::testing;
    const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    Wire net;
    net.operators = {chief.public_key()};
    for (const int host : {1, 2, 3}) net.add(host, {to_string(address_of(1))});
    net.run_for(2s);
    const auto record_of = [&](int host) {
        return net.at(1).node().membership().find(net.at(host).node().membership().self())->record;
    };
    const wire::SharedRecord voter = record_of(3);
    const wire::SharedRecord accused = record_of(2);
    const admission::Ruling eviction{.kind = admission::Ruling::Kind::evicted,
                                     .key = voter->public_key};
    net.at(1)
        .gates(net.now())
        ->take_rulings(net.now(), {signed_by(chief, "web", eviction)})
        .value();
    net.run_for(0s);
    wire::Vote vote{voter->member};
    vote.signature = net.at(3).signer().sign(
        wire::native::encode_vote_signed_part(accused->member, accused->incarnation, vote));
    const wire::Accusation accusation{
        accused->member, accused->incarnation, wire::Status::dead, voter->member, {vote}};
    Insider relay(net, MemberId(9), Boot(9), address_of(9));
    relay.say(1, 2, wire::native::encode({wire::RumorPush{0, {voter, accusation}}}),
              relay.shake_hands(1, 1));
    return net.at(1).counters().unknown_voters == 1 ? "" : "the vote has reached the node";
}

/// The sender has the overlay's key, and proves its address.
std::string data_of_a_stranger(std::uint64_t /*seed*/) {
    using namespace overlay::testing;
    const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    Wire net;
    net.operators = {chief.public_key()};
    const admission::Ruling enforce{.mode = admission::Mode::enforce};
    net.add(1, {})
        .gates(net.now())
        ->take_rulings(net.now(), {signed_by(chief, "web", enforce)})
        .value();
    net.run_for(0s);
    Insider stranger(net, MemberId(9), Boot(9), address_of(9));
    stranger.say(1, 2, wire::native::encode({wire::Ping{}}), stranger.shake_hands(1, 1));
    return std::as_const(net.at(1)).node().counters().sections_received == 0
               ? ""
               : "it has reached the node";
}

class Chaos : public AdmissionWorld {
public:
    using AdmissionWorld::AdmissionWorld;

    void step() {
        const auto host = static_cast<HostIndex>(world.random().below(kHosts));
        // The first two are never evicted, so that the seeds hold the group together.
        const HostIndex office = host % 2;
        const bool is_open = world.is_up(office) && world.overlay(office).ledger().is_enforced();
        switch (world.random().below(11)) {
            case 0:
                kill(host, world.random().chance(0.5) ? Crash::torn : Crash::process);
                break;
            case 1:
                world.partition({host, (host + 2) % kHosts, (host + 5) % kHosts});
                break;
            case 2:
                world.heal();
                break;
            case 3:
                if (is_open && host > 1) evict(office, host);
                break;
            case 4:
                if (host > 1) replace_disk(host);
                break;
            case 5:
                if (host == 2)
                    world.set_wall_error(host,
                                         std::chrono::years(world.random().chance(0.5) ? 74 : -55));
                break;
            case 6:
                world.network().set_inbound_loss(host, 0.3);
                break;
            default:
                if (is_open && host >= kFounders && !machines.at(host).ticket)
                    give_ticket(office, host);
                if (host < kFounders || machines.at(host).ticket) start(host);
        }
        run(std::chrono::milliseconds(world.random().below(1500)));
    }

    void end() {
        world.heal();
        for (HostIndex host = 0; host < kHosts; ++host) {
            if (host < kFounders || machines.at(host).ticket) start(host);
        }
        run(70s);
        const admission::Ledger& ledger = world.overlay(0).ledger();
        Hosts group;
        std::map<crypto::PublicKey, std::uint32_t> uses;
        for (const HostIndex host : world.members()) {
            const MemberId id = world.member_of(host);
            const auto refusal = world.overlay(host).gates().own_refusal();
            expect(ledger.is_evicted(id) == evicted_.contains(id), "an eviction is lost");
            if (const auto ticket = world.overlay(host).ledger().ticket_of(id))
                expect(++uses[*ticket] <= kUses, "too many uses");
            if (ledger.lets_in(id)) group.push_back(host);
            // Only an eviction, or the end of its invitation, keeps a host out.
            expect(ledger.lets_in(id) || evicted_.contains(id) || refusal == Reason::used_up ||
                       (host >= kFounders &&
                        ledger.find(admission::Ruling::Kind::voided,
                                    crypto::member_id_of(machines.at(host).ticket->ticket.key)) !=
                            nullptr),
                   fmt::format("m{} is out: {}", host,
                               refusal ? explain(*refusal).text : "no reason"));
        }
        expect_group(group);
        world.put_state(0, "secret", "1");
        run(5s);
        for (const HostIndex host : world.members()) {
            const bool is_in = std::ranges::count(group, host) > 0;
            expect(has_key(host, "secret") == is_in, fmt::format("m{} and the last write", host));
            expect(!is_in || world.overlay(host).ledger().fingerprint() == ledger.fingerprint(),
                   "rulings differ");
        }
    }

private:
    static constexpr std::uint32_t kUses = 2;

    void evict(HostIndex office, HostIndex host) {
        const MemberId id = world.member_of(host);
        // Refused if the office has not heard of it.
        if (evicted_.size() < 3 && id != kNobody &&
            rule(world, office, chief, {Action::evict, {control::id_text(id)}}))
            evicted_.insert(id);
    }
    void give_ticket(HostIndex office, HostIndex host) {
        if (!ticket_ || world.random().chance(0.4))
            ticket_ = invite(world, {office}, chief, {.role = "web", .uses = kUses});
        machines.at(host).ticket = ticket_;
    }
    /// Takes a snapshot, or returns to the one that was taken.
    void replace_disk(HostIndex host) {
        if (!world.is_up(host)) return;
        if (copied_.insert(host).second) return world.snapshot(host);
        kill(host, Crash::power);
        world.restore(host);
    }

    std::optional<admission::SecretTicket> ticket_;
    std::set<MemberId> evicted_;
    std::set<HostIndex> copied_;
};

constexpr std::array kAll{
    ServiceScenario{"switching", switching, Mutant::void_before_grants},
    ServiceScenario{"theft", theft, Mutant::send_unpaired},
    ServiceScenario{"restart_of_all", restart_of_all, Mutant::forget_rulings},
    ServiceScenario{"old_invitations", old_invitations, Mutant::forget_uses},
    ServiceScenario{"data_of_a_stranger", data_of_a_stranger, Mutant::hear_any_sender},
    ServiceScenario{"old_daemon", old_daemon, Mutant::copy_for_anybody},
    ServiceScenario{"relayed_record", careless_member, Mutant::believe_any_record},
    ServiceScenario{"forbidden_service", careless_member, Mutant::list_any_service},
    ServiceScenario{"vote_with_record", vote_with_record, Mutant::count_any_voter},
    ServiceScenario{"new_operator", new_operator},
    ServiceScenario{"away_during_an_eviction", away_during_an_eviction},
    ServiceScenario{"new_name", new_name},
    ServiceScenario{"long_absence", long_absence, Mutant::forget_passes},
    ServiceScenario{"refused_together", refused_together},
    ServiceScenario{"rulings_on_both_sides", rulings_on_both_sides},
    ServiceScenario{"forgotten_pass", forgotten_pass},
    ServiceScenario{"lost_operators", lost_operators},
    ServiceScenario{"image", image, Mutant::copy_keeps_identity},
    ServiceScenario{"renamed_image", renamed_image},
};

}  // namespace
}  // namespace admission_runs

std::string admission_chaos(std::uint64_t seed) {
    admission_runs::Chaos group(seed);
    group.found();
    group.enforce();
    for (int step = 0; step < 60; ++step) group.step();
    group.end();
    return group.finding;
}

std::span<const ServiceScenario> admission_scenarios() {
    return admission_runs::kAll;
}

}  // namespace grapevine::sim
