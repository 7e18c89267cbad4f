#include "api/sessions/session_subscription.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "api/json/encode.hpp"

namespace grapevine::api {
namespace {

/// Items of one turn of one subscription.
constexpr std::size_t kSubscriptionReadItemsMax = 64;

struct PositionItem {
    std::string_view type;
    std::string_view subscription;
    std::string cursor;
};
void add_fields(AnswerFields& to, const PositionItem& item) {
    to.name("PositionItem", "The whole cursor. After paused, put the subscription again.");
    to.add("type", item.type, {.one_of = {"position", "paused"}});
    to.add("subscription", item.subscription);
    to.add("cursor", item.cursor);
}

}  // namespace

using control::LogItem;

boost::json::object position_item_schema(Schemas& schemas) {
    return schema_of_answer<PositionItem>(schemas);
}

Outcome<std::shared_ptr<SessionSubscription>> SessionSubscription::open(
    std::shared_ptr<control::Log> log, SubscribeMessage wanted) {
    auto self = std::make_shared<SessionSubscription>();
    self->topics_ = GV_TRY(client::TopicFilter::parse(wanted.topics));
    self->cursor_.at = {log->life(), log->oldest()};
    if (wanted.cursor) self->cursor_ = GV_TRY(SessionCursor::parse(*wanted.cursor));
    self->name_ = std::move(wanted.id);
    self->filter_ = {{},
                     wanted.with_members,
                     wanted.with_records,
                     std::move(wanted.state_prefixes),
                     std::move(wanted.services)};
    if (!wanted.topics.empty()) {
        self->filter_.topics.emplace_back(">");
        self->interest_ = log->want(wanted.topics);
    }
    self->log_ = std::move(log);
    const Cursor at = self->cursor_.at;
    if (!wanted.cursor) {
        if (wanted.from != "oldest") self->skip_to(self->log_->next());
    } else if (!self->cursor_.has_streams() && at.life == self->log_->life() &&
               at.offset <= self->log_->next()) {
        self->skip_to(at.offset);
    }
    return self;
}

/// Earlier events must be in the cursor, or they would be delivered after a restart.
void SessionSubscription::skip_to(std::uint64_t offset) {
    cursor_.at.offset = log_->oldest();
    while (!topics_.is_empty() && cursor_.at.offset < offset) {
        const auto page = log_->read(cursor_.at.offset, {filter_.topics}, kPageItemsMax, SIZE_MAX);
        for (const auto& item : page.items) {
            if (item->offset >= offset) break;
            if (const auto* const event = std::get_if<LogItem::Event>(&item->what)) {
                cursor_.pass({event->publisher, event->epoch, event->sequence, event->channel});
            } else if (const auto* const gap = std::get_if<LogItem::Gap>(&item->what)) {
                cursor_.pass({gap->publisher, gap->epoch, gap->last, gap->channel});
            }
        }
        cursor_.at.offset = page.next;
    }
    cursor_.at.offset = offset;
}

void SessionSubscription::read(std::string& items, std::size_t bytes_max) {
    if (sent_bytes_ >= kSubscriptionWindowBytes) return;
    items_.swap(items);
    Cursor& at = cursor_.at;
    if (sent_bytes_ == 0 && (at.life != log_->life() || at.offset > log_->next())) {
        at = {log_->life(), log_->oldest()};
        items_ += session_item(
            encode_missed(MissedReason::unknown_position, {}, cursor_.change(), name_).json);
    }
    while (items_.empty() && at.offset < log_->next()) {
        log_->read_into(page_, at.offset, filter_, kSubscriptionReadItemsMax, bytes_max);
        if (page_.missed > 0) {
            at.offset += page_.missed;
            // Some of the missed items can lie between those of the page.
            if (!page_.items.empty()) at.offset = std::min(at.offset, page_.items.front()->offset);
            items_ += session_item(
                encode_missed(MissedReason::overrun, page_.missed, cursor_.change(), name_).json);
        }
        for (const auto& item : page_.items) take(*item);
        page_.items.clear();
        at.offset = page_.next;
    }
    if (is_position_due_) add_position("position");
    sent_bytes_ += items_.size();
    if (sent_bytes_ >= kSubscriptionWindowBytes) add_position("paused");
    items_.swap(items);
}

void SessionSubscription::take(const LogItem& item) {
    cursor_.at.offset = item.offset + 1;
    if (const auto* const event = std::get_if<LogItem::Event>(&item.what)) {
        take_event(item, *event);
    } else if (const auto* const gap = std::get_if<LogItem::Gap>(&item.what)) {
        const control::EventId last{gap->publisher, gap->epoch, gap->last, gap->channel};
        const std::uint64_t before = cursor_.pass(last);
        if (before < gap->last) add_gap(item.seen_at, last, before == 0 ? gap->first : before + 1);
    } else if (const auto* const group = std::get_if<LogItem::Members>(&item.what)) {
        for (const control::MemberView& member : group->members) {
            // A reader that stops within the group gets all of it again.
            cursor_.at.offset = item.offset + (&member == &group->members.back() ? 1 : 0);
            add({0, item.seen_at, LogItem::Member{group->kind, member}}, cursor_.change());
        }
    } else {
        add(item, cursor_.change());
    }
}

void SessionSubscription::take_event(const LogItem& item, const LogItem::Event& event) {
    id_.publisher = event.publisher;
    id_ = {std::move(id_.publisher), event.epoch, event.sequence, event.channel};
    const control::EventId& id = id_;
    const std::uint64_t before = cursor_.pass(id);
    if (event.sequence <= before) return;
    if (before != 0 && event.sequence > before + 1) {
        // A reader that stops after the gap must still get the event.
        cursor_.at.offset = item.offset;
        add_gap(item.seen_at, {id.publisher, id.epoch, id.sequence - 1, id.channel}, before + 1);
        cursor_.at.offset = item.offset + 1;
    }
    if (!topics_.matches(event.topic)) return cursor_.hold_back(id);
    add(item, cursor_.change(id));
}

void SessionSubscription::add_gap(WallTime seen_at, const control::EventId& last,
                                  std::uint64_t first) {
    add({0, seen_at, LogItem::Gap{last.publisher, last.epoch, first, last.sequence, last.channel}},
        cursor_.change(last));
}

void SessionSubscription::add(const LogItem& item, std::string_view cursor) {
    append_item(items_ += "data: ", item, cursor, name_);
    items_ += "\n\n";
}

void SessionSubscription::add_position(std::string_view type) {
    items_ += session_item(encode(PositionItem{type, name_, cursor_.text()}));
    reported_offset_ = cursor_.at.offset;
    is_position_due_ = false;
}

}  // namespace grapevine::api
