#pragma once

#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

// What the overlay has found out about the ways from this host to the others.
namespace grapevine::service {

/// Whether a host answers this one; see protocol::PathWatch.
struct PathVerdict {
    MemberId host;
    bool is_silent = false;
    std::optional<Duration> round_trip{};
    /// It does not answer now, but this host, loss or an overload may be the cause. `is_silent` is
    /// old.
    bool is_overdue = false;
};

struct PathReport {
    std::vector<PathVerdict> verdicts{};
    /// Set while no member answers: for how long. The longest time if none ever has.
    std::optional<Duration> unanswered_for{};
    /// The members whose datagrams come from an address that they do not announce, as behind a NAT.
    /// Sorted.
    std::vector<MemberId> translated{};
};

}  // namespace grapevine::service
