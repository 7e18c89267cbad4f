#pragma once

#include <chrono>
#include <cstdint>

#include "render/view.hpp"

// Lists with `due`. Their handlers tell people that an incident is over, so a row leaves such a
// list only when the daemon knows that.
namespace grapevine::render {

/// A daemon that has just started needs up to 20 seconds to find its incidents again.
inline constexpr Duration kRediscoveryTime = std::chrono::seconds(30);

/// fresh: the renderer has followed the daemon for less than kRediscoveryTime.
enum class Contact : std::uint8_t { fresh, steady };

/// Of an entry of `alerts` in the API.
bool is_critical_alert(const json::value& alert);

/// The rows of `due`, and those of `reported` that are not known to be over, sorted by id.
json::array with_unfinished(const json::array& due, const json::array& reported, const View& view,
                            Contact contact);

/// Adds the rows of a `failed` run that nobody has been told of, so that an outage of the receiver
/// loses no incident. At most kProblemsMax.
void add_undelivered(json::array& list, const json::array& failed, const json::array& reported);

}  // namespace grapevine::render
