// The experiments that tell every message and every list. web/e2e/story.e2e.ts checks each step of
// the stories that pages make of them.

#include <algorithm>
#include <chrono>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>

#include "sim/lab/run.hpp"
#include "sim/lab/text.hpp"

namespace grapevine::sim::lab::told_test {
namespace {

using namespace std::chrono_literals;

/// Follows a run by its frames, as a page does.
class Viewer {
public:
    explicit Viewer(const std::string& link)
        : run_(lab::Run::create(Settings::parse_link(link).value()).value()) {}

    void run_until(Duration moment) {
        messages_.clear();
        while (run_->now() < Moment(moment)) {
            run_->run_until(std::min(Moment(moment), run_->now() + 1s));
            const Frame frame = run_->take_frame();
            EXPECT_EQ(frame.told_left_out, 0U);
            for (const Listed& one : frame.listed) lists_[one.owner][one.member] = one.status;
            for (const auto& changed : frame.changed) states_[changed.member] = changed.state;
            messages_.insert(messages_.end(), frame.messages.begin(), frame.messages.end());
        }
    }
    /// Such as "0:dead 2:alive".
    std::string list(HostIndex owner) {
        std::string text;
        for (const auto& [member, status] : lists_[owner]) {
            if (status == "unknown") continue;
            text += fmt::format("{}{}:{}", text.empty() ? "" : " ", member, status);
        }
        return text;
    }
    /// In the last call of `run_until`.
    [[nodiscard]] std::ptrdiff_t count(std::string_view kind, HostIndex from, HostIndex to) const {
        return std::ranges::count_if(messages_, [&](const Message& message) {
            return message.kind == kind && message.from == from && message.to == to;
        });
    }
    State state(HostIndex member) { return states_[member]; }

private:
    std::unique_ptr<Run> run_;
    std::map<HostIndex, std::map<HostIndex, std::string_view>> lists_;
    std::map<HostIndex, State> states_;
    std::vector<Message> messages_;
};

TEST(LabTold, the_members_go_on_without_their_seed_and_a_newcomer_cannot_join) {
    Viewer viewer(
        "experiment=story&members=1&actions=1000:add:1;3000:add:1;6000:kill:0;12000:add:1");
    viewer.run_until(2900ms);
    EXPECT_EQ(viewer.list(0), "1:alive");
    EXPECT_EQ(viewer.list(1), "0:alive");
    EXPECT_EQ(viewer.count("hello", 1, 0), 1);
    EXPECT_GT(viewer.count("alive", 1, 0), 0);
    viewer.run_until(5900ms);
    EXPECT_EQ(viewer.list(1), "0:alive 2:alive");
    EXPECT_EQ(viewer.list(2), "0:alive 1:alive");
    viewer.run_until(11s);
    viewer.run_until(20s);
    EXPECT_EQ(viewer.list(0), "");
    EXPECT_EQ(viewer.list(1), "0:dead 2:alive");
    EXPECT_EQ(viewer.list(2), "0:dead 1:alive");
    EXPECT_EQ(viewer.list(3), "");
    EXPECT_GT(viewer.count("ping", 1, 2), 0);
    EXPECT_GT(viewer.count("ack", 2, 1), 0);
    EXPECT_GT(viewer.count("hello", 3, 0), 1);
}

TEST(LabTold, a_dead_seed_stays_dead_beside_newcomers_that_never_knew_it) {
    Viewer viewer("experiment=group&members=6&seeds=1&actions=4000:kill:0;8000:add:2");
    viewer.run_until(12s);
    EXPECT_EQ(viewer.state(0), State::believed_dead);
    EXPECT_EQ(viewer.state(6), State::joining);
}

TEST(LabTold, requests_avoid_a_crashed_program_until_it_is_back) {
    Viewer viewer("experiment=service&actions=5010:kill:2;8000:restart:2");
    viewer.run_until(5s);
    EXPECT_EQ(viewer.list(0), "1:passing 2:passing 3:passing");
    EXPECT_GT(viewer.count("request", 0, 2), 0);
    viewer.run_until(7900ms);
    EXPECT_EQ(viewer.list(0), "1:passing 2:critical 3:passing");
    EXPECT_EQ(viewer.state(2), State::down);
    EXPECT_GT(viewer.count("service", 2, 0), 0);
    EXPECT_EQ(viewer.count("request", 0, 2) + viewer.count("failed_request", 0, 2), 0);
    viewer.run_until(11s);
    EXPECT_GT(viewer.count("request", 0, 2), 0);
}

TEST(LabTold, requests_to_a_dead_machine_fail_until_its_death_is_known) {
    Viewer viewer(
        "experiment=service&crash=machine&profile=lan&actions=5000:kill:2;16000:restart:2");
    viewer.run_until(11s);
    EXPECT_GT(viewer.count("failed_request", 0, 2), 0);
    viewer.run_until(15s);
    EXPECT_EQ(viewer.list(0), "1:passing 2:critical 3:passing");
    EXPECT_EQ(viewer.list(2), "");
    EXPECT_EQ(viewer.count("failed_request", 0, 2), 0);
    viewer.run_until(22s);
    EXPECT_GT(viewer.count("request", 0, 2), 0);
}

TEST(LabTold, the_members_have_a_limit) {
    const auto is_possible = [](std::size_t added) {
        const std::string link = fmt::format("experiment=story&members=1&actions=1:add:{}", added);
        return lab::Run::create(Settings::parse_link(link).value()).has_value();
    };
    EXPECT_TRUE(is_possible(kLabToldMembersMax - 1));
    EXPECT_FALSE(is_possible(kLabToldMembersMax));
}

TEST(LabTold, a_frame_counts_what_it_cannot_tell) {
    Film film(2);
    for (std::size_t index = 0; index <= kLabToldMax; ++index) film.tell(Message{0, "ping", 0, 1});
    const Frame frame = film.take();
    EXPECT_EQ(frame.messages.size(), kLabToldMax);
    EXPECT_EQ(frame.told_left_out, 1U);
}

TEST(LabTold, frames_of_other_experiments_have_no_further_fields) {
    const auto run =
        lab::Run::create(Settings::parse_link("experiment=group&members=4").value()).value();
    run->run_until(Moment(2s));
    EXPECT_TRUE(frame_json(run->take_frame(), 0).ends_with(R"("thinned":0})"));
}

}  // namespace
}  // namespace grapevine::sim::lab::told_test
