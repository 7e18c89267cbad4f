#pragma once

#include <atomic>
#include <condition_variable>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "cli/console.hpp"
#include "cli/demo/demo_cluster.hpp"
#include "cli/demo/demo_ledger.hpp"
#include "cli/remote.hpp"
#include "runtime/clock.hpp"

namespace grapevine::cli {

/// What a daemon reports of a member, and since when.
struct Sighting {
    std::string status;  ///< alive, suspect, dead, left; empty: unknown.
    Instant since{};
};

/// Subscribes at every daemon, and publishes through each in turn, over HTTP.
///
/// There is one thread for each subscriber and one that publishes. One mutex guards what they
/// share. The cluster must outlive this object. When a daemon stops, its subscriber's stream ends;
/// the subscriber connects again when the daemon has returned.
class DemoTraffic {
public:
    DemoTraffic(const DemoCluster& cluster, double events_per_second);
    /// Ends all threads. The streams must have ended, or end soon: stop the cluster first.
    ~DemoTraffic();
    DemoTraffic(const DemoTraffic&) = delete;
    DemoTraffic& operator=(const DemoTraffic&) = delete;

    /// Begins to subscribe.
    void start();
    /// Ends subscribers and publisher; streams end at their next line.
    void stop();

    enum class Part : std::uint8_t {
        none,
        receives,   ///< Events are expected at this daemon.
        publishes,  ///< They are also published through it.
    };
    /// What a daemon does from now on; at first none does anything.
    void assign(std::size_t daemon, Part part);

    /// `[observer][member]`
    [[nodiscard]] std::vector<std::vector<Sighting>> sightings() const;
    [[nodiscard]] DemoCounts counts() const;
    [[nodiscard]] const runtime::SteadyClock& clock() const { return clock_; }
    [[nodiscard]] Instant now() const { return clock_.now(); }

private:
    void subscribe(std::size_t daemon);
    bool fetch_members(std::size_t daemon, Remote& remote);
    void take(std::size_t daemon, const ServerEvent& event);
    void see(std::size_t observer, std::size_t member, const std::string& status);
    void publish_all();
    void publish_one();
    std::optional<std::size_t> next_publisher();
    void pause(std::chrono::milliseconds duration);

    const DemoCluster& cluster_;
    const double events_per_second_;
    /// Without an environment: GRAPEVINE_URL must not have an effect here.
    const Console console_{std::cout, std::cerr, std::cin, {}, false, false, false};
    runtime::SteadyClock clock_;
    std::vector<std::thread> threads_;
    std::atomic<bool> is_stopping_ = false;

    mutable std::mutex mutex_;
    std::condition_variable wake_;
    DemoLedger ledger_;
    std::vector<std::vector<Sighting>> sightings_;  ///< `[observer][member]`
    std::vector<bool> publishes_;
    std::size_t last_publisher_ = 0;
    std::uint64_t next_number_ = 1;
};

}  // namespace grapevine::cli
