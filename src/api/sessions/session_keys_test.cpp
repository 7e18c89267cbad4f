#include "api/sessions/session_keys.hpp"

#include <boost/json/parse.hpp>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <map>
#include <sstream>

#include "api/json/encode.hpp"
#include "api/sessions/limits.hpp"
#include "api/testing/fakes.hpp"
#include "api/testing/schema_check.hpp"
#include "base/json.hpp"
#include "client/event_log.hpp"

namespace grapevine::api::testing::session_keys_test {
namespace {

using control::LogItem;
using control::StateEntryView;
using Values = std::map<std::string, std::string>;

/// Answers in pages, as the real map does.
struct PagedMap : FakeOverlay {
    using FakeOverlay::FakeOverlay;

    Outcome<StateEntryView> state(const std::string& key, const std::string& after) override {
        if (!entries.contains(key)) return refuse(Refusal::Code::not_found, "no such key");
        StateEntryView entry = entries.at(key);
        entry.element_count = entry.elements.size();
        std::erase_if(entry.elements, [&](const std::string& each) { return each <= after; });
        entry.elements.resize(std::min(entry.elements.size(), kStateElementsMax));
        return entry;
    }
    void list_state(const control::ListState& wanted,
                    control::Reply<control::StatePage> reply) override {
        control::StatePage page;
        for (auto at = entries.upper_bound(wanted.after); at != entries.end(); ++at) {
            if (at->first.starts_with(wanted.prefix)) page.entries.push_back(*state(at->first, ""));
            if (page.entries.size() < wanted.limit) continue;
            page.next = at->first;
            break;
        }
        reply(page);
    }

    std::map<std::string, StateEntryView> entries;
};

struct MapControl : FakeControl {
    Outcome<Passage> reach(const std::string& name) override {
        auto passage = FakeControl::reach(name);
        if (passage) passage->there = [this](auto visit) { visit(map); };
        return passage;
    }

    PagedMap map{asked};
};

struct FollowedKeys : ::testing::Test {
    void follow() {
        session->start();
        session->put("1", part);
    }
    void note(LogItem::What what) { log->append(Instant(), LogItem{0, {}, std::move(what)}); }
    void put(const std::string& key, std::string value) {
        entries[key].key = key;
        entries[key].value = std::move(value);
        note(LogItem::State{key, entries[key]});
    }
    void put_set(const std::string& key, std::size_t count, std::size_t width = 5) {
        entries[key] = {};
        entries[key].type = control::StateType::set;
        for (std::size_t at = 0; at < count; ++at)
            entries[key].elements.push_back(fmt::format("{:0{}}", at, width));
        put(key, "");
    }
    void erase(const std::string& key) {
        entries.erase(key);
        note(LogItem::State{key, std::nullopt});
    }
    /// What a client has after all answers and items. A set shows its size.
    const Values& copy() {
        while (stream->pending > 0 || !daemon.held.empty())
            daemon.held.empty() ? stream->drain() : daemon.answer_next();
        std::istringstream lines(stream->take());
        for (std::string line; std::getline(lines, line);) {
            if (!line.starts_with("data: ")) continue;
            EXPECT_EQ(violation(line.substr(6), "SessionItem"), "");
            last = boost::json::parse(line.substr(6));
            if (truth_at(last, "is_whole")) values.clear();
            for (const auto& key : items_at(last, "removed")) values.erase(key.as_string().c_str());
            for (const auto& entry : items_at(last, "changed")) {
                const std::size_t count = items_at(entry, "elements").size();
                values[string_at(entry, "key")] =
                    count > 0 ? std::to_string(count) : string_at(entry, "value");
            }
        }
        return values;
    }
    /// Of the reason why the copy is stale; 0 if it is current.
    std::int64_t status() {
        copy();
        return number_at(value_at(last, "problem"), "status");
    }

    MapControl daemon;
    std::map<std::string, StateEntryView>& entries = daemon.map.entries;
    std::shared_ptr<client::EventLog> log =
        std::make_shared<client::EventLog>(client::EventLog::Limits(), "life");
    std::shared_ptr<FakeStream> stream = std::make_shared<FakeStream>();
    std::shared_ptr<Session> session = std::make_shared<Session>(daemon, log, "a", "", stream);
    std::shared_ptr<SessionKeys> part =
        std::make_shared<SessionKeys>(daemon, daemon.current_services, *session, "1", "f/");
    Values values;
    boost::json::value last;
};

TEST_F(FollowedKeys, the_present_values_come_first_and_then_differences) {
    put("f/a", "1");
    put("other", "1");
    follow();
    EXPECT_EQ(copy(), (Values{{"f/a", "1"}}));
    put("f/b", "2");
    put("other", "2");
    erase("f/a");
    EXPECT_EQ(copy(), (Values{{"f/b", "2"}}));
    EXPECT_EQ(last.at("is_whole"), false);
}

TEST_F(FollowedKeys, a_change_during_a_reading_is_not_lost) {
    put("f/a", "1");
    put_set("f/set", kStateElementsMax + 1);
    daemon.is_holding = true;
    follow();
    daemon.answer_next();
    put("f/a", "2");
    erase("f/set");
    EXPECT_EQ(copy(), (Values{{"f/a", "2"}}));
}

TEST_F(FollowedKeys, deletions_that_the_log_does_not_name_are_found) {
    put("f/a", "1");
    put("f/b", "1");
    follow();
    entries.erase("f/a");
    note(LogItem::StateReload{"copied"});
    EXPECT_EQ(copy(), (Values{{"f/b", "1"}}));
    entries.erase("f/b");
    log->lose(1);
    put("other", "1");
    EXPECT_EQ(copy(), Values());
}

TEST_F(FollowedKeys, more_changes_than_a_page_are_read_as_a_list) {
    daemon.is_holding = true;
    follow();
    for (std::size_t at = 0; at <= kPageItemsMax; ++at) put(fmt::format("f/{}", at), "");
    EXPECT_EQ(copy().size(), kPageItemsMax + 1);
    EXPECT_EQ(last.at("is_whole"), true);
}

TEST_F(FollowedKeys, a_set_has_all_its_elements) {
    put_set("f/set", kStateElementsMax + 1);
    follow();
    EXPECT_EQ(copy().at("f/set"), std::to_string(kStateElementsMax + 1));
    put_set("f/set", 2 * kStateElementsMax);
    EXPECT_EQ(copy().at("f/set"), std::to_string(2 * kStateElementsMax));
}

TEST_F(FollowedKeys, a_host_that_may_lack_keys_sends_none) {
    values = {{"f/a", "from the last session"}};
    daemon.current_services->has_settled = false;
    follow();
    EXPECT_EQ(status(), 503);
    daemon.current_services->has_settled = true;
    daemon.view_check = refuse(Refusal::Code::unavailable, "too few members");
    daemon.current_services->change();
    EXPECT_EQ(copy().size(), 1U);
    daemon.view_check = {};
    daemon.current_services->change();
    EXPECT_EQ(copy(), Values());
}

TEST_F(FollowedKeys, a_refused_question_is_reported_and_repeated) {
    follow();
    daemon.refusal = Refusal{Refusal::Code::unavailable, "it restarts", "", ""};
    put("f/a", "1");
    EXPECT_EQ(status(), 503);
    daemon.refusal.reset();
    session->waker()();
    EXPECT_EQ(copy(), (Values{{"f/a", "1"}}));
}

TEST_F(FollowedKeys, too_many_keys_make_the_copy_stale_until_there_are_fewer) {
    for (std::size_t at = 0; at < kFollowedKeysMax; ++at) put(fmt::format("f/{}", at), "");
    follow();
    EXPECT_EQ(copy().size(), kFollowedKeysMax);
    put("f/more", "1");
    EXPECT_EQ(status(), 422);
    put("f/more", "2");
    erase("f/0");
    EXPECT_EQ(status(), 422);
    part->advance();
    session->waker()();
    EXPECT_EQ(copy().at("f/more"), "2");
}

TEST_F(FollowedKeys, bytes_have_a_limit) {
    put("f/a", "");
    put("f/b", "");
    follow();
    put("f/a", std::string(kFollowedBytesMax - 2 * encode_entry(entries["f/b"]).size(), 'x'));
    EXPECT_EQ(status(), 0);
    put("f/b", "x");
    EXPECT_EQ(status(), 422);
}

TEST_F(FollowedKeys, a_set_above_the_limit_is_an_error_and_not_left_out) {
    put_set("f/set", kFollowedBytesMax / 256 + 2 * kStateElementsMax, 256);
    follow();
    EXPECT_EQ(status(), 422);
}

}  // namespace
}  // namespace grapevine::api::testing::session_keys_test
