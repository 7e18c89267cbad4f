#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>

#include "api/json/long_list.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {

/// Visits all hosts of an overlay in steps, for an answer about all of them.
///
/// The lists change between the steps. If an instance moves from a host that is still to be visited
/// to one that was visited, the answer would lack both. So the hosts whose instances have come or
/// changed meanwhile are visited again, until none is left. The last of kRoundsMax rounds is one
/// step, however long that takes, so that nothing changes during it.
class HostWalk {
public:
    /// Each round is shorter than the last, unless hosts change faster than they are visited.
    static constexpr int kRoundsMax = 8;
    using Progress = control::LongTasks::Progress;
    /// Replaces what an earlier visit of the host has found. Returns the number of its instances.
    using Visit = std::function<std::size_t(MemberId)>;

    explicit HostWalk(std::shared_ptr<control::Services> services)
        : services_(std::move(services)), index_(services_->lookup().indexes().all) {
        services_->lookup().visit_hosts(
            [this](const control::HostBrief& host) { waiting_.push_back(host.id); });
    }

    void visit_again(MemberId host) { waiting_.push_back(host); }
    /// Refused if the overlay has ended meanwhile.
    [[nodiscard]] Outcome<Progress> step(const Visit& visit) {
        const control::ServiceLookup& lookup = services_->lookup();
        if (!lookup.is_settled()) return std::unexpected(control::overlay_ended());
        for (std::size_t work = 0; work < kStepEntries || round_ == kRoundsMax;
             waiting_.pop_front()) {
            if (waiting_.empty() && round_ < kRoundsMax) {
                ++round_;
                const std::uint64_t index = std::exchange(index_, lookup.indexes().all);
                std::ranges::copy(lookup.hosts_changed_since(index), std::back_inserter(waiting_));
            }
            if (waiting_.empty()) return Progress::done;
            work += 1 + visit(waiting_.front());
        }
        return Progress::more;
    }

private:
    std::shared_ptr<control::Services> services_;
    std::uint64_t index_;  ///< When the present round began.
    std::deque<MemberId> waiting_;
    int round_ = 1;
};

}  // namespace grapevine::api
