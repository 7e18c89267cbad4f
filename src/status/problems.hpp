#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/status.hpp"
#include "status/picture.hpp"

// The list of problems, as a function of what is known about all hosts. Hosts that know the same
// get the same list, apart from those that cannot reach each other.
//
// A cause is listed once, however many members, instances or hosts it affects. What follows from it
// for services stands under it, and is no problem of its own.
namespace grapevine::status {

struct Overview {
    MemberId self;
    std::vector<HostView> hosts;  ///< By id, after `apply_dismissals`.
    /// Since when a service has too few instances, which no instance that is left can tell.
    std::function<std::int64_t(const std::string& service)> short_since_ms;
};

/// Without the names of overlay and host, and without an index.
[[nodiscard]] control::StatusView find_problems(const Overview& overview);

[[nodiscard]] control::ServiceDiagnosis diagnose(const std::vector<HostView>& hosts,
                                                 const std::string& service);

struct Dismissed {
    std::vector<std::string> ids;
    std::vector<service::Dismissal> dismissals;
};
/// `wanted`: the id of a problem of `view`, or the name of a member, zone or service. Refused if
/// there is no such problem, or if it can still end by itself.
[[nodiscard]] Outcome<Dismissed> dismiss(const Overview& overview, const control::StatusView& view,
                                         const std::string& wanted, std::int64_t now_ms);

/// "template_failing on web-1: nginx"; `where` is "web-1" or "3 hosts".
[[nodiscard]] std::string headline_of(const control::Condition& condition, std::string_view where);

}  // namespace grapevine::status
