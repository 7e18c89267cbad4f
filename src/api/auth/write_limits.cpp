#include "api/auth/write_limits.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "api/json/decode.hpp"
#include "api/limits.hpp"
#include "api/text.hpp"
#include "base/topics.hpp"
#include "client/topic_pattern.hpp"

namespace grapevine::api {
namespace {

Outcome<void> check_limit_count(std::string_view field, std::size_t count, std::size_t max) {
    if (count <= max) return {};
    return refuse(Refusal::Code::over_limit, fmt::format("has {} entries", count),
                  fmt::format("give at most {}", max), field);
}

Outcome<void> check_key_prefix(std::string_view prefix) {
    GV_TRY_VOID(check_size("keys", prefix.size(), kTokenKeyPrefixBytesMax));
    if (prefix.empty() || !is_utf8(prefix) || has_control_character(prefix)) {
        return refuse(Refusal::Code::invalid, "has a prefix that is empty or not printable",
                      "give the beginning of the keys, such as \"web/\"", "keys");
    }
    // Names of services take a star, so users will try one here.
    if (!prefix.ends_with('*')) return {};
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is a pattern, not a prefix", prefix),
                  "leave the star out", "keys");
}

}  // namespace

Outcome<void> WriteLimits::check() const {
    GV_TRY_VOID(check_limit_count("keys", keys.size(), kTokenKeysMax));
    GV_TRY_VOID(check_limit_count("topics", topics.size(), kTokenTopicsMax));
    for (const std::string& prefix : keys) GV_TRY_VOID(check_key_prefix(prefix));
    for (const std::string& pattern : topics) {
        GV_TRY_VOID(check_topic(pattern, "topics"));
        if (auto valid = client::TopicPattern::check(pattern); !valid) {
            valid.error().field = "topics";
            return valid;
        }
    }
    return {};
}

Outcome<void> WriteLimits::permit_key(std::string_view key) const {
    const auto fits = [key](const std::string& prefix) { return key.starts_with(prefix); };
    if (keys.empty() || std::ranges::any_of(keys, fits)) return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this token may change only keys that begin with {}", fmt::join(keys, ", ")),
        key.empty() ? "name such a key"
                    : fmt::format("use a token whose --key-prefix includes '{}'", key),
        "key");
}

Outcome<void> WriteLimits::permit_topic(std::string_view topic) const {
    const auto fits = [topic](const std::string& pattern) { return topic_matches(pattern, topic); };
    if (topics.empty() || std::ranges::any_of(topics, fits)) return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this token may use only the topics and queries {}", fmt::join(topics, ", ")),
        fmt::format("use a token whose --topic includes '{}'", topic), "topic");
}

Outcome<void> WriteLimits::permit_query(std::string_view name) const {
    auto permitted = permit_topic(name);
    if (!permitted) permitted.error().field = "name";
    return permitted;
}

}  // namespace grapevine::api
