#include "daemon/pump/queries/query_requests.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <optional>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::query_requests_test {
namespace {

using QueryRequestsTest = PumpTest;

TEST_F(QueryRequestsTest, a_round_trip_needs_two_known_members) {
    const auto code_for = [&](const std::string& to) {
        const auto trip = wait<control::RoundTripView>(
            [&](const auto& reply) { pump_->queries().round_trip("", to, reply); });
        return trip ? std::nullopt : std::optional(trip.error().code);
    };
    EXPECT_EQ(code_for("here"), Refusal::Code::invalid);
    EXPECT_EQ(code_for("nobody"), Refusal::Code::not_found);
}

TEST_F(QueryRequestsTest, each_of_two_requests_for_the_matrix_is_answered) {
    std::size_t rows = 0;
    for (int request = 0; request < 2; ++request) {
        pump_->queries().reachability(std::chrono::seconds(1),
                                      [&](const Outcome<control::ReachabilityView>& view) {
                                          rows += view.value().members.size();
                                      });
    }
    until([&] { return rows == 2; });
}

TEST_F(QueryRequestsTest, a_traced_event_is_found_at_its_publisher) {
    const auto receipt =
        wait<control::PublishReceipt>([&](const auto& reply) {
            pump_->publish(control::Publish{.topic = "a", .is_traced = true}, reply);
        }).value();
    const control::TraceEvent wanted{
        .event = {receipt.publisher, receipt.epoch, receipt.sequence, receipt.channel}};
    const auto trace =
        wait<control::TraceView>([&](const auto& reply) { pump_->queries().trace(wanted, reply); });
    ASSERT_EQ(trace.value().nodes.size(), 1U);
    EXPECT_EQ(trace->nodes[0].member.name, "here");
}

TEST_F(QueryRequestsTest, an_open_estimate_is_refused_when_the_overlay_ends) {
    const auto estimate = wait<control::EstimateView>([&](const auto& reply) {
        pump_->queries().estimate({}, reply);
        pump_.reset();
    });
    ASSERT_FALSE(estimate);
    EXPECT_EQ(estimate.error().code, Refusal::Code::unavailable);
}

}  // namespace
}  // namespace grapevine::daemon::query_requests_test
