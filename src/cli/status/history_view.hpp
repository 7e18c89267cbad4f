#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "cli/views/text.hpp"

// The answer of GET /v1/overlays/O/history, for people. All texts are safe to print.
namespace grapevine::cli {

/// The entries, oldest first.
std::string history_page(const boost::json::value& answer, const Paint& paint);

/// Lines that say what the answer lacks; empty if it is complete. `since_ms`: as in the request.
std::string history_remarks(const boost::json::value& answer, std::optional<std::int64_t> since_ms);

}  // namespace grapevine::cli
