#pragma once

#include <cstddef>

#include "base/time.hpp"

// Conditions that `grapevine render` and `grapevine containers` report to their daemon, so that
// they show up with all others.
namespace grapevine::control {

/// A report that is not repeated ends after this time.
inline constexpr Duration kReportLifetime = std::chrono::seconds(30);

/// The check of the type ttl that `grapevine containers` renews for each of its instances. The
/// program cannot report its own absence, so the daemon does after this time without a renewal.
inline constexpr const char* kContainerLease = "grapevine containers";
inline constexpr Duration kContainerSilenceMax = std::chrono::seconds(15);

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
