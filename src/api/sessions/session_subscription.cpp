#include "api/sessions/session_subscription.hpp"

#include <utility>

#include "api/json/encode.hpp"

namespace grapevine::api {
namespace {

/// Items of one turn of one subscription.
constexpr std::size_t kSubscriptionReadItemsMax = 64;

struct PositionItem {
    std::string_view type;
    std::string_view subscription;
    std::string cursor;
    bool is_doubtful = false;
};
void add_fields(AnswerFields& to, const PositionItem& item) {
    to.name("PositionItem", "The whole cursor. After paused, put the subscription again.");
    to.add("type", item.type, {.one_of = {"position", "paused"}});
    to.add("subscription", item.subscription);
    to.add("cursor", item.cursor);
    to.add_optional("is_doubtful", item.is_doubtful,
                    {"It has moved over events that were gone when this daemon started."});
}

struct BatchItem {
    std::string_view subscription;
    std::string_view cursor;
    std::string_view life;
    std::uint64_t offset = 0;
    WallTime seen_at;
    std::size_t bytes = 0;
};
void add_fields(AnswerFields& to, const BatchItem& item, const control::LogItem::Event& first) {
    to.name("BatchItem", "Raw events follow this line. See docs/reference/batches.md.");
    to.add_constant("type", "batch");
    to.add("subscription", item.subscription);
    to.add("cursor", item.cursor, {"Before the first event."});
    to.add("life", item.life);
    to.add("offset", item.offset);
    to.add("publisher", first.publisher);
    to.add("epoch", first.epoch);
    to.add_optional("channel", first.channel);
    to.add("sequence", first.sequence);
    to.add("published_at_ms", first.published_at.unix_ms);
    to.add("seen_at_ms", item.seen_at.unix_ms);
    to.add("bytes", item.bytes);
}

}  // namespace

using control::LogItem;

boost::json::object position_item_schema(Schemas& schemas) {
    return schema_of_answer<PositionItem>(schemas);
}

boost::json::object batch_item_schema(Schemas& schemas) {
    return schema_of_answer<BatchItem, LogItem::Event>(schemas);
}

Outcome<std::shared_ptr<SessionSubscription>> SessionSubscription::open(
    std::shared_ptr<control::Log> log, SubscribeMessage wanted) {
    GV_TRY(client::TopicFilter::parse(wanted.topics));
    client::ReaderStart start;
    if (wanted.from == "oldest") start.from = client::ReaderStart::From::oldest;
    if (wanted.cursor) start.cursor = GV_TRY(client::SessionCursor::parse(*wanted.cursor));
    control::Log::Filter filter{std::move(wanted.topics), wanted.with_members, wanted.with_records,
                                std::move(wanted.state_prefixes), std::move(wanted.services)};
    return std::make_shared<SessionSubscription>(
        std::move(wanted.id),
        client::LogReader(log, std::move(filter), start, client::LogReader::Memory::sequences));
}

void SessionSubscription::read(std::string& items, std::size_t bytes_max) {
    if (sent_bytes_ >= window_bytes_) return;
    items_.swap(items);
    reader_.read(wants_batches_ ? kPageItemsMax : kSubscriptionReadItemsMax, bytes_max, *this);
    const client::LogReader::Position news = reader_.take_position();
    if (is_position_due_ || news != client::LogReader::Position::told)
        items_ += position("position", news);
    sent_bytes_ += items_.size();
    if (sent_bytes_ >= window_bytes_) items_ += position("paused");
    items_.swap(items);
}

void SessionSubscription::advance() {
    reader_.catch_up();
    is_position_due_ = reader_.offset() != reported_offset_;
}

/// Otherwise the last events of other topics could look lost after the restart.
std::string SessionSubscription::last_items() {
    reader_.catch_up();
    return reader_.has_untold_sequences() && sent_bytes_ < window_bytes_ ? position("position")
                                                                         : "";
}

void SessionSubscription::take(const LogItem& item, std::string_view cursor) {
    append_item(items_ += "data: ", item, cursor, name_);
    items_ += "\n\n";
}

void SessionSubscription::take(const client::Missed& missed, std::string_view cursor) {
    items_ += session_item(encode_missed(missed, cursor, name_).json);
}

void SessionSubscription::take_batch(const LogItem& item, ByteView batch, std::string_view cursor) {
    AnswerFields fields(items_ += "data: {");
    add_fields(fields,
               BatchItem{name_, cursor, reader_.life(), item.offset, item.seen_at, batch.size()},
               std::get<LogItem::Event>(item.what));
    // With room for the last line feed, which would otherwise move a large event once more.
    items_.reserve(items_.size() + batch.size() + 3);
    items_.append("}\n").append(as_text(batch)).append("\n");
}

std::string SessionSubscription::position(std::string_view type, client::LogReader::Position news) {
    reported_offset_ = reader_.offset();
    is_position_due_ = false;
    return session_item(encode(PositionItem{type, name_, reader_.cursor(),
                                            news == client::LogReader::Position::doubtful}));
}

}  // namespace grapevine::api
