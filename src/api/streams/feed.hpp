#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/json/encode.hpp"
#include "api/text.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// Where a reader begins.
struct FeedStart {
    enum class From : std::uint8_t { oldest, now };
    From from = From::now;
    std::optional<Cursor> cursor;  ///< If set, `from` is not used.
};

/// `cursor` and `from` come from a client. Refuses both together. Of the cursor of a session, it
/// uses the position.
[[nodiscard]] Outcome<FeedStart> parse_feed_start(const std::optional<std::string>& cursor,
                                                  const std::optional<std::string>& from,
                                                  std::string_view cursor_field);

/// One reader of one log. Pages, server-sent events and WebSockets use it.
///
/// A cursor is the position *after* its item. A reader that continues from its last cursor misses
/// and repeats nothing. The position of a cursor is unknown if the cursor comes from another life
/// of the log, or from beyond its end. Then the reader receives a `missed` item without a number,
/// and continues with the oldest item of the log: it can recognise repeated items by their ids. The
/// reader also receives a `missed` item for items that fell out of the log, with their number
/// (before the filter).
class Feed {
public:
    Feed(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
         const FeedStart& start, std::optional<std::string> subscription);

    /// The next items: at most `items_max` of the log, and one `missed`.
    [[nodiscard]] std::vector<StreamItem> read(std::size_t items_max, std::size_t bytes_max);
    /// The same without a copy: each item is valid during its call. False if there was none.
    bool read(std::size_t items_max, std::size_t bytes_max,
              const std::function<void(const StreamItem&)>& take);

    /// The position after the last item that `read` returned.
    [[nodiscard]] std::string cursor() const;
    [[nodiscard]] bool is_at_end() const;
    /// The name that the client gave it, if it can have several.
    [[nodiscard]] const std::optional<std::string>& subscription() const { return subscription_; }

private:
    std::shared_ptr<const control::Log> log_;
    std::shared_ptr<void> interest_;  ///< Keeps the subscription to the topics of the filter.
    control::Log::Filter filter_;
    std::optional<std::string> subscription_;
    std::string life_;
    std::uint64_t offset_ = 0;
    bool has_lost_position_ = false;
    // Only their memory is kept between reads.
    control::Log::Page page_;
    StreamItem item_;
};

}  // namespace grapevine::api
