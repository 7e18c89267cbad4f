#include "cli/views/service_view.hpp"

#include <gtest/gtest.h>

namespace grapevine::cli::service_view_test {
namespace {

TEST(InstanceRows, an_instance_whose_daemon_is_silent_is_not_called_passing) {
    const json::value answer = json_or_null(
        R"({"instances": [{"status": "passing"}, {"status": "passing", "is_unwatched": true}]})");
    const json::array rows = instance_rows(answer, nullptr);
    EXPECT_EQ(text_at(rows.at(0), "status"), "passing");
    EXPECT_EQ(text_at(rows.at(1), "status"), "unchecked");
}

}  // namespace
}  // namespace grapevine::cli::service_view_test
