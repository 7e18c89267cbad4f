#include "client/topic_pattern.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/limits.hpp"
#include "base/topics.hpp"

namespace grapevine::client {
namespace {

constexpr std::string_view kWildcards = "*>";

/// Removes the first token and its '.' from `rest`. `has_more` reports whether there was a '.'.
std::string_view take_token(std::string_view& rest, bool& has_more) {
    const std::size_t dot = rest.find('.');
    has_more = dot != std::string_view::npos;
    const std::string_view token = rest.substr(0, dot);
    rest.remove_prefix(has_more ? dot + 1 : rest.size());
    return token;
}

}  // namespace

TopicPattern::TopicPattern(std::string text) : text_(std::move(text)) {
    is_exact_ = text_.find_first_of(kWildcards) == std::string::npos;
}

Outcome<TopicPattern> TopicPattern::parse(std::string_view text) {
    GV_TRY_VOID(check(text));
    return TopicPattern(std::string(text));
}

Outcome<void> TopicPattern::check(std::string_view text) {
    if (text.empty())
        return refuse(Refusal::Code::invalid, "the pattern is empty", "use \">\" for every topic",
                      "topic");
    if (text.size() > kTopicBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the pattern has {} bytes", text.size()),
                      fmt::format("at most {} are possible", kTopicBytesMax), "topic");
    }
    const bool has_control = std::ranges::any_of(text, [](char letter) {
        const auto byte = static_cast<unsigned char>(letter);
        return byte < 0x20 || byte == 0x7f;
    });
    if (has_control) {
        return refuse(Refusal::Code::invalid, "the pattern has control characters",
                      "topics are printable text", "topic");
    }
    std::string_view rest = text;
    bool has_more = true;
    while (has_more) {
        const std::string_view token = take_token(rest, has_more);
        if (token.empty()) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("the pattern \"{}\" has an empty token", text),
                          "write exactly one '.' between tokens, and none at the ends", "topic");
        }
        if (token == ">" && has_more) {
            return refuse(
                Refusal::Code::invalid,
                fmt::format("the '>' in \"{}\" is not the last token", text),
                "'>' stands for all that follows: end the pattern with it, or use '*' for "
                "one token",
                "topic");
        }
        if (token.size() > 1 && token.find_first_of(kWildcards) != std::string_view::npos) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("the token \"{}\" mixes a wildcard with text", token),
                          "'*' and '>' stand for whole tokens, as in \"orders.*.new\"", "topic");
        }
    }
    return {};
}

bool TopicPattern::matches(std::string_view topic) const {
    return is_exact_ ? topic == text_ : topic_matches(text_, topic);
}

Outcome<void> TopicFilter::check(const std::vector<std::string>& patterns) {
    if (patterns.size() > kTopicPatternsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} patterns in one subscription", patterns.size()),
                      fmt::format("at most {} are possible; use wildcards, or "
                                  "subscribe several times",
                                  kTopicPatternsMax),
                      "topic");
    }
    for (const std::string& text : patterns) GV_TRY_VOID(TopicPattern::check(text));
    return {};
}

Outcome<TopicFilter> TopicFilter::parse(const std::vector<std::string>& patterns) {
    GV_TRY_VOID(check(patterns));
    TopicFilter filter;
    filter.patterns_.reserve(patterns.size());
    for (const std::string& text : patterns) {
        filter.patterns_.push_back(GV_TRY(TopicPattern::parse(text)));
    }
    return filter;
}

bool TopicFilter::matches(std::string_view topic) const {
    return std::ranges::any_of(
        patterns_, [topic](const TopicPattern& pattern) { return pattern.matches(topic); });
}

}  // namespace grapevine::client
