#include "service/note_writer.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>

#include "base/containers/most_frequent.hpp"
#include "control/reported_conditions.hpp"

namespace grapevine::service {
namespace {

const control::Condition* find_like(const std::vector<control::Condition>& conditions,
                                    const control::Condition& wanted) {
    const auto found = std::ranges::find_if(conditions, [&](const control::Condition& each) {
        return each.name == wanted.name && each.subject == wanted.subject;
    });
    return found == conditions.end() ? nullptr : &*found;
}

}  // namespace

void NoteWriter::adopt(Instant now, const Entries& published) {
    if (adopted_at_) return;
    adopted_at_ = now;
    for (const auto& [name, content] : published) {
        if (name.kind == EntryKind::note) {
            if (const auto note = decode_note(content))
                notes_[name.id] = {*note, {now, note->since_ms, now + pause_}};
        } else if (name.kind == EntryKind::bulletin) {
            bulletin_ = decode_bulletin(content).value_or(Bulletin());
        }
    }
    for (const control::Condition& condition : bulletin_.conditions)
        ages_[{condition.name, condition.subject}] = {now, condition.since_ms, now + pause_};
    ++version_;
    look_at_ = now;
}

void NoteWriter::postpone_refresh(Instant now, Age& age) const {
    const std::chrono::milliseconds lasted(time_.ms_of(now) - since_ms(age));
    age.refresh_at = now + std::max(pause_, std::min<Duration>(lasted, kRefreshMax));
}

Duration NoteWriter::random_wait(Duration max) {
    return Duration(
        static_cast<Duration::rep>(random_.below(static_cast<std::uint64_t>(max.count()))));
}

Duration NoteWriter::rare_wait() {
    // Each second earlier has a sixth of the hosts, so of 8,000 hosts one does not wait at all.
    constexpr std::uint64_t kGrowth = 6;
    std::chrono::seconds wait = kRareWait;
    while (wait.count() > 0 && random_.below(kGrowth) == 0) --wait;
    return wait;
}

// -- Instances --

void NoteWriter::look_at_instances(Instant now) {
    std::map<std::string, Note> next;
    bool is_changed = false;
    for (auto [id, trouble] : local_.troubles(now)) {
        const auto old = notes_.find(id);
        // The checks do not know over a restart of the daemon that the program has just begun.
        const bool is_still_opening =
            trouble.kind == NoteKind::failing && old != notes_.end() &&
            old->second.note.kind == NoteKind::starting && old->second.age.adopted_ms &&
            std::chrono::milliseconds(time_.ms_of(now) - since_ms(old->second.age)) <
                Health::kOpeningMax;
        if (is_still_opening) trouble.kind = NoteKind::starting;
        // A crash is over when the program works again, and not when it is started.
        const bool is_returning = trouble.kind == NoteKind::starting && old != notes_.end() &&
                                  old->second.note.kind == NoteKind::crashed;
        if (is_returning) trouble.kind = NoteKind::crashed;
        if (trouble.status == Status::starting && !is_returning && !trouble.check) continue;
        const bool is_same = old != notes_.end() && old->second.note.number == trouble.number &&
                             old->second.note.kind == trouble.kind &&
                             (!trouble.check || old->second.note.status == trouble.status);
        Note note = is_same ? old->second : Note{.note = {}, .age = {now, std::nullopt, now}};
        // After the restore of its host, an instance stays out until its checks have run.
        if (!is_same && trouble.kind == NoteKind::drained && bulletin_.drain &&
            !local_.drains().of_host())
            note.age.adopted_ms = bulletin_.drain->since_ms;
        note.note.number = trouble.number;
        note.note.status = trouble.status;
        note.note.kind = trouble.kind;
        note.note.check = std::move(trouble.check);
        note.note.since_ms = since_ms(note.age);
        if (!is_returning && (now >= note.age.refresh_at || trouble.kind == NoteKind::drained)) {
            std::string text = local_.reason_of(now, id);
            if (trouble.kind != NoteKind::drained) text = one_line(text, kNoteTextBytesMax);
            // A program that flaps has no result just after it was started again.
            if (text.empty() && trouble.kind == NoteKind::flapping && old != notes_.end())
                text = old->second.note.text;
            if (!is_same || text != note.note.text) postpone_refresh(now, note.age);
            note.note.text = std::move(text);
        }
        is_changed = is_changed || !is_same || note.note != old->second.note;
        next.emplace_hint(next.end(), id, std::move(note));
    }
    is_changed = is_changed || next.size() != notes_.size();
    notes_ = std::move(next);

    const auto before = bulletin_.drain;
    bulletin_.drain.reset();
    if (const auto& drain = local_.drains().of_host())
        bulletin_.drain = {drain->reason, before ? before->since_ms : time_.ms_of(now)};
    std::vector<MaintenanceWindow> windows = local_.drains().windows();
    correction_ms_ = time_.correction_ms();
    for (MaintenanceWindow& window : windows) window.until_ms += correction_ms_;
    is_changed = std::exchange(bulletin_.windows, windows) != windows || is_changed;
    if (is_changed || bulletin_.drain != before) ++version_;
    local_version_ = local_.version();
    // The output of a check changes without a new version.
    look_at_ = notes_.empty() ? kNever : now + kPauseMin;
}

// -- Conditions --

void NoteWriter::set_conditions(Instant now, const std::vector<control::Condition>& present,
                                std::size_t hosts, const std::set<std::string>& common) {
    const auto size = static_cast<std::int64_t>(std::max<std::size_t>(hosts, 1));
    pause_ = std::max(kPauseMin, kPausePerHost * size);
    spread_ = kSpreadPerHost * size;
    present_.clear();
    for (control::Condition condition : present) {
        condition.subject = one_line(condition.subject, kServiceTextBytesMax);
        condition.text = one_line(condition.text, control::kConditionTextBytesMax);
        condition.cure = one_line(condition.cure, control::kConditionTextBytesMax);
        if (find_like(present_, condition) != nullptr) continue;
        ages_.try_emplace({condition.name, condition.subject}, Age{now, std::nullopt, now});
        present_.push_back(std::move(condition));
    }
    const bool is_starting = adopted_at_ && now < *adopted_at_ + kRediscovery;
    std::erase_if(ages_, [&](const auto& entry) {
        control::Condition key;
        std::tie(key.name, key.subject) = entry.first;
        return find_like(present_, key) == nullptr && !(is_starting && entry.second.adopted_ms);
    });
    if (!adopted_at_) return;
    const std::vector<control::Condition> wanted = publishable();
    const auto is_due = [&](const control::Condition& condition) {
        const control::Condition* const old = find_like(bulletin_.conditions, condition);
        if (old == nullptr || old->since_ms != condition.since_ms) return true;
        return *old != condition && now >= ages_.at({condition.name, condition.subject}).refresh_at;
    };
    if (wanted.size() == bulletin_.conditions.size() && std::ranges::none_of(wanted, is_due)) {
        conditions_due_ = kNever;
    } else if (conditions_due_ == kNever) {
        conditions_due_ = std::max(now, paid_until_) + random_wait(spread_);
    }
    const auto begins_rarely = [&](const control::Condition& each) {
        return is_due(each) && !common.contains(each.name);
    };
    const auto ends_rarely = [&](const control::Condition& each) {
        return find_like(wanted, each) == nullptr && !common.contains(each.name);
    };
    const bool is_rare = std::ranges::any_of(wanted, begins_rarely) ||
                         std::ranges::any_of(bulletin_.conditions, ends_rarely);
    if (!is_rare || spread_ <= kRareWait) {
        rare_due_ = kNever;
    } else if (rare_due_ == kNever) {
        rare_due_ = std::max(now, paid_until_) + rare_wait();
    }
    if (now >= rare_due_) conditions_due_ = now;
}

std::vector<control::Condition> NoteWriter::conditions() const {
    std::vector<control::Condition> dated = present_;
    for (control::Condition& condition : dated)
        condition.since_ms = since_ms(ages_.at({condition.name, condition.subject}));
    return dated;
}

std::vector<control::Condition> NoteWriter::publishable() const {
    std::vector<control::Condition> wanted = conditions();
    std::erase_if(wanted, [](const control::Condition& each) {
        return each.audience() != control::ConditionAudience::all_hosts;
    });
    if (wanted.size() <= kBulletinConditionsMax) return wanted;
    const std::string more =
        fmt::format(" (and {} more on this host)", wanted.size() - kBulletinConditionsMax);
    trim_most_frequent(wanted, kBulletinConditionsMax, &control::Condition::name);
    wanted.back().text =
        one_line(wanted.back().text, control::kConditionTextBytesMax - more.size()) + more;
    return wanted;
}

void NoteWriter::publish_conditions(Instant now) {
    bulletin_.conditions = publishable();
    for (auto& [key, age] : ages_) postpone_refresh(now, age);
    paid_until_ = std::max(paid_until_, now - (kBurst - 1) * pause_) + pause_;
    conditions_due_ = rare_due_ = kNever;
    ++version_;
}

// -- All entries --

void NoteWriter::set_dismissals(std::vector<Dismissal> dismissals) {
    if (dismissals.size() > kDismissalsMax)
        dismissals.erase(dismissals.begin(), dismissals.end() - kDismissalsMax);
    if (std::exchange(bulletin_.dismissals, dismissals) != dismissals) ++version_;
}

void NoteWriter::set_testimonies(Instant now, std::vector<Testimony> testimonies) {
    if (!adopted_at_) return;
    testimonies.resize(std::min(testimonies.size(), kTestimoniesMax));
    testimonies_ = std::move(testimonies);
    if (testimonies_ == bulletin_.testimonies) {
        testimonies_due_ = kNever;
    } else if (testimonies_due_ == kNever) {
        testimonies_due_ = now + random_wait(std::min(spread_, kTestimonySpreadMax));
    }
}

void NoteWriter::advance(Instant now) {
    if (!adopted_at_) return;
    const bool is_redated = !bulletin_.windows.empty() && correction_ms_ != time_.correction_ms();
    if (now >= look_at_ || local_version_ != local_.version() || is_redated) look_at_instances(now);
    if (now >= testimonies_due_) {
        testimonies_due_ = kNever;
        bulletin_.testimonies = testimonies_;
        ++version_;
    }
    if (now >= conditions_due_) publish_conditions(now);
}

void NoteWriter::add_entries(MemberId self, EncodedEntries& entries) const {
    for (const auto& [id, kept] : notes_) entries[{self, EntryKind::note, id}] = encode(kept.note);
    if (bulletin_ != Bulletin()) entries[{self, EntryKind::bulletin}] = encode(bulletin_);
}

}  // namespace grapevine::service
