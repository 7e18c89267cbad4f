#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "base/time.hpp"

// Conditions that `grapevine render` and `grapevine containers` report to their daemon, so that
// they show up with all others.
namespace grapevine::control {

/// Only these, so that no client can imitate a condition of the daemon.
inline constexpr std::array<std::string_view, 12> kReportedConditions = {
    "template_held",       "template_failing",    "handler_held",      "handler_failing",
    "program_failing",     "turn_blocked",        "render_loop",       "render_waiting",
    "render_file_failing", "template_incomplete", "container_failing", "container_engine_failing"};

/// A report that is not repeated ends after this time.
inline constexpr Duration kReportLifetime = std::chrono::seconds(30);

/// Renderers that have conditions at one daemon.
/// At the limit: refused.
inline constexpr std::size_t kReportersMax = 64;
/// Conditions in one report.
/// At the limit: refused; a renderer only logs the others.
inline constexpr std::size_t kReportedConditionsMax = 32;
/// Bytes of each text of a report.
/// At the limit: refused; a renderer cuts it.
inline constexpr std::size_t kConditionTextBytesMax = 1024;

}  // namespace grapevine::control
