#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <string>
#include <utility>

#include "base/error.hpp"
#include "base/time.hpp"

namespace grapevine::daemon {

/// Reads the free space of file systems that may not answer, such as a dead mount of NFS. Nothing
/// interrupts that system call, so each one runs on a detached thread.
///
/// Bounds: one thread for each path. While a call hangs, further ones for its path fail at once.
class DiskGauge {
public:
    using Measure = std::function<Outcome<double>(const std::string& path)>;

    /// `measure` may run after the end of this object.
    explicit DiskGauge(Measure measure) : measure_(std::move(measure)) {}

    /// Refuses after `time_max`, and soon after `is_cancelled` is set.
    Outcome<double> free_bytes(const std::string& path, Duration time_max,
                               const std::atomic<bool>& is_cancelled);

private:
    Measure measure_;
    std::map<std::string, std::future<Outcome<double>>> hanging_;  ///< By path.
};

}  // namespace grapevine::daemon
