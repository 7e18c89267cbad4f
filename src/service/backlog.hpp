#pragma once

#include <cstddef>
#include <deque>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "control/limits.hpp"
#include "control/log.hpp"

namespace grapevine::service {

/// The changes of other hosts that wait for the catalogue, in the order in which they were
/// reported. A rack that fails or boots changes thousands of instances at once, and the thread of
/// the catalogue must answer DNS meanwhile. To wait here has the same effect as a slower network.
///
/// It holds at most kBacklogMax changes.
class Backlog {
public:
    using Change = std::variant<control::LogItem::Member, control::LogItem::State>;
    /// The changes of one step. One takes up to 0.1 ms: a signature, or the instances of a host.
    static constexpr std::size_t kStepChanges = 16;

    /// False if it is full.
    [[nodiscard]] bool add(MemberId host, Change change) {
        if (waiting_.size() == kBacklogMax) return false;
        waiting_.emplace_back(host, std::move(change));
        return true;
    }
    /// The oldest kStepChanges, and those of the same host that follow. These stay together, so
    /// that one signature can prove them (manifest.hpp).
    [[nodiscard]] std::vector<Change> take_step() {
        std::vector<Change> step;
        for (MemberId host = kNobody; !waiting_.empty(); waiting_.pop_front()) {
            auto& [next_host, change] = waiting_.front();
            if (step.size() >= kStepChanges && next_host != host) break;
            host = next_host;
            step.push_back(std::move(change));
        }
        return step;
    }
    void clear() { waiting_.clear(); }
    [[nodiscard]] bool is_empty() const { return waiting_.empty(); }

private:
    std::deque<std::pair<MemberId, Change>> waiting_;
};

}  // namespace grapevine::service
