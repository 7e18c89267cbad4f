#pragma once

#include <sys/fsuid.h>
#include <unistd.h>

namespace grapevine::testing {

/// The user `nobody`.
inline constexpr uid_t kOtherUser = 65534;

/// Whether this thread can act as kOtherUser. Root can, and so can the root of a user namespace
/// that has further users. `./dev test` runs the suites whose names end with AsRoot in that way.
inline bool can_be_other_user() {
    ::setfsuid(kOtherUser);
    // The call reports no error. It returns the previous user.
    return static_cast<uid_t>(::setfsuid(::geteuid())) == kOtherUser && ::geteuid() == 0;
}

}  // namespace grapevine::testing
