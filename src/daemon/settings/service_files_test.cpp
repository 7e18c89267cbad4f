#include "daemon/settings/service_files.hpp"

#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>

#include "runtime/files/files.hpp"

namespace grapevine::daemon::service_files_test {
namespace {

namespace fs = std::filesystem;

struct ServiceFiles : testing::Test {
    runtime::TemporaryDirectory folder = runtime::TemporaryDirectory::make("gv-services-").value();
    std::vector<Refusal> refusals;

    std::string write(const std::string& name, const std::string& text) {
        const std::string path = (folder.path() / name).string();
        std::ofstream(path, std::ios::binary) << text;
        fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write);
        return path;
    }
    std::vector<ServiceFile> read() {
        refusals.clear();
        return read_service_files(folder.path().string(), refusals);
    }
};

TEST_F(ServiceFiles, define_services_with_the_keys_of_the_api) {
    write("web.toml",
          "name = \"web\"\nport = 8080\noverlays = [\"prod\"]\n"
          "[[checks]]\ntype = \"http\"\ntarget = \"/health\"\n");
    const auto files = read();
    ASSERT_EQ(files.size(), 1U);
    EXPECT_EQ(files.front().overlays, std::vector<std::string>{"prod"});
    EXPECT_EQ(files.front().spec.id, "web");
    EXPECT_EQ(files.front().spec.checks.front().target, "/health");
}

TEST_F(ServiceFiles, are_read_as_editors_save_them) {
    write("a.toml", "\xef\xbb\xbfname = \"a\"\r\nport = 1\r\n");
    write("b.toml", "name = \"b\"");
    write("c.toml~", "name = \"backup\"");
    write(".d.toml", "name = \"swap\"");
    EXPECT_EQ(read().size(), 2U);
    EXPECT_TRUE(refusals.empty()) << describe(refusals.front());
}

TEST_F(ServiceFiles, refusals_name_file_and_key) {
    const auto refusal = [&](const std::string& text) {
        write("x.toml", text);
        EXPECT_TRUE(read().empty());
        return refusals.empty() ? "" : refusals.front().message;
    };
    const std::string path = (folder.path() / "x.toml").string();
    EXPECT_EQ(refusal("name = \"x\"\nprt = 1\n"), path + ": prt: unknown key");
    EXPECT_EQ(refusal("name = x\n").find(path + ": line 1: "), 0U);
    EXPECT_EQ(refusal("name = \"x\"\noverlays = \"a\"\n"),
              path + ": overlays: is not a list of names");
    EXPECT_EQ(refusal("").find(path + ": name: "), 0U);
}

TEST_F(ServiceFiles, scripts_need_a_file_that_only_its_owner_changes) {
    const std::string path =
        write("x.toml", "name = \"x\"\n[[checks]]\ntype = \"script\"\ncommand = [\"/bin/true\"]\n");
    EXPECT_EQ(read().size(), 1U);
    fs::permissions(path, fs::perms::others_write, fs::perm_options::add);
    EXPECT_TRUE(read().empty());
    ASSERT_EQ(refusals.size(), 1U);
    EXPECT_NE(refusals.front().cure.find("chmod go-w"), std::string::npos);
}

TEST_F(ServiceFiles, two_files_cannot_define_the_same_id) {
    write("a.toml", "name = \"web\"\n");
    write("b.toml", "name = \"web\"\n");
    EXPECT_EQ(read().size(), 1U);
    EXPECT_EQ(refusals.size(), 1U);
}

TEST_F(ServiceFiles, a_folder_that_does_not_exist_has_none) {
    std::vector<Refusal> none;
    EXPECT_TRUE(read_service_files((folder.path() / "no").string(), none).empty());
    EXPECT_TRUE(none.empty());
}

}  // namespace
}  // namespace grapevine::daemon::service_files_test
