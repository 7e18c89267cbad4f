#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <fmt/core.h>
#include <string>
#include <string_view>

#include "sim/world.hpp"
#include "sim/year/year.hpp"

namespace grapevine::sim::year {

/// Which promises hold in an episode. tests/judge.md has both sets.
enum class Faults : std::uint8_t { single, overlapping };

/// Adds up the scores, and remembers what led to the first point of each.
class Scorecard {
public:
    static constexpr std::size_t kStoryLinesMax = 40;

    explicit Scorecard(const World& world) : world_(world) {}

    void begin(std::string_view episode, Faults faults = Faults::single) {
        faults_ = faults;
        episode_ = episode;
        begun_ = world_.now();
        story_.clear();
        verdict.by_episode.try_emplace(episode_);
    }
    void note(const std::string& text) {
        if (story_.size() == kStoryLinesMax) story_.pop_front();
        story_.push_back(dated(text));
    }
    void add(Score score, std::uint64_t count, const std::string& what) {
        for (Counts* counts : {&verdict.total, &verdict.by_episode[episode_]})
            counts->values.at(static_cast<std::size_t>(score)) += count;
        if (verdict.first.contains(score)) return;
        Finding& first = verdict.first[score];
        first = {day(), episode_, {story_.begin(), story_.end()}};
        first.story.push_back(dated(what));
    }
    void excuse(Excuse excuse, std::uint64_t count) {
        verdict.excused.at(static_cast<std::size_t>(excuse)) += count;
    }
    void withdraw(Excuse excuse, std::uint64_t count) {
        verdict.excused.at(static_cast<std::size_t>(excuse)) -= count;
    }
    [[nodiscard]] bool faults_overlap() const { return faults_ == Faults::overlapping; }
    /// The day on which this episode began.
    [[nodiscard]] std::int64_t day() const {
        return 1 + (begun_.time_since_epoch() / std::chrono::days(1));
    }

    Verdict verdict;

private:
    [[nodiscard]] std::string dated(const std::string& text) const {
        return fmt::format("{:8.2f} s  {}",
                           std::chrono::duration<double>(world_.now() - begun_).count(), text);
    }

    const World& world_;
    std::string episode_;
    Faults faults_ = Faults::single;
    Moment begun_{};
    std::deque<std::string> story_;
};

}  // namespace grapevine::sim::year
