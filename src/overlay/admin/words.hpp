#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "base/error.hpp"
#include "base/text.hpp"

namespace grapevine::overlay {

/// Reads the words of a short text that another member wrote into its record.
class Words {
public:
    /// `field` names the text in errors.
    Words(std::string_view text, std::string_view field) : text_(text), field_(field) {}

    [[nodiscard]] bool at_end() const { return text_.empty(); }
    [[nodiscard]] std::unexpected<Error> refuse(Error::Code code) const {
        return std::unexpected(Error{code, field_, 0});
    }
    template <typename Number>
    Result<Number> number(char end = ' ', int base = 10) {
        const auto value = parse_number<Number>(word(end), base);
        if (!value) return refuse(Error::Code::malformed);
        return *value;
    }
    /// One of `names`, which are in the order of the enumeration.
    template <typename Choice>
    Result<Choice> choice(std::span<const std::string_view> names) {
        const auto found = std::ranges::find(names, word(' '));
        if (found == names.end()) return refuse(Error::Code::malformed);
        return static_cast<Choice>(found - names.begin());
    }

private:
    std::string_view word(char end) {
        const std::string_view word = text_.substr(0, text_.find(end));
        text_.remove_prefix(std::min(text_.size(), word.size() + 1));
        return word;
    }

    std::string_view text_;
    std::string_view field_;
};

}  // namespace grapevine::overlay
