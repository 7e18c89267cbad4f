#include "control/go_duration.hpp"

#include <gtest/gtest.h>

namespace grapevine::control::go_duration_test {
namespace {

TEST(GoDuration, is_read_in_milliseconds_rounded_up) {
    for (const auto& [text, ms] : {std::pair("0", 0U),
                                   {"60000ms", 60'000U},
                                   {"1h0m1.1s", 3'601'100U},
                                   {"1ns", 1U},
                                   {".5s", 500U}}) {
        EXPECT_EQ(parse_go_duration_ms(text), ms) << text;
    }
    for (const char* text : {"", "5", "s", "-1s", "1d", "1.2.3s", "1s ", "1e3s", "2562048h"}) {
        EXPECT_FALSE(parse_go_duration_ms(text)) << text;
    }
}

TEST(GoDuration, is_written_as_go_prints_it) {
    for (const auto& [text, ms] : {std::pair("0s", 0U),
                                   {"500ms", 500U},
                                   {"1.5s", 1500U},
                                   {"1m0s", 60'000U},
                                   {"2h0m30.001s", 7'230'001U}}) {
        EXPECT_EQ(go_duration_text(ms), text);
    }
}

}  // namespace
}  // namespace grapevine::control::go_duration_test
