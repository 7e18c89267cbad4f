#include "daemon/settings/service_files.hpp"

#include <filesystem>
#include <fmt/core.h>
#include <fstream>
#include <gtest/gtest.h>

#include "control/limits.hpp"
#include "daemon/limits.hpp"
#include "runtime/files/files.hpp"

namespace grapevine::daemon::service_files_test {
namespace {

namespace fs = std::filesystem;

struct ServiceFolder : ::testing::Test {
    runtime::TemporaryDirectory folder = runtime::TemporaryDirectory::make("gv-services-").value();
    std::vector<Refusal> refusals;
    std::vector<ServiceFile> used;
    std::set<std::string> overlays{"prod", "test"};
    std::optional<std::string> first = "prod";

    std::string write(const std::string& name, const std::string& text) {
        const std::string path = (folder.path() / name).string();
        std::ofstream(path, std::ios::binary) << text;
        fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write);
        return path;
    }
    /// As at a start.
    std::vector<ServiceFile> read() {
        used.clear();
        return reload();
    }
    std::vector<ServiceFile> reload() {
        const ServiceFiles selected =
            select_service_files(read_service_files(folder.path()), overlays, first, used);
        refusals = refusals_of(selected.problems);
        return used = selected.files;
    }
};

TEST_F(ServiceFolder, define_services_with_the_keys_of_the_api) {
    write("web.toml",
          "name = \"web\"\nport = 8080\noverlays = [\"prod\"]\n"
          "[[checks]]\ntype = \"http\"\ntarget = \"/health\"\n");
    const auto files = read();
    ASSERT_EQ(files.size(), 1U);
    EXPECT_EQ(files.front().overlays, std::vector<std::string>{"prod"});
    EXPECT_EQ(files.front().specs.at(0).id, "web");
    EXPECT_EQ(files.front().specs.at(0).checks.front().target, "/health");
}

TEST_F(ServiceFolder, a_file_without_overlays_is_for_the_first_one_only) {
    write("a.json", R"({"service": {"name": "a"}})");
    write("b.toml", "name = 'b'");
    ASSERT_EQ(read().size(), 2U);
    for (const ServiceFile& file : used) EXPECT_EQ(file.overlays, std::vector<std::string>{"prod"});
    EXPECT_TRUE(refusals.empty());
}

TEST_F(ServiceFolder, a_file_without_overlays_is_left_out_if_the_first_is_unknown_or_gone) {
    write("a.json", R"({"service": {"name": "a"}})");
    write("b.toml", "name = 'b'");
    for (const auto& each : {std::optional<std::string>(), std::optional<std::string>("gone")}) {
        first = each;
        for (const ServiceFile& file : read())
            EXPECT_FALSE(file.is_for("prod") || file.is_for("test"));
        ASSERT_EQ(refusals.size(), 2U);
        EXPECT_TRUE(refusals[0].cure.contains(R"("overlays": ["NAME"])"));
        EXPECT_TRUE(refusals[1].cure.contains(R"(overlays = ["NAME"])"));
        EXPECT_TRUE(refusals[1].cure.ends_with("prod, test"));
    }
    overlays.clear();
    read();
    EXPECT_TRUE(refusals.empty()) << "it waits for the first overlay";
}

TEST_F(ServiceFolder, a_file_of_consul_can_name_its_overlays) {
    write("a.json", R"({"overlays": ["test"], "service": {"name": "a", "port": 1}})");
    write("b.json", R"({"overlays": ["test"], "Name": "b"})");
    write("c.json", R"({"overlays": "test", "Name": "c"})");
    ASSERT_EQ(read().size(), 2U);
    for (const ServiceFile& file : used) EXPECT_EQ(file.overlays, std::vector<std::string>{"test"});
    EXPECT_TRUE(refusals.at(0).message.ends_with("c.json: overlays: is not a list of names"));
}

TEST_F(ServiceFolder, an_empty_or_misspelt_list_of_overlays_is_refused) {
    write("a.json", R"({"overlays": [], "Name": "a"})");
    write("b.toml", "name = 'b'\noverlays = []");
    write("c.json", R"({"overlay": "test", "service": {"name": "c"}})");
    write("d.toml", "name = 'd'\noverlay = 'test'");
    write("e.toml", "name = 'e'\nenvironment = 'test'");
    EXPECT_TRUE(read().empty());
    ASSERT_EQ(refusals.size(), 5U);
    EXPECT_TRUE(refusals[0].message.ends_with("overlays: is empty"));
    EXPECT_TRUE(refusals[1].message.ends_with("overlays: is empty"));
    EXPECT_EQ(refusals[2].cure, "did you mean overlays?");
    EXPECT_EQ(refusals[3].cure, "did you mean overlays?");
    EXPECT_TRUE(refusals[4].cure.ends_with(", overlays")) << refusals[4].cure;
}

TEST_F(ServiceFolder, a_problem_concerns_the_overlays_of_its_file) {
    using Names = std::vector<std::string>;
    const auto concerned = [&] {
        return select_service_files(read_service_files(folder.path()), overlays, first, used)
            .problems.at(0)
            .overlays;
    };
    write("a.toml", "name = 'a'\nprt = 1\noverlays = ['test']");
    EXPECT_EQ(concerned(), Names{"test"});
    write("a.toml", "name = 'a'\nprt = 1");
    EXPECT_EQ(concerned(), Names{"prod"});
    write("a.toml", "name = 'a'\noverlays = ['test', 'gone']");
    EXPECT_EQ(concerned(), Names{"test"});
    write("a.toml", "name = 'a'\noverlays = ['gone']");
    EXPECT_EQ(concerned(), Names()) << "or no status would show it";
    write("a.toml", "[");
    EXPECT_EQ(concerned(), Names());
    write("a.toml", "name = 'a'\noverlays = ['test']");
    read();
    write("a.toml", "[");
    EXPECT_EQ(concerned(), Names{"test"}) << "as its previous definition";
    write("0.json", R"({"overlays": ["prod"], "service": {"nane": "b"}})");
    EXPECT_EQ(concerned(), Names{"prod"});
}

TEST_F(ServiceFolder, are_read_as_editors_save_them) {
    write("a.toml", "\xef\xbb\xbfname = \"a\"\r\nport = 1\r\n");
    write("b.toml", "name = \"b\"");
    write("c.toml~", "name = \"backup\"");
    write(".d.toml", "name = \"swap\"");
    EXPECT_EQ(read().size(), 2U);
    EXPECT_TRUE(refusals.empty()) << describe(refusals.front());
}

TEST_F(ServiceFolder, refusals_name_file_and_key) {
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

TEST(ServiceFile, durations_can_have_units) {
    const auto parse = [](const std::string& keys) {
        return parse_service_file("name = 'x'\n[[checks]]\ntype = 'ttl'\n" + keys, "x.toml");
    };
    const auto file = parse("interval = '10s'\ntimeout = '500ms'\nttl = '1m'\nremove_after = '1h'");
    ASSERT_TRUE(file) << describe(file.error());
    EXPECT_EQ(file->specs.at(0), parse("interval_ms = 10000\ntimeout_ms = 500\nttl_ms = 60000\n"
                                       "remove_after_ms = 3600000")
                                     .value()
                                     .specs.at(0));
    for (const char* keys : {"interval = 10", "interval = 'soon'", "interval = '0s'",
                             "interval = '99ms'", "interval = '1s'\ninterval_ms = 1000"}) {
        const auto refused = parse(keys);
        ASSERT_FALSE(refused) << keys;
        EXPECT_TRUE(refused.error().message.starts_with("x.toml: checks[0].interval: ")) << keys;
    }
    EXPECT_EQ(parse("intervall = '1s'").error().cure, "did you mean interval?");
}

TEST_F(ServiceFolder, a_relative_program_is_looked_for_beside_its_file) {
    const std::string script = write("check.sh", "");
    const auto program_of = [&](const std::string& program) {
        const std::string text =
            fmt::format("name = 'x'\n[[checks]]\ntype = 'script'\ncommand = ['{}']", program);
        return parse_service_file(text, write("x.toml", text))
            .value()
            .specs.at(0)
            .checks[0]
            .command[0];
    };
    EXPECT_EQ(program_of("./check.sh"), script);
    EXPECT_EQ(program_of("./other.sh"), "./other.sh");
    EXPECT_EQ(program_of("check.sh"), "check.sh");
}

TEST_F(ServiceFolder, scripts_need_a_file_that_only_its_owner_changes) {
    const std::string path =
        write("x.toml", "name = \"x\"\n[[checks]]\ntype = \"script\"\ncommand = [\"/bin/true\"]\n");
    EXPECT_EQ(read().size(), 1U);
    fs::permissions(path, fs::perms::others_write, fs::perm_options::add);
    EXPECT_TRUE(read().empty());
    ASSERT_EQ(refusals.size(), 1U);
    EXPECT_NE(refusals.front().cure.find("chmod go-w"), std::string::npos);
}

TEST_F(ServiceFolder, two_files_cannot_define_the_same_id) {
    write("a.toml", "name = \"web\"\n");
    write("b.toml", "name = \"web\"\n");
    EXPECT_EQ(read().size(), 1U);
    EXPECT_EQ(refusals.size(), 1U);
}

TEST_F(ServiceFolder, a_running_service_keeps_its_id_against_a_new_file) {
    const std::string running = write("b.toml", "name = \"web\"\n");
    read();
    write("a.toml", "name = \"web\"\n");
    ASSERT_EQ(reload().size(), 1U);
    EXPECT_EQ(used.front().path, running);
    EXPECT_EQ(refusals.size(), 1U);
}

TEST_F(ServiceFolder, two_files_can_exchange_their_ids) {
    write("a.toml", "name = \"one\"\n");
    write("b.toml", "name = \"two\"\n");
    read();
    write("a.toml", "name = \"two\"\n");
    write("b.toml", "name = \"one\"\n");
    EXPECT_EQ(reload().at(0).specs.at(0).id, "two");
    EXPECT_TRUE(refusals.empty());
}

TEST_F(ServiceFolder, the_limit_of_services_counts_for_each_overlay) {
    for (std::size_t index = 0; index < kServicesMax; ++index) {
        write(fmt::format("m{}.toml", index),
              fmt::format("name = 's{}'\noverlays = ['prod']", index));
    }
    write("test.toml", "name = 'other'\noverlays = ['test']");
    EXPECT_EQ(read().size(), kServicesMax + 1);
    const std::string extra = write("a.toml", "name = 'extra'");
    EXPECT_EQ(reload().size(), kServicesMax + 1);
    ASSERT_EQ(refusals.size(), 1U);
    EXPECT_TRUE(refusals.front().message.starts_with(extra));
}

TEST_F(ServiceFolder, a_folder_with_too_many_files_changes_nothing) {
    write("web.toml", "name = 'web'");
    for (std::size_t index = 1; index < kDropInFilesMax; ++index)
        write(fmt::format("{}~", index), "");
    EXPECT_EQ(read().size(), 1U);
    EXPECT_TRUE(refusals.empty());
    write("new.toml", "name = 'new'");
    EXPECT_EQ(reload().size(), 1U);
    EXPECT_EQ(refusals.size(), 1U);
}

TEST_F(ServiceFolder, a_folder_that_does_not_exist_has_none) {
    const ServiceFiles none = read_service_files(folder.path() / "no");
    EXPECT_TRUE(none.files.empty());
    EXPECT_TRUE(none.problems.empty());
}

TEST_F(ServiceFolder, take_the_definitions_of_consul_in_json) {
    write("all.JSON",
          "\xef\xbb\xbf"
          R"({"services": [{"name": "a:1", "tags": ["z", "b"]}, {"name": "b",
        "check": {"id": "run", "args": ["/bin/true"], "interval": "1m"}}],
        "checks": [{"name": "disk", "ttl": "1m"},
                   {"id": "more", "service_id": "b", "ttl": "1m"}]})");
    write("body.json", R"({"Name": "c"})");
    const auto files = read();
    ASSERT_TRUE(refusals.empty()) << describe(refusals.front());
    const std::vector<control::ServiceSpec>& specs = files.at(0).specs;
    EXPECT_EQ(specs.at(0).consul->tags, (std::vector<std::string>{"z", "b"}));
    EXPECT_EQ(specs.at(1).checks.at(0).timeout_ms, 30'000U);
    EXPECT_EQ(specs.at(1).checks.at(1).name, "more");
    EXPECT_TRUE(specs.at(2).is_host_check);
    EXPECT_EQ(files.at(1).specs.at(0).id, "c");
}

TEST_F(ServiceFolder, say_what_is_wrong_with_a_file_of_consul) {
    write("web.toml", "name = 'web'");
    for (const auto& [text, words] :
         {std::pair(R"({"service": {"name": "web"}})", "web.toml defines 'web' already"),
          {"{\n\"service\": {},\n}", "line 3: is not valid JSON"},
          {R"({"services": [{"name": "a"}, {"name": "a"}]})", "'a' is defined twice"},
          {R"({"service": {"name": "a", "prot": 1}})", "did you mean Port?"},
          {R"({"service": {"name": "a"}, "retry_join": ["b"]})", "belong into grapevine.toml"},
          {R"({"check": {"id": "c", "script": "ls", "interval": "1s"}})", "write args"},
          {R"({"check": {"id": "c", "service_id": "web", "ttl": "1s"}})",
           "the file of its service"}}) {
        write("a.json", text);
        EXPECT_EQ(read().at(0).path, folder.path() / "web.toml");
        EXPECT_TRUE(describe(refusals.at(0)).contains(words)) << describe(refusals.at(0));
    }
    write("db.hcl", "service {}");
    read();
    EXPECT_TRUE(refusals.at(1).cure.contains("consul services register db.hcl"));
}

}  // namespace
}  // namespace grapevine::daemon::service_files_test
