#include "status/key_history.hpp"

#include <gtest/gtest.h>

#include "control/limits.hpp"

namespace grapevine::status::key_history_test {
namespace {

using Texts = std::vector<std::string>;

struct KeyHistoryTest : ::testing::Test {
    void put(const std::string& key, std::string value) {
        history.observe(key, {.at_ms = ++now_ms, .value = std::move(value), .host = "beta"});
    }
    [[nodiscard]] Texts values(const std::string& key) const {
        Texts all;
        for (const auto& version : history.versions_of(key))
            all.push_back(version.is_deleted ? "(deleted)" : version.value);
        return all;
    }
    void save() {
        for (const storage::Write& write : history.take_writes().writes) {
            std::erase_if(disk, [&](const auto& entry) { return entry.key == write.key; });
            if (write.value) disk.push_back({write.key, *write.value});
        }
    }
    void restart(Texts prefixes = {"flags/"}) {
        save();
        history = KeyHistory("prod", std::move(prefixes), disk);
    }

    std::int64_t now_ms = 1000;
    std::vector<storage::Entry> disk;
    KeyHistory history{"prod", {"flags/"}, {}};
};

TEST_F(KeyHistoryTest, it_keeps_changes_and_deletions_through_a_restart_but_no_repetition) {
    history.observe("flags/never", {.is_deleted = true});
    for (const char* value : {"on", "on", "", "off"}) put("flags/a", value);
    history.observe("flags/a", {.at_ms = ++now_ms, .is_deleted = true});
    restart();
    EXPECT_EQ(values("flags/a"), (Texts{"(deleted)", "off", "", "on"}));
    EXPECT_EQ(values("flags/never"), Texts());
    history.observe("flags/a", {.at_ms = ++now_ms, .is_deleted = true});
    EXPECT_TRUE(history.take_writes().writes.empty());
}

TEST_F(KeyHistoryTest, a_busy_key_displaces_only_its_own_values) {
    put("flags/calm", "on");
    for (int count = 0; count < 5000; ++count)
        put("flags/busy", std::to_string(count) + std::string(kKeyVersionBytesMax, ' '));
    EXPECT_EQ(values("flags/busy").size(), kKeyVersionsMax);
    EXPECT_TRUE(values("flags/busy").back().starts_with("4990 "));
    EXPECT_EQ(values("flags/calm"), Texts{"on"});
}

TEST_F(KeyHistoryTest, a_long_value_is_cut_between_characters_and_its_end_still_counts) {
    const std::string longest(kKeyVersionBytesMax, 'x');
    put("flags/a", longest);
    EXPECT_FALSE(history.versions_of("flags/a").front().is_cut);
    put("flags/a", longest + "1");
    put("flags/a", longest + "2");
    put("flags/a", longest.substr(1) + "\u00e9");
    restart();
    EXPECT_EQ(values("flags/a"), (Texts{longest.substr(1), longest, longest, longest}));
    EXPECT_TRUE(history.versions_of("flags/a").front().is_cut);
}

TEST_F(KeyHistoryTest, when_it_is_full_the_key_that_has_not_changed_for_longest_goes) {
    const std::string longest(kKeyVersionBytesMax, 'x');
    put("flags/first", "on");
    put("flags/second", longest);
    for (int count = 0; history.has_room(); ++count) put("flags/" + std::to_string(count), longest);
    put("flags/first", "off");
    EXPECT_EQ(values("flags/second").size(), 1U);
    put("flags/one-more", longest);
    put("flags/two-more", longest);
    EXPECT_LE(history.bytes(), kKeyHistoryBytesMax);
    EXPECT_EQ(values("flags/second"), Texts());
    EXPECT_EQ(values("flags/first"), Texts{"off"});
}

TEST_F(KeyHistoryTest, when_it_is_full_deleted_keys_go_first_and_then_old_values_of_others) {
    const std::string longest(kKeyVersionBytesMax, 'x');
    put("flags/calm", "on");
    for (const std::string& value : {longest, std::string("b")}) put("flags/changed", value);
    put("flags/gone", longest);
    history.observe("flags/gone", {.at_ms = ++now_ms, .is_deleted = true});
    for (int count = 0; !values("flags/gone").empty(); ++count)
        put("flags/" + std::to_string(count), longest);
    EXPECT_EQ(values("flags/changed").size(), 2U);
    for (int count = 0; values("flags/changed").size() == 2; ++count)
        put("flags/more" + std::to_string(count), longest);
    EXPECT_EQ(values("flags/changed"), Texts{"b"});
    EXPECT_TRUE(history.versions_of("flags/changed").front().is_after_gap);
    EXPECT_EQ(values("flags/calm"), Texts{"on"});
}

TEST_F(KeyHistoryTest, gaps_and_dropped_values_are_marked_also_after_a_restart) {
    const auto marks = [this] {
        std::string text;
        for (const auto& each : history.versions_of("flags/a"))
            text += each.is_after_gap ? '!' : '.';
        return text;
    };
    for (std::size_t count = 1; count < kKeyVersionsMax; ++count)
        put("flags/a", std::to_string(count));
    history.observe("flags/a", {.at_ms = ++now_ms, .value = "late", .is_after_gap = true});
    EXPECT_EQ(marks(), "!.........");
    put("flags/a", "next");
    restart();
    EXPECT_EQ(marks(), ".!.......!");
    EXPECT_TRUE(KeyHistory::may_follow_gap(999, 1000, 1001));
    EXPECT_FALSE(KeyHistory::may_follow_gap(1000, 1000, 6000));
    EXPECT_TRUE(KeyHistory::may_follow_gap(1000, 1000, 6001));
}

TEST_F(KeyHistoryTest, a_wipe_removes_the_older_values_below_its_prefix_from_the_disk) {
    put("flags/secret/a", "old");
    put("flags/secret/b", "old");
    put("flags/other", "old");
    put("flags/secret/a", "new");
    save();
    history.wipe("flags/secret/", now_ms);
    history.observe("flags/secret/b", {.at_ms = now_ms - 1, .value = "not swept yet"});
    restart();
    EXPECT_EQ(values("flags/secret/a"), Texts{"new"});
    EXPECT_EQ(values("flags/other"), Texts{"old"});
    EXPECT_EQ(disk.size(), 2U);
}

TEST_F(KeyHistoryTest, a_wiped_key_is_not_recorded_as_deleted) {
    put("flags/secret/a", "on");
    put("flags/other", "on");
    history.wipe("flags/secret/", ++now_ms);
    for (const char* key : {"flags/secret/a", "flags/other"})
        history.observe(key, KeyHistory::deletion(++now_ms, std::nullopt));
    EXPECT_EQ(values("flags/secret/a"), Texts());
    EXPECT_EQ(values("flags/other"), (Texts{"(deleted)", "on"}));
}

TEST(KeyDeletion, has_the_time_and_writer_of_its_tombstone_unless_the_value_has_expired) {
    const auto origin = [](std::optional<KeyHistory::Tombstone> tombstone) {
        const control::KeyVersion version = KeyHistory::deletion(900, tombstone);
        EXPECT_TRUE(version.is_deleted);
        return std::pair(version.at_ms, version.writer);
    };
    using Origin = std::pair<std::int64_t, MemberId>;
    EXPECT_EQ(origin(KeyHistory::Tombstone{500, MemberId(7)}), Origin(500, MemberId(7)));
    EXPECT_EQ(origin(KeyHistory::Tombstone{500, MemberId(7), true}), Origin(900, MemberId()));
    EXPECT_EQ(origin(std::nullopt), Origin(900, MemberId()));
}

TEST_F(KeyHistoryTest, rows_that_are_damaged_or_of_another_prefix_are_erased) {
    for (const char* key : {"flags/a", "flags/b", "flags/bad"}) put(key, "on");
    save();
    disk.back().value.back() ^= 1U;
    restart({"flags/b"});
    save();
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_EQ(values("flags/b"), Texts{"on"});
}

TEST_F(KeyHistoryTest, the_changes_of_all_keys_are_listed_newest_first) {
    put("flags/a", "1");
    put("flags/b", "two\nlines");
    put("flags/a", "\xff\xfe");
    const auto texts = [&](const control::HistoryQuestion& question) {
        Texts all;
        for (const auto& [key, version] : history.changes(question))
            all.push_back(history_entry_of(*key, *version).text);
        return all;
    };
    EXPECT_EQ(texts({.limit = 2}), (Texts{"flags/a was set to bytes that are no text on beta",
                                          "flags/b was set to 'two lines' on beta"}));
    EXPECT_EQ(texts({.until_ms = now_ms - 1, .name = "flags/a"}),
              Texts{"flags/a was set to '1' on beta"});
    EXPECT_EQ(texts({.since_ms = now_ms, .name = "beta"}).size(), 1U);
}

}  // namespace
}  // namespace grapevine::status::key_history_test
