#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "control/log.hpp"
#include "control/services.hpp"

namespace grapevine::api::consul {

/// Consul's events are events of the overlay on this topic. Their payload is the JSON that
/// `event/list` shows, without the id.
inline constexpr std::string_view kEventTopic = "consul.event";

/// The last kConsulEventsMax of Consul's events that were meant for this host, oldest first.
class RecentEvents {
public:
    /// Other members send their last events again to a daemon that has just started, in any order.
    /// For this time, events of before the start are left out, so that no handler runs for them
    /// twice. Later an old date only shows a wrong clock.
    static constexpr std::int64_t kReplayMs = 60'000;

    explicit RecentEvents(WallTime started) : started_(started) {}

    /// Takes what the log has got since the last call. `services`: for the filters of events.
    void catch_up(const std::shared_ptr<control::Log>& log, const control::Services& services);

    /// Here and below, an empty name means all.
    [[nodiscard]] boost::json::array list(const std::string& name) const;
    /// Of the last event. Clients compute it from the id to find their place, so it does not rise.
    [[nodiscard]] std::uint64_t index_of(const std::string& name) const;

private:
    struct Event {
        std::string name;
        std::uint64_t index = 0;
        boost::json::object document;
    };

    void take(const control::LogItem& item, const control::Services& services);

    WallTime started_;
    std::weak_ptr<control::Log> log_;
    std::uint64_t offset_ = 0;
    std::deque<Event> events_;
};

}  // namespace grapevine::api::consul
