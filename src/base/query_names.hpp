#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "base/limits.hpp"

namespace grapevine {

/// Queries that every daemon answers itself. Applications cannot serve them.
inline constexpr std::array<std::string_view, 5> kBuiltInQueries = {"version", "keys", "clock",
                                                                    "config", "reachability"};
/// Asks a host for the checks of its service with this id, and their last results. The answer is
/// the JSON of GET .../local-services/{service}, or empty if it has no such service.
inline constexpr std::string_view kServiceQuery = "gv.service";
/// Asks a host about its readers of a service; see service/inquiry.hpp.
inline constexpr std::string_view kReadersQuery = "gv.readers";
/// Names with this prefix are reserved for the daemon.
inline constexpr std::string_view kReservedQueryPrefix = "gv.";

/// Letters, digits and -._ so that it needs no escaping in a path; not empty.
constexpr bool is_query_name(std::string_view name) {
    const auto is_legal = [](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
               (letter >= '0' && letter <= '9') || letter == '-' || letter == '.' || letter == '_';
    };
    return !name.empty() && name.size() <= kQueryNameBytesMax &&
           std::ranges::all_of(name, is_legal);
}

constexpr bool is_built_in_query(std::string_view name) {
    return name.starts_with(kReservedQueryPrefix) ||
           std::ranges::find(kBuiltInQueries, name) != kBuiltInQueries.end();
}

}  // namespace grapevine
