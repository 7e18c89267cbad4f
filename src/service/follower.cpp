#include "service/follower.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "base/size.hpp"
#include "crypto/signed_bytes.hpp"

namespace grapevine::service {
namespace {

/// See Catalogue::Entry::open.
auto opening_of(MemberId host, std::string place, std::string value) {
    return [host, place = std::move(place), value = std::move(value)]() -> std::optional<Bytes> {
        const auto content = crypto::open_signed(host, place, as_bytes(value));
        if (!content) return std::nullopt;
        return Bytes(content->begin(), content->end());
    };
}

bool is_entry_of_services(const control::LogItem& item) {
    const auto* const state = std::get_if<control::LogItem::State>(&item.what);
    return state != nullptr && state->key.starts_with(kPrefix);
}

EntryChange change_in(const control::LogItem::State& state) {
    return {state.key, state.entry ? &*state.entry : nullptr};
}

/// A reading takes microseconds for each instance and host, and should use little of a processor.
Duration pause_between_readings(const Catalogue& catalogue) {
    const std::size_t count = catalogue.size() + 2 * catalogue.host_table().records().size();
    return std::clamp<Duration>(std::chrono::milliseconds(count), Follower::kRereadPause,
                                Settling::kWaitMax);
}

/// Drains give up on a machine that has announced its shutdown, without a warning. After the boot,
/// the disk may have instances whose drain was confirmed, and their hosts are found some round
/// trips before the map is compared. A mere restart must not wait for that: programs are calling.
bool may_have_missed_drains(const HostTable& table) {
    const auto own = table.records().find(table.self());
    if (own == table.records().end() || !own->second.statuses.is_shutting_down) return false;
    return std::ranges::any_of(table.records(), [&](const auto& entry) {
        const auto& [id, host] = entry;
        return id != table.self() && !host.instances.empty() && !host.visible.is_retired;
    });
}

}  // namespace

void Follower::start(Instant now, bool has_seeds) {
    is_running_ = true;
    has_seeds_ = has_seeds;
    started_at_ = now;
    is_loaded_ = false;
    settling_ = Settling{.started_at = now,
                         .has_seeds = has_seeds,
                         .has_old_members = catalogue_.own_description() != nullptr};
    if (std::exchange(obstacle_, std::nullopt)) outbox_.push(Turned{});
    read(/*is_audit=*/false);
}

void Follower::stop(Refusal reason) {
    is_running_ = is_loaded_ = false;
    reading_.reset();
    backlog_.clear();
    settling_.reset();
    next_reading_ = kNever;
    if (GV_MUTANT(answer_after_leave)) return;
    is_settled_ = false;
    obstacle_ = std::move(reason);
    outbox_.push(Turned{});
}

// -- What the overlay reports --

void Follower::take_news(Instant now, std::vector<control::LogItem>& items) {
    std::vector<control::LogItem> others;
    for (control::LogItem& item : items) {
        const bool is_ours = is_entry_of_services(item);
        // The reading that follows a start finds whatever is reported before it.
        if (is_running_ && is_ours)
            note_entry(now, std::get<control::LogItem::State>(std::move(item.what)));
        if (is_running_ && !is_ours) note(now, item.what);
        if (!is_ours) others.push_back(std::move(item));
    }
    items = std::move(others);
    if (!has_asked_to_continue_) work(now);
}

void Follower::note(Instant now, const control::LogItem::What& news) {
    using Item = control::LogItem;
    std::visit(Overloaded{
                   [&](const Item::StateReload&) { read_again(); },
                   [&](const Item::Member& changed) { note_member(now, changed); },
                   [&](const Item::Members& changed) {
                       for (const control::MemberView& member : changed.members)
                           note_member(now, {changed.kind, member});
                   },
                   [&](const Item::View& view) {
                       if (!settling_) return;
                       settling_->has_steady_view = view.size > 1;
                       if (!reading_) next_reading_ = now;
                   },
                   [](const auto& /*nothing about services*/) {},
               },
               news);
}

void Follower::note_entry(Instant now, control::LogItem::State changed) {
    if (changed.key == kAllEntriesKey) return read_again();
    const auto name = parse_key(changed.key);
    if (!name) return;
    if (reading_) reading_->changed_keys.insert(changed.key);
    // The answer to a write of this host comes right after its news, and must find it listed.
    const bool may_be_ours = name->host == catalogue_.host_table().self() ||
                             name->kind == EntryKind::expectation ||
                             name->kind == EntryKind::retirement;
    if (may_be_ours) return take_entry(now, change_in(changed), {});
    defer(name->host, std::move(changed));
}

void Follower::note_member(Instant now, control::LogItem::Member changed) {
    const MemberId id = changed.member.id;
    if (reading_) reading_->changed_members.insert(id);
    if (id == catalogue_.host_table().self()) return take_member(now, changed);
    defer(id, std::move(changed));
}

void Follower::defer(MemberId host, Backlog::Change change) {
    if (backlog_.add(host, std::move(change))) return;
    backlog_.clear();
    read_again();
}

void Follower::go_on(Instant now) {
    has_asked_to_continue_ = false;
    work(now);
}

void Follower::work(Instant now) {
    // The entries of so many hosts are looked at in a millisecond.
    constexpr std::size_t kSweptHosts = 500;
    if (!backlog_.is_empty()) take_changes(now, backlog_.take_step());
    // What waits is older than the answers of the reading, or was left out of them.
    if (backlog_.is_empty() && reading_ && (reading_->members || reading_->last_page)) {
        Reading& reading = *reading_;
        // So that the end of a grace does not count as a difference.
        catalogue_.advance(now);
        const std::uint64_t index = catalogue_.indexes().all;
        std::optional<MemberId> next = reading.next_host;
        if (reading.members) take_some_members(now, reading);
        if (reading.last_page) next = catalogue_.end_load(now, reading.next_host, kSweptHosts);
        reading.has_repaired = reading.has_repaired || catalogue_.indexes().all != index;
        reading.next_host = next.value_or(MemberId());
        if (!next) end_reading(now, reading.last_page.value_or(EntryPage()));
    }
    const bool is_left =
        !backlog_.is_empty() || (reading_ && (reading_->members || reading_->last_page));
    if (is_left && !std::exchange(has_asked_to_continue_, true)) outbox_.push(Continue{});
}

void Follower::take_changes(Instant now, const std::vector<Backlog::Change>& changes) {
    using Item = control::LogItem;
    std::vector<EntryChange> entries;
    for (const Backlog::Change& change : changes) {
        if (const auto* const state = std::get_if<Item::State>(&change))
            entries.push_back(change_in(*state));
    }
    const ProvenEntries proven = proven_by_manifests(overlay_, catalogue_.host_table(), entries);
    for (const Backlog::Change& change : changes) {
        std::visit(
            Overloaded{[&](const Item::State& state) { take_entry(now, change_in(state), proven); },
                       [&](const Item::Member& member) { take_member(now, member); }},
            change);
    }
}

void Follower::take_entry(Instant now, const EntryChange& change, const ProvenEntries& proven) {
    const auto& [key, entry] = change;
    auto name = parse_key(key);
    if (!name) return;
    Catalogue::Entry taken{.name = *std::move(name)};
    if (entry != nullptr) {
        const ByteView value = as_bytes(entry->value);
        taken.digest = fnv1a(value);
        if (catalogue_.confirm(taken.name, taken.digest)) return;
        if (taken.name.kind == EntryKind::host) {
            taken.open = opening_of(taken.name.host, signed_place(overlay_, key), entry->value);
        } else if (proven.contains(entry)) {
            taken.content = crypto::unverified_content(value);
        } else if (taken.name.is_signed()) {
            taken.content =
                crypto::open_signed(taken.name.host, signed_place(overlay_, key), value);
        } else {
            taken.content = value;
        }
        taken.version = entry->version;
        // Longer ago than this, only a wrong clock can have dated it.
        constexpr std::int64_t kAgeMaxMs = 10LL * 365 * 24 * 3600 * 1000;
        taken.age =
            std::chrono::milliseconds(std::clamp<std::int64_t>(entry->age_ms, 0, kAgeMaxMs));
    }
    catalogue_.take_entry(now, taken);
}

void Follower::take_member(Instant now, const control::LogItem::Member& changed) {
    if (changed.kind == control::MemberEvent::forgotten)
        return catalogue_.forget_member(now, changed.member.id);
    catalogue_.take_member(now, changed.member);
}

// -- Reading --

void Follower::read_again() {
    if (is_running_) read(/*is_audit=*/false);
}

void Follower::read(bool is_audit) {
    reading_ = Reading{.is_audit = is_audit};
    next_reading_ = kNever;
    is_due_ = false;
    catalogue_.begin_load();
    outbox_.push(ReadMembers{++last_reading_});
}

Follower::Reading* Follower::reading_of(Instant now, std::uint64_t number, bool is_answered) {
    if (!reading_ || number != last_reading_) return nullptr;
    // So that the end of a grace does not count as a difference.
    catalogue_.advance(now);
    if (is_answered) return &*reading_;
    reading_.reset();
    next_reading_ = now + kRereadPause;
    is_due_ = true;
    return nullptr;
}

void Follower::take_members(Instant now, std::uint64_t number,
                            Outcome<std::vector<control::MemberView>> members) {
    Reading* const reading = reading_of(now, number, members.has_value());
    if (reading == nullptr) return;
    reading->members = *std::move(members);
    work(now);
}

void Follower::take_some_members(Instant now, Reading& reading) {
    // An unchanged member costs a third of a changed one.
    constexpr std::size_t kMembersAtOnce = 3 * Backlog::kStepChanges;
    std::vector<control::MemberView>& members = reading.members.value();
    for (std::size_t count = 0; count < kMembersAtOnce && !members.empty(); ++count) {
        const control::MemberView& member = members.back();
        const bool is_being_reported = reading.is_audit &&
                                       member.status == control::MemberStatus::dead &&
                                       member.status_age_ms < kDeathReportedMs;
        reading.found_members.insert(member.id);
        if (!reading.changed_members.contains(member.id) && !is_being_reported)
            catalogue_.take_member(now, member);
        members.pop_back();
    }
    if (!members.empty()) return;
    reading.members.reset();
    std::set<MemberId> known = std::exchange(reading.found_members, {});
    known.merge(reading.changed_members);
    if (!settling_) catalogue_.keep_members(now, known);
    outbox_.push(ReadEntries{last_reading_, {}});
}

void Follower::take_page(Instant now, std::uint64_t number, const Outcome<EntryPage>& page) {
    if (number == kPoll) return handle_poll(now, page);
    Reading* const reading = reading_of(now, number, page.has_value());
    if (reading == nullptr) return;
    const std::uint64_t index = catalogue_.indexes().all;
    std::vector<EntryChange> changes;
    for (const control::StateEntryView& entry : page->entries) {
        if (!reading->changed_keys.contains(entry.key)) changes.push_back({entry.key, &entry});
    }
    const ProvenEntries proven = proven_by_manifests(overlay_, catalogue_.host_table(), changes);
    for (const EntryChange& change : changes) take_entry(now, change, proven);
    reading->has_repaired = reading->has_repaired || catalogue_.indexes().all != index;
    reading->is_audit = reading->is_audit && !page->is_reloading;
    if (!page->next.empty()) return outbox_.push(ReadEntries{number, page->next});
    reading->last_page.emplace(*page).entries.clear();
    work(now);
}

void Follower::end_reading(Instant now, const EntryPage& last) {
    if (reading_ && reading_->is_audit && reading_->has_repaired) ++repairs_;
    reading_.reset();
    follow_admission(now, last);
    map_status_ = status_in(last);
    next_poll_ = now + kRereadPause;
    // Otherwise the entries of hosts that have ended could pile up faster than audits remove them.
    constexpr Duration kBacklogPause = std::chrono::seconds(5);
    const bool has_backlog =
        catalogue_.host_table().abandoned(now).size() == HostTable::kAbandonedMax;
    next_reading_ = now + (has_backlog ? kBacklogPause : kAuditInterval);
    if (settling_) {
        if (!is_loaded_) {
            settling_->had_instances = catalogue_.size() > 0 && !last.is_newcomer &&
                                       !may_have_missed_drains(catalogue_.host_table());
        }
        settling_->is_read = true;
        settling_->is_synced = map_status_.is_synced;
        if (settling_->has_steady_view) next_reading_ = now + pause_between_readings(catalogue_);
    }
    is_complete_ = is_complete_ || map_status_.is_complete;
    const bool knows_all =
        !has_seeds_ || ((is_complete_ || last.may_be_first) && !last.may_miss_seeds);
    if (knows_all && std::exchange(may_miss_services_, false) && is_settled_)
        outbox_.push(Turned{});
    is_loaded_ = true;
}

Follower::MapStatus Follower::status_in(const EntryPage& last) {
    return {.is_synced = last.is_synced && !last.is_reloading,
            .is_complete = last.is_complete && !last.is_reloading,
            .may_be_first = last.may_be_first,
            .may_miss_seeds = last.may_miss_seeds};
}

Instant Follower::poll_deadline() const {
    const bool is_awaited =
        (settling_ && settling_->has_steady_view) || !is_complete_ || may_miss_services_;
    return is_awaited && is_loaded_ && !reading_ ? next_poll_ : kNever;
}

void Follower::handle_poll(Instant now, const Outcome<EntryPage>& page) {
    next_poll_ = now + kRereadPause;
    // The entries that came with the change may not have been reported yet, so it takes a reading.
    if (page && !reading_ && status_in(*page) != map_status_) read_again();
}

void Follower::follow_admission(Instant now, const EntryPage& last) {
    if (std::exchange(own_role_, last.own_role) != last.own_role) ++role_version_;
    const bool is_first = !evicted_;
    if (is_first) evicted_.emplace();
    for (const control::Eviction& eviction : last.evictions) {
        if (!evicted_->insert(eviction.host).second) continue;
        // The catalogue remembers dead hosts that the members have forgotten.
        const HostTable& table = catalogue_.host_table();
        const bool is_remembered =
            eviction.host != table.self() && table.records().contains(eviction.host);
        if (is_remembered) catalogue_.forget_member(now, eviction.host);
        if (is_remembered || !is_first) outbox_.push(eviction);
    }
}

void Follower::follow_completeness(Instant now) {
    if (!is_loaded_) return;
    const bool is_first = map_status_.may_be_first && !expects_others_;
    // The first member stays complete when others join it.
    if (!has_seeds_ || (is_first && now >= started_at_ + Settling::kWaitMax)) is_complete_ = true;
    if ((!is_complete_ || may_miss_services_) && !reading_)
        next_reading_ = std::min(next_reading_, now + pause_between_readings(catalogue_));
    const bool was_partial = std::exchange(is_partial_, !is_complete_ && !is_first);
    if (was_partial != is_partial_) outbox_.push(Turned{});
}

void Follower::advance(Instant now) {
    catalogue_.advance(now);
    // Both questions visit every host, so they are asked only when their answer counts.
    if (settling_ && settling_->is_read) {
        const HostTable& table = catalogue_.host_table();
        if (settling_->had_instances || !has_seeds_)
            settling_->has_unknown_hosts = table.has_unknown_hosts();
        if (settling_->is_synced && !settling_->had_instances)
            settling_->lacks_entries = table.has_undescribed_members();
    }
    follow_completeness(now);
    // A request should wait for a view that is about to be complete, and not be refused.
    const bool is_nearly_complete = is_partial_ || !backlog_.is_empty();
    if (settling_ && settling_->is_over(now) &&
        (!is_nearly_complete || now >= settling_->deadline())) {
        const bool has_old_members = settling_->has_old_members;
        settling_.reset();
        catalogue_.settle(now);
        if (!reading_ && is_complete_ && !may_miss_services_) next_reading_ = now + kAuditInterval;
        // Drops the members that the new overlay has not found again.
        if (has_old_members) read(/*is_audit=*/false);
        is_settled_ = true;
        outbox_.push(Turned{});
    }
    if (now < next_reading_) {
        if (now < poll_deadline()) return;
        next_poll_ = kNever;
        // The prefix is followed by base64url, whose letters all sort before the tilde.
        return outbox_.push(ReadEntries{kPoll, std::string(kPrefix) + '~'});
    }
    const bool is_audit = !is_due_ && !settling_ && is_complete_ && !may_miss_services_;
    read(is_audit);
    if (!is_audit) return;
    catalogue_.drop_unread_lists();
    Erase erase;
    for (EntryName& name : catalogue_.host_table().abandoned(now))
        erase.entries.emplace_back(std::move(name), std::nullopt);
    if (!erase.entries.empty()) outbox_.push(std::move(erase));
    const HostTable& table = catalogue_.host_table();
    if (const std::vector<Endpoint> lapsed = table.addresses_of_lapsed(); !lapsed.empty())
        outbox_.push(
            Contact{lapsed[to_size((table.self().value() + last_reading_) % lapsed.size())]});
}

Instant Follower::deadline() const {
    return std::min({catalogue_.deadline(), next_reading_, poll_deadline(),
                     settling_ ? settling_->deadline() : kNever});
}

}  // namespace grapevine::service
