#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

#include "admission/messages.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::admission {

/// A hash of the documents in each slot. Their sum is the fingerprint.
class Marks {
public:
    /// 0: the slot is empty.
    void set(std::uint64_t slot, std::uint64_t mark);
    [[nodiscard]] std::uint64_t at(std::uint64_t slot) const;
    [[nodiscard]] std::uint64_t sum() const { return sum_; }
    [[nodiscard]] const std::map<std::uint64_t, std::uint64_t>& all() const { return marks_; }

private:
    std::map<std::uint64_t, std::uint64_t> marks_;
    std::uint64_t sum_ = 0;
};

/// Finds the slots in which another member may lack something, by narrowing down ranges.
class Comparison {
public:
    /// Between two comparisons that we begin.
    static constexpr Duration kPause = std::chrono::milliseconds(250);

    /// `marks` outlives it.
    Comparison(const Marks& marks, double slots_per_second)
        : marks_(marks), budget_(slots_per_second, slots_per_second) {}

    /// Adds the answer to a `Fingerprint`, `Range` or `Sums` to `answer`, and ignores other
    /// messages. Returns the slots whose documents the caller should add.
    [[nodiscard]] std::vector<std::uint64_t> take(Instant now, const Message& message,
                                                  Messages& answer);
    [[nodiscard]] Sums sums_of(Range range) const;
    /// For a difference that lasts until a person acts.
    void slow_down(Instant now) { next_ = now + std::chrono::seconds(5); }

private:
    [[nodiscard]] std::vector<std::uint64_t> repair(Instant now, const Sums& theirs,
                                                    Messages& answer);

    const Marks& marks_;
    TokenBucket budget_;
    Instant next_{};
};

}  // namespace grapevine::admission
