#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace grapevine::cli {

/// One server-sent event.
struct ServerEvent {
    std::string id;    ///< The cursor, also if this event has none itself.
    std::string kind;  ///< "event", "gap", "member", "missed", ...; empty: only the id moved.
    std::string data;
};

/// Makes events of the lines of a stream (HTML standard, section 9.2.6). Unknown fields and
/// comments are ignored, as the standard asks.
class EventLines {
public:
    /// A line without its end. The empty line after an event returns it.
    std::optional<ServerEvent> take(std::string_view line);

private:
    std::string id_;
    std::string kind_;
    std::string data_;
    bool has_data_ = false;
    bool has_id_ = false;
};

}  // namespace grapevine::cli
