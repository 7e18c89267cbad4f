#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/mutant.hpp"

// Runs of simulated services. Each returns what went wrong, or an empty text.
namespace grapevine::sim {

/// Random commands and faults for half a minute; then all lists must become true. Whether the
/// overlay has zones, and which kinds of faults occur, follows from the seed.
[[nodiscard]] std::string service_chaos(std::uint64_t seed);

/// One fault in its shortest form.
struct ServiceScenario {
    std::string_view name;
    std::string (*run)(std::uint64_t seed);
    Mutant shows = Mutant::none;  ///< The planted bug that makes it fail.
};
[[nodiscard]] std::span<const ServiceScenario> service_scenarios();

}  // namespace grapevine::sim
