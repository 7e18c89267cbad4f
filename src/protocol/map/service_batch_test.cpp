#include "protocol/map/service_batch.hpp"

#include <gtest/gtest.h>

namespace grapevine::protocol::service_batch_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant kStart(1h);

Bytes cell(const std::string& key, const std::string& value) {
    return encode(Cell{{key, CellKind::value, {}},
                       Stamp(1),
                       ValueContent{Stamp(1), MemberId(1), false, 0, value}});
}

TEST(ServiceBatch, each_change_prolongs_the_wait_up_to_four_pauses_and_replaces_its_predecessor) {
    ServiceBatch batch;
    batch.add(kStart, 1s, cell("statuses", "1"));
    EXPECT_EQ(batch.deadline(), kStart + 1s);
    batch.add(kStart + 900ms, 1s, cell("web", ""));
    EXPECT_EQ(batch.deadline(), kStart + 1900ms);
    batch.add(kStart + 3500ms, 1s, cell("statuses", "2"));
    EXPECT_EQ(batch.deadline(), kStart + 4s);
    EXPECT_EQ(batch.take(), (std::vector{cell("web", ""), cell("statuses", "2")}));
    EXPECT_EQ(batch.deadline(), kNever);
}

TEST(ServiceBatch, one_byte_above_its_limit_it_leaves_at_once) {
    std::string value(ServiceBatch::kBytesMax, 'x');
    while (cell("web", value).size() > ServiceBatch::kBytesMax) value.pop_back();
    ServiceBatch batch;
    batch.add(kStart, 1s, cell("web", value));
    EXPECT_EQ(batch.deadline(), kStart + 1s);
    batch.add(kStart, 1s, cell("web", value + "x"));
    EXPECT_EQ(batch.deadline(), kStart);
}

}  // namespace
}  // namespace grapevine::protocol::service_batch_test
