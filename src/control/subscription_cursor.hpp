#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <string_view>

namespace grapevine::control {

/// The cursor of a subscription in a session, put together from its items
/// (docs/reference/sessions.md). It has no more entries than the daemon's, apart from those that
/// came after the last whole cursor.
class SubscriptionCursor {
public:
    /// Takes a whole cursor, or a position alone as plain streams give it: `LIFE-OFFSET`.
    void replace(std::string_view whole);
    /// Takes the entries that an item changes.
    void merge(std::string_view entries);

    [[nodiscard]] bool is_empty() const { return position_.empty() && streams_.empty(); }
    /// With the streams that have changed last, if there are more than `streams_max`.
    [[nodiscard]] std::string text(std::size_t streams_max = std::string::npos) const;

private:
    std::string position_;
    std::list<std::string> streams_;  ///< Entries; the one that changed last is the first.
    std::map<std::string, std::list<std::string>::iterator> by_stream_;
};

}  // namespace grapevine::control
