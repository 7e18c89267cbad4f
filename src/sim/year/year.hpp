#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// A year of a fleet that grows from 1 to 30 hosts, and a judge who counts what its users suffer.
// tests/judge.md defines the scores.
namespace grapevine::sim::year {

enum class Score : std::uint8_t { lost, harmed, misrouted, missed, needless };
inline constexpr std::array<std::string_view, 5> kScoreNames = {"lost", "harmed", "misrouted",
                                                                "missed", "needless"};

/// Why a failed request, or a late or second page, breaks no promise.
enum class Excuse : std::uint8_t {
    unanswered,
    untold,
    unchecked,
    unknowable,
    warned,
    blocked,
    unreported,
    brief,
    unwatched,
    repeated
};
struct ExcuseText {
    std::string_view name;
    std::string_view meaning;
};
inline constexpr std::array<ExcuseText, 10> kExcuses{{
    {"unanswered", "the caller's own daemon gave no answer"},
    {"untold", "the instance broke in such a time"},
    {"unchecked", "the program hung behind a silent daemon, and has no HTTP check"},
    {"unknowable", "another program had the port, and the caller's host could not find that out"},
    {"warned", "the drain had named the caller's host in its warning"},
    {"blocked", "a firewall blocked the port of the instance"},
    {"unreported", "faults overlapped, and no daemon had reported a working instance again"},
    {"brief", "faults overlapped, and the list was wrong for at most 5 s"},
    {"unwatched", "seconds of a late page: faults overlapped, and no witness had kept running"},
    {"repeated", "second pages: faults overlapped, and a witness had been away"},
}};

/// By Score: acknowledged things, requests, requests, seconds and pages.
struct Counts {
    std::array<std::uint64_t, kScoreNames.size()> values{};

    [[nodiscard]] std::uint64_t of(Score score) const {
        return values.at(static_cast<std::size_t>(score));
    }
    friend bool operator==(const Counts&, const Counts&) = default;
};

/// The first moment at which a score was bad.
struct Finding {
    std::int64_t day = 0;
    std::string episode;
    /// What happened last in that episode, with its times. The last line is the finding.
    std::vector<std::string> story;
};

/// A cost of one host at the end of the year, and in a fleet of one week with the same living data.
struct Growth {
    /// Nothing special in this value. Idle traffic varies by a few percent.
    static constexpr double kLevelMax = 1.25;

    std::string_view name;
    std::uint64_t old = 0;
    std::uint64_t young = 0;

    [[nodiscard]] double ratio() const {
        return static_cast<double>(old) / static_cast<double>(young);
    }
    [[nodiscard]] bool is_level() const { return ratio() <= kLevelMax; }
};

struct Verdict {
    Counts total;
    std::map<std::string, Counts> by_episode;  ///< Each kind that has occurred.
    std::map<Score, Finding> first;
    std::vector<Growth> growth;
    std::uint64_t acknowledged = 0;
    std::uint64_t requests = 0;
    std::array<std::uint64_t, kExcuses.size()> excused{};  ///< By Excuse.
    std::uint64_t pages = 0;
    std::uint64_t trace_hash = 0;

    [[nodiscard]] std::uint64_t excused_as(Excuse excuse) const {
        return excused.at(static_cast<std::size_t>(excuse));
    }
    [[nodiscard]] bool is_ok() const {
        return total == Counts() && std::ranges::all_of(growth, &Growth::is_level);
    }
};

/// With admission, each new host joins with an invitation of its own.
enum class Admission : std::uint8_t { off, enforced };

[[nodiscard]] Verdict run_year(std::uint64_t seed, Admission admission = Admission::off);

}  // namespace grapevine::sim::year
