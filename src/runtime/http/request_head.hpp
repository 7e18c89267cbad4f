#pragma once

#include <boost/beast/http/message.hpp>
#include <expected>

#include "runtime/http/http_types.hpp"

// The rules of RFC 9112 for the head of a request that Beast does not check. For the sources of
// this folder only.
namespace grapevine::runtime {

/// Method, path, query and header fields; or the answer that refuses the request. After a refusal
/// the end of the body is not known, so the connection must be closed.
///
/// A target in absolute form ("http://host/path") becomes its path and the field Host.
[[nodiscard]] std::expected<HttpRequest, HttpResponse> read_request_head(
    const boost::beast::http::request_header<>& head, std::size_t target_bytes_max);

/// 414.
[[nodiscard]] HttpResponse target_too_long(std::size_t target_bytes_max);

}  // namespace grapevine::runtime
