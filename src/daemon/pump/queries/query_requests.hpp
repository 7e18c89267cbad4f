#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "control/overlay.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Answers what users ask about a native overlay as a whole, by asking its members: round trips,
/// reachability, traces of events, and estimates. Queries of applications are in `NamedQueries`.
class QueryRequests final : public control::OverlayQueries {
public:
    using Gathered = overlay::Overlay::Gathered;

    explicit QueryRequests(const PumpContext& pump) : pump_(pump) {}
    /// Refuses the requests that are open.
    ~QueryRequests() override;

    void round_trip(const std::string& from, const std::string& to,
                    control::Reply<control::RoundTripView> reply) override;
    void reachability(std::chrono::milliseconds age_max,
                      control::Reply<control::ReachabilityView> reply) override;
    [[nodiscard]] Outcome<control::TopologyView> topology() const override;
    void trace(const control::TraceEvent& wanted,
               control::Reply<control::TraceView> reply) override;
    void estimate(const control::Estimate& wanted,
                  control::Reply<control::EstimateView> reply) override;

    void on_gathered(Gathered gathered);
    void on_estimated(const overlay::Overlay::Estimated& told);

private:
    /// Puts a question to `targets` and calls `done` once, on this thread: with the answers, or
    /// with the refusal (see `protocol::Node::ask`), also if the overlay ends before.
    void ask(const std::vector<MemberId>& targets, protocol::QuestionKind kind, Bytes body,
             Duration patience, control::Reply<Gathered> reply);
    [[nodiscard]] control::RoundTripView round_trip_view(MemberId from, MemberId to) const;
    static void add_measured(control::RoundTripView& view, MemberId start, MemberId end,
                             const Gathered& gathered);
    void finish_reachability(const Outcome<control::ReachabilityView>& outcome);

    const PumpContext& pump_;
    overlay::Overlay& overlay_ = pump_.overlay;
    /// The callback of each question that the node has open.
    std::map<std::uint64_t, control::Reply<Gathered>> gathering_;
    /// A running estimate and its callback; at most kAggregateRunsMax.
    struct Estimating {
        control::EstimateView view;
        Instant begun{};
        control::Reply<control::EstimateView> reply;
    };
    std::map<std::uint64_t, Estimating> estimating_;
    /// For the one matrix that is being made.
    std::vector<control::Reply<control::ReachabilityView>> reach_waiting_;
};

}  // namespace grapevine::daemon
