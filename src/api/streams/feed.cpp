#include "api/streams/feed.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "api/sessions/session_cursor.hpp"

namespace grapevine::api {

Outcome<FeedStart> parse_feed_start(const std::optional<std::string>& cursor,
                                    const std::optional<std::string>& from,
                                    std::string_view cursor_field) {
    FeedStart start;
    if (cursor && from) {
        return refuse(Refusal::Code::invalid, "both a cursor and from are given",
                      "a cursor says where to begin: leave out from", "from");
    }
    if (cursor && cursor->contains("at:")) {
        start.cursor = GV_TRY(SessionCursor::parse(*cursor)).at;
    } else if (cursor) {
        start.cursor = GV_TRY(parse_cursor(*cursor, cursor_field));
    } else if (from) {
        static constexpr std::string_view kPlaces[] = {"oldest", "now"};
        GV_TRY_VOID(check_choice("from", *from, kPlaces));
        if (*from == "oldest") start.from = FeedStart::From::oldest;
    }
    return start;
}

Feed::Feed(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
           const FeedStart& start, std::optional<std::string> subscription)
    : log_(log),
      interest_(filter.topics.empty() ? nullptr : log->want(filter.topics)),
      filter_(std::move(filter)),
      subscription_(std::move(subscription)),
      life_(log_->life()) {
    if (!start.cursor) {
        offset_ = start.from == FeedStart::From::oldest ? log_->oldest() : log_->next();
        return;
    }
    has_lost_position_ = start.cursor->life != life_ || start.cursor->offset > log_->next();
    offset_ = has_lost_position_ ? log_->oldest() : start.cursor->offset;
}

std::vector<StreamItem> Feed::read(std::size_t items_max, std::size_t bytes_max) {
    std::vector<StreamItem> items;
    read(items_max, bytes_max, [&items](const StreamItem& item) { items.push_back(item); });
    return items;
}

bool Feed::read(std::size_t items_max, std::size_t bytes_max,
                const std::function<void(const StreamItem&)>& take) {
    bool has_items = std::exchange(has_lost_position_, false);
    if (has_items)
        take(encode_missed(MissedReason::unknown_position, std::nullopt, cursor(), subscription_));
    // A read may pass over a stretch in which nothing passes the filter: go on until something
    // does.
    while (!is_at_end()) {
        log_->read_into(page_, offset_, filter_, items_max, bytes_max);
        if (page_.missed > 0) {
            offset_ += page_.missed;
            // Some of the missed items can lie between those of the page.
            if (!page_.items.empty()) offset_ = std::min(offset_, page_.items.front()->offset);
            take(encode_missed(MissedReason::overrun, page_.missed, cursor(), subscription_));
        }
        for (const auto& item : page_.items) {
            item_.cursor.clear();
            append_cursor(item_.cursor, life_, item->offset + 1);
            item_.kind = append_item(item_.json, *item, item_.cursor, subscription_);
            take(item_);
            release_if_large(item_.json);
        }
        has_items = has_items || page_.missed > 0 || !page_.items.empty();
        page_.items.clear();
        if (page_.next <= offset_) break;
        offset_ = page_.next;
        if (has_items) break;
    }
    return has_items;
}

std::string Feed::cursor() const {
    return to_string(Cursor{life_, offset_});
}

bool Feed::is_at_end() const {
    return !has_lost_position_ && offset_ >= log_->next();
}

}  // namespace grapevine::api
