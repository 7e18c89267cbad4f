#pragma once

#include <string>

namespace grapevine::api {

/// The OpenAPI 3.1 document of this API, one line of JSON. It is made from the table of routes, the
/// kinds of problems, and the functions that describe bodies and answers.
[[nodiscard]] const std::string& openapi_document();

}  // namespace grapevine::api
