#pragma once

#include <cstdint>
#include <string>

#include "render/system.hpp"

namespace grapevine::render {

/// The last handled sequence of each publisher's stream, which the hosts of a handler with
/// `run = "one"` share. A sequence only rises. Bounds: kHandlerPositionsMax streams.
class EventProgress {
public:
    /// Takes the result of `table`; anything else is empty.
    explicit EventProgress(const json::value& table);
    [[nodiscard]] const json::value& table() const { return table_; }

    /// Both ignore items that are neither an event nor a gap.
    void add(const Item& item);
    [[nodiscard]] bool has(const Item& item) const;

private:
    void raise(const std::string& stream, std::int64_t sequence);

    json::value table_;  ///< The stream that rose last is the last.
};

}  // namespace grapevine::render
