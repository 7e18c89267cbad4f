#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/time.hpp"

namespace CLI {
class Option;
}

namespace grapevine::cli {

struct Command;

/// What a flag for a duration accepts. Durations are written as users write them.
struct DurationRules {
    std::string preset{};  ///< The value if the user gives none.
    std::string min = "1ms";
    std::string max{};                 ///< Empty: ten years.
    bool takes_plain_seconds = false;  ///< A number needs no unit. True for each `--timeout`.
};

/// Adds a flag that checks a duration and passes it to `take`. It replaces a flag of that name.
CLI::Option& add_duration_flag(const Command& command, const std::string& name,
                               const std::string& help, const DurationRules& rules,
                               std::function<void(Duration)> take);

/// A flag whose value is a duration in whole milliseconds.
class DurationOption {
public:
    DurationOption(Command* command, const std::string& name, const std::string& help,
                   const DurationRules& rules = {});
    DurationOption(const DurationOption&) = delete;
    DurationOption& operator=(const DurationOption&) = delete;

    /// Zero without a value and a preset.
    Duration operator*() const { return given_.value_or(preset_); }
    [[nodiscard]] std::int64_t ms() const { return **this / std::chrono::milliseconds(1); }
    /// "30s"
    [[nodiscard]] std::string text() const;
    [[nodiscard]] bool is_given() const { return given_.has_value(); }

private:
    Duration preset_;
    std::optional<Duration> given_;
};

}  // namespace grapevine::cli
