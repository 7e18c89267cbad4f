#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/lifetime.hpp"
#include "client/query_desk.hpp"
#include "control/queries.hpp"
#include "daemon/host/entrance.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/limits.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Carries queries between the applications of this host and the pumps of its overlays, in both
/// directions. Lives on the thread of the API.
///
/// Bounds: kQueriesWaitingMax queries of members are on their way here; further ones are dropped.
class QueryRouter {
public:
    QueryRouter(runtime::Loop& loop, OverlayTable& overlays) : loop_(loop), overlays_(overlays) {}

    // See control::Control.
    [[nodiscard]] std::shared_ptr<void> query(const std::string& overlay, control::AskQuery wanted,
                                              control::QueryTaker take);
    [[nodiscard]] Outcome<std::shared_ptr<void>> serve(const std::string& overlay,
                                                       const std::string& name,
                                                       control::CallTaker take);
    Outcome<void> answer_query(const std::string& overlay, const std::string& id, Bytes payload);

    /// For `HostedOverlay::desk`: its answers go to the pump of `overlay`.
    [[nodiscard]] std::shared_ptr<client::QueryDesk> make_desk(const std::string& overlay);
    /// For `OverlayPump::Sinks::query`. The result can be called on any thread.
    [[nodiscard]] std::function<void(client::QueryDesk::Query)> make_sink(
        const std::string& overlay);

    [[nodiscard]] const Entrance& entrance() const { return *entrance_; }

private:
    void dispatch(const std::string& overlay, client::QueryDesk::Query query);
    void tell_query(std::uint64_t ticket, Outcome<control::QueryItem> item);
    void end_query(const std::string& overlay, std::uint64_t ticket);

    runtime::Loop& loop_;
    OverlayTable& overlays_;
    /// The callback of each open query; at most kGathersMax per overlay.
    std::map<std::uint64_t, std::shared_ptr<control::QueryTaker>> queries_;
    std::uint64_t next_ticket_ = 1;
    std::shared_ptr<Entrance> entrance_ = std::make_shared<Entrance>(kQueriesWaitingMax);
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
