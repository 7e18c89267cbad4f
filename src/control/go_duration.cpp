#include "control/go_duration.hpp"

#include <algorithm>
#include <cmath>
#include <fmt/core.h>

#include "base/text.hpp"

namespace grapevine::control {

std::optional<std::uint64_t> parse_go_duration_ms(std::string_view text) {
    struct Unit {
        std::string_view name;
        double nanoseconds;
    };
    constexpr Unit kUnits[] = {{"ns", 1},  {"us", 1e3}, {"µs", 1e3},  {"ms", 1e6},
                               {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}};
    constexpr std::string_view kDigits = "0123456789.";
    if (text == "0") return 0;
    double nanoseconds = 0;
    do {
        const std::string_view digits = text.substr(0, text.find_first_not_of(kDigits));
        text.remove_prefix(digits.size());
        const Unit* const unit =
            std::ranges::find(kUnits, text.substr(0, text.find_first_of(kDigits)), &Unit::name);
        const auto number = parse_number<double>(digits);
        if (!number || unit == std::end(kUnits)) return std::nullopt;
        text.remove_prefix(unit->name.size());
        nanoseconds += std::round(*number * unit->nanoseconds);
    } while (!text.empty());
    if (nanoseconds >= 0x1p63) return std::nullopt;
    return static_cast<std::uint64_t>(std::ceil(nanoseconds / 1e6));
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
