#pragma once

#include <chrono>
#include <map>
#include <set>
#include <vector>

#include "admission/ledger.hpp"
#include "base/time.hpp"

namespace grapevine::admission {

/// Finds out which members hold the evictions that an operator has just submitted here. It sends
/// them to each living member, and asks for the papers of the evicted hosts. A member that holds
/// an eviction answers with it. A machine (protocol/machine.hpp).
class RollCall {
public:
    /// Members that return within this time are asked too.
    static constexpr Duration kLength = std::chrono::minutes(2);
    static constexpr Duration kPause = std::chrono::milliseconds(200);
    /// Rulings that are sent after each pause. Each can cost a key agreement.
    static constexpr std::size_t kRulingsPerRound = 64;

    /// `ledger` outlives it.
    explicit RollCall(const Ledger& ledger) : ledger_(ledger) {}

    /// Adds an eviction to the call that is under way, or begins a new one.
    void add(Instant now, MemberId evicted);
    void hear(MemberId from, const Messages& messages);
    /// Call it at the deadline. Returns those of `living` that get `question` now.
    [[nodiscard]] std::vector<MemberId> advance(Instant now, std::vector<MemberId> living);
    [[nodiscard]] Instant deadline() const { return next_; }

    [[nodiscard]] Messages question() const;
    /// Whether it has shown all evictions of the last call.
    [[nodiscard]] bool has_confirmed(MemberId member) const;

private:
    const Ledger& ledger_;
    std::set<MemberId> evicted_;
    std::map<MemberId, std::set<MemberId>> shown_;  ///< By member.
    MemberId last_asked_{};
    Instant next_ = kNever;
    Instant end_{};
};

}  // namespace grapevine::admission
