#include "daemon/migration.hpp"

#include <filesystem>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include "base/fields.hpp"
#include "crypto/identity.hpp"
#include "daemon/services/saved_services.hpp"
#include "runtime/files/files.hpp"
#include "status/key_history.hpp"
#include "storage/checked.hpp"
#include "storage/overlay_image.hpp"

namespace grapevine::daemon::migration_test {
namespace {

storage::Entry row_of(std::string_view json) {
    return {"web-1", Bytes(json.begin(), json.end())};
}

constexpr std::string_view kRow = R"({"spec":{"id":"web-1","name":"web","address":"10.0.0.7",
"port":80,"tags":["blue"],"metadata":{"path":"/api"},"weight":3,"checks":[{"type":"http",
"name":"up","target":"https://localhost/","method":"HEAD","headers":{"x":"y"},"insecure":true,
"interval_ms":900,"timeout_ms":800,"ttl_ms":700,"rise":6,"fall":5,"remove_after_ms":4}]},"number":9,
"status":"warning","boot":"first","maintenance":"repairs","pid":42,"started":7})";

TEST(OldServices, a_row_of_json_is_read_whole) {
    const auto read = parse_old_service(row_of(kRow), "first").value();
    const control::ServiceCheck check{control::CheckType::http,
                                      "up",
                                      "https://localhost/",
                                      "HEAD",
                                      {{"x", "y"}},
                                      true,
                                      {},
                                      900,
                                      800,
                                      700,
                                      6,
                                      5,
                                      4};
    const service::Registration expected{
        .spec = {"web-1", "web", "10.0.0.7", 80, {"blue"}, {{"path", "/api"}}, 3, {check}},
        .number = 9,
        .process = service::Process{42, 7, "first"}};
    EXPECT_EQ(read.registration, expected);
    EXPECT_EQ(read.drain.value().reason, "repairs");
    EXPECT_EQ(read.checks.at(0).status, service::Status::warning);
}

TEST(OldServices, a_status_of_another_boot_is_dropped_and_a_damaged_row_is_refused) {
    EXPECT_TRUE(parse_old_service(row_of(kRow), "second").value().checks.empty());
    EXPECT_FALSE(parse_old_service(row_of(kRow.substr(1)), "first"));
}

TEST(OldServices, a_row_with_an_address_that_is_refused_today_is_read) {
    std::string row(kRow);
    row.insert(row.find("10.0.0.7") + 8, ":80");
    EXPECT_TRUE(parse_old_service(row_of(row), "first"));
}

struct MigrationTest : ::testing::Test {
    [[nodiscard]] runtime::Store open() const {
        return runtime::Store::open(folder.path()).value();
    }

    /// Makes a store of schema 1 from `old`, and migrates it.
    void migrate_old() {
        std::vector<runtime::StoreWrite> writes;
        writes.reserve(old.writes.size());
        for (const storage::Write& write : old.writes)
            writes.push_back({write.bucket, write.key, write.value});
        ASSERT_TRUE(open().apply(writes, runtime::Durability::lazy));
        sqlite3* database = nullptr;
        sqlite3_open((folder.path() / "state.db").c_str(), &database);
        sqlite3_exec(database, "PRAGMA user_version=1", nullptr, nullptr, nullptr);
        sqlite3_close(database);
        runtime::Store store = open();
        ASSERT_FALSE(store.is_current());
        ASSERT_TRUE(migrate(store));
    }

    [[nodiscard]] service::StoredServices services() const {
        StoreGate store(open());
        return load_services(store, layout, {}).value();
    }

    void add_json_row(const std::string& id) {
        std::string row(kRow);
        row.replace(row.find("web-1"), 5, id);
        old.writes.push_back({"services/demo", id, row_of(row).value});
    }

    /// As 0.8.0 kept it beside a row of JSON.
    void add_newer_row(const std::string& id, bool has_old_row) {
        service::StoredInstance instance = parse_old_service(row_of(kRow), "second").value();
        service::Registration& registration = instance.registration.value();
        registration.spec.id = id;
        registration.has_old_row = has_old_row;
        instance.drain.reset();
        instance.checks = {{.name = "up", .status = service::Status::critical}};
        layout.save({}, id, instance, old);
    }

    /// A row of 0.8.0 with the one value "on".
    void add_history(const std::string& overlay, const std::string& key, MemberId recorder) {
        status::KeyHistory history(overlay, {""}, {});
        history.observe(key, {.at_ms = 7, .value = "on"});
        const storage::Write written = history.take_writes().writes.at(0);
        const storage::Entry row{key, written.value.value()};
        const ByteView versions = storage::checked_value(row).value().subspan(1);
        Bytes value{1};
        Writer(value).integer(recorder.value());
        value.insert(value.end(), versions.begin(), versions.end());
        old.writes.push_back(storage::checked_write(written.bucket, key, value));
        old.writes.push_back(storage::checked_write("key-histories", overlay, {}));
    }

    runtime::TemporaryDirectory folder = runtime::TemporaryDirectory::make("gv-migrate").value();
    service::ServiceStore layout = service_store_of("demo", {});
    storage::Batch old;
};

TEST_F(MigrationTest, a_row_of_json_decides_about_its_instance_and_goes) {
    for (const char* id : {"only-json", "both"}) add_json_row(id);
    add_newer_row("both", true);
    add_newer_row("deregistered", true);
    add_newer_row("only-newer", false);
    old.writes.push_back({"services/demo", "torn", row_of("{").value});
    migrate_old();
    const service::StoredServices stored = services();
    ASSERT_EQ(stored.instances.size(), 3U);
    EXPECT_EQ(stored.instances.at("only-json").drain.value().reason, "repairs");
    EXPECT_EQ(stored.instances.at("both").drain.value().reason, "repairs");
    EXPECT_EQ(stored.instances.at("both").checks.at(0).status, service::Status::critical);
    EXPECT_FALSE(stored.instances.at("only-newer").drain);
    EXPECT_EQ(stored.damaged, std::vector<std::string>{"torn"});
    EXPECT_EQ(open().buckets(), std::vector<std::string>{"instances/demo"});
}

TEST_F(MigrationTest, the_history_of_keys_stays_unless_its_overlay_was_removed) {
    const std::array<std::uint8_t, 32> seed{1};
    old = storage::save_identity("demo", seed);
    const MemberId self = crypto::Identity::from_seed(seed).member();
    add_history("demo", "ours", self);
    add_history("demo", "of-a-former-overlay", MemberId(5));
    add_history("removed", "key", self);
    migrate_old();
    StoreGate store(open());
    const auto rows = store.list("key-history/demo").value();
    EXPECT_EQ(rows.size(), 1U);
    EXPECT_EQ(status::KeyHistory("demo", {""}, rows).versions_of("ours").at(0).value, "on");
    EXPECT_TRUE(store.list("key-history/removed").value().empty());
    EXPECT_TRUE(store.list("key-histories").value().empty());
}

TEST_F(MigrationTest, it_keeps_a_private_copy_and_runs_once) {
    namespace fs = std::filesystem;
    add_json_row("web-1");
    migrate_old();
    const fs::path copy = folder.path() / "state.db.before-3";
    EXPECT_EQ(fs::status(copy).permissions(), fs::perms::owner_read | fs::perms::owner_write);
    const auto back = runtime::TemporaryDirectory::make("gv-migrate").value();
    fs::rename(copy, back.path() / "state.db");
    const runtime::Store before = runtime::Store::open(back.path()).value();
    EXPECT_FALSE(before.is_current());
    EXPECT_EQ(before.get("services/demo", "web-1").value(), row_of(kRow).value);
    runtime::Store store = open();
    ASSERT_TRUE(migrate(store));
    EXPECT_FALSE(fs::exists(copy));
}

}  // namespace
}  // namespace grapevine::daemon::migration_test
