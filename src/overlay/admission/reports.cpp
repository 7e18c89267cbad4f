#include "overlay/admission/reports.hpp"

#include <algorithm>
#include <fmt/core.h>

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
    for (const MemberId id : hosts_in_map(overlay.node(), now)) {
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
    for (const auto& [id, knock] : overlay.introductions().knocking()) {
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
    }
    return hosts;
}

std::string status_text(const KnownHost& host) {
    if (host.obstacle == admission::Reason::evicted) return "evicted";
    if (host.status) return std::string(to_string(*host.status));
    return host.source == KnownHost::Source::knocking ? "knocking" : "away";
}

}  // namespace

control::AdmissionView admission_of(const Overlay& overlay, Instant now) {
    const Ledger& ledger = overlay.ledger();
    control::AdmissionView view;
    view.mode = ledger.mode();
    view.now_ms = static_cast<std::int64_t>(overlay.node().moment(now).unix_ms);
    view.self = ledger.setup().self;
    if (const auto reason = own_refusal(overlay)) {
        view.refusal = explain(*reason).text;
        view.cure = explain(*reason).cure;
    }
    for (const auto& [subject, held] : ledger.rulings()) {
        if (subject.second == Ruling::Kind::mode) view.epoch = held.ruling.epoch;
        if (subject.second == Ruling::Kind::role) view.roles.push_back(held.ruling.role);
    }
    for (const auto& [id, host] : known_hosts(overlay, now)) {
        const auto granted = ledger.verdict(id);
        const auto ticket = ledger.ticket_of(id);
        view.hosts.push_back({.id = id,
                              .name = host.name,
                              .public_key = to_base64url(host.key),
                              .status = status_text(host),
                              .role = std::string(granted ? granted->role : ""),
                              .invitation = ticket ? admission::invitation_id(*ticket) : "",
                              .problem = ledger.is_evicted(id) ? "" : host.problem()});
    }
    std::ranges::sort(view.roles, {}, &control::Role::name);
    std::ranges::stable_sort(view.hosts, {}, &control::AdmissionView::Host::name);
    return view;
}

Outcome<admission::Draft> draft_rulings(const Overlay& overlay, Instant now,
                                        const control::AdmissionOrder& order) {
    GV_TRY_VOID(check_not_evicted(overlay));
    return admission::draft_rulings(overlay.ledger(), known_hosts(overlay, now), order,
                                    static_cast<std::int64_t>(overlay.node().moment(now).unix_ms));
}

Outcome<void> check_not_evicted(const Overlay& overlay) {
    if (!overlay.ledger().is_evicted(overlay.ledger().setup().self)) return {};
    return refuse(Refusal::Code::forbidden, "this host was evicted from the overlay",
                  std::string(explain(admission::Reason::evicted).cure));
}

std::optional<admission::Reason> own_refusal(const Overlay& overlay) {
    const protocol::Membership& membership = overlay.node().membership();
    const wire::MemberRecord& own = *membership.self_record();
    const auto told = overlay.introductions().refusal();
    if (overlay.ledger().lets_in(own)) return membership.peer_count() == 0 ? told : std::nullopt;
    const admission::Reason reason = overlay.ledger().verdict(own).error();
    if (reason != admission::Reason::unknown) return reason;
    return told.value_or(overlay.settings().ticket ? admission::Reason::no_sponsor : reason);
}

std::vector<control::Condition> admission_conditions(const Overlay& overlay, Instant now) {
    constexpr Duration kJoinTime = std::chrono::seconds(3);
    const std::string& name = overlay.settings().name;
    if (const auto reason = own_refusal(overlay); reason && now >= Instant(kJoinTime)) {
        return {
            {control::ConditionKind::not_admitted,
             {name},
             fmt::format("this host ({}) is not admitted: {}",
                         control::id_text(overlay.ledger().setup().self), explain(*reason).text),
             std::string(explain(*reason).cure)}};
    }
    if (overlay.ledger().mode() != admission::Mode::report) return {};
    std::vector<control::Condition> found;
    overlay.node().membership().for_each([&](const protocol::Member& member) {
        constexpr std::size_t kShown = 8;  // `grapevine admission` lists all.
        const auto reason = obstacle_of(overlay, *member.record);
        if (!reason || found.size() == kShown || now - member.since < kJoinTime) return;
        found.push_back({control::ConditionKind::admission_pending,
                         {name, member.record->name},
                         fmt::format("enforcing admission would refuse '{}': {}",
                                     member.record->name, explain(*reason).text),
                         std::string(explain(*reason).cure)});
    });
    return found;
}

std::size_t unadopted_count(const Ledger& ledger) {
    std::size_t count = 0;
    for (const auto& [subject, held] : ledger.rulings()) {
        if (!ledger.is_operator(held.ruling.author)) ++count;
    }
    for (const auto& [id, held] : ledger.passes()) {
        if (!ledger.is_operator(held.pass.claim.ticket.author) && ledger.verdict(id) &&
            ledger.find(Ruling::Kind::member, id) == nullptr)
            ++count;
    }
    return count;
}

}  // namespace grapevine::overlay
