#pragma once

#include <cstdint>
#include <string>

#include "control/subscription_cursor.hpp"
#include "render/system.hpp"

namespace grapevine::render {

/// What an item of a subscription says about lost events.
enum class Loss : std::uint8_t {
    none,
    /// Nothing shows a loss, or a publisher has restarted. A gap names no topic, so otherwise each
    /// crash of any publisher would run all handlers of all hosts.
    doubt,
    likely,
};

/// How far a handler has come in its subscription, and what its cursor can prove after a restart.
class EventPlace {
public:
    /// Takes the result of `save`, or null.
    explicit EventPlace(const json::value& saved);
    [[nodiscard]] json::object save() const;

    /// Moves past the next item.
    Loss pass(const Item& item, WallTime wall);
    /// Empty before the first item.
    [[nodiscard]] std::string cursor() const { return cursor_.text(); }
    /// A cursor that was saved without `names_all_streams` does not name all events that are older
    /// than the handler, so a restarted daemon delivers some. Only their dates show that.
    [[nodiscard]] bool is_before_start(const Item& event) const;

private:
    control::SubscriptionCursor cursor_;
    std::int64_t first_start_ms_ = 0;
    bool names_all_streams_ = false;
    /// With which cursor it has met the last restart of its daemon.
    enum class Resumed : std::uint8_t { never, with_some_streams, with_all_streams };
    Resumed resumed_ = Resumed::never;
};

}  // namespace grapevine::render
