#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/limits.hpp"

namespace grapevine::client {

/// Patterns of one subscription. Nothing special in this value.
inline constexpr std::size_t kTopicPatternsMax = 64;

/// The topics that a subscriber wants, as users write them.
///
/// Source: the subject syntax of NATS. A topic consists of tokens with '.' between them;
///
///     orders.eu.new    this topic and no other
///     orders.*.new     any one token in place of the '*': orders.eu.new, not orders.new
///     orders.>         one or more tokens after the '.': orders.eu, orders.eu.new, not orders
///     >                every topic
///
/// Deviation: in NATS a '*' or '>' inside a token ("order*") is an ordinary letter. Users who write
/// that expect it to match something, so it is refused with an explanation. Topics may be any text;
/// only wildcards match one with empty tokens ("a..b").
class TopicPattern {
public:
    /// Refused: empty, above kTopicBytesMax, control characters, an empty token, a wildcard that is
    /// not a whole token, a '>' that is not the last one.
    [[nodiscard]] static Outcome<TopicPattern> parse(std::string_view text);
    /// Refuses the same.
    [[nodiscard]] static Outcome<void> check(std::string_view text);

    [[nodiscard]] bool matches(std::string_view topic) const;
    [[nodiscard]] const std::string& text() const { return text_; }

private:
    explicit TopicPattern(std::string text);

    std::string text_;
    bool is_exact_ = true;
};

/// The patterns of one subscription: a topic passes if one of them matches.
class TopicFilter {
public:
    /// Refuses all of them and names the first wrong pattern. Also refused: more than
    /// kTopicPatternsMax.
    [[nodiscard]] static Outcome<TopicFilter> parse(const std::vector<std::string>& patterns);
    /// Refuses the same.
    [[nodiscard]] static Outcome<void> check(const std::vector<std::string>& patterns);

    /// False for every topic if there is no pattern.
    [[nodiscard]] bool matches(std::string_view topic) const;
    [[nodiscard]] bool is_empty() const { return patterns_.empty(); }

private:
    std::vector<TopicPattern> patterns_;
};

}  // namespace grapevine::client
