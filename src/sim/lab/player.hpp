#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "base/time.hpp"
#include "control/lab.hpp"
#include "sim/lab/run.hpp"

namespace grapevine::sim::lab {

/// Plays one run in real time: at a given speed, or as fast as possible to a given moment. A
/// machine without a clock, which the daemon and the browser drive:
///
///     obey() or advance()  ->  poll() until empty  ->  sleep until deadline()  -> ...
///
/// Sends a frame only after `ready`, and at most every 33 ms. Events in between are merged;
/// `thinned` is the number of merged frames. Frames that answer a command are sent at once.
///
/// One `advance` simulates one chunk, and the time of the next input shows how long that took.
/// Chunks adapt until they take a few milliseconds, so that commands do not wait. If the run is too
/// slow for the speed, it does not catch up, and `real_speed` is the speed that it reaches.
class Player {
public:
    /// A refused command changes nothing; `poll` gives the refusal.
    void obey(Instant now, const control::LabCommand& command);
    /// Requests the next frame.
    void ready() { has_room_ = true; }
    /// Does nothing before the deadline.
    void advance(Instant now);

    [[nodiscard]] std::optional<control::LabMessage> poll();
    /// kNever while the run is paused.
    [[nodiscard]] Instant deadline() const { return mode_ == Mode::paused ? kNever : deadline_; }

private:
    enum class Mode : std::uint8_t { paused, playing, racing };
    /// A chunk that has been simulated, and whose real time is not yet known.
    struct Chunk {
        Instant began;
        bool is_full = false;  ///< The goal did not shorten it.
    };

    void handle(const control::LabStart& start);
    void handle(const control::LabPlay& play);
    void handle(const control::LabPause& pause);
    void handle(const control::LabStep& step);
    void handle(const control::LabAct& act);
    void handle(const control::LabSeek& seek);

    void begin(Mode mode);
    void race_to(Moment goal);
    void follow_pace();
    void simulate_chunk();
    void finish_chunk();
    void arrive();

    void tell(control::LabMessage message) { messages_.push_back(std::move(message)); }
    void tell_frame();
    void tell_frame_if_due();
    void tell_paused();
    void tell_playing(double real_speed);
    void tell_speed_if_due();
    void tell_end();

    std::unique_ptr<Run> run_;
    std::deque<control::LabMessage> messages_;
    Instant now_{};  ///< Of the last input.
    Instant deadline_{};

    Mode mode_ = Mode::paused;
    double speed_ = 1;
    Moment goal_{};
    /// The simulated and the real time at the start of the pace.
    Moment pace_from_{};
    Instant paced_at_{};
    Moment speed_from_{};
    Instant speed_told_at_{};
    Duration chunk_length_ = std::chrono::milliseconds(1);  ///< In simulated time.
    std::optional<Chunk> chunk_;

    bool has_room_ = true;
    bool is_end_told_ = false;
    Instant frame_at_{};
    std::uint64_t thinned_ = 0;
};

}  // namespace grapevine::sim::lab
