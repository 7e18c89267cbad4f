#include "control/go_duration.hpp"

#include <fmt/core.h>

#include "base/text/duration.hpp"

namespace grapevine::control {

std::optional<std::uint64_t> parse_go_duration_ms(std::string_view text) {
    const auto duration = parse_duration(text);
    // Consul refuses these two units, because Go lacks them.
    if (!duration || text.contains('d') || text.contains("min")) return std::nullopt;
    return (static_cast<std::uint64_t>(duration->count()) + 999'999) / 1'000'000;
}

std::string go_duration_text(std::uint64_t milliseconds) {
    if (milliseconds > 0 && milliseconds < 1000) return fmt::format("{}ms", milliseconds);
    const std::uint64_t minutes = milliseconds / 60'000;
    std::string text;
    if (minutes >= 60) text = fmt::format("{}h", minutes / 60);
    if (minutes > 0) text += fmt::format("{}m", minutes % 60);
    return text + fmt::format("{}s", static_cast<double>(milliseconds % 60'000) / 1000);
}

}  // namespace grapevine::control
