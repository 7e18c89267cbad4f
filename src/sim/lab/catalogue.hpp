#pragma once

#include <cstdint>
#include <span>
#include <string_view>

// The experiments of the lab as data. Links are checked against it, GET /v1/lab returns it, and a
// page makes its controls from that.
namespace grapevine::sim::lab {

enum class Kind : std::uint8_t { rumor, detection, sync, average, group, story, service };

struct Choice {
    std::string_view value;
    std::string_view title;
};

struct Setting {
    enum class Type : std::uint8_t { integer, number, boolean, choice };

    std::string_view name;
    std::string_view title;
    Type type = Type::integer;
    double minimum = 0;
    double maximum = 1;
    /// 0 or 1 for a boolean, the index for a choice.
    double fallback = 0;
    std::string_view unit;
    std::string_view about;
    std::span<const Choice> choices;
};

struct Experiment {
    Kind kind = Kind::rumor;
    std::string_view name;
    std::string_view title;
    std::string_view about;
    /// The names of the actions that the experiment supports (action.hpp).
    std::span<const std::string_view> actions;
    /// In the order of the link.
    std::span<const Setting> settings;
};

/// In the order of `Kind`.
std::span<const Experiment> catalogue();
inline const Experiment& experiment_of(Kind kind) {
    return catalogue()[static_cast<std::size_t>(kind)];
}

/// Whole numbers up to this are exact in JSON, in a page and here.
inline constexpr double kWholeMax = 9007199254740991.0;

}  // namespace grapevine::sim::lab
