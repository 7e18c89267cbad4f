#include "support/seeds.hpp"

#include <cstdlib>
#include <gtest/gtest.h>
#include <string>

namespace grapevine::testing {

bool is_soak() {
    const char* soak = std::getenv("GRAPEVINE_SOAK");
    return soak != nullptr && std::string(soak) == "1";
}

bool wants_fewer_seeds() {
    const char* fewer = std::getenv("GRAPEVINE_FEWER_SEEDS");
    return fewer != nullptr && std::string(fewer) == "1";
}

void for_each_seed(std::uint64_t quick_count, const std::function<void(std::uint64_t)>& run) {
    const char* const fresh = std::getenv("GRAPEVINE_SOAK_SEED");
    std::uint64_t first = fresh != nullptr ? std::strtoull(fresh, nullptr, 10) : 1;
    const std::uint64_t count = wants_fewer_seeds() ? (quick_count + 11) / 12 : quick_count;
    std::uint64_t last = first + (is_soak() ? 10 * quick_count : count) - 1;
    if (const char* only = std::getenv("GRAPEVINE_SEED")) {
        first = last = std::strtoull(only, nullptr, 10);
    }
    const ::testing::TestInfo& test = *::testing::UnitTest::GetInstance()->current_test_info();
    // Many tests are larger in a soak, so the seed alone would not repeat the run.
    const std::string replay = is_soak() ? "replay: GRAPEVINE_SOAK=1" : "replay:";
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        SCOPED_TRACE(replay + " GRAPEVINE_SEED=" + std::to_string(seed) + " <this program> " +
                     "--gtest_filter=" + test.test_suite_name() + "." + test.name());
        run(seed);
        if (::testing::Test::HasFailure()) return;
    }
}

}  // namespace grapevine::testing
