#pragma once

#include "runtime/http/probe.hpp"

// Redirects, by the rules of the HTTP client of Go (net/http), which Consul's checks use.
namespace grapevine::runtime {

/// It has the status 301, 302, 303, 307 or 308, and a location.
[[nodiscard]] bool is_redirect(const HttpResponse& answer);

/// The request that follows `asked` after such an answer. 307 and 308 keep the method and the body;
/// the others make a GET of all but HEAD. Credentials and cookies go to no other host. It has no
/// `check_server`. Refuses a location that is no http or https URL, without quoting it.
[[nodiscard]] Outcome<HttpProbe> redirected(HttpProbe asked, const HttpResponse& answer);

}  // namespace grapevine::runtime
