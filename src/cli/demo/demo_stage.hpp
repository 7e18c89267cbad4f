#pragma once

#include <functional>
#include <ostream>
#include <string>
#include <vector>

#include "cli/demo/demo_cluster.hpp"
#include "cli/demo/demo_traffic.hpp"

namespace grapevine::cli {

/// What all steps of the demo do: print, and wait for the daemons. Each wait fails after a minute,
/// after a signal, and when a daemon ends unexpectedly.
class DemoStage {
public:
    /// From now on, Ctrl-C and other signals only end the waits, and a closed pipe is a failed
    /// write.
    static void catch_signals();
    /// Returns whether there was a signal. Later waits do not fail because of it.
    static bool take_signal();

    /// It prints to `console.out`. `cluster` and `traffic` must outlive it.
    DemoStage(const Console& console, DemoCluster& cluster, const DemoTraffic& traffic);

    void say(const std::string& line) const;
    /// Prints the title with the next number.
    void announce(const std::string& title);
    /// Gives a person at a terminal time to read.
    Attempt<void> pause_for_reader();

    Attempt<void> pass(Duration duration);
    Attempt<void> wait(const std::string& complaint, const std::function<Attempt<bool>()>& is_true);
    Attempt<void> until_ready(std::size_t daemon);
    Attempt<void> until_all_alive(const std::string& complaint);
    /// Returns when each of the other daemons declared it dead.
    Attempt<std::vector<Instant>> until_dead(std::size_t daemon);
    /// Starts a killed daemon. Returns the time until all daemons saw each other alive.
    Attempt<Duration> restart(std::size_t daemon);

    [[nodiscard]] const Paint& paint() const { return paint_; }
    /// Without the user's variables, which may name another daemon.
    [[nodiscard]] const Console& console() const { return console_; }

private:
    Paint paint_;
    Console console_;
    DemoCluster& cluster_;
    const DemoTraffic& traffic_;
    std::size_t step_count_ = 0;
};

}  // namespace grapevine::cli
