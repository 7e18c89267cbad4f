#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "runtime/http/http_types.hpp"

namespace grapevine::runtime {

/// What the head of an answer says about its connection.
enum class HttpEnding : std::uint8_t {
    keep_alive,
    keep_alive_1_0,  ///< HTTP/1.0 closes a connection unless the answer says otherwise.
    close,
};

/// Appends the status line and the headers, without the empty line after them. An answer with
/// status 503 gets a Retry-After if it has none. For the sources of this folder only.
void append_head(std::string& out, const HttpResponse& response,
                 std::optional<std::size_t> content_length, HttpEnding ending);

/// A value may quote text of a client: a line break in it does not start another header.
void append_header(std::string& out, std::string_view name, std::string_view value);

}  // namespace grapevine::runtime
