#include "service/publisher.hpp"

#include <gtest/gtest.h>

namespace grapevine::service::publisher_test {
namespace {

using namespace std::chrono_literals;

EntryName named(std::string id) {
    return {MemberId(1), EntryKind::instance, std::move(id)};
}

struct PublisherTest : ::testing::Test {
    Publisher publisher;
    Instant now{1s};
    const Entries wanted{{named("db"), {1}}, {named("web"), {2}}};

    EntryWrites writes() {
        publisher.advance(now);
        return publisher.poll().value_or(Publisher::Write()).entries;
    }
};

TEST_F(PublisherTest, it_writes_the_difference_once_it_knows_what_is_there) {
    publisher.want(wanted, crypto::Digest{1}, 1);
    EXPECT_EQ(writes(), EntryWrites());
    EXPECT_EQ(publisher.published_version(), 0U);
    publisher.see(Entries{{named("db"), {1}}, {named("old"), {3}}});
    EXPECT_EQ(writes(), (EntryWrites{{named("old"), std::nullopt}, {named("web"), Bytes{2}}}));
    publisher.see(wanted);
    publisher.written(now, {});
    EXPECT_EQ(writes(), EntryWrites());
    EXPECT_EQ(publisher.published_version(), 1U);
    EXPECT_EQ(publisher.deadline(), kNever);
}

TEST_F(PublisherTest, repairs_keep_a_pause_and_changes_of_this_host_do_not) {
    publisher.want(wanted, crypto::Digest{1}, 1);
    publisher.see(wanted);
    EXPECT_EQ(writes(), EntryWrites());
    publisher.see(Entries());
    EXPECT_EQ(writes().size(), 2U);
    publisher.written(now, {});
    EXPECT_EQ(writes(), EntryWrites()) << "another member has removed them again";
    EXPECT_EQ(publisher.deadline(), now + Publisher::kRepairPause);
    publisher.want({{named("web"), {4}}}, crypto::Digest{2}, 2);
    EXPECT_EQ(writes().size(), 1U);
    EXPECT_EQ(publisher.counters().repairs, 1U);
}

TEST_F(PublisherTest, an_instance_that_was_left_out_as_right_and_is_wrong_now_is_a_repair) {
    publisher.want({}, crypto::Digest{1}, 1);
    publisher.see(Entries());
    EXPECT_EQ(writes(), EntryWrites());
    publisher.want(wanted, crypto::Digest{1}, 1);
    EXPECT_EQ(writes().size(), 2U);
    EXPECT_EQ(publisher.counters().repairs, 1U);
}

TEST_F(PublisherTest, a_refused_write_is_reported_and_repeated) {
    publisher.want(wanted, crypto::Digest{1}, 1);
    publisher.see(Entries());
    EXPECT_EQ(writes().size(), 2U);
    publisher.written(now, refuse(Refusal::Code::over_limit, "the map is full", ""));
    EXPECT_EQ(writes(), EntryWrites());
    EXPECT_TRUE(publisher.failure());
    now = publisher.deadline();
    EXPECT_EQ(writes().size(), 2U);
    publisher.written(now, {});
    EXPECT_FALSE(publisher.failure());
}

}  // namespace
}  // namespace grapevine::service::publisher_test
