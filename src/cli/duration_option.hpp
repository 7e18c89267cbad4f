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
struct DaemonCommand;

/// What a flag for a duration accepts. Durations are written as users write them.
struct DurationRules {
    std::string preset{};  ///< The value if the user gives none.
    std::string min = "1ms";
    std::string max{};        ///< Empty: ten years.
    std::string bare_unit{};  ///< Only for flags that were released with plain numbers: their unit.
    std::string excludes{};   ///< Another option, declared before.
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

protected:
    explicit DurationOption(const DurationRules& rules);

    Duration preset_;
    std::optional<Duration> given_;
};

/// `--timeout` of a command that waits for more than one answer.
///
/// Releases before 0.4.0 called it `old_name`, which works on and is not in the help. In them,
/// `--timeout` took only a plain number and limited each request. That form keeps its meaning.
class Deadline : public DurationOption {
public:
    Deadline(DaemonCommand* command, const std::string& old_name, const std::string& help,
             const DurationRules& rules);
};

}  // namespace grapevine::cli
