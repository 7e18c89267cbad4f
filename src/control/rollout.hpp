#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/members.hpp"
#include "control/operator.hpp"

// Settings that are rolled out to a whole running overlay.
namespace grapevine::control {

/// The maximum number of settings in one request, and in a notice.
/// At the limit: refused.
inline constexpr std::size_t kRolloutSettingsMax = 24;

struct RolloutView {
    struct Setting {
        std::string name;
        std::string before;  ///< As in the configuration file; empty: each member's own value.
        std::string value;   ///< The same, after the roll-out.
    };
    struct Member {
        MemberId id;
        std::string name;
        MemberStatus status = MemberStatus::alive;
        std::int64_t status_age_ms = 0;
        bool is_canary = false;
        /// steady, well, unwell, refused; silent: it has not reported on this roll-out.
        std::string health;
        std::string reason;                    ///< Why it is unwell or has ended the trial; none.
        std::optional<std::uint64_t> running;  ///< The configuration epoch that it runs.
        std::uint32_t intervals = 0;           ///< Health intervals that it has been well.
    };
    std::uint64_t epoch = 0;    ///< Of the last roll-out; 0: there was none.
    std::string stage;          ///< none, canary, everywhere, returned; unread: of a later release.
    std::uint64_t running = 0;  ///< The epoch that this member runs; 0: its own configuration.
    std::uint16_t canary_permille = 0;
    std::int64_t health_interval_ms = 0;
    bool is_overruled = false;  ///< A concurrent roll-out has replaced this one.
    std::vector<Setting> settings;
    std::vector<Member> members;
    /// What an operator has decided of the common settings, by name. An empty value: the default.
    std::vector<std::pair<std::string, std::string>> common{};
};

struct ProposeRollout {
    /// As in the configuration file; an empty value restores each member's own.
    std::vector<std::pair<std::string, std::string>> settings;
    std::optional<std::uint64_t> canary_permille;
    std::optional<std::uint64_t> health_interval_ms;
    OperatorWord by;
    bool is_traffic_allowed = false;  ///< The canaries may send much more than before.
};

}  // namespace grapevine::control
