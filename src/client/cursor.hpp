#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.hpp"

namespace grapevine::client {

/// A position in a log: "<life>-<offset>". Clients do not interpret it.
struct Cursor {
    std::string life;
    std::uint64_t offset = 0;
};

[[nodiscard]] std::string to_string(const Cursor& cursor);
void append_cursor(std::string& text, std::string_view life, std::uint64_t offset);
[[nodiscard]] Outcome<Cursor> parse_cursor(std::string_view text, std::string_view field);

}  // namespace grapevine::client
