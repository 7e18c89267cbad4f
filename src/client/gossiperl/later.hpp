#pragma once

#include <algorithm>
#include <cassert>

#include "base/time.hpp"

namespace grapevine::client {

/// `from + by`, or `kNever` if the sum would be later than that: the old settings allow any number
/// of seconds. `by` is not negative.
inline Instant later(Instant from, Duration by) {
    assert(by >= Duration::zero());
    return by >= kNever - std::max(from, Instant{}) ? kNever : from + by;
}

}  // namespace grapevine::client
