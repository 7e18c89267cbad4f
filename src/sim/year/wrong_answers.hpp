#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "sim/year/scorecard.hpp"

namespace grapevine::sim::year {

/// Scores the requests that a wrong list has failed. With one fault at a time, each of them counts.
/// While faults overlap, they are excused as `brief` within two bounds.
class WrongAnswers {
public:
    /// From the first to the last lookup of a spell.
    static constexpr Duration kSpellMax = std::chrono::seconds(5);
    /// Among the requests of all episodes with overlapping faults. Other requests do not count.
    static constexpr std::uint64_t kRequestsPerFailureMin = 1000;

    /// The lookups of one caller in a row, which got a wrong list from a running daemon.
    struct Spell {
        std::int64_t lookups = 0;                  ///< They are Fleet::kStep apart.
        std::map<Score, std::uint64_t> excused{};  ///< Requests that count if it lasts too long.
        std::string text{};                        ///< Describes the last of these requests.
    };

    explicit WrongAnswers(Scorecard& card) : card_(card) {}

    void note_requests(std::uint64_t count);
    /// Call it before `note_failure` for the requests of that lookup.
    void note_wrong_list(Spell& spell);
    void note_failure(Spell& spell, Score score, std::uint64_t count, const std::string& what);
    /// After the last episode: counts all `brief` requests as `harmed` if they are too many.
    void judge_share();

private:
    Scorecard& card_;
    std::uint64_t requests_ = 0;
    std::uint64_t worst_count_ = 0;  ///< The most requests that one spell has had excused.
    std::string worst_text_;
};

}  // namespace grapevine::sim::year
