#pragma once

#include <boost/beast/http/fields.hpp>

#include "runtime/http/http_types.hpp"
#include "runtime/text.hpp"

namespace grapevine::runtime {

/// The header of a parsed message. For the sources of this folder only.
inline HttpHeaders headers_of(const boost::beast::http::fields& fields) {
    HttpHeaders headers;
    for (const auto& field : fields) {
        headers.push_back({in_lower_case(field.name_string()), std::string(field.value())});
    }
    return headers;
}

}  // namespace grapevine::runtime
