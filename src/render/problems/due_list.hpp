#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "render/values.hpp"

// Lists with `due`. Their handlers tell people that an outage is over, so a row leaves such a list
// only when the daemon knows that.
namespace grapevine::render {

/// A daemon that has just started needs up to 20 seconds to find its incidents again.
inline constexpr Duration kRediscoveryTime = std::chrono::seconds(30);

/// fresh: the renderer has followed the daemon for less than kRediscoveryTime.
enum class Contact : std::uint8_t { fresh, steady };

/// Of an entry of a problem's `alerts` in the API.
bool is_critical_alert(const json::value& alert);

/// What people should be told of: a row for each critical alert, and one for each incident that has
/// a warning.
class DueList {
public:
    DueList() = default;
    /// `problems`: the rows of the problems in the daemon's `status`, by id.
    DueList(const json::value& status, const std::map<std::string, json::value>& problems);

    /// By id.
    [[nodiscard]] std::vector<const json::value*> rows() const;
    /// The same rows are due, and the same ones may end.
    [[nodiscard]] bool is_like(const DueList& other) const;
    /// The rows of `due`, and those of `reported` that are not known to be over, sorted by id.
    [[nodiscard]] json::array with_unfinished(const json::array& due, const json::array& reported,
                                              Contact contact) const;

private:
    std::map<std::string, json::value> rows_;
    std::set<std::string> unfinished_;  ///< The ids of all that the daemon lists, in any form.
    bool is_isolated_ = false;
    bool is_cut_ = false;
};

/// Adds the rows of a `failed` run that nobody has been told of, so that an outage of the receiver
/// loses no incident. At most kAlertsMax.
void add_undelivered(json::array& list, const json::array& failed, const json::array& reported);

/// Of lists by name: what another host needs to go on from them, as a value of the shared map.
/// Empty if that would be too large.
std::string shared_form(const json::value& lists);

}  // namespace grapevine::render
