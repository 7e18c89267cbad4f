#include "service/follower.hpp"

#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <map>

#include "crypto/signed_bytes.hpp"

namespace grapevine::service::follower_test {
namespace {

using namespace std::chrono_literals;

/// A host with seeds, whose map has so many instances that readings are 3 seconds apart.
class NewHost : public ::testing::Test {
protected:
    static constexpr std::size_t kInstanceCount = 3000;

    NewHost() {
        const auto host = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{1});
        const Bytes content = encode(publication_of({.name = "web"}, 0)).value();
        for (std::size_t index = 0; index < kInstanceCount; ++index) {
            const std::string key =
                key_of({host.member(), EntryKind::instance, std::to_string(index)});
            entries_[key].key = key;
            entries_[key].value =
                as_text(crypto::sign_bytes(host, signed_place("demo", key), content));
        }
        follower.start(now_, /*has_seeds=*/true);
        std::vector<control::LogItem> news{
            {0, {}, control::LogItem::View{.size = 2, .fingerprint = {}}}};
        follower.take_news(now_, news);
    }

    /// Answers the follower at once, and wakes it only at its deadlines.
    void run_for(Duration duration) {
        const Instant end = now_ + duration;
        for (;;) {
            for (follower.advance(now_); const auto action = follower.poll();
                 follower.advance(now_)) {
                perform(*action);
            }
            if (now_ == end) return;
            now_ = std::min(end, follower.deadline());
        }
    }

    Catalogue catalogue{WallTime{1'000'000'000}};
    Follower follower{"demo", catalogue};
    EntryPage map_status{.entries = {}, .next = {}, .may_be_first = false};
    std::size_t page_count = 0;
    std::size_t entry_count = 0;  ///< The entries in all those pages.

private:
    void perform(const Follower::Action& action) {
        if (std::holds_alternative<Follower::Continue>(action)) follower.go_on(now_);
        if (const auto* const read = std::get_if<Follower::ReadMembers>(&action))
            follower.take_members(now_, read->reading, std::vector<control::MemberView>());
        if (const auto* const read = std::get_if<Follower::ReadEntries>(&action)) {
            EntryPage page = map_status;
            for (auto at = entries_.upper_bound(read->after); at != entries_.end(); ++at)
                page.entries.push_back(at->second);
            ++page_count;
            entry_count += page.entries.size();
            follower.take_page(now_, read->reading, page);
        }
    }

    Instant now_{};
    std::map<std::string, control::StateEntryView> entries_;
};

TEST_F(NewHost, has_joined_soon_after_its_map_has_caught_up_however_large_it_is) {
    run_for(1s);
    ASSERT_EQ(catalogue.size(), kInstanceCount);
    EXPECT_TRUE(follower.is_partial());
    EXPECT_FALSE(follower.is_settled());

    map_status.is_synced = map_status.is_complete = true;
    run_for(Follower::kRereadPause);
    EXPECT_FALSE(follower.is_partial());
    EXPECT_FALSE(follower.may_miss_services());
    EXPECT_TRUE(follower.is_settled());
}

TEST_F(NewHost, has_not_joined_before_a_copy_of_the_map_has_ended) {
    map_status.is_synced = map_status.is_complete = map_status.is_reloading = true;
    run_for(1s);
    EXPECT_TRUE(follower.is_partial());

    map_status.is_reloading = false;
    run_for(Follower::kRereadPause);
    EXPECT_FALSE(follower.is_partial());
}

TEST_F(NewHost, polls_without_reading_entries_and_only_until_it_has_joined) {
    run_for(2s);
    EXPECT_EQ(entry_count, kInstanceCount);

    map_status.is_synced = map_status.is_complete = true;
    run_for(Follower::kRereadPause);
    page_count = 0;
    run_for(Follower::kAuditInterval - 1s);
    EXPECT_EQ(page_count, 0U);
}

}  // namespace
}  // namespace grapevine::service::follower_test
