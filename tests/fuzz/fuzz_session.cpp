#include "overlay/peers/session_fuzzing.hpp"

// Whoever holds the key of an overlay, and says whatever it likes for as long as it likes, ends no
// member.
using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size > 2048) return 0;  // Half a second.
    overlay::testing::SessionFuzz({data, size}).run();
    return 0;
}
