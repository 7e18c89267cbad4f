#pragma once

#include <cstddef>
#include <fmt/core.h>
#include <string>
#include <string_view>

#include "cli/views/text.hpp"

namespace grapevine::cli {

/// A line for standard error about a list that the daemon cuts at `count_max` without a mark. Empty
/// if the list is shorter. Safe to print.
inline std::string full_list_warning(std::size_t count, std::size_t count_max,
                                     std::string_view what) {
    if (count < count_max) return {};
    return fmt::format("warning: the daemon lists only {} {}; there may be more\n", count,
                       safe_text(what));
}

}  // namespace grapevine::cli
