#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/http.hpp"

// Pages of the sites in `http.origins`: the CORS protocol of the Fetch standard, section 3.2.
namespace grapevine::api {

/// The header Origin of the request, if it is one of `origins`.
[[nodiscard]] std::optional<std::string> allowed_origin(const Request& request,
                                                        const std::vector<std::string>& origins);

/// An exchange whose answers a page of `origin` may read, errors included.
[[nodiscard]] std::shared_ptr<Exchange> readable_by(std::string origin,
                                                    std::shared_ptr<Exchange> exchange);

/// The answer to the OPTIONS that a browser sends before a request with a token.
[[nodiscard]] Response preflight_response();

}  // namespace grapevine::api
