#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace grapevine::protocol {

/// While new jobs wait, retries get at most half of the time of a group's slots.
///
/// Retries may take half of the slots, rounded up. With an odd number of slots, the excess is a
/// debt, which is paid by a time without retries. A single slot thus serves both kinds in turn.
class RetryShare {
public:
    struct Usage {
        std::uint32_t retries = 0;  ///< Jobs that have a slot, and have failed before.
        std::uint32_t slots = 0;
        bool new_jobs_wait = false;
    };

    /// `usage` holds from now on.
    void update(Instant now, Usage usage) {
        const std::int64_t excess =
            (usage_.new_jobs_wait ? 2 * std::int64_t{usage_.retries} : 0) - usage_.slots;
        if (excess > 0 || debt_ > Duration::zero())
            debt_ = std::max(Duration::zero(), debt_ + excess * (now - updated_at_));
        updated_at_ = now;
        usage_ = usage;
    }
    [[nodiscard]] bool allows_one_more(std::uint32_t retries) const {
        return !usage_.new_jobs_wait || (debt_ == Duration::zero() && 2 * retries < usage_.slots);
    }

private:
    Usage usage_;
    Instant updated_at_{};
    Duration debt_{};  ///< The time of half slots.
};

}  // namespace grapevine::protocol
