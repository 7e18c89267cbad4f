#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"

// The model of templates is JSON. What is missing, or has another type, reads as empty or zero:
// every member can write to the shared map.
namespace grapevine::render {

namespace json = boost::json;
using Texts = std::vector<std::string>;

const json::value& field(const json::value& object, std::string_view key);
std::string text_in(const json::value& object, std::string_view key);
/// A text, or the bytes of "KEY_base64".
std::string bytes_in(const json::value& object, std::string_view key);
std::int64_t number_in(const json::value& object, std::string_view key);
const json::array& list_in(const json::value& object, std::string_view key);
const json::object& table_in(const json::value& object, std::string_view key);

/// Null if it is not JSON.
json::value from_json(std::string_view text);
std::string to_json(const json::value& value);

bool has(const Texts& texts, std::string_view text);
/// The same on all hosts.
std::uint64_t hash_of(std::string_view text);

}  // namespace grapevine::render
