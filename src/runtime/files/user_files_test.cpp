#include "runtime/files/user_files.hpp"

#include <gtest/gtest.h>

#include "runtime/files/files.hpp"

namespace grapevine::runtime::user_files_test {
namespace {

class UserPaths : public ::testing::Test {
protected:
    UserPaths() { make("home"); }

    void make(const std::string& path) const {
        EXPECT_TRUE(make_private_directory(folder_.path() / path));
    }
    /// The path, with HOME for the home folder; or the message.
    [[nodiscard]] std::string expanded(const std::string& written) const {
        const std::string home = folder_.path() / "home";
        auto result = expand_path(written, folder_.path(), home);
        if (!result) return result.error().message;
        if (result->starts_with(home)) result->replace(0, home.size(), "HOME");
        return *result;
    }

private:
    TemporaryDirectory folder_ = TemporaryDirectory::make("gv-paths").value();
};

TEST_F(UserPaths, the_home_folder_is_replaced_at_the_start_only) {
    for (const char* const path : {"~/gv", "$HOME/gv", "${HOME}/gv"})
        EXPECT_EQ(expanded(path), "HOME/gv");
    EXPECT_EQ(expanded("~"), "HOME");
    for (const char* const path : {"", "-", "gv", "/a/~/b", "./~/gv", "gv~", "a$b"})
        EXPECT_EQ(expanded(path), path);
}

TEST_F(UserPaths, what_only_a_shell_replaces_is_refused_unless_it_exists) {
    EXPECT_EQ(expanded("~ann/gv"), "'~ann' is not replaced by a home folder");
    EXPECT_EQ(expanded("a/$USER/gv"), "the variable '$USER' is not replaced in a path");
    EXPECT_EQ(expanded("~/${NAME}"), "the variable '${NAME}' is not replaced in a path");
    make("~ann");
    make("a/$USER");
    EXPECT_EQ(expanded("~ann/gv"), "~ann/gv");
    EXPECT_EQ(expanded("a/$USER/gv"), "a/$USER/gv");
}

TEST_F(UserPaths, a_folder_below_one_named_tilde_is_refused_with_what_it_will_hold) {
    make("~/gv");
    EXPECT_TRUE(expanded("~/gv").contains("a folder named '~' is in use"));
    EXPECT_TRUE(expanded("~/gv/api.sock").contains("a folder named '~' is in use"));
    EXPECT_EQ(expanded("~/other"), "HOME/other");
    make("home/gv");
    EXPECT_TRUE(expanded("~/gv").contains("a folder named '~' is in use"));
}

TEST_F(UserPaths, the_empty_parents_of_a_moved_folder_are_not_in_use) {
    make("~/state");
    make("home/state/gv");
    EXPECT_EQ(expanded("~/state/gv"), "HOME/state/gv");
}

TEST(UserPath, without_a_home_folder_is_refused) {
    EXPECT_EQ(expand_path("~/gv", "/nonexistent", "nowhere").error().cure, "write the full path");
}

}  // namespace
}  // namespace grapevine::runtime::user_files_test
