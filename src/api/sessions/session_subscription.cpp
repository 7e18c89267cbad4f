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

}  // namespace

using control::LogItem;

boost::json::object position_item_schema(Schemas& schemas) {
    return schema_of_answer<PositionItem>(schemas);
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
    if (sent_bytes_ >= kSubscriptionWindowBytes) return;
    items_.swap(items);
    reader_.read(kSubscriptionReadItemsMax, bytes_max, *this);
    const client::LogReader::Position news = reader_.take_position();
    if (is_position_due_ || news != client::LogReader::Position::told)
        items_ += position("position", news);
    sent_bytes_ += items_.size();
    if (sent_bytes_ >= kSubscriptionWindowBytes) items_ += position("paused");
    items_.swap(items);
}

/// Otherwise the last events of other topics could look lost after the restart.
std::string SessionSubscription::last_items() {
    return reader_.has_untold_sequences() && sent_bytes_ < kSubscriptionWindowBytes
               ? position("position")
               : "";
}

void SessionSubscription::take(const LogItem& item, std::string_view cursor) {
    append_item(items_ += "data: ", item, cursor, name_);
    items_ += "\n\n";
}

void SessionSubscription::take(const client::Missed& missed, std::string_view cursor) {
    items_ += session_item(encode_missed(missed, cursor, name_).json);
}

std::string SessionSubscription::position(std::string_view type, client::LogReader::Position news) {
    reported_offset_ = reader_.offset();
    is_position_due_ = false;
    return session_item(encode(PositionItem{type, name_, reader_.cursor(),
                                            news == client::LogReader::Position::doubtful}));
}

}  // namespace grapevine::api
