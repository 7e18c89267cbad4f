#pragma once

#include <boost/beast/http/fields.hpp>

#include "base/text.hpp"
#include "runtime/http/http_types.hpp"

namespace grapevine::runtime {

/// The header of a parsed message. For the sources of this folder only.
inline HttpHeaders headers_of(const boost::beast::http::fields& fields) {
    HttpHeaders headers;
    for (const auto& field : fields) {
        headers.push_back({to_lower(field.name_string()), std::string(field.value())});
    }
    return headers;
}

}  // namespace grapevine::runtime
