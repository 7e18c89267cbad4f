#include "base/containers/spares.hpp"

#include <gtest/gtest.h>

#include "base/bytes.hpp"

namespace grapevine::spares_test {
namespace {

TEST(Spares, are_empty_and_limited_in_number_and_size) {
    Spares<Bytes, 2, 8> spares;
    for (const std::size_t size : {9U, 8U, 7U, 6U}) spares.give_back(Bytes(size));
    const Bytes last = spares.take();
    EXPECT_TRUE(last.empty());
    EXPECT_EQ(last.capacity(), 7U);
    EXPECT_EQ(spares.take().capacity(), 8U);
    EXPECT_EQ(spares.take().capacity(), 0U);
}

}  // namespace
}  // namespace grapevine::spares_test
