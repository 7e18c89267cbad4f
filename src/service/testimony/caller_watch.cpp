#include "service/testimony/caller_watch.hpp"

#include <algorithm>
#include <cassert>

#include "control/limits.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::service {
namespace {

using control::ServiceRow;

/// DNS and Consul's API ignore the case of a tag, and DNS its punctuation too.
bool has_tags(const ServiceRow& row, const std::vector<std::string>& tags) {
    return std::ranges::all_of(tags, [&](const std::string& tag) {
        return std::ranges::count(row.instance.tags, control::dns_label(tag), control::dns_label) >
               0;
    });
}

bool is_too_large(const std::vector<std::string>& tags) {
    return tags.size() > kWatchedTagsMax || std::ranges::any_of(tags, [](const std::string& tag) {
               return tag.size() > kWatchedTagBytesMax;
           });
}

/// Whether this host has announced a maintenance of the instance that has not ended. Once the
/// program has ended, only its service is known.
bool is_in_maintenance(const HostRecord& host, const std::string& service, const std::string& id,
                       std::int64_t now_ms) {
    const auto held = host.notes.find("");
    if (held == host.notes.end()) return false;
    const auto instance = host.instances.find(id);
    const std::uint32_t number = instance == host.instances.end() ? 0 : instance->second.number;
    const Bulletin bulletin = decode_bulletin(held->second.content).value_or(Bulletin());
    return std::ranges::any_of(bulletin.windows, [&](const MaintenanceWindow& window) {
        return now_ms < window.until_ms && window.number == number &&
               (number != 0 || window.service == service);
    });
}

/// Whether the last instance that callers had is in an announced maintenance. That of another one
/// does not excuse its end. If this host has seen none, any maintenance of the service does.
bool is_announced(const HostRecords& hosts, const std::string& service, const Probes::Key& last,
                  std::int64_t now_ms) {
    if (last == Probes::Key()) {
        return std::ranges::any_of(hosts, [&](const auto& each) {
            return is_in_maintenance(each.second, service, "", now_ms);
        });
    }
    const auto host = hosts.find(last.first);
    return host != hosts.end() && is_in_maintenance(host->second, service, last.second, now_ms);
}

}  // namespace

void CallerWatch::resume(Instant now, const Testimony& testimony) {
    if (testimony.cause == Testimony::Cause::outdated_file) return;
    questions_[{testimony.service, testimony.wish}] = {
        .asked_at = now,
        .has_had_instance = true,
        .unserved_since = std::min(now, time_.instant_of(testimony.since_ms)),
        .lookups = testimony.is_insistent ? kInsistentLookups : 1,
        .is_insistent = testimony.is_insistent,
        .was_blocked = testimony.cause == Testimony::Cause::unreachable};
    ports_.want(testimony.service, now + kQuestionLife);
}

void CallerWatch::set_absent(std::vector<std::string> names) {
    absent_ = std::move(names);
}

void CallerWatch::forget(const std::string& name) {
    std::erase_if(questions_, [&](const auto& each) { return each.first.first == name; });
    ports_.forget(name);
}

void CallerWatch::note(Instant now, const std::string& name, control::CallerWish wish,
                       control::Asking asking, Duration waits) {
    ports_.want(name, now + waits + kQuestionLife);
    if (is_too_large(wish.tags)) wish.tags.clear();
    const auto [found, is_new] = questions_.try_emplace({name, std::move(wish)});
    auto& [key, question] = *found;
    judge(now, key, question);
    if (is_new && (!question.has_had_instance || questions_.size() > kQuestionsWatchedMax)) {
        questions_.erase(found);
        return;
    }
    question.waits_until = std::max(question.waits_until, now + waits);
    count_lookup(now, key, question, asking);
}

void CallerWatch::count_lookup(Instant now, const Key& key, Question& question,
                               control::Asking asking) {
    question.asked_at = now;
    const bool is_excused = asking == control::Asking::standing && !key.second.tags.empty() &&
                            question.has_ended_on_purpose;
    if (question.answer < Answer::no_instance || !question.has_had_instance || is_excused) return;
    question.unserved_since = std::min(question.unserved_since, now);
    question.lookups = std::min(question.lookups + 1, kInsistentLookups);
    question.is_insistent =
        question.lookups == kInsistentLookups && now >= question.unserved_since + kInsistenceTime;
    judge(now, key, question);
}

void CallerWatch::tick(Instant now, const std::function<bool(const std::string&)>& is_awaited) {
    std::erase_if(questions_,
                  [&](const auto& each) { return now >= each.second.asked_at + kQuestionLife; });
    for (auto& [key, question] : questions_) {
        const bool is_waiting = now < question.waits_until && is_awaited(key.first);
        const bool is_unserved = question.unserved_since != kNever;
        // Without pings and probes, an instance that cannot be reached would seem to be back.
        if (is_unserved) selector_.inspect(now, key.first);
        // Slow probes change no list.
        if (question.was_blocked || ports_.has_blocked(key.first)) question.index = 0;
        if (is_unserved || is_waiting) judge(now, key, question);
        if (is_waiting) count_lookup(now, key, question, control::Asking::standing);
    }
}

/// Finds whether it has had an instance, and how the last one has ended. `rows`: those with its
/// tags.
void CallerWatch::follow_instances(const control::ServiceList& list,
                                   const std::vector<const ServiceRow*>& rows,
                                   Question& question) const {
    const auto kind_of = [&](const ServiceRow& row) {
        const auto note =
            catalogue_.host_table().records().at(row.host_id).note_of(row.instance.id);
        if (note) return note->kind;
        if (row.instance.status == Status::starting) return NoteKind::starting;
        return row.instance.status == Status::maintenance ? NoteKind::drained : NoteKind::failing;
    };
    bool is_on_purpose = true;
    bool has_begun = false;
    for (const ServiceRow* row : rows) {
        const NoteKind kind = kind_of(*row);
        if (kind == NoteKind::starting) continue;
        has_begun = true;
        is_on_purpose = kind == NoteKind::drained || kind == NoteKind::stopped;
        if (!is_on_purpose || question.last_instance == Probes::Key())
            question.last_instance = row->key();
        if (!is_on_purpose) break;
    }
    // An instance that has only lost the tag has not been stopped.
    question.has_ended_on_purpose =
        is_on_purpose && (has_begun || std::ranges::none_of(list.rows(), [&](const auto& row) {
                              return row->key() == question.last_instance;
                          }));
    const auto is_optional = [](const auto& row) {
        return control::wishes_of(row->instance.metadata).is_optional;
    };
    if (has_begun) question.has_had_instance = !std::ranges::all_of(list.rows(), is_optional);
}

void CallerWatch::find_answer(const control::Outlook& known, const control::Choice& choice,
                              Question& question) const {
    bool has_blocked = false;
    bool has_accepted = question.was_blocked;
    question.answer = Answer::no_instance;
    for (std::size_t at = 0; at < choice.rows().size(); ++at) {
        if (!is_used(choice.pick(at))) continue;
        using enum control::Evidence::Port;
        const ServiceRow& row = *choice.rows()[at];
        const control::Evidence evidence = known.evidence_of(row);
        if (is_reached(evidence)) {
            using enum SlowProbes::Reach;
            const auto reach = evidence.port == accepts ? open : ports_.reach_of(row);
            if (reach == open || (reach == unproven && !question.was_blocked)) {
                question.answer = Answer::good;
                return;
            }
            has_blocked = true;
        }
        has_accepted = has_accepted || ports_.has_accepted(row);
        const bool is_asked = evidence.port == queued || evidence.port == pending;
        question.answer =
            is_asked || question.answer == Answer::unknown ? Answer::unknown : Answer::unreachable;
    }
    if (has_blocked && !has_accepted) question.answer = Answer::good;
    if (has_blocked && has_accepted) question.was_blocked = true;
}

void CallerWatch::judge(Instant now, const Key& key, Question& question) {
    const auto& [name, wish] = key;
    const auto outlook = selector_.outlook_of(now, name);
    if (const std::uint64_t index = catalogue_.index_of(name);
        std::exchange(question.index, index) != index) {
        const auto list = catalogue_.find(name);
        std::vector<const ServiceRow*> rows;
        for (const auto& row : list->rows()) {
            if (has_tags(*row, wish.tags)) rows.push_back(row.get());
        }
        follow_instances(*list, rows, question);
        const control::Outlook agreed;
        const control::Outlook& known = outlook ? *outlook : agreed;
        const control::Choice choice(known, wish.ignores_policy ? control::Policy() : known.policy,
                                     rows);
        find_answer(known, choice, question);
    }
    question.has_had_instance =
        question.has_had_instance || std::ranges::binary_search(absent_, name);
    const auto expected = catalogue_.expected().find(name);
    if (expected != catalogue_.expected().end() && expected->second.retired_ms != 0)
        question.has_had_instance = false;
    question.good_since =
        question.answer == Answer::good ? std::min(question.good_since, now) : kNever;
    const bool is_planned = question.unserved_since != kNever &&
                            question.answer == Answer::no_instance &&
                            is_announced(catalogue_.host_table().records(), name,
                                         question.last_instance, time_.ms_of(now));
    if (!question.has_had_instance || is_planned || question.good_since <= now - kRecoveryTime) {
        question.unserved_since = kNever;
        question.lookups = 0;
        question.is_insistent = false;
        question.was_blocked = false;
    }
    if (question.unserved_since == kNever || question.answer == Answer::good) {
        question.cause.reset();
    } else if (question.answer != Answer::unknown) {
        question.cause = question.answer == Answer::unreachable ? Testimony::Cause::unreachable
                                                                : Testimony::Cause::no_instance;
    }
}

std::vector<Testimony> CallerWatch::testimonies() const {
    std::vector<Testimony> all;
    for (const auto& [key, question] : questions_) {
        if (!question.cause) continue;
        all.push_back({.service = key.first,
                       .cause = *question.cause,
                       .wish = key.second,
                       .since_ms = time_.ms_of(question.unserved_since),
                       .is_insistent = question.is_insistent});
    }
    return all;
}

void CallerWatch::check_invariants() const {
    assert(questions_.size() <= kQuestionsWatchedMax);
    for (const auto& [key, question] : questions_) {
        assert(!is_too_large(key.second.tags));
        assert((question.unserved_since == kNever) == (question.lookups == 0));
        assert(!question.is_insistent || question.lookups == kInsistentLookups);
        assert(!question.cause || (question.lookups > 0 && question.answer != Answer::good));
    }
}

}  // namespace grapevine::service
