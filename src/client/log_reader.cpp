#include "client/log_reader.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/mutant.hpp"
#include "client/event_log.hpp"
#include "client/event_run.hpp"
#include "client/limits.hpp"
#include "client/stream_break.hpp"

namespace grapevine::client {

using control::LogItem;

LogReader::LogReader(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
                     const ReaderStart& start, Memory memory)
    : log_(log),
      interest_(filter.topics.empty() ? nullptr : log->want(filter.topics)),
      backlog_(std::make_shared<control::Backlog>(
          control::Backlog{.topics = filter.topics, .prefixes = filter.state_prefixes})),
      memory_(memory),
      filter_(std::move(filter)),
      noticed_until_(log->now()) {
    if (has_sequences() && !filter_.topics.empty()) {
        topics_ = TopicFilter::parse(filter_.topics).value_or(TopicFilter());
        filter_.topics = {">"};
        filter_.with_runs = true;
    }
    cursor_.at = {log->life(), log->oldest()};
    if (!start.cursor) {
        if (start.from == ReaderStart::From::oldest) return;
        began_at_ = noticed_until_;
        skip_to(log->next());
        return;
    }
    const Cursor& at = start.cursor->at;
    has_lost_position_ = at.life != log->life() || at.offset > log->next();
    if (has_sequences()) cursor_ = *start.cursor;
    if (has_lost_position_) return;
    noticed_until_ = log->born_at();
    if (!cursor_.has_streams()) skip_to(at.offset);
}

void LogReader::account(control::ClientProgram program, const control::Backlog* earlier) {
    backlog_->program = std::move(program);
    backlog_->offset = offset();
    backlog_->counted_from = log_->next();
    if (earlier != nullptr && earlier->topics == backlog_->topics) {
        backlog_->counted_from = earlier->counted_from;
        backlog_->missed_events = earlier->missed_events;
        backlog_->reported_at = earlier->reported_at;
    }
    if (!backlog_->topics.empty()) log_->watch(backlog_);
}

void LogReader::expect_progress(const control::Backlog* earlier) {
    backlog_->progress =
        earlier != nullptr && earlier->progress ? *earlier->progress : control::ReadProgress();
    backlog_->progress->rewind(has_lost_position_ ? 0 : offset());
}

void LogReader::read_to(const Cursor& position) {
    if (backlog_->progress && position.life == log_->life())
        backlog_->progress->read_to(log_->now(), position.offset);
}

void LogReader::note_sent(std::uint64_t offset, std::uint64_t count) {
    if (backlog_->progress) backlog_->progress->sent(offset, count, [this] { return log_->now(); });
}

/// Earlier events must be in the cursor, or they would be delivered after a restart.
void LogReader::skip_to(std::uint64_t offset) {
    constexpr std::size_t kStepItems = 1000;  // Nothing special in this value.
    cursor_.at.offset = offset;
    if (topics_.is_empty()) return;
    for (const control::Log::StreamTail& tail : log_->tails()) {
        if (tail.offset < offset) cursor_.pass(tail.last);
    }
    for (std::uint64_t next = log_->oldest(); next < offset;) {
        const auto page =
            log_->read(next, {.topics = filter_.topics, .with_runs = true}, kStepItems, SIZE_MAX);
        for (const auto& item : page.items) {
            if (item->offset >= offset) break;
            if (const auto* const event = std::get_if<LogItem::Event>(&item->what)) {
                const auto count =
                    std::min<std::uint64_t>(event->entries.count, offset - item->offset);
                cursor_.pass(
                    {event->publisher, event->epoch, event->sequence + count - 1, event->channel});
            } else if (const auto* const gap = std::get_if<Gap>(&item->what);
                       gap && gap->last > 0) {
                cursor_.pass({gap->publisher, gap->epoch, gap->last, gap->channel});
            }
        }
        next = page.next;
    }
}

void LogReader::wake_with(std::function<void()> wake) {
    control::Log::Filter filter = filter_;
    filter.topics = backlog_->topics;
    follower_ = log_->follow({.filter = std::move(filter),
                              .wake = std::move(wake),
                              .backlog = backlog_,
                              .has_sequences = !topics_.is_empty()});
}

void LogReader::catch_up() {
    if (!follower_) return;
    log_->catch_up(*follower_);
    cursor_.at.offset = std::max(offset(), follower_->offset);
    for (const control::EventId& id : follower_->passed) {
        if (cursor_.pass(id) < id.sequence) cursor_.hold_back(id);
    }
    follower_->passed.clear();
}

bool LogReader::read(std::size_t items_max, std::size_t bytes_max, Sink& sink) {
    catch_up();
    sink_ = &sink;
    has_items_ = false;
    if (std::exchange(has_lost_position_, false)) resume();
    // A page can be a stretch of which the subscriber gets nothing: go on until it gets something.
    while (!is_at_end()) {
        log_->read_into(page_, offset(), filter_, items_max, bytes_max);
        if (page_.missed > 0) take_overrun();
        for (const auto& item : page_.items) take(*item);
        page_.items.clear();
        cursor_.at.offset = page_.next;
        if (has_items_) break;
    }
    sink_ = nullptr;
    backlog_->offset = offset();
    if (follower_ && is_at_end()) begin_idle();
    return has_items_;
}

void LogReader::begin_idle() {
    log_->begin_idle(*follower_);
    if (!std::exchange(may_be_behind_, false) || topics_.is_empty()) return;
    log_->expect_gaps([this](const control::EventId& last) {
        const std::uint64_t passed = cursor_.passed(last);
        return passed == 0 ? unmet_.contains({last.publisher, last.epoch}) : passed < last.sequence;
    });
}

void LogReader::resume() {
    cursor_.at = {log_->life(), log_->oldest()};
    const auto is_passed = [this](const control::Log::StreamTail& tail) {
        return tail.dropped <= cursor_.passed(tail.last);
    };
    emit(
        Missed{.cause = Missed::Cause::daemon_restart,
               .is_covered = !topics_.is_empty() && std::ranges::all_of(log_->tails(), is_passed)});
    pass_dropped_streams();
}

void LogReader::take_overrun() {
    const bool is_covered = !topics_.is_empty() && offset() >= log_->events_whole_from();
    if (!is_covered) log_->note_overrun(page_.missed);
    may_be_behind_ = true;
    if (!is_covered && !topics_.is_empty()) {
        for (const control::Log::StreamTail& tail : log_->tails()) {
            if (tail.first_offset >= offset() && tail.dropped >= tail.first &&
                cursor_.passed(tail.last) == 0 && unmet_.size() < kCursorStreamsMax)
                unmet_.try_emplace({tail.last.publisher, tail.last.epoch}, tail.first);
        }
    }
    cursor_.at.offset += page_.missed;
    // Some of the missed items can lie between those of the page.
    if (!page_.items.empty()) cursor_.at.offset = std::min(offset(), page_.items.front()->offset);
    emit(Missed{Missed::Cause::overrun, page_.missed, is_covered});
    pass_dropped_streams();
}

/// No later event may come that would move the cursor in these streams, and the same loss would be
/// reported again after each restart.
void LogReader::pass_dropped_streams() {
    if (topics_.is_empty()) return;
    for (const control::Log::StreamTail& tail : log_->tails()) {
        if (tail.offset >= offset()) continue;
        const control::EventId& last = tail.last;
        const std::uint64_t first = first_unread(last, cursor_.pass(last));
        if (first == 0) {
            withhold(last, Position::due);
        } else if (first <= last.sequence) {
            emit_gap(tail.seen_at, {last.publisher, last.epoch, first, last.sequence});
        }
    }
}

std::uint64_t LogReader::first_unread(const control::EventId& id, std::uint64_t before) {
    if (before != 0) return before + 1;
    if (id.channel != 0) return 0;
    const auto known = unmet_.extract({id.publisher, id.epoch});
    return known ? known.mapped() : 0;
}

void LogReader::take(const LogItem& item) {
    cursor_.at.offset = item.offset + 1;
    if (const auto* const event = std::get_if<LogItem::Event>(&item.what))
        return take_events(item, *event);
    if (const auto* const gap = std::get_if<Gap>(&item.what)) return take_gap(item.seen_at, *gap);
    const auto* const group = std::get_if<LogItem::Members>(&item.what);
    if (group == nullptr || !has_sequences()) return emit(item);
    for (const control::MemberView& member : group->members) {
        // A reader that stops within the group gets all of it again.
        cursor_.at.offset = item.offset + (&member == &group->members.back() ? 1 : 0);
        emit(LogItem{0, item.seen_at, LogItem::Member{group->kind, member}});
    }
}

void LogReader::take_events(const LogItem& item, const LogItem::Event& event) {
    const bool is_large = event.entries.view().size() > kCopiedEntriesBytes;
    if ((event.is_run() || (is_large && sink_->wants_batches())) && take_together(item, event))
        return;
    if (!event.is_run()) return take_event(item, event);
    std::uint32_t index = 0;
    event.entries.for_each([&](const BatchEntry& entry) {
        const LogItem single = event_of_run(item, index++, entry);
        cursor_.at.offset = single.offset + 1;
        take_event(single, std::get<LogItem::Event>(single.what));
    });
}

/// Only in the plain case, in which the events follow the last one that the reader has passed.
bool LogReader::take_together(const LogItem& item, const LogItem::Event& event) {
    /// The head of a batch costs a client about as much as the JSON of so many events.
    constexpr std::uint32_t kBatchEventsMin = 4;
    id_ = {event.publisher, event.epoch, event.sequence, event.channel};
    const std::uint64_t before = cursor_.passed(id_);
    const bool follows = before == 0 ? !unmet_.contains({event.publisher, event.epoch})
                                     : before + 1 == event.sequence;
    if (!follows || event.existed_at < began_at_ || event.epoch == 0 || event.is_traced ||
        !event.after.empty())
        return false;
    const SharedBatch& entries = event.entries;
    // Most entries have the topic of the one before.
    auto is_wanted = [this, topic = std::string_view(),
                      matches = false](const BatchEntry& entry) mutable {
        if (entry.topic != std::exchange(topic, entry.topic)) matches = topics_.matches(topic);
        return matches;
    };
    std::uint32_t wanted = 0;
    entries.for_each([&](const BatchEntry& entry) { wanted += is_wanted(entry) ? 1 : 0; });
    if (wanted > 0) {
        if (!sink_->wants_batches() ||
            (entries.count < kBatchEventsMin && entries.view().size() <= kCopiedEntriesBytes))
            return false;
        Bytes chosen;
        if (wanted < entries.count) {
            std::uint64_t offset = item.offset;
            entries.for_each([&](const BatchEntry& entry) {
                const bool is_sent = is_wanted(entry);
                append_batch_entry(chosen, is_sent ? entry : BatchEntry());
                if (is_sent) note_sent(offset, 1);
                ++offset;
            });
        } else {
            note_sent(item.offset, wanted);
        }
        has_items_ = true;
        cursor_.at.offset = item.offset;
        sink_->take_batch(item, chosen.empty() ? entries.view() : ByteView(chosen),
                          cursor_.change());
    }
    cursor_.at.offset = item.offset + entries.count;
    id_.sequence += entries.count - 1;
    cursor_.pass(id_);
    if (wanted < entries.count) cursor_.hold_back(id_);
    return true;
}

void LogReader::take_event(const LogItem& item, const LogItem::Event& event) {
    const bool is_older = event.existed_at < began_at_;
    if (!has_sequences()) {
        if (!is_older) emit(item);
        return;
    }
    id_.publisher = event.publisher;
    id_ = {std::move(id_.publisher), event.epoch, event.sequence, event.channel};
    const std::uint64_t before = cursor_.pass(id_);
    if (event.sequence <= before && !GV_MUTANT(repeat_after_restart)) return;
    const std::uint64_t first = first_unread(id_, before);
    if (first != 0 && event.sequence > first && !is_older) {
        // A reader that stops after the gap must still get the event.
        cursor_.at.offset = item.offset;
        emit_gap(item.seen_at,
                 {event.publisher, event.epoch, first, event.sequence - 1, event.channel});
        cursor_.at.offset = item.offset + 1;
    }
    if (!topics_.matches(event.topic())) return cursor_.hold_back(id_);
    if (is_older) return withhold(id_, Position::due);
    note_sent(item.offset, 1);
    emit(item, &id_);
}

void LogReader::take_gap(WallTime seen_at, Gap gap) {
    const control::EventId last =
        gap.kind == Gap::Kind::broken
            ? break_of(gap.publisher, gap.epoch)
            : control::EventId{gap.publisher, gap.epoch, gap.last, gap.channel};
    const std::uint64_t before = has_sequences() ? cursor_.pass(last) : 0;
    const GapNotice notice = notice_for({.kind = gap.kind,
                                         .is_by_restart = gap.is_by_restart,
                                         .passed = before >= last.sequence ? GapCase::Passed::all
                                                   : before > 0            ? GapCase::Passed::some
                                                                           : GapCase::Passed::none,
                                         .is_before_begin = gap.existed_at < began_at_,
                                         .is_before_notice = gap.existed_at < noticed_until_});
    position_ = std::max(position_, notice.position);
    switch (notice.item) {
        case GapNotice::Item::none:
            if (notice.position != Position::told) cursor_.hold_back(last);
            return;
        case GapNotice::Item::gap_by_restart:
            gap.is_by_restart = true;
            return emit_gap(seen_at, gap);
        case GapNotice::Item::gap:
            if (before > 0) gap.first = before + 1;
            return emit_gap(seen_at, gap);
        case GapNotice::Item::publisher_restart:
            cursor_.hold_back(last);
            return emit(Missed{Missed::Cause::publisher_restart});
        case GapNotice::Item::late_contact:
            cursor_.hold_back(last);
            noticed_until_ = log_->now();
            return emit(Missed{Missed::Cause::late_contact});
    }
}

void LogReader::withhold(const control::EventId& id, Position position) {
    cursor_.hold_back(id);
    position_ = std::max(position_, position);
}

void LogReader::emit(const LogItem& item, const control::EventId* id) {
    has_items_ = true;
    sink_->take(item, cursor_of_item(id));
}

void LogReader::emit(const Missed& missed) {
    has_items_ = true;
    sink_->take(missed, cursor_of_item(nullptr));
}

void LogReader::emit_gap(WallTime seen_at, const Gap& gap) {
    const control::EventId last{gap.publisher, gap.epoch, gap.last, gap.channel};
    emit(LogItem{0, seen_at, gap}, &last);
}

std::string_view LogReader::cursor_of_item(const control::EventId* id) {
    if (has_sequences()) return id != nullptr ? cursor_.change(*id) : cursor_.change();
    position_text_.clear();
    append_cursor(position_text_, cursor_.at.life, offset());
    return position_text_;
}

std::string LogReader::cursor() const {
    return has_sequences() ? cursor_.text() : to_string(cursor_.at);
}

}  // namespace grapevine::client
