#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/json.hpp"

// The model of templates is JSON. It is read by base/json.hpp, because every member can write to
// the shared map.
namespace grapevine::render {

namespace json = boost::json;
using Texts = std::vector<std::string>;

std::string to_json(const json::value& value);

bool has(const Texts& texts, std::string_view text);
/// The same on all hosts.
std::uint64_t hash_of(std::string_view text);

}  // namespace grapevine::render
