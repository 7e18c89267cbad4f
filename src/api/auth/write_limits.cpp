#include "api/auth/write_limits.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "api/json/decode.hpp"
#include "api/limits.hpp"
#include "api/text.hpp"
#include "base/topics.hpp"
#include "client/topic_pattern.hpp"
#include "control/services.hpp"

namespace grapevine::api {
namespace {

constexpr std::string_view kEveryService = "*";
constexpr std::string_view kEveryKey = "*";
constexpr std::string_view kEveryTopic = ">";

Outcome<void> check_limit_list(std::string_view field, const control::Allowed& list,
                               std::size_t max, std::string_view all) {
    if (!list) return {};
    if (list->empty()) {
        return refuse(Refusal::Code::invalid, "is empty",
                      fmt::format("give at least one, or \"{}\" for all", all), field);
    }
    if (list->size() > max) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} entries", list->size()),
                      fmt::format("give at most {}", max), field);
    }
    if (list->size() == 1 || std::ranges::count(*list, all) == 0) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("\"{}\" allows all, so the other entries have no effect", all),
                  fmt::format("leave \"{}\" out, or give it alone", all), field);
}

Outcome<void> check_service_pattern(const std::string& pattern) {
    control::ServiceSpec example{.id = "example", .name = pattern};
    std::ranges::replace(example.name, '*', 'x');
    const auto valid = control::completed(std::move(example));
    if (valid) return {};
    return refuse(Refusal::Code::invalid, valid.error().message,
                  "give names of services; a star stands for any letters", "services");
}

Outcome<void> check_topic_limit(const std::string& pattern) {
    GV_TRY_VOID(check_topic(pattern, "topics"));
    auto valid = client::TopicPattern::check(pattern);
    if (!valid) valid.error().field = "topics";
    return valid;
}

Outcome<void> permit_prefix(const control::Allowed& prefixes, std::string_view key) {
    const auto fits = [key](const std::string& prefix) { return key.starts_with(prefix); };
    if (!prefixes || std::ranges::any_of(*prefixes, fits)) return {};
    return refuse(
        Refusal::Code::forbidden,
        prefixes->empty() ? "this token may change no key"
                          : fmt::format("this token may change only keys that begin with {}",
                                        fmt::join(*prefixes, ", ")),
        fmt::format("use a token whose --key-prefix includes '{}'", key.empty() ? kEveryKey : key),
        "key");
}

Outcome<void> check_key_prefix(std::string_view prefix) {
    GV_TRY_VOID(check_size("keys", prefix.size(), kTokenKeyPrefixBytesMax));
    if (prefix.empty() || !is_utf8(prefix) || has_control_character(prefix)) {
        return refuse(Refusal::Code::invalid, "has a prefix that is empty or not printable",
                      "give the beginning of the keys, such as \"web/\"", "keys");
    }
    // Names of services take a star, so users will try one here.
    if (prefix == kEveryKey || !prefix.ends_with('*')) return {};
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is a pattern, not a prefix", prefix),
                  "leave the star out", "keys");
}

}  // namespace

Outcome<WriteLimits> WriteLimits::completed() const {
    if (!is_limited()) return *this;
    GV_TRY_VOID(check_limit_list("services", services, kTokenServicesMax, kEveryService));
    GV_TRY_VOID(check_limit_list("keys", keys, kTokenKeysMax, kEveryKey));
    GV_TRY_VOID(check_limit_list("topics", topics, kTokenTopicsMax, kEveryTopic));
    const std::vector<std::string> none;
    const std::vector<std::string> names = services.value_or(none);
    const std::vector<std::string> prefixes = keys.value_or(none);
    const std::vector<std::string> patterns = topics.value_or(none);
    for (const std::string& name : names) GV_TRY_VOID(check_service_pattern(name));
    for (const std::string& prefix : prefixes) GV_TRY_VOID(check_key_prefix(prefix));
    for (const std::string& pattern : patterns) GV_TRY_VOID(check_topic_limit(pattern));
    // The list of services stays also for "*": only a token without one may act on other hosts.
    WriteLimits limits{.services = names};
    if (std::ranges::count(prefixes, kEveryKey) == 0) limits.keys = limits.record_keys = prefixes;
    if (std::ranges::count(patterns, kEveryTopic) == 0) limits.topics = patterns;
    return limits;
}

Outcome<void> WriteLimits::permit_key(std::string_view key) const {
    return permit_prefix(keys, key);
}

Outcome<void> WriteLimits::permit_record_key(std::string_view key) const {
    return permit_prefix(record_keys, key);
}

Outcome<void> WriteLimits::permit_conditions() const {
    if (!record_keys) return {};
    return refuse(Refusal::Code::forbidden, "this token may not report conditions of this host",
                  "use the Unix socket, a token without limits, or one with --key-prefix '*'");
}

Outcome<void> WriteLimits::permit_topic(std::string_view topic) const {
    const auto fits = [topic](const std::string& pattern) { return topic_matches(pattern, topic); };
    if (!topics || std::ranges::any_of(*topics, fits)) return {};
    return refuse(Refusal::Code::forbidden,
                  topics->empty() ? "this token may use no topic and no query"
                                  : fmt::format("this token may use only the topics and queries {}",
                                                fmt::join(*topics, ", ")),
                  fmt::format("use a token whose --topic includes '{}'", topic), "topic");
}

// A wildcard of the token also matches a wildcard as a token, but its '*' must not match '>'.
Outcome<void> WriteLimits::permit_pattern(std::string_view pattern) const {
    WriteLimits covering = *this;
    if (covering.topics && pattern.ends_with('>')) {
        std::erase_if(*covering.topics, [](const auto& each) { return !each.ends_with('>'); });
        if (covering.permit_topic(pattern)) return {};
        return refuse(Refusal::Code::forbidden,
                      fmt::format("this token may not publish all topics of '{}'", pattern),
                      fmt::format("use a token whose --topic includes '{}'", pattern), "topic");
    }
    return permit_topic(pattern);
}

Outcome<void> WriteLimits::permit_answer() const {
    if (!topics || !topics->empty()) return {};
    return refuse(Refusal::Code::forbidden, "this token may use no topic and no query",
                  "use a token whose --topic includes the name of the query");
}

Outcome<void> WriteLimits::permit_query(std::string_view name) const {
    auto permitted = permit_topic(name);
    if (!permitted) permitted.error().field = "name";
    return permitted;
}

}  // namespace grapevine::api
