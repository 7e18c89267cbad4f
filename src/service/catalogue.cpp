#include "service/catalogue.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/mutant.hpp"
#include "base/text.hpp"
#include "control/choice/wishes.hpp"

namespace grapevine::service {
namespace {

/// Whether a retired host counts as a member again although another one has its addresses. A daemon
/// that wakes from a freeze spreads such old news, and no drain of the successor covers the old
/// instances. A host that has really returned removes its retirement.
bool is_return_unproved(const HostTable& table, MemberId id, const HostRecord& host) {
    if (!host.retirement || !host.is_present() || id == table.self()) return false;
    const std::vector<Endpoint>& addresses = host.visible.description.addresses;
    return std::ranges::any_of(table.hosts_at(addresses), [&](MemberId each) {
        const HostRecord& other = table.records().at(each);
        return each != id && other.is_present() && other.visible.description.addresses == addresses;
    });
}

}  // namespace

Catalogue::Catalogue(WallTime started, const std::map<MemberId, StoredHost>& remembered)
    : lists_(started, table_), saved_(remembered) {
    for (const auto& [id, stored] : remembered) {
        HostRecord& host = table_.records()[id];
        // One that was there may have gone meanwhile, so it is unknown until it is a member again.
        if (!stored.status || !control::is_present(*stored.status)) {
            host.status = stored.status;
            host.since = stored.since;
        }
        host.was_present_at_stop = stored.status && control::is_present(*stored.status);
        host.detour = stored.detour;
        host.was_found_off = stored.was_found_off;
        host.breaks = {stored.breaks.begin(), stored.breaks.end()};
        show(id, host, {.description = stored.description, .status = host.status});
    }
}

void Catalogue::set_self(MemberId self) {
    const auto former = table_.records().find(table_.self());
    table_.set_self(self);
    if (former == table_.records().end() || former->first == self) return;
    ++own_version_;
    touch_all_instances(former->first);
    lists_.drop_rows(former->second);
    for (auto& [id, instance] : former->second.instances) instance.index = wake(*instance.name);
}

HostRecords::iterator Catalogue::host_at(Instant now, MemberId id) {
    if (id == table_.self()) ++own_version_;
    touch(id);
    const auto [found, is_new] = table_.records().try_emplace(id);
    if (is_new) found->second.since = now;
    if (is_new && is_settled_) found->second.known_since = now;
    return found;
}

void Catalogue::touch(MemberId host, std::string_view id) {
    InstanceScope& scope = touched_.try_emplace(host, std::in_place).first->second;
    if (scope && !id.empty()) scope->emplace(id);
}

Catalogue::Touched Catalogue::take_touched() {
    for (auto& [id, scope] : touched_) {
        // The instances of a host that is not plainly there depend on each other, and on others.
        const auto host = table_.records().find(id);
        if (host == table_.records().end() || host->second.status != control::MemberStatus::alive ||
            host->second.retirement)
            scope.reset();
    }
    return std::exchange(touched_, {});
}

// -- Entries --

void Catalogue::take_expectation(const Entry& entry) {
    const std::string& name = entry.name.id;
    unloaded_.erase(name);
    touch(kNobody);
    const auto is_expected = [&] {
        return expected_.contains(name) && expected_.at(name).retired_ms == 0;
    };
    const bool was_expected = is_expected();
    expected_.erase(name);
    if (entry.content && !name.empty()) {
        if (const auto service = decode_expected(*entry.content)) expected_.emplace(name, *service);
    }
    if (is_expected() == was_expected) return;
    if (was_expected) {
        lower_expected_.erase(lower_expected_.find(to_lower(name)));
    } else {
        lower_expected_.insert(to_lower(name));
    }
    outbox_.push(ExpectationChanged{name});
}

bool Catalogue::is_service(const std::string& name) const {
    const std::string lower = to_lower(name);
    const auto is_meant = [&](const std::string& each) {
        return to_lower(each) == lower && lists_.has_listed(each);
    };
    return lower_expected_.contains(lower) ||
           std::ranges::any_of(names_like(control::dns_label(name)), is_meant);
}

void Catalogue::take_entry(Instant now, const Entry& entry) {
    if (entry.name.kind == EntryKind::expectation) return take_expectation(entry);
    const auto found = host_at(now, entry.name.host);
    if (entry.name.kind == EntryKind::instance) return take_instance(now, found, entry);
    if (entry.name.kind == EntryKind::bulletin || entry.name.kind == EntryKind::retirement)
        touch_all_instances(entry.name.host);
    HostRecord& host = found->second;
    std::optional<HeldEntry> held;
    if (entry.content) {
        held = HeldEntry{.content = Bytes(entry.content->begin(), entry.content->end()),
                         .digest = entry.digest,
                         .written = now - entry.age,
                         .load = load_};
    }
    if (entry.name.is_trouble()) {
        take_trouble(found, entry.name.id, std::move(held));
        return derive(now, found);
    }
    if (entry.name.kind == EntryKind::retirement) {
        const auto retirement = held ? decode_retirement(held->content) : Result<Retirement>();
        host.retirement = retirement ? held : std::nullopt;
        host.is_retired_by_person = retirement && !retirement->is_automatic;
        return derive(now, found);
    }
    if (entry.name.kind == EntryKind::host) {
        host.described = held && decode_host(held->content) ? held : std::nullopt;
        host.open_described = entry.open;
        if (entry.open)
            host.described = HeldEntry{.content = {}, .digest = entry.digest, .load = load_};
        return derive(now, found);
    }
    auto statuses = held ? decode_statuses(held->content) : Result<PublishedStatuses>();
    if (!statuses || (host.instances.empty() && GV_MUTANT(drop_early_statuses))) held.reset();
    if (held && entry.age <= kClockTolerance) held->written = now;
    if (held && host.reported && host.reported_version == entry.version)
        held->written = host.reported->written;
    const PublishedStatuses before =
        std::exchange(host.statuses, held ? *std::move(statuses) : PublishedStatuses());
    std::ranges::sort(host.statuses.exceptions);
    std::ranges::sort(host.statuses.checks);
    if (before.is_restarting && held && !host.statuses.is_restarting) host.has_restarted = true;
    if (before.is_shutting_down != host.statuses.is_shutting_down) {
        for (auto& [id, instance] : host.instances) renew(instance);
    }
    if (held.has_value() != host.reported.has_value()) lists_.drop_rows(host);
    if (before.has_readers() != host.statuses.has_readers()) saved_.note_change(found->first);
    if (before.checks != host.statuses.checks) {
        for (auto& [id, instance] : host.instances) {
            if (instance.is_consul &&
                before.checks_of(instance.number) != host.statuses.checks_of(instance.number))
                renew(instance);
        }
    }
    host.reported = std::move(held);
    host.reported_version = entry.version;
    derive(now, found);
}

void Catalogue::take_trouble(HostRecords::iterator found, const std::string& id,
                             std::optional<HeldEntry> held) {
    HostRecord& host = found->second;
    const auto troubles = [&] {
        control::ServiceHost shown;
        if (id.empty() || id.starts_with(control::kHostCheckPrefix)) host.add_troubles(shown);
        return std::pair(shown.checks, shown.drain);
    };
    const auto before = troubles();
    const auto instance = host.instances.find(id);
    const bool is_listed = instance != host.instances.end();
    const bool was_excused = is_listed && table_.is_excused(found->first, id);
    const auto note_before = is_listed ? host.note_of(id) : std::nullopt;
    host.notes.erase(id);
    if (held) host.notes.emplace(id, *std::move(held));
    touch(found->first, id);
    // Its status is the same, but readers may have to fail over now.
    if (is_listed && table_.is_excused(found->first, id) != was_excused)
        wake(*instance->second.name);
    if (is_listed && instance->second.is_consul && host.note_of(id) != note_before)
        renew(instance->second);
    if (troubles() == before) return;
    host.shown.reset();
    lists_.note_host_trouble();
    for (auto& [unused, each] : host.instances) renew(each);
}

void Catalogue::take_instance(Instant now, HostRecords::iterator host, const Entry& entry) {
    const std::string& id = entry.name.id;
    auto& instances = host->second.instances;
    const auto published =
        entry.content ? decode_instance(*entry.content) : Result<PublishedInstance>();
    const bool is_valid = entry.content && published;
    // Another service under the same id leaves the list of its old name.
    const auto old = instances.find(id);
    const std::string external =
        is_valid && published->is_external
            ? fmt::format("{} {}", to_lower(published->address), published->port)
            : "";
    if (old != instances.end() &&
        (!is_valid || *old->second.name != published->name || old->second.external != external))
        remove(now, host, id);
    if (!is_valid) {
        if (instances.empty()) derive(now, host);
        return;
    }
    const auto [found, is_new] = instances.try_emplace(id);
    InstanceRecord& instance = found->second;
    instance.held.load = load_;
    instance.held.digest = entry.digest;
    if (std::ranges::equal(instance.held.content, *entry.content)) return;
    if (is_new) {
        instance.external = external;
        instance.is_hidden = !external.empty();
        if (!instance.is_hidden) ++size_;
        const std::uint64_t index = wake(published->name);
        if (is_settled_ && host->second.removed_at < now - kReaderLife) {
            instance.first_index = index;
            instance.first_at = now;
        }
        instance.added_at = is_settled_ ? instance.first_at : now - entry.age;
        lists_.add(published->name, {host->first, found->first}, instance);
    }
    lists_.uncount(instance);
    instance.held.content = Bytes(entry.content->begin(), entry.content->end());
    instance.held.written = now - entry.age;
    instance.number = published->number;
    instance.needs = published->needs;
    instance.policy = published->policy;
    instance.is_consul = published->consul.has_value();
    instance.is_tcp = published->is_tcp || (published->check && published->check->port == 0);
    instance.is_optional = control::wishes_of(published->metadata).is_optional;
    derive(now, host, id, instance, /*is_changed=*/true);
    lists_.note_registration();
}

void Catalogue::remove(Instant now, HostRecords::iterator host, const std::string& id) {
    const auto found = host->second.instances.find(id);
    InstanceRecord& instance = found->second;
    std::vector<InstancePlace> checkers =
        instance.external.empty() ? std::vector<InstancePlace>() : lists_.checkers_of(instance);
    std::erase(checkers, InstancePlace(host->first, id));
    instance.vote = {};
    merge(now, checkers, &instance);
    if (!instance.is_hidden) {
        outbox_.push(Removed{lists_.view_of(host->first, host->second, id, instance, now)});
        --size_;
    }
    wake(*instance.name);
    lists_.remove({host->first, id}, instance);
    lists_.note_registration();
    touch(host->first, id);
    host->second.removed_at = now;
    host->second.breaks.erase(instance.number);
    host->second.instances.erase(found);
    saved_.note_change(host->first);
}

bool Catalogue::confirm(const EntryName& name, std::uint64_t digest) {
    const auto host = table_.records().find(name.host);
    if (host == table_.records().end()) return false;
    HeldEntry* held = nullptr;
    if (name.kind == EntryKind::host && host->second.described) held = &*host->second.described;
    if (const auto found = host->second.instances.find(name.id);
        name.kind == EntryKind::instance && found != host->second.instances.end()) {
        held = &found->second.held;
    }
    if (const auto found = host->second.notes.find(name.id);
        name.is_trouble() && found != host->second.notes.end()) {
        held = &found->second;
    }
    if (held == nullptr || held->digest != digest) return false;
    held->load = load_;
    return true;
}

void Catalogue::begin_load() {
    for (const auto& [name, service] : expected_) unloaded_.insert(name);
    ++load_;
}

std::optional<MemberId> Catalogue::end_load(Instant now, MemberId first, std::size_t hosts_max) {
    std::vector<EntryName> gone;
    auto each = table_.records().lower_bound(first);
    for (; each != table_.records().end() && hosts_max > 0; ++each, --hosts_max) {
        const auto& [id, host] = *each;
        const auto is_gone = [&](const std::optional<HeldEntry>& held) {
            return held && held->load != load_;
        };
        if (is_gone(host.described)) gone.push_back({id, EntryKind::host});
        for (const auto& [instance_id, instance] : host.instances) {
            if (instance.held.load != load_) gone.push_back({id, EntryKind::instance, instance_id});
        }
        for (const auto& [instance_id, note] : host.notes) {
            if (note.load != load_) gone.push_back(note_name(id, instance_id));
        }
        if (is_gone(host.reported)) gone.push_back({id, EntryKind::statuses});
        if (is_gone(host.retirement)) gone.push_back({id, EntryKind::retirement});
    }
    const auto next = each == table_.records().end() ? std::nullopt : std::optional(each->first);
    for (const std::string& name : unloaded_)
        gone.push_back({kNobody, EntryKind::expectation, name});
    for (EntryName& name : gone) take_entry(now, {.name = std::move(name)});
    return next;
}

// -- Members --

void Catalogue::take_member(Instant now, const control::MemberView& member) {
    const auto found = host_at(now, member.id);
    touch_all_instances(member.id);
    HostRecord& host = found->second;
    const bool is_here = control::is_present(member.status);
    if (is_here != host.is_present() || !host.status) {
        host.is_seen_going = host.is_present();
        host.is_refused = host.has_restarted = false;
        host.since = now;
    }
    if (is_here && !host.is_present()) {
        host.came_at = now;
        // This may be old news from a member that has hung, and another machine may have the
        // address by now. So the breaks of a machine that was off last until its daemon answers.
        if (!host.was_found_off) host.breaks.clear();
        host.has_lost_grace = host.was_found_off = false;
    }
    // A list of the members can show a death before its report says how it was found.
    host.is_refused = host.is_refused || (member.is_refused && !is_here);
    if (host.status != member.status) {
        lists_.drop_rows(host);
        ++members_version_;
    }
    if (member.status == control::MemberStatus::alive) {
        host.silent_since = kNever;
    } else if (host.status == control::MemberStatus::alive) {
        host.silent_since = now;
    }
    host.status = member.status;
    host.is_member = true;
    host.forgotten_as.reset();
    const HostDescription description{member.name, member.addresses, member.labels};
    derive(now, found, &description);
}

void Catalogue::forget_member(Instant now, MemberId member) {
    if (!table_.records().contains(member)) return;
    const auto found = host_at(now, member);
    HostRecord& host = found->second;
    if (host.is_present()) {
        host.since = now;
    } else if (host.status) {
        host.forgotten_as = host.status;
        host.forgotten_at = now;
    }
    host.status.reset();
    host.is_member = host.is_seen_going = host.is_refused = false;
    derive(now, found);
}

void Catalogue::keep_members(Instant now, const std::set<MemberId>& members) {
    if (GV_MUTANT(keep_old_members)) return;
    std::vector<MemberId> others;
    for (const auto& [id, host] : table_.records()) {
        if (host.is_member && !members.contains(id)) others.push_back(id);
    }
    for (const MemberId id : others) {
        const auto found = table_.records().find(id);
        if (found->second.is_present()) {
            forget_member(now, id);
        } else {
            found->second.is_member = false;
            derive(now, found);
        }
    }
}

void Catalogue::set_detour(Instant now, MemberId id, std::optional<Endpoint> detour) {
    const auto found = table_.records().find(id);
    if (found == table_.records().end()) return;
    if (std::exchange(found->second.detour, detour) != detour) derive(now, found);
}

void Catalogue::end_grace(Instant now, MemberId id) {
    const auto found = table_.records().find(id);
    if (found == table_.records().end() || found->second.is_present()) return;
    if (!std::exchange(found->second.has_lost_grace, true)) derive(now, found);
}

void Catalogue::note_off(Instant now, MemberId id) {
    const auto found = table_.records().find(id);
    if (found == table_.records().end() || found->second.is_present() ||
        std::exchange(found->second.was_found_off, true))
        return;
    saved_.note_change(id);
    for (auto& [unused, instance] : found->second.instances) renew(instance);
    derive(now, found);
}

void Catalogue::set_break(MemberId id, std::uint32_t number, bool has_break) {
    std::set<std::uint32_t>& breaks = table_.records().at(id).breaks;
    if (has_break ? breaks.insert(number).second : breaks.erase(number) > 0) saved_.note_change(id);
}

void Catalogue::set_has_reserve(MemberId id, bool has_reserve) {
    const auto found = table_.records().find(id);
    if (found == table_.records().end()) return;
    HostRecord& host = found->second;
    if (std::exchange(host.has_reserve, has_reserve) == has_reserve) return;
    lists_.drop_rows(host);
    for (auto& [unused, instance] : host.instances) lists_.count(host, instance);
    if (host.status == control::MemberStatus::left) lists_.note_host_change();
}

// -- What follows from the facts --

Instant Catalogue::end_of_grace(Instant now, HostRecords::iterator found,
                                const VisibleHost& visible) {
    HostRecord& host = found->second;
    const HostRecord* const heir = host.was_found_off ? nullptr : table_.heir_of(host, visible);
    if (heir == nullptr) return host.grace_until();
    const bool has_lost_state = heir->visible.description.name == visible.description.name;
    const Instant end = std::min(host.grace_until(), heir->since + kHandOverGrace);
    if (has_lost_state && now < end) return end;
    // Its grace is over, but its instances can still be a reserve.
    if (now < table_.hand_over_until(host, visible)) return Instant::min();
    host.was_found_off = true;
    saved_.note_change(found->first);
    for (auto& [unused, instance] : host.instances) renew(instance);
    return Instant::min();
}

void Catalogue::derive(Instant now, HostRecords::iterator found,
                       const HostDescription* description) {
    const MemberId id = found->first;
    HostRecord& host = found->second;
    touch(id);
    table_.follow_reads(id, host);
    if (!host.is_member || id == table_.self()) host.open_description();
    // A retirement ends with the return of its host, also before the entry is removed. A death of
    // which we only hear late does not end it.
    // The members retire a host as soon as it has an heir, which must not cut the hand-over short.
    const bool is_retired =
        host.retirement && !host.is_present() &&
        (!host.is_seen_going || host.came_at <= host.retirement->written + kClockTolerance) &&
        (host.visible.is_retired || now >= table_.hand_over_until(host, host.visible));
    if (is_retired && host.is_member) outbox_.push(Retired{id});
    if (!host.is_member && host.status && (is_retired || now >= host.since + kRememberedMax)) {
        host.forgotten_as = std::exchange(host.status, std::nullopt);
        host.forgotten_at = now;
    }
    VisibleHost visible{
        .description = description != nullptr ? *description : host.visible.description,
        .status = host.status,
        .detour = host.detour,
        .is_retired = is_retired};
    if (!host.is_member && host.described)
        visible.description = decode_host(host.described->content).value();
    const bool is_there = host.status && control::is_present(*host.status);
    if (is_there) visible.status = control::MemberStatus::alive;
    const Instant grace_until = is_there ? now : end_of_grace(now, found, visible);
    // Without a description there is no address to send requests to.
    const bool is_in_grace =
        !is_retired && now < grace_until && !visible.description.addresses.empty();
    visible.is_up = is_there || is_in_grace;
    const bool is_changed = visible != host.visible;
    std::set<MemberId> neighbours;
    if (is_changed && is_settled_) {
        neighbours = table_.hosts_at(visible.description.addresses);
        if (visible.description.addresses != host.visible.description.addresses)
            neighbours.merge(table_.hosts_at(host.visible.description.addresses));
    }
    if (is_changed) show(id, host, std::move(visible));
    for (auto& [instance_id, instance] : host.instances)
        derive(now, found, instance_id, instance, is_changed);

    timers_.erase({host.due, id});
    const Instant handed_over = is_there ? now : table_.hand_over_until(host, host.visible);
    host.due = is_in_grace                      ? grace_until
               : now < handed_over              ? handed_over
               : host.status && !host.is_member ? host.since + kRememberedMax
                                                : kNever;
    if (host.due != kNever) timers_.emplace(host.due, id);
    // It may be the heir of others, or put their return in doubt. The end of the start derives all
    // hosts anyway.
    for (const MemberId each : neighbours) {
        const auto other = table_.records().find(each);
        if (each == id || other == table_.records().end()) continue;
        const HostRecord& facts = other->second;
        if (facts.is_present() ? facts.retirement.has_value() : is_there && !facts.was_found_off)
            derive(now, other);
    }
    // Until the start is over, the entries of a remembered host may not have been read.
    const bool has_entries = !host.instances.empty() || host.reported || host.described ||
                             !host.notes.empty() || host.retirement;
    if (host.status || has_entries || !is_settled_) return;
    saved_.note_change(id);
    timers_.erase({host.due, id});
    table_.erase(found);
}

void Catalogue::derive(Instant now, HostRecords::iterator host, const std::string& id,
                       InstanceRecord& instance, bool is_changed) {
    const Status published = host->second.statuses.status_of(instance.number);
    // The facts of these can change while they stand as before: by a note, or by their own vote.
    if (published != Status::passing || !instance.external.empty()) touch(host->first, id);
    if (!instance.external.empty()) {
        const VisibleHost& visible = host->second.visible;
        const Vote vote{published, visible.is_up, visible.status == control::MemberStatus::alive,
                        host->second.reports_failing(id)};
        const bool is_same = std::exchange(instance.vote, vote) == vote && !is_changed;
        // Every host can be a checker, and each audit derives all of them.
        if (is_same && instance.is_hidden) return;
        return merge(now, lists_.checkers_of(instance), is_changed ? &instance : nullptr);
    }
    const bool is_up =
        host->second.visible.is_up && !is_return_unproved(table_, host->first, host->second);
    const bool is_lost = !is_up && published != Status::maintenance;
    stand(now, host, id, instance, is_lost ? Status::critical : published, is_changed);
}

void Catalogue::stand(Instant now, HostRecords::iterator host, const std::string& id,
                      InstanceRecord& instance, Status status, bool is_changed) {
    const HostRecord& facts = host->second;
    Standing standing{.status = status, .since = now};
    const auto is_like = [&](const Standing& other) { return other.status == standing.status; };
    // Statuses that are newer than the instance and lack it come from a restored state folder. Its
    // host corrects one of the two as soon as it has compared its map.
    const bool is_overlooked = facts.visible.is_up && instance.external.empty() && facts.reported &&
                               instance.number >= facts.statuses.next_number &&
                               facts.reported->written > instance.held.written + kAnnouncementDelay;
    // Checkers do not publish whether a flapping external instance passes now: older readers would
    // apply that to an instance which the other checkers have voted available.
    const bool is_damped_external =
        !instance.external.empty() && status == Status::flapping &&
        (is_available(facts.statuses.status_of(instance.number)) ||
         std::ranges::count(facts.statuses.failing, instance.number) > 0);
    const bool may_work = is_overlooked || is_damped_external;
    control::Fallback fallback =
        may_work ? control::Fallback::failing_checks : facts.fallback_of(instance, status);
    if (is_return_unproved(table_, host->first, facts)) fallback = control::Fallback::none;
    const bool is_unconfirmed =
        may_work || std::ranges::count(facts.statuses.unconfirmed, instance.number) > 0;
    const bool has_other_fallback =
        instance.fallback != fallback || instance.is_unconfirmed != is_unconfirmed;
    instance.fallback = fallback;
    instance.is_unconfirmed = is_unconfirmed;
    derive_failing(facts, id, instance, status);
    if (instance.index != 0 && is_like(instance.standing)) {
        lists_.count(facts, instance);
        if (!is_changed && has_other_fallback) renew(instance);
        if (!is_changed) return;
        standing.since = instance.standing.since;
    } else if (!is_settled_) {
        const Standing* const before = saved_.standing_of(host->first, instance.number);
        const Instant reported = facts.reported ? facts.reported->written : instance.held.written;
        standing.since = before != nullptr && is_like(*before) ? before->since
                         : facts.visible.is_up ? std::max(instance.held.written, reported)
                                               : facts.since;
    }
    instance.standing = standing;
    lists_.count(facts, instance);
    touch(host->first, id);
    instance.row.reset();
    instance.index = wake(*instance.name);
    saved_.note_change(host->first);
    if (is_settled_) outbox_.push(Changed{lists_.view_of(host->first, facts, id, instance, now)});
}

void Catalogue::derive_failing(const HostRecord& host, const std::string& id,
                               InstanceRecord& instance, Status status) {
    const auto finds_failing = [&](const InstancePlace& checker) {
        const Vote& vote =
            table_.records().at(checker.first).instances.find(checker.second)->second.vote;
        return vote.is_failing && vote.status == status;
    };
    const bool is_failing =
        !is_available(status) &&
        (instance.external.empty()
             ? host.reports_failing(id)
             : std::ranges::any_of(lists_.checkers_of(instance), finds_failing));
    if (std::exchange(instance.is_failing, is_failing) == is_failing) return;
    lists_.drop_row(instance);
    outbox_.push(FailingChanged{*instance.name});
}

void Catalogue::merge(Instant now, const std::vector<InstancePlace>& checkers,
                      const InstanceRecord* changed) {
    if (checkers.empty()) return;
    // All members choose the same: the first whose daemon runs, or else the first that is up.
    const InstancePlace shown = std::ranges::min(checkers, {}, [&](const InstancePlace& place) {
        const VisibleHost& visible = table_.records().at(place.first).visible;
        return std::pair(visible.status != control::MemberStatus::alive, !visible.is_up);
    });
    const auto host = table_.records().find(shown.first);
    auto& [id, instance] = *host->second.instances.find(shown.second);
    // The new one first, so that no reader has a moment without it.
    const bool was_hidden = std::exchange(instance.is_hidden, false);
    if (was_hidden) ++size_;
    stand(now, host, id, instance, lists_.vote_of(checkers), was_hidden || &instance == changed);
    for (const InstancePlace& place : checkers) {
        HostRecord& other_host = table_.records().at(place.first);
        InstanceRecord& other = other_host.instances.find(place.second)->second;
        if (&other == &instance || std::exchange(other.is_hidden, true)) continue;
        --size_;
        lists_.uncount(other);
        touch(place.first, place.second);
        if (was_hidden && other.standing.status == instance.standing.status)
            instance.standing.since = other.standing.since;
        outbox_.push(Removed{lists_.view_of(place.first, other_host, place.second, other, now)});
        wake(*other.name);
        lists_.note_registration();
    }
    // The zones from which it is checked may have changed.
    if (changed != nullptr) wake(*instance.name);
}

void Catalogue::show(MemberId id, HostRecord& host, VisibleHost visible) {
    wake_namesakes(host.visible.description.name);
    if (visible.description.name != host.visible.description.name) lists_.drop_order(host);
    table_.set_visible(id, std::move(visible));
    wake_namesakes(host.visible.description.name);
    lists_.note_host_change();
    saved_.note_change(id);
}

void Catalogue::renew(InstanceRecord& instance) {
    instance.row.reset();
    instance.index = wake(*instance.name);
}

void Catalogue::wake_namesakes(std::string_view name) {
    for (const MemberId id : table_.names().namesakes(name)) {
        HostRecord& host = table_.records().at(id);
        lists_.drop_rows(host);
        for (auto& [unused, instance] : host.instances) instance.index = wake(*instance.name);
    }
}

std::uint64_t Catalogue::wake(const std::string& name) {
    if (lists_.renew(name)) outbox_.push(Woken{name});
    return lists_.indexes().all;
}

// -- Time and output --

void Catalogue::settle(Instant now) {
    if (is_settled_) return;
    for (auto next = table_.records().begin(); next != table_.records().end();) derive(now, next++);
    is_settled_ = true;
    // A host that comes from now on has not lived beside those that are not there.
    for (auto& [id, host] : table_.records()) {
        if (host.status != control::MemberStatus::alive)
            host.silent_since = std::min(host.silent_since, host.status ? host.since : now);
    }
    saved_.forget_standings();
    for (auto next = table_.records().begin(); next != table_.records().end();) derive(now, next++);
    visit(now, [&](const control::ServiceInstance& instance) { outbox_.push(Changed{instance}); });
}

void Catalogue::advance(Instant now) {
    while (deadline() <= now) derive(now, table_.records().find(timers_.begin()->second));
}

std::optional<Catalogue::Action> Catalogue::poll() {
    auto action = outbox_.pop();
    const auto* const woken = action ? std::get_if<Woken>(&*action) : nullptr;
    if (woken != nullptr) lists_.note_woken(woken->name);
    return action;
}

void Catalogue::check_invariants() const {
    table_.check_invariants();
    std::size_t timers = 0;
    std::size_t listed = 0;
    for (const auto& [id, host] : table_.records()) {
        assert(host.due == kNever || timers_.contains({host.due, id}));
        assert((host.is_present() || !host.visible.is_up || host.due != kNever) &&
               "an endless grace");
        timers += host.due == kNever ? 0 : 1;
        for (const auto& [unused, instance] : host.instances) {
            assert(instance.counted.is_listed == (!instance.is_hidden && !host.hides_instances()));
            assert(instance.counted.is_on_listed_host ==
                   (instance.counted.is_listed && host.is_listed()));
            if (instance.is_hidden) continue;
            ++listed;
            if (!is_available(instance.standing.status)) continue;
            assert(instance.fallback == control::Fallback::none);
            assert(host.visible.is_up || !instance.external.empty());
        }
    }
    assert(timers == timers_.size() && listed == size_);
}

std::map<MemberId, std::optional<StoredHost>> Catalogue::take_unsaved(std::size_t hosts_max) {
    if (!is_settled_) return {};
    return saved_.take_unsaved(table_.records(), hosts_max);
}

}  // namespace grapevine::service
