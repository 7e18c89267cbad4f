#include "api/streams/feed.hpp"

#include <utility>

#include "client/session_cursor.hpp"

namespace grapevine::api {

Outcome<client::ReaderStart> parse_feed_start(const std::optional<std::string>& cursor,
                                              const std::optional<std::string>& from,
                                              std::string_view cursor_field) {
    client::ReaderStart start;
    if (cursor && from) {
        return refuse(Refusal::Code::invalid, "both a cursor and from are given",
                      "a cursor says where to begin: leave out from", "from");
    }
    if (cursor && cursor->contains("at:")) {
        start.cursor = GV_TRY(client::SessionCursor::parse(*cursor));
    } else if (cursor) {
        start.cursor.emplace().at = GV_TRY(parse_cursor(*cursor, cursor_field));
    } else if (from) {
        static constexpr std::string_view kPlaces[] = {"oldest", "now"};
        GV_TRY_VOID(check_choice("from", *from, kPlaces));
        if (*from == "oldest") start.from = client::ReaderStart::From::oldest;
    }
    return start;
}

Feed::Feed(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
           const client::ReaderStart& start, std::optional<std::string> subscription)
    : reader_(log, std::move(filter), start, client::LogReader::Memory::nothing),
      subscription_(std::move(subscription)) {}

std::vector<StreamItem> Feed::read(std::size_t items_max, std::size_t bytes_max) {
    std::vector<StreamItem> items;
    read(items_max, bytes_max, [&items](const StreamItem& item) { items.push_back(item); });
    return items;
}

bool Feed::read(std::size_t items_max, std::size_t bytes_max,
                const std::function<void(const StreamItem&)>& take) {
    struct Encoder final : client::LogReader::Sink {
        using Give = std::function<void(const StreamItem&)>;
        Encoder(Feed& of, const Give& to) : feed(of), give(to) {}

        void take(const control::LogItem& item, std::string_view cursor) override {
            StreamItem& encoded = feed.item_;
            encoded.cursor = cursor;
            encoded.kind = append_item(encoded.json, item, cursor, feed.subscription_);
            give(encoded);
            release_if_large(encoded.json);
        }
        void take(const client::Missed& missed, std::string_view cursor) override {
            give(encode_missed(missed, cursor, feed.subscription_));
        }

        Feed& feed;
        const Give& give;
    } encoder(*this, take);
    return reader_.read(items_max, bytes_max, encoder);
}

}  // namespace grapevine::api
