#include "base/text/duration.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "base/text.hpp"

namespace grapevine {

std::optional<Duration> parse_duration(std::string_view text) {
    struct Unit {
        std::string_view name;
        double nanoseconds;
    };
    constexpr Unit kUnits[] = {{"ns", 1},   {"us", 1e3},   {"µs", 1e3},   {"ms", 1e6},   {"s", 1e9},
                               {"m", 60e9}, {"min", 60e9}, {"h", 3600e9}, {"d", 86400e9}};
    constexpr std::string_view kDigits = "0123456789.";
    if (text == "0") return Duration::zero();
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
    return Duration(static_cast<std::int64_t>(nanoseconds));
}

}  // namespace grapevine
