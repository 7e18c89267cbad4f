#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/lifetime.hpp"
#include "daemon/settings/sample_rules.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Measures this host at an interval and writes the values into its own records, so that aggregates
/// work without an application.
///
/// Takes the samples one after the other on a separate thread, because it waits for programs. If a
/// sample fails, its key stays unchanged; the failure is counted, and logged if the reason is new.
/// A `SampleFilter` per key decides which values are written.
///
/// Lives on the thread of `home`. The separate thread starts with the first sample. The destructor
/// kills a running program, and waits for nothing else.
class Sampler {
public:
    /// Writes a key of an overlay's own record, and calls `done` with the outcome. On the thread of
    /// `home`.
    using Done = std::function<void(Outcome<void>)>;
    using Write = std::function<void(const std::string& overlay, const std::string& key,
                                     const std::string& value, Done done)>;

    Sampler(runtime::Loop& home, Write write);
    ~Sampler();
    Sampler(const Sampler&) = delete;
    Sampler& operator=(const Sampler&) = delete;

    /// Replaces the samples of this overlay, and takes them at once.
    void set(const std::string& overlay, std::vector<Sample> samples, const SampleRules& rules);

    struct Counters {
        std::uint64_t taken = 0;
        std::uint64_t written = 0;
        std::uint64_t failed = 0;  ///< To measure or to write.
    };
    /// Since the start of the daemon.
    [[nodiscard]] Counters counters(const std::string& overlay) const;

private:
    struct Task;
    struct Bench;

    void count(const std::string& overlay, const Counters& more);

    runtime::Loop& home_;
    Write write_;
    mutable std::mutex counting_;
    std::map<std::string, Counters> counters_;  ///< Also of the separate thread.
    Lifetime lifetime_;
    std::atomic<bool> is_ending_ = false;
    std::unique_ptr<Bench> bench_;
    std::jthread thread_;
};

}  // namespace grapevine::daemon
