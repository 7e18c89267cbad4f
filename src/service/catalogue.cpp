// The facts of the catalogue: entries and members. See catalogue.hpp.

#include "service/catalogue.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/mutant.hpp"
#include "base/text.hpp"

namespace grapevine::service {
namespace {

bool is_present(control::HostStatus status) {
    return status && control::is_present(*status);
}

}  // namespace

Catalogue::Catalogue(WallTime started, const std::map<MemberId, StoredHost>& remembered)
    : index_(static_cast<std::uint64_t>(std::max<std::int64_t>(started.unix_ms, 1)) * 1000),
      dropped_index_(index_) {
    for (const auto& [id, stored] : remembered) {
        Host& host = hosts_[id];
        // One that was there may have gone meanwhile, so it is unknown until it is a member again.
        if (!is_present(stored.status)) {
            host.status = stored.status;
            host.since = stored.since;
        }
        show(id, host, {.description = stored.description, .status = host.status});
        for (const auto& [number, standing] : stored.instances)
            remembered_[{id, number}] = standing;
        saved_.insert(id);
    }
}

void Catalogue::set_self(MemberId self) {
    const auto former = hosts_.find(std::exchange(self_, self));
    if (former == hosts_.end() || former->first == self) return;
    ++own_version_;
    touched_.insert(former->first);
    drop_rows(former->second);
    for (auto& [id, instance] : former->second.instances)
        instance.index = wake(*instance.name).index;
}

Catalogue::Hosts::iterator Catalogue::host_at(Instant now, MemberId id) {
    if (id == self_) ++own_version_;
    touched_.insert(id);
    const auto [found, is_new] = hosts_.try_emplace(id);
    if (is_new) found->second.since = now;
    return found;
}

// -- Entries --

void Catalogue::take_entry(Instant now, const Entry& entry) {
    const auto found = host_at(now, entry.name.host);
    if (entry.name.kind == EntryKind::instance) return take_instance(now, found, entry);
    Host& host = found->second;
    std::optional<Held> held;
    if (entry.content) {
        held = Held{.content = Bytes(entry.content->begin(), entry.content->end()),
                    .digest = entry.digest,
                    .written = now - entry.age};
    }
    if (entry.name.is_trouble()) {
        take_trouble(found, entry.name.id, std::move(held));
        return derive(now, found);
    }
    if (entry.name.kind == EntryKind::host) {
        host.described = held && decode_host(held->content) ? held : std::nullopt;
        host.open_described = entry.open;
        if (entry.open) host.described = Held{.content = {}, .digest = entry.digest};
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
    if (before.has_notes != host.statuses.has_notes) drop_rows(host);
    for (auto& [id, instance] : host.instances) {
        if (instance.is_consul &&
            before.checks_of(instance.number) != host.statuses.checks_of(instance.number))
            renew(instance);
    }
    host.reported = std::move(held);
    host.reported_version = entry.version;
    derive(now, found);
}

void Catalogue::take_trouble(Hosts::iterator found, const std::string& id,
                             std::optional<Held> held) {
    Host& host = found->second;
    const auto troubles = [&] {
        control::ServiceHost shown;
        if (id.empty() || id.starts_with(control::kHostCheckPrefix)) add_troubles(host, shown);
        return std::pair(shown.checks, shown.drain);
    };
    const auto before = troubles();
    const auto instance = host.instances.find(id);
    const bool is_listed = instance != host.instances.end();
    const bool was_excused = is_listed && is_excused(found->first, id);
    const auto note_before = is_listed ? note_of(host, id) : std::nullopt;
    host.notes.erase(id);
    if (held) host.notes.emplace(id, *std::move(held));
    // Its status is the same, but readers may have to fail over now.
    if (is_listed && is_excused(found->first, id) != was_excused) wake(*instance->second.name);
    if (is_listed && instance->second.is_consul && note_of(host, id) != note_before)
        renew(instance->second);
    if (troubles() == before) return;
    host.shown.reset();
    ++index_;
    for (auto& [unused, each] : host.instances) renew(each);
}

void Catalogue::take_instance(Instant now, Hosts::iterator host, const Entry& entry) {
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
    Instance& instance = found->second;
    instance.held.is_loaded = true;
    instance.held.digest = entry.digest;
    if (std::ranges::equal(instance.held.content, *entry.content)) return;
    if (is_new) {
        instance.external = external;
        instance.is_hidden = !external.empty();
        if (!instance.is_hidden) ++size_;
        wake(published->name).instances[{host->first, found->first}] = &instance;
        instance.name = &names_.find(published->name)->first;
    }
    instance.held.content = Bytes(entry.content->begin(), entry.content->end());
    instance.held.written = now - entry.age;
    instance.number = published->number;
    instance.needs = published->needs;
    instance.is_consul = published->consul.has_value();
    derive(now, host, id, instance, /*is_changed=*/true);
    registrations_index_ = index_;
}

void Catalogue::remove(Instant now, Hosts::iterator host, const std::string& id) {
    const auto found = host->second.instances.find(id);
    const Instance& instance = found->second;
    std::vector<Place> checkers =
        instance.external.empty() ? std::vector<Place>() : checkers_of(instance);
    std::erase(checkers, Place(host->first, id));
    merge(now, checkers, &instance);
    if (!instance.is_hidden) {
        outbox_.push(Removed{view_of(host->first, host->second, id, instance, now)});
        --size_;
    }
    wake(*instance.name).instances.erase({host->first, id});
    registrations_index_ = index_;
    host->second.instances.erase(found);
    unsaved_.insert(host->first);
}

bool Catalogue::confirm(const EntryName& name, std::uint64_t digest) {
    const auto host = hosts_.find(name.host);
    if (host == hosts_.end()) return false;
    Held* held = nullptr;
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
    held->is_loaded = true;
    return true;
}

void Catalogue::begin_load() {
    for (auto& [id, host] : hosts_) {
        if (host.described) host.described->is_loaded = false;
        if (host.reported) host.reported->is_loaded = false;
        for (auto& [instance_id, instance] : host.instances) instance.held.is_loaded = false;
        for (auto& [instance_id, note] : host.notes) note.is_loaded = false;
    }
}

void Catalogue::end_load(Instant now) {
    std::vector<EntryName> gone;
    for (const auto& [id, host] : hosts_) {
        if (host.described && !host.described->is_loaded) gone.push_back({id, EntryKind::host});
        for (const auto& [instance_id, instance] : host.instances) {
            if (!instance.held.is_loaded) gone.push_back({id, EntryKind::instance, instance_id});
        }
        for (const auto& [instance_id, note] : host.notes) {
            if (!note.is_loaded) gone.push_back(note_name(id, instance_id));
        }
        if (host.reported && !host.reported->is_loaded) gone.push_back({id, EntryKind::statuses});
    }
    for (EntryName& name : gone) take_entry(now, {.name = std::move(name)});
}

// -- Members --

void Catalogue::take_member(Instant now, const control::MemberView& member) {
    const auto found = host_at(now, member.id);
    Host& host = found->second;
    const bool is_here = control::is_present(member.status);
    if (is_here != is_present(host.status) || !host.status) {
        host.is_seen_going = is_present(host.status);
        host.is_refused = false;
        host.since = now;
    }
    // A list of the members can show a death before its report says how it was found.
    host.is_refused = host.is_refused || (member.is_refused && !is_here);
    if (host.status != member.status) drop_rows(host);
    host.status = member.status;
    host.is_member = true;
    host.is_forgotten = false;
    const HostDescription description{member.name, member.addresses, member.labels};
    derive(now, found, &description);
}

void Catalogue::forget_member(Instant now, MemberId member) {
    if (!hosts_.contains(member)) return;
    const auto found = host_at(now, member);
    Host& host = found->second;
    if (host.status) host.since = now;
    host.is_forgotten = !is_present(host.status);
    host.status.reset();
    host.is_member = host.is_seen_going = host.is_refused = false;
    derive(now, found);
}

void Catalogue::keep_members(Instant now, const std::set<MemberId>& members) {
    if (GV_MUTANT(keep_old_members)) return;
    std::vector<MemberId> others;
    for (const auto& [id, host] : hosts_) {
        if (host.is_member && !members.contains(id)) others.push_back(id);
    }
    for (const MemberId id : others) {
        const auto found = hosts_.find(id);
        if (is_present(found->second.status)) {
            forget_member(now, id);
        } else {
            found->second.is_member = false;
            derive(now, found);
        }
    }
}

// -- Time --

void Catalogue::settle(Instant now) {
    if (is_settled_) return;
    for (auto next = hosts_.begin(); next != hosts_.end();) derive(now, next++);
    is_settled_ = true;
    remembered_.clear();
    for (auto next = hosts_.begin(); next != hosts_.end();) derive(now, next++);
    visit(now, [&](const control::ServiceInstance& instance) { outbox_.push(Changed{instance}); });
}

void Catalogue::advance(Instant now) {
    while (deadline() <= now) derive(now, hosts_.find(timers_.begin()->second));
}

std::optional<Catalogue::Action> Catalogue::poll() {
    auto action = outbox_.pop();
    const auto* const woken = action ? std::get_if<Woken>(&*action) : nullptr;
    if (woken == nullptr) return action;
    const auto found = names_.find(woken->name);
    found->second.is_woken = false;
    if (found->second.instances.empty()) {
        dropped_index_ = std::max(dropped_index_, found->second.index);
        labels_.erase({control::dns_label(found->first), found->first});
        names_.erase(found);
    }
    return action;
}

// -- For the disk and for the publisher --

std::map<MemberId, std::optional<StoredHost>> Catalogue::take_unsaved() {
    std::map<MemberId, std::optional<StoredHost>> changes;
    if (!is_settled_) return changes;
    for (const MemberId id : std::exchange(unsaved_, {})) {
        const auto found = hosts_.find(id);
        const bool is_kept = found != hosts_.end() && !GV_MUTANT(forget_hosts) &&
                             (!found->second.instances.empty() ||
                              found->second.status == control::MemberStatus::dead);
        if (!is_kept) {
            if (saved_.erase(id) > 0) changes[id] = std::nullopt;
            continue;
        }
        const Host& host = found->second;
        StoredHost& stored = changes[id].emplace(StoredHost{
            .description = host.face.description, .status = host.status, .since = host.since});
        for (const auto& [instance_id, instance] : host.instances)
            stored.instances.emplace_back(instance.number, instance.standing);
        saved_.insert(id);
    }
    return changes;
}

std::vector<EntryName> Catalogue::abandoned(Instant now) const {
    const auto first = std::ranges::find_if(
        hosts_, [](const auto& entry) { return is_present(entry.second.status); });
    if (first == hosts_.end() || first->first != self_) return {};
    std::vector<EntryName> names;
    for (const auto& [id, host] : hosts_) {
        if (host.status || now < host.since + kAbandonedAge) continue;
        for (const auto& [instance, unused] : host.instances)
            names.push_back({id, EntryKind::instance, instance});
        for (const auto& [instance, unused] : host.notes) names.push_back(note_name(id, instance));
        if (host.reported) names.push_back({id, EntryKind::statuses});
        if (host.described) names.push_back({id, EntryKind::host});
        if (names.size() >= kAbandonedMax) break;
    }
    if (names.size() > kAbandonedMax) names.resize(kAbandonedMax);
    return names;
}

Entries Catalogue::own_entries() const {
    Entries entries;
    const auto found = hosts_.find(self_);
    if (found == hosts_.end()) return entries;
    const Host& host = found->second;
    if (host.described) entries[{self_, EntryKind::host}] = host.described->content;
    for (const auto& [id, instance] : host.instances) {
        entries.emplace_hint(entries.end(), EntryName{self_, EntryKind::instance, id},
                             instance.held.content);
    }
    for (const auto& [id, note] : host.notes) entries[note_name(self_, id)] = note.content;
    if (host.reported) entries[{self_, EntryKind::statuses}] = host.reported->content;
    return entries;
}

const HostDescription* Catalogue::own_description() const {
    const auto found = hosts_.find(self_);
    const bool is_member = found != hosts_.end() && found->second.is_member;
    return is_member ? &found->second.face.description : nullptr;
}

std::vector<MemberId> Catalogue::remembered_as(std::string_view name) const {
    std::vector<MemberId> ids;
    for (const auto& [id, host] : hosts_) {
        const bool is_meant = host.face.description.name == name || control::id_text(id) == name;
        if (is_meant && host.status && !host.is_member) ids.push_back(id);
    }
    return ids;
}

bool Catalogue::has_unknown_hosts() const {
    return std::ranges::any_of(hosts_, [](const auto& entry) {
        const Host& host = entry.second;
        const bool has_readers = host.statuses.reads && !host.statuses.reads->empty();
        return !host.status && (has_readers || !host.instances.empty());
    });
}

}  // namespace grapevine::service
