#include "cli/commands/systemctl.hpp"

#include <gtest/gtest.h>

namespace grapevine::cli::systemctl_test {

TEST(UnitValues, follow_resets_comments_and_continued_lines) {
    EXPECT_EQ(unit_values("ExecStop=old\nExecStop=\n ExecStop = a\\\r\n# no\n b=c\n"
                          "#ExecStop=no\nExecStopPost=no\nExecStop=-d",
                          "ExecStop"),
              (std::vector<std::string>{"a b=c", "-d"}));
}

}  // namespace grapevine::cli::systemctl_test
