#pragma once

#include <cstdint>
#include <string>

namespace grapevine::control {

/// Something that is wrong with the daemon, or with what it looks after, for as long as it lasts.
struct Condition {
    std::string name;      ///< For programs, such as disk_failing: docs/reference/metrics.md.
    std::string subject;   ///< An overlay, or "overlay/service"; empty: the daemon.
    std::string severity;  ///< warning, error
    std::string text;
    std::string cure;
    std::int64_t since_ms = 0;  ///< Civil time.
    friend bool operator==(const Condition&, const Condition&) = default;
};

}  // namespace grapevine::control
