#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/json/encode.hpp"
#include "api/text.hpp"
#include "client/log_reader.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// `cursor` and `from` come from a client. Refuses both together. Of the cursor of a session, it
/// uses the position.
[[nodiscard]] Outcome<client::ReaderStart> parse_feed_start(
    const std::optional<std::string>& cursor, const std::optional<std::string>& from,
    std::string_view cursor_field);

/// A `client::LogReader` whose items are JSON, for pages, server-sent events and WebSockets. Its
/// cursors are positions, so after a restart its client must recognise repeated events by their
/// ids.
class Feed {
public:
    Feed(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
         const client::ReaderStart& start, std::optional<std::string> subscription);

    /// See client::LogReader.
    void account(control::ClientProgram program) { reader_.account(std::move(program)); }
    void wake_with(std::function<void()> wake) { reader_.wake_with(std::move(wake)); }
    void catch_up() { reader_.catch_up(); }
    [[nodiscard]] const control::Backlog& backlog() const { return *reader_.backlog(); }

    /// The next items: at most `items_max` of the log, and one `missed`.
    [[nodiscard]] std::vector<StreamItem> read(std::size_t items_max, std::size_t bytes_max);
    /// The same without a copy: each item is valid during its call. False if there was none.
    bool read(std::size_t items_max, std::size_t bytes_max,
              const std::function<void(const StreamItem&)>& take);

    /// The position after the last item that `read` returned.
    [[nodiscard]] std::string cursor() const { return reader_.cursor(); }
    [[nodiscard]] bool is_at_end() const { return reader_.is_at_end(); }
    /// The name that the client gave it, if it can have several.
    [[nodiscard]] const std::optional<std::string>& subscription() const { return subscription_; }

private:
    client::LogReader reader_;
    std::optional<std::string> subscription_;
    StreamItem item_;  ///< Only its memory is kept between reads.
};

}  // namespace grapevine::api
