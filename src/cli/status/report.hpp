#pragma once

#include <boost/json/value.hpp>
#include <string>

#include "cli/remote.hpp"

// Collects what is wrong, for `grapevine status` and `top`. A report is:
//
//     {"is_ok", "problem_count", "now_ms", "overlays": [STATUS], "problems": [PROBLEM]}
//
// STATUS is the answer of GET /v1/overlays/O/status. For an overlay without that route it is made
// here, from the members. The outer "problems" are those of this daemon that no STATUS has. What
// could not be examined is a problem of the kind "unexamined", so "is_ok" never rests on a gap.
namespace grapevine::cli {

/// Of all overlays of the daemon.
Attempt<boost::json::value> report_on_daemon(Remote& remote);

/// `overlay`: the answer of GET /v1/overlays/O. Conditions of other overlays are left out.
Attempt<boost::json::value> report_on_overlay(Remote& remote, const boost::json::value& overlay);

}  // namespace grapevine::cli
