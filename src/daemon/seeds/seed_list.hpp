#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/random.hpp"
#include "base/time.hpp"

namespace grapevine::daemon {

/// The seeds in the output of a program, each once and with a port. Blanks, line ends and commas
/// separate them, and `#` begins a comment. Refuses all of it if a word is no seed, if there is
/// none, and above `kSeedsOutputBytesMax`.
[[nodiscard]] Outcome<std::vector<std::string>> parse_seed_list(std::string_view output);

/// What the `seeds_command` of one overlay has listed, and when it must run again. No clock and no
/// process: the driver asks `is_due` about once a second.
class SeedList {
public:
    /// While the command fails or the member is alone, the pause between two runs doubles.
    static constexpr Duration kPauseFirst = std::chrono::seconds(2);
    static constexpr Duration kPauseMax = std::chrono::seconds(60);
    /// Otherwise seeds only end a long partition. Clouds limit the requests of an account: 6,000
    /// hosts make ten a second.
    static constexpr Duration kRefreshInterval = std::chrono::minutes(10);

    enum class Need : std::uint8_t { none, alone };

    explicit SeedList(std::uint64_t random_seed) : random_(random_seed) {}

    [[nodiscard]] bool is_due(Instant now, Need need) const;
    /// The next run is due at once.
    void hurry() { ended_at_.reset(); }
    /// A run has ended. After a refusal the seeds stay as they were.
    void take(Instant now, Need need, Outcome<std::vector<std::string>> listed);

    /// Of the last run that worked; at most `kListedSeedsMax`, chosen at random.
    [[nodiscard]] const std::vector<std::string>& seeds() const { return seeds_; }
    /// Of the last run.
    [[nodiscard]] const std::optional<Refusal>& failure() const { return failure_; }

private:
    Random random_;
    std::vector<std::string> seeds_;
    std::optional<Refusal> failure_;
    std::optional<Instant> ended_at_;
    Duration pause_ = kPauseFirst;
};

}  // namespace grapevine::daemon
