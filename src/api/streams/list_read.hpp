#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "api/service.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {

/// How long a read waits for the lists of an overlay that starts. They settle within 5 seconds.
inline constexpr Duration kSettleTimeout = std::chrono::seconds(15);

/// What a read waits for, in addition to lists that have settled.
struct ListWait {
    std::string name{};  ///< Of the service whose changes matter; empty: any.
    std::function<bool(control::Services&)> is_satisfied{};
    Duration timeout{};                 ///< Then it is answered with what there is.
    bool is_obstacle_answered = false;  ///< It is not refused if the overlay does not run.
    bool is_partial_answered = false;   ///< Nor if this host has never joined it.
};

/// Calls `answer` with the services of the overlay that the path names, now or later. Refuses the
/// call if the lists cannot be trusted: the overlay was left, has failed, does not start, or was
/// never joined.
void read_lists(Service& service, const CallPointer& call,
                std::function<void(control::Services&)> answer, ListWait wait = {});

}  // namespace grapevine::api
