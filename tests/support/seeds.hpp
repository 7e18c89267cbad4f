#pragma once

#include <cstdint>
#include <functional>

namespace grapevine::testing {

/// Calls `run(seed)` for the seeds 1 .. `quick_count`, ten times as many if GRAPEVINE_SOAK=1, a
/// twelfth of them if GRAPEVINE_FEWER_SEEDS=1, or only for the one in GRAPEVINE_SEED. Stops
/// at the first seed that fails, and says how to replay it. GRAPEVINE_SOAK_SEED names another first
/// seed than 1.
void for_each_seed(std::uint64_t quick_count, const std::function<void(std::uint64_t)>& run);

/// Whether more and longer runs are asked for (GRAPEVINE_SOAK=1).
bool is_soak();

/// Whether GRAPEVINE_FEWER_SEEDS=1. ./dev sets it where somebody waits, and under the sanitizers,
/// which look at the code that runs: that is nearly the same for every seed.
bool wants_fewer_seeds();

}  // namespace grapevine::testing
