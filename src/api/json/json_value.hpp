#pragma once

#include <boost/json/value.hpp>
#include <string_view>

#include "api/limits.hpp"
#include "base/error.hpp"

namespace grapevine::api {

/// One JSON document of any shape (RFC 8259, UTF-8). Keys of objects stay in the order of the text.
///
/// Refuses bad grammar, an empty text, text after the document, nesting deeper than
/// `kJsonDepthMax`, and duplicate keys, because two readers could use different ones. Each refusal
/// has the place. The caller limits the size of the text: a value needs up to 24 times as much
/// memory.
[[nodiscard]] Outcome<boost::json::value> parse_json(std::string_view bytes);

}  // namespace grapevine::api
