#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/status.hpp"
#include "status/tallies.hpp"

// The list of problems, as a function of what is known about all hosts. Hosts that know the same
// get the same list, apart from those that cannot reach each other.
//
// A cause is listed once, however many members, instances or hosts it affects. What follows from it
// for services stands under it, and is no problem of its own.
namespace grapevine::status {

/// Faults that begin within this time of each other can have one cause.
inline constexpr std::int64_t kTogetherMs = 30'000;

/// When a service that is short of instances had its last change before that; 0 if not known.
using LastChange = std::function<std::int64_t(const std::string& service)>;

/// Without the names of overlay and host, and without an index. Its problems are in the order
/// in which they explain each other, and do not know their past (Incidents).
[[nodiscard]] control::StatusView find_problems(const Overview& overview, const Tallies& tallies,
                                                const LastChange& last_change = {});

/// Makes `other` a part of `cause`.
void absorb(control::ProblemView& cause, control::ProblemView other);

struct Dismissed {
    std::vector<std::string> ids;
    std::vector<service::Dismissal> dismissals;
    std::vector<std::string> unserved{};  ///< The services whose testimony this host withdraws.
    bool has_hosts = false;  ///< This and the next: what it needs the right to silence.
    std::vector<std::string> services{};
};
/// `wanted`: the id of a problem of `view`, or the name of a member, zone or service. Refused if
/// there is no such problem, or if it can still end by itself.
[[nodiscard]] Outcome<Dismissed> dismiss(const Overview& overview, const control::StatusView& view,
                                         const std::string& wanted, std::int64_t now_ms);

/// "template_failing on web-1: nginx"; `where` is "web-1" or "3 hosts".
[[nodiscard]] std::string headline_of(const control::Condition& condition, std::string_view where);

}  // namespace grapevine::status
