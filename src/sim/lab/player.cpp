#include "sim/lab/player.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>
#include <variant>

#include "sim/lab/text.hpp"

namespace grapevine::sim::lab {
namespace {

/// Thirty frames a second look like motion.
constexpr Duration kFrameInterval = std::chrono::milliseconds(33);
/// A run that is further behind than this, in real time, does not catch up.
constexpr Duration kBehindMax = std::chrono::milliseconds(100);
constexpr Duration kRealSpeedInterval = std::chrono::seconds(1);
/// The real time of a chunk: it is doubled below the first value, and halved above the second.
constexpr Duration kChunkQuick = std::chrono::microseconds(1250);
constexpr Duration kChunkSlow = std::chrono::milliseconds(5);
/// The range of the simulated time of a chunk.
constexpr Duration kChunkLengthMin = std::chrono::microseconds(100);
constexpr Duration kChunkLengthMax = std::chrono::seconds(60);

Duration at_speed(Duration real, double speed) {
    return Duration(static_cast<Duration::rep>(static_cast<double>(real.count()) * speed));
}

}  // namespace

// -- Commands ------------------------------------------------------------------------------------

void Player::obey(Instant now, const control::LabCommand& command) {
    now_ = now;
    if (run_ == nullptr && !std::holds_alternative<control::LabStart>(command)) {
        return tell(refuse(Refusal::Code::conflict, "no run has been started",
                           R"(send {"type":"start","link":"experiment=rumor"} first)", "type"));
    }
    std::visit([this](const auto& what) { handle(what); }, command);
}

void Player::handle(const control::LabStart& start) {
    auto settings = Settings::parse_link(start.link);
    if (!settings) return tell(std::unexpected(settings.error()));
    auto run = Run::create(*std::move(settings));
    if (!run) return tell(std::unexpected(run.error()));
    run_ = *std::move(run);
    mode_ = Mode::paused;
    is_end_told_ = false;
    thinned_ = 0;
    const Settings& of_run = run_->settings();
    tell(fmt::format(R"({{"type":"started","link":"{}","settings":{},"members":{},)"
                     R"("interval_ms":{},"theory":{},"actions":{}}})",
                     of_run.to_link(), settings_json(of_run), run_->members(),
                     of_run.interval() / std::chrono::milliseconds(1),
                     theory_json(theory_of(of_run)), actions_json(of_run.actions())));
    tell_frame();
}

void Player::handle(const control::LabPlay& play) {
    speed_ = play.speed;
    pace_from_ = run_->now();
    paced_at_ = now_;
    speed_from_ = pace_from_;
    speed_told_at_ = now_;
    begin(Mode::playing);
    tell_playing(speed_);
}

void Player::handle(const control::LabPause&) {
    mode_ = Mode::paused;
    tell_frame();
    tell_paused();
}

void Player::handle(const control::LabStep&) {
    race_to(run_->now() + run_->settings().interval());
}

void Player::handle(const control::LabSeek& seek) {
    auto run = Run::create(run_->settings());
    if (!run) return tell(std::unexpected(run.error()));
    run_ = *std::move(run);
    is_end_told_ = false;
    race_to(Moment(std::chrono::milliseconds(seek.at_ms)));
}

void Player::handle(const control::LabAct& act) {
    auto action = parse_action(act.action);
    if (!action) return tell(std::unexpected(action.error()));
    const TimedAction timed{act.at_ms.value_or(run_->next_ms()), *std::move(action)};
    const auto settings = run_->settings_with(timed);
    if (!settings) return tell(std::unexpected(settings.error()));
    tell(fmt::format(R"({{"type":"acted","action":"{}","link":"{}"}})", to_string(timed),
                     settings->to_link()));
    if (act.is_dry_run) return;
    const auto acted = run_->act_at(timed);
    assert(acted && "settings_with has accepted it");
    is_end_told_ = false;
    const auto moment = Moment(std::chrono::milliseconds(timed.at_ms));
    if (act.at_ms) {
        // A race simulates nothing if its goal is the present, as for an action at 0.
        if (moment == run_->now()) run_->run_until(moment);
        return race_to(moment);
    }
    if (mode_ != Mode::paused) return;
    // Shows the effect on a paused run: simulates the millisecond of the action.
    run_->run_until(moment);
    tell_frame();
}

void Player::race_to(Moment goal) {
    goal_ = goal;
    begin(Mode::racing);
}

void Player::begin(Mode mode) {
    mode_ = mode;
    deadline_ = now_;
    chunk_.reset();
}

// -- Time ----------------------------------------------------------------------------------------

void Player::advance(Instant now) {
    now_ = now;
    if (now < deadline()) return;
    if (chunk_) return finish_chunk();
    if (mode_ == Mode::playing) follow_pace();
    simulate_chunk();
}

void Player::follow_pace() {
    goal_ = pace_from_ + at_speed(now_ - paced_at_, speed_);
    const Moment furthest = run_->now() + at_speed(kBehindMax, speed_);
    if (goal_ <= furthest) return;
    goal_ = furthest;
    pace_from_ = furthest;
    paced_at_ = now_;
}

void Player::simulate_chunk() {
    const Moment end = run_->now() + chunk_length_;
    chunk_ = Chunk{.began = now_, .is_full = end <= goal_};
    if (run_->now() < goal_ && !run_->has_ended()) run_->run_until(std::min(goal_, end));
}

void Player::finish_chunk() {
    const Duration took = now_ - chunk_->began;
    if (took < kChunkQuick && chunk_->is_full) chunk_length_ *= 2;
    if (took > kChunkSlow) chunk_length_ /= 2;
    chunk_length_ = std::clamp(chunk_length_, kChunkLengthMin, kChunkLengthMax);
    chunk_.reset();

    const bool is_at_goal = run_->now() >= goal_;
    if (run_->has_ended() || (mode_ == Mode::racing && is_at_goal)) return arrive();
    if (mode_ == Mode::racing) return;
    tell_frame_if_due();
    tell_speed_if_due();
    if (is_at_goal) deadline_ = frame_at_;
}

void Player::arrive() {
    mode_ = Mode::paused;
    tell_frame();
    if (run_->has_ended()) return tell_end();
    tell_paused();
}

// -- Messages ------------------------------------------------------------------------------------

std::optional<control::LabMessage> Player::poll() {
    if (messages_.empty()) return std::nullopt;
    control::LabMessage message = std::move(messages_.front());
    messages_.pop_front();
    return message;
}

void Player::tell_frame() {
    tell(frame_json(run_->take_frame(), std::exchange(thinned_, 0)));
    frame_at_ = now_ + kFrameInterval;
    has_room_ = false;
}

void Player::tell_frame_if_due() {
    if (now_ < frame_at_) return;
    if (has_room_) return tell_frame();
    ++thinned_;
    frame_at_ = now_ + kFrameInterval;
}

void Player::tell_paused() {
    tell(fmt::format(R"({{"type":"paused","at_ms":{}}})", run_->now_ms()));
}

void Player::tell_playing(double real_speed) {
    tell(fmt::format(R"({{"type":"playing","speed":{:.4g},"real_speed":{:.3g}}})", speed_,
                     real_speed));
}

void Player::tell_speed_if_due() {
    const Duration real = now_ - speed_told_at_;
    if (real < kRealSpeedInterval) return;
    const Duration simulated = run_->now() - speed_from_;
    speed_told_at_ += real;
    speed_from_ += simulated;
    tell_playing(static_cast<double>(simulated.count()) / static_cast<double>(real.count()));
}

void Player::tell_end() {
    if (std::exchange(is_end_told_, true)) return tell_paused();
    tell(fmt::format(R"({{"type":"ended","at_ms":{},"trace_hash":"{}","link":"{}","summary":{}}})",
                     run_->now_ms(), hash_text(run_->trace_hash()), run_->settings().to_link(),
                     summary_json(*run_)));
}

}  // namespace grapevine::sim::lab
