#include "base/error.hpp"

#include <array>
#include <cstring>
#include <fmt/core.h>

namespace grapevine {

std::string_view to_string(Error::Code code) {
    constexpr std::array<std::string_view, 6> kNames = {
        "truncated", "malformed", "unsupported", "unauthenticated", "over limit", "system"};
    return kNames[std::to_underlying(code)];
}

std::string describe(const Error& error) {
    if (error.code == Error::Code::system) {
        char buffer[128];
        return fmt::format("{}: {}", error.field,
                           ::strerror_r(static_cast<int>(error.detail), buffer, sizeof buffer));
    }
    return fmt::format("{}: {} at byte {}", error.field, to_string(error.code), error.detail);
}

std::string_view to_string(Refusal::Code code) {
    constexpr std::array<std::string_view, 9> kNames = {
        "invalid",     "not found", "conflict",       "forbidden",      "over limit",
        "unavailable", "busy",      "internal error", "unknown outcome"};
    return kNames[std::to_underlying(code)];
}

std::string describe(const Refusal& refusal) {
    std::string text = refusal.field.empty()
                           ? refusal.message
                           : fmt::format("{}: {}", refusal.field, refusal.message);
    if (!refusal.cure.empty()) text += "; " + refusal.cure;
    return text;
}

std::unexpected<Refusal> refuse(Refusal::Code code, std::string message, std::string_view cure,
                                std::string_view field) {
    return std::unexpected(
        Refusal{code, std::move(message), std::string(cure), std::string(field)});
}

}  // namespace grapevine
