#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "base/error.hpp"

namespace re2 {
class RE2;
}

namespace grapevine::api::consul {

/// A regular expression in Go's syntax, which Consul uses. RE2 matches it in time that is linear in
/// the text. std::regex backtracks: one request could stop the thread of the API.
class Pattern {
public:
    /// Refuses an invalid expression, and one of more than kConsulPatternStepsMax steps.
    static Outcome<Pattern> parse(std::string_view text);

    /// Anywhere in the text. Only for a pattern that `parse` has made, as `size`.
    [[nodiscard]] bool matches(std::string_view text) const;
    /// The steps of its program.
    [[nodiscard]] std::size_t size() const;

private:
    std::shared_ptr<const re2::RE2> program_;
};

}  // namespace grapevine::api::consul
