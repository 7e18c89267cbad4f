// Whole sessions of an insider; tests/fuzz/fuzz_session.cpp looks for more of them.

#include <gtest/gtest.h>

#include "overlay/peers/session_fuzzing.hpp"
#include "support/seeds.hpp"

namespace grapevine::overlay::session_test {
namespace {

TEST(Sessions, of_an_insider_end_no_member) {
    grapevine::testing::for_each_seed(300, [](std::uint64_t seed) {
        Random random(seed);
        Bytes program(50 + random.below(400));
        for (std::uint8_t& byte : program) byte = static_cast<std::uint8_t>(random.next());
        testing::SessionFuzz(program).run();
    });
}

}  // namespace
}  // namespace grapevine::overlay::session_test
