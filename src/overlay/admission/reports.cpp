#include "overlay/admission/reports.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "admission/limits.hpp"
#include "crypto/signed_bytes.hpp"
#include "overlay/admission/entries.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::overlay {
namespace {

using admission::KnownHost;
using admission::Ledger;
using admission::Ruling;

/// A refused host tries again at least once a minute.
constexpr Duration kKnockLife = std::chrono::minutes(5);
/// Conditions of one kind. `grapevine admission` lists all.
constexpr std::size_t kShown = 8;

std::optional<admission::Reason> reason_in(const Ledger::Verdict& verdict) {
    return verdict ? std::nullopt : std::optional(verdict.error());
}

std::optional<admission::Reason> obstacle_of(const Overlay& overlay,
                                             const wire::MemberRecord& record) {
    const auto mark = native::operators_mark_of(record);
    if (!mark) return admission::Reason::unfit;
    if (const auto reason = reason_in(overlay.ledger().verdict(record))) return reason;
    if (mark == native::operators_mark_of(*overlay.node().membership().self_record()))
        return std::nullopt;
    return admission::Reason::other_operators;
}

/// A daemon that has restarted knows dead hosts only by their entries.
void add_from_map(const Overlay& overlay, Instant now, MemberId id, admission::KnownHosts& hosts) {
    const protocol::Node& node = overlay.node();
    const std::string key = service::key_of({id, service::EntryKind::host});
    const auto entry = node.state().find(node.moment(now), key);
    if (!entry ||
        node.state().find(node.moment(now), service::key_of({id, service::EntryKind::retirement})))
        return;
    const ByteView value = as_bytes(entry->value);
    const auto content =
        crypto::open_signed(id, service::signed_place(overlay.settings().name, key), value);
    const auto description = service::decode_host(content.value_or(ByteView()));
    if (!content || !description || description->name.size() > kMemberNameBytesMax ||
        !is_plain(description->name))
        return;
    KnownHost& host = hosts[id] = {.source = KnownHost::Source::map,
                                   .name = description->name,
                                   .obstacle = reason_in(overlay.ledger().verdict(id))};
    std::ranges::copy(value.first(host.key.size()), host.key.begin());
}

/// An ephemeral host that does not answer may only hang, or be cut off from this one. It retires
/// after five minutes.
bool has_retired(const Overlay& overlay, Instant now, MemberId id,
                 const admission::Enrolment& enrolment) {
    const protocol::Node& node = overlay.node();
    return node.state().find(node.moment(now),
                             service::key_of({id, service::EntryKind::retirement})) &&
           is_dispensable(node, now, id).value_or(enrolment.is_dispensable);
}

admission::KnownHosts known_hosts(const Overlay& overlay, Instant now) {
    const Ledger& ledger = overlay.ledger();
    admission::KnownHosts hosts;
    overlay.node().membership().for_each([&](const protocol::Member& member) {
        const wire::MemberRecord& record = *member.record;
        hosts[record.member] = {.key = record.public_key,
                                .name = record.name,
                                .status = static_cast<control::MemberStatus>(member.status),
                                .obstacle = obstacle_of(overlay, record)};
    });
    const std::set<MemberId> in_map = hosts_in_map(overlay.node(), now);
    for (const MemberId id : in_map) {
        if (!hosts.contains(id)) add_from_map(overlay, now, id, hosts);
        const control::Role* const role = ledger.role_of(id);
        if (!hosts.contains(id) || role == nullptr) continue;
        for (const protocol::StateEntry& entry : entries_of(overlay.node(), now, id)) {
            const auto service = service_in(entry.key, entry.value);
            if (service) hosts[id].services.insert(*service);
            if (service && !role->permits_service(*service)) hosts[id].forbidden.insert(*service);
        }
    }
    const auto add_papers = [&](MemberId id, const crypto::PublicKey& key,
                                const std::string& name) {
        hosts.try_emplace(id, KnownHost{.source = KnownHost::Source::ledger,
                                        .key = key,
                                        .name = name,
                                        .obstacle = reason_in(ledger.verdict(id))});
    };
    for (const auto& [subject, held] : ledger.rulings()) {
        if (subject.second == Ruling::Kind::member || subject.second == Ruling::Kind::evicted)
            add_papers(MemberId(subject.first), held.ruling.key, held.ruling.name);
    }
    for (const auto& [id, held] : ledger.passes())
        add_papers(id, held.pass.claim.key, held.pass.claim.name);
    for (const auto& [id, knock] : overlay.gates().introductions().knocking()) {
        const auto granted = ledger.verdict(id);
        const bool is_present =
            hosts.contains(id) && hosts[id].status == control::MemberStatus::alive;
        if (now - knock.at > kKnockLife || ledger.is_evicted(id) ||
            (is_present && !(knock.is_signed && knock.reason == admission::Reason::renamed)) ||
            (granted && granted->name == knock.name && knock.reason != admission::Reason::unfit))
            continue;
        hosts[id] = {.source = KnownHost::Source::knocking,
                     .key = knock.key,
                     .name = knock.name,
                     .obstacle = knock.reason};
        if (!knock.ticket) continue;
        hosts[id].ticket = knock.ticket->key;
        hosts[id].invited_as = knock.ticket->role;
    }
    for (auto& [id, host] : hosts) {
        if (const auto held = ledger.passes().find(id);
            held != ledger.passes().end() && !host.ticket)
            host.invited_as = held->second.pass.claim.ticket.role;
        if (!host.ticket) host.ticket = ledger.ticket_of(id);
        const admission::Enrolment enrolment = overlay.gates().host_register().enrolment_of(id);
        host.since_ms = enrolment.since_ms;
        host.is_dispensable = host.source != KnownHost::Source::knocking &&
                              (in_map.contains(id) ? has_retired(overlay, now, id, enrolment)
                                                   : enrolment.is_dispensable && !host.status);
    }
    return hosts;
}

std::string status_text(const KnownHost& host) {
    if (host.obstacle == admission::Reason::evicted) return "evicted";
    if (host.status) return std::string(to_string(*host.status));
    return host.source == KnownHost::Source::knocking ? "knocking" : "away";
}

control::AdmissionView::Invitation view_of(const admission::Register::Invitation& invitation,
                                           const admission::KnownHosts& hosts,
                                           std::int64_t now_ms) {
    const admission::Ticket& ticket = *invitation.ticket;
    control::AdmissionView::Invitation view{.id = admission::invitation_id(ticket.key),
                                            .role = ticket.role,
                                            .names = ticket.names,
                                            .expires_ms = ticket.expires_ms,
                                            .is_open = invitation.is_open(now_ms),
                                            .uses_left = invitation.uses_left,
                                            .hosts = invitation.hosts.size()};
    for (const MemberId id : invitation.hosts) view.gone += hosts.at(id).is_gone() ? 1U : 0U;
    for (const crypto::PublicKey& key : ticket.sponsors) {
        auto& sponsor = view.sponsors.emplace_back(crypto::member_id_of(key));
        if (!hosts.contains(sponsor.id)) continue;
        sponsor.name = hosts.at(sponsor.id).name;
        sponsor.is_alive = hosts.at(sponsor.id).is_present();
    }
    return view;
}

bool is_present(const Overlay& overlay, MemberId id) {
    const protocol::Member* const member = overlay.node().membership().find(id);
    return member != nullptr && member->is_present();
}

/// Only hosts that an operator has invited or admitted: anybody with the overlay's key can knock.
void add_refused_hosts(const Overlay& overlay, Instant now,
                       std::vector<control::Condition>& found) {
    constexpr Duration kPatience = std::chrono::seconds(15);
    if (!overlay.ledger().is_enforced()) return;
    std::vector<std::string> names;
    const admission::Introductions::Knocking* first = nullptr;
    for (const auto& [id, knock] : overlay.gates().introductions().knocking()) {
        const auto granted = overlay.ledger().verdict(id);
        const bool is_known = knock.ticket || (knock.is_signed && granted);
        if (!is_known || now - knock.first_at < kPatience ||
            knock.at - knock.first_at < Gates::kJoinTime ||
            now - knock.at >= admission::Introductions::kKnockPauseMax ||
            (granted && granted->name == knock.name) || overlay.ledger().is_evicted(id))
            continue;
        names.push_back(knock.name);
        if (first == nullptr || knock.first_at < first->first_at) first = &knock;
    }
    if (first == nullptr) return;
    std::ranges::sort(names);
    found.push_back(
        {control::ConditionKind::host_refused,
         {overlay.settings().name},
         fmt::format("{} cannot join: {}", control::some_of(names), explain(first->reason).text),
         fmt::format("on that host: {}; or here: grapevine admit {}", explain(first->reason).cure,
                     control::id_text(crypto::member_id_of(first->key)))});
}

/// All members have the same register, so only the one with the lowest id reports on it.
void add_register_conditions(const Overlay& overlay, Instant now,
                             std::vector<control::Condition>& found) {
    constexpr Duration kSponsorPatience = std::chrono::minutes(10);
    const Ledger& ledger = overlay.ledger();
    const protocol::Membership& membership = overlay.node().membership();
    const auto is_missed = [&](const crypto::PublicKey& key) {
        const protocol::Member* const member = membership.find(crypto::member_id_of(key));
        if (member == nullptr) return now - overlay.gates().started_at() >= kSponsorPatience;
        return !member->is_present() && now - member->since >= kSponsorPatience;
    };
    const auto is_unsponsored = [&](const admission::Ticket& ticket) {
        return ticket.uses > 1 && std::ranges::all_of(ticket.sponsors, is_missed);
    };
    const admission::Register& entries = overlay.gates().host_register();
    const bool is_crowded = ledger.passes().size() >= kPassesMax / 4 * 3;
    if (!is_crowded && std::ranges::none_of(entries.tickets(), [&](const auto& each) {
            return is_unsponsored(each.second);
        }))
        return;
    if (membership.peer_count() == 0 || std::ranges::any_of(membership.ids(), [&](MemberId id) {
            return id < membership.self() && is_present(overlay, id);
        }))
        return;
    const std::string& name = overlay.settings().name;
    if (is_crowded) {
        found.push_back({control::ConditionKind::register_crowded,
                         {name},
                         fmt::format("the register holds more than {} of {} hosts",
                                     kPassesMax / 4 * 3 - 1, kPassesMax),
                         "withdraw old invitations, which 'grapevine admission' lists"});
        return;
    }
    const auto now_ms = static_cast<std::int64_t>(overlay.node().moment(now).unix_ms);
    for (const admission::Register::Invitation& each : entries.invitations()) {
        if (!each.is_open(now_ms) || !is_unsponsored(*each.ticket) || found.size() >= kShown)
            continue;
        const std::string id = admission::short_invitation_id(each.ticket->key);
        found.push_back(
            {control::ConditionKind::invitation_unsponsored,
             {name, id},
             fmt::format("the invitation {} for the role {} admits nobody, because none "
                         "of its sponsors runs",
                         id, each.ticket->role),
             fmt::format("start a sponsor; or make a new invitation, and run: "
                         "grapevine admission withdraw {}",
                         id)});
    }
}

}  // namespace

control::AdmissionView admission_of(const Overlay& overlay, Instant now) {
    const Ledger& ledger = overlay.ledger();
    control::AdmissionView view;
    view.mode = ledger.mode();
    view.now_ms = static_cast<std::int64_t>(overlay.node().moment(now).unix_ms);
    view.self = ledger.setup().self;
    if (const auto reason = overlay.gates().own_refusal()) {
        view.refusal = explain(*reason).text;
        view.cure = explain(*reason).cure;
    }
    for (const auto& [subject, held] : ledger.rulings()) {
        if (subject.second == Ruling::Kind::mode) view.epoch = held.ruling.epoch;
        if (subject.second == Ruling::Kind::role) view.roles.push_back(held.ruling.role);
    }
    const admission::KnownHosts hosts = known_hosts(overlay, now);
    for (const auto& invitation : overlay.gates().host_register().invitations())
        view.invitations.push_back(view_of(invitation, hosts, view.now_ms));
    for (const auto& [id, host] : hosts) {
        // A withdrawal has ended its entry.
        if (host.is_gone() && host.obstacle == admission::Reason::voided) continue;
        const auto granted = ledger.verdict(id);
        const auto& ticket = host.ticket;
        view.hosts.push_back({.id = id,
                              .name = host.name,
                              .public_key = to_base64url(host.key),
                              .status = status_text(host),
                              .role = std::string(granted ? granted->role : ""),
                              .invitation = ticket ? admission::invitation_id(*ticket) : "",
                              .problem = ledger.is_evicted(id) ? "" : host.problem(),
                              .since_ms = granted ? host.since_ms : 0,
                              .is_gone = host.is_gone()});
    }
    std::ranges::sort(view.roles, {}, &control::Role::name);
    std::ranges::stable_sort(view.invitations, {}, &control::AdmissionView::Invitation::expires_ms);
    std::ranges::stable_sort(view.hosts, {}, &control::AdmissionView::Host::name);
    return view;
}

Outcome<admission::Draft> draft_rulings(const Overlay& overlay, Instant now,
                                        const control::AdmissionOrder& order) {
    // A host that nobody has admitted yet can be the first one.
    if (overlay.gates().shut_out() == admission::Reason::evicted)
        GV_TRY_VOID(overlay.gates().check_may_change());
    return admission::draft_rulings(overlay.ledger(), overlay.gates().host_register(),
                                    known_hosts(overlay, now), order,
                                    static_cast<std::int64_t>(overlay.node().moment(now).unix_ms));
}

control::EvictionHolders eviction_holders(const Overlay& overlay, Instant now) {
    control::EvictionHolders holders;
    for (const auto& [id, host] : known_hosts(overlay, now)) {
        if (id == overlay.ledger().setup().self || !overlay.ledger().lets_in(id) ||
            host.source == KnownHost::Source::knocking)
            continue;
        if (overlay.gates().roll_call().has_confirmed(id)) {
            ++holders.count;
        } else if (host.is_present()) {
            holders.pending.push_back(host.name);
        } else if (host.status == control::MemberStatus::left) {
            if (!host.is_gone()) holders.stopped.push_back(host.name);
        } else if (!host.is_gone()) {
            holders.unreached.push_back(host.name);
        }
    }
    for (auto* const names : {&holders.pending, &holders.stopped, &holders.unreached})
        std::ranges::sort(*names);
    return holders;
}

std::vector<control::Condition> admission_conditions(const Overlay& overlay, Instant now) {
    const std::string& name = overlay.settings().name;
    if (!overlay.ledger().is_in_use()) return {};
    if (const auto reason = overlay.gates().shut_out()) {
        return {
            {control::ConditionKind::not_admitted,
             {name},
             fmt::format("this host ({}) is not admitted: {}",
                         control::id_text(overlay.ledger().setup().self), explain(*reason).text),
             std::string(explain(*reason).cure)}};
    }
    std::vector<control::Condition> found;
    if (overlay.settings().is_operator_assumed) {
        const std::string key = to_base64url(overlay.settings().operators.front());
        found.push_back({control::ConditionKind::operators_missing,
                         {name},
                         "admission is enforced, and the configuration names no operator; the "
                         "daemon trusts the one who has enforced it",
                         fmt::format("put the line back, and reload: operators = [\"{}\"]", key)});
    }
    add_refused_hosts(overlay, now, found);
    add_register_conditions(overlay, now, found);
    if (overlay.ledger().mode() != admission::Mode::report) return found;
    overlay.node().membership().for_each([&](const protocol::Member& member) {
        const auto reason = obstacle_of(overlay, *member.record);
        if (!reason || found.size() >= kShown || now - member.since < Gates::kJoinTime) return;
        found.push_back({control::ConditionKind::admission_pending,
                         {name, member.record->name},
                         fmt::format("enforcing admission would refuse '{}': {}",
                                     member.record->name, explain(*reason).text),
                         std::string(explain(*reason).cure)});
    });
    return found;
}

std::size_t unadopted_count(const Overlay& overlay) {
    const Ledger& ledger = overlay.ledger();
    std::size_t count = 0;
    for (const auto& [subject, held] : ledger.rulings()) {
        if (!ledger.is_operator(held.ruling.author)) ++count;
    }
    for (const auto& [id, held] : ledger.passes()) {
        if (!ledger.is_operator(held.pass.claim.ticket.author) && ledger.verdict(id) &&
            ledger.find(Ruling::Kind::member, id) == nullptr &&
            (is_present(overlay, id) ||
             !overlay.gates().host_register().enrolment_of(id).is_dispensable))
            ++count;
    }
    return count;
}

}  // namespace grapevine::overlay
