#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "control/state.hpp"
#include "protocol/map/map.hpp"

namespace grapevine::daemon {

/// Divides a request to load entries into steps: first all are checked, then all are written.
class StateLoad {
public:
    explicit StateLoad(control::LoadState wanted) : wanted_(std::move(wanted)) {}

    [[nodiscard]] bool is_checked() const { return checked_.entry == wanted_.entries.size(); }
    [[nodiscard]] bool is_done() const {
        return is_checked() && (wanted_.is_dry_run || written_.entry == wanted_.entries.size());
    }

    /// A refusal names the key.
    Outcome<void> check_some(const protocol::SharedMap& map, protocol::Moment moment);
    /// The entries for the next `SharedMap::load`.
    std::vector<protocol::StateEntry> next_writes();
    /// Completes the refusal of that call, which has written `loaded` of them.
    Refusal explain(Refusal refusal, std::size_t loaded) const;

private:
    struct Position {
        std::size_t entry = 0;
        std::size_t element = 0;
    };
    /// The entries of one step. Only its first and last one can be a part of a set.
    std::vector<protocol::StateEntry> take(Position& position) const;

    control::LoadState wanted_;
    Position checked_;
    Position written_;
    std::size_t step_entry_ = 0;  ///< The first one of the last `next_writes`.
};

}  // namespace grapevine::daemon
