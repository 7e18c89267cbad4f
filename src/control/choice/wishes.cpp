#include "control/choice/wishes.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>

namespace grapevine::control {

std::string_view role_check_of(const Labels& metadata) {
    for (const auto& [key, value] : metadata) {
        if (key == kRoleCheckKey) return value;
    }
    return {};
}

Outcome<Wishes> read_wishes(const Labels& metadata) {
    constexpr std::array<std::string_view, 4> kWords = {"ask", "prefer", "keep", "drop"};
    Wishes wishes{.has_role_check = !role_check_of(metadata).empty()};
    for (const auto& [key, value] : metadata) {
        const auto wrong = [&](const char* cure) {
            return refuse(Refusal::Code::invalid, fmt::format("{} cannot be \"{}\"", key, value),
                          cure, "metadata");
        };
        if (key == kFailOpenKey || key == kOptionalKey) {
            if (value != "true" && value != "false") return wrong("write true or false");
            (key == kFailOpenKey ? wishes.fails_open : wishes.is_optional) = value == "true";
        } else if (key == kWhenSilentKey) {
            const auto word = std::ranges::find(kWords, value);
            if (word == kWords.end()) return wrong("write ask, prefer, keep or drop");
            wishes.when_silent = static_cast<WhenSilent>(word - kWords.begin());
        }
    }
    return wishes;
}

}  // namespace grapevine::control
