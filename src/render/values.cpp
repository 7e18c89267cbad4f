#include "render/values.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "base/checksum.hpp"

namespace grapevine::render {

std::string to_json(const json::value& value) {
    return json::serialize(value);
}

bool has(const Texts& texts, std::string_view text) {
    return std::find(texts.begin(), texts.end(), text) != texts.end();
}

std::uint64_t hash_of(std::string_view text) {
    return mix64(fnv1a(as_bytes(text)));
}

}  // namespace grapevine::render
