#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "control/members.hpp"
#include "control/operator.hpp"

// What concerns a whole overlay at once: its keys, and what is wiped in it.
namespace grapevine::control {

/// Which keys of an overlay are valid here, and how far a rotation has come.
struct KeysView {
    struct Member {
        MemberId id;
        std::string name;                    ///< Empty: unknown since our restart.
        std::optional<MemberStatus> status;  ///< Nothing likewise.
        std::int64_t status_age_ms = 0;
        /// done: has confirmed the stage; behind: an earlier one; silent: nothing; waived: it is
        /// not waited for.
        std::string step;
        std::vector<std::uint8_t> holds;
        std::optional<std::uint8_t> uses;
    };
    std::uint64_t epoch = 0;  ///< Of the last notice of rotation; 0: there was none.
    std::string stage;        ///< install, use, remove; none.
    bool is_complete = true;  ///< No member holds an old key.
    std::uint8_t sealing = 0;
    std::vector<std::uint8_t> held;  ///< The first seals.
    bool is_driving = false;         ///< This daemon makes the steps.
    /// Ids of keys in the configuration that a rotation has taken away.
    std::vector<std::uint8_t> overruled;
    std::vector<Member> members;  ///< All but ourselves.
};

struct WipeView {
    std::string part;
    std::uint64_t epoch = 0;
    std::int64_t before_ms = 0;  ///< Older data was removed; milliseconds since 1970.
};

/// The numbers are those of notices (FORMAT.md, 7.2).
enum class DecisionKind : std::uint8_t {
    rotation = 1,
    settings = 2,
    wipe = 3,
    summary = 4,
    common = 5
};
inline constexpr std::array<std::string_view, 5> kDecisionKindNames = {"rotation", "settings",
                                                                       "wipe", "summary", "common"};
inline std::string_view name_of_decision(DecisionKind kind) {
    return kDecisionKindNames.at(static_cast<std::size_t>(kind) - 1);
}
inline std::optional<DecisionKind> parse_decision_kind(std::string_view name) {
    const auto index = std::ranges::find(kDecisionKindNames, name) - kDecisionKindNames.begin();
    if (index == std::ssize(kDecisionKindNames)) return std::nullopt;
    return static_cast<DecisionKind>(index + 1);
}

/// The last decision about one subject.
struct DecisionView {
    DecisionKind kind = DecisionKind::rotation;
    std::string name;  ///< Of the part that was wiped, or of the statement.
    std::uint64_t epoch = 0;
    std::string signer;           ///< A public key, as base64url.
    bool needs_adoption = false;  ///< The signer may not decide this any more.
};

/// Signs a decision again.
struct AdoptDecision {
    DecisionKind kind = DecisionKind::rotation;
    std::string name;
    OperatorWord by;
};

/// Begins a rotation, or continues the current one.
struct RotateKeys {
    std::optional<std::string> secret;  ///< base64url of 32 bytes; absent: a fresh one.
    std::vector<std::string> without;   ///< Members that are not waited for, by name or id.
    OperatorWord by;  ///< Not given: this member decides, where the overlay names no operators.
};
/// Removes a part of the replicated state everywhere: records, events, state, state:PREFIX.
struct Wipe {
    std::string part;
    OperatorWord by;
};

}  // namespace grapevine::control
