#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "overlay/admin/live_settings.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// The stage of a roll-out. Each stage is a notice of its own, and the notices of one configuration
/// epoch p have the epochs 3p, 3p + 1 and 3p + 2: a later stage outranks an earlier one, a return
/// outranks all, and the next roll-out begins above.
enum class RolloutStage : std::uint8_t {
    canary = 0,      ///< The canaries run it; the others run the previous configuration.
    everywhere = 1,  ///< All run it.
    returned = 2,    ///< No member runs it: all run the configuration from before.
};
inline constexpr std::uint64_t kRolloutStages = 3;
/// "canary", "everywhere", "returned".
std::string_view to_string(RolloutStage stage);

/// Of 1000; 1000: all members are canaries.
/// At the limit: refused.
inline constexpr std::uint16_t kCanaryShareMin = 1;
/// All members are canaries.
/// At the limit: refused.
inline constexpr std::uint16_t kCanaryShareMax = 1000;
/// Below a second, few members check in time; above an hour, three intervals are too long.
/// At the limit: refused.
inline constexpr Duration kHealthIntervalMin = std::chrono::seconds(1);
/// The longest health interval.
/// At the limit: refused.
inline constexpr Duration kHealthIntervalMax = std::chrono::hours(1);
/// Settings in one configuration, those that we do not know included: twice as many (before and
/// after) fit into a notice.
/// At the limit: refused.
inline constexpr std::size_t kRolloutValuesMax = 24;

/// The upper 32 bits of the salt of a roll-out whose operator accepts more traffic.
inline constexpr std::uint64_t kSaltAllowsTraffic = 0xffff'ffff'0000'0000;

/// The content of a configuration notice. It is self-contained, so a member that was away needs no
/// earlier one.
struct RolloutPlan {
    std::uint64_t epoch = 0;  ///< Of the configuration: 1 and up.
    RolloutStage stage = RolloutStage::canary;
    std::uint16_t canary_share = 0;  ///< Of 1000.
    Duration health_interval{};      ///< Whole milliseconds.
    std::uint64_t salt = 0;          ///< Selects the canaries, with the epoch and the member's id.
    std::uint64_t base_epoch = 0;    ///< The previous epoch; 0: each member's own configuration.
    LiveValues base;
    LiveValues next;
    /// Signatures of the notices of the later stages. They are made at the same time, so that any
    /// member can issue those notices without asking the signer again.
    std::vector<wire::Signature> following;

    friend bool operator==(const RolloutPlan&, const RolloutPlan&) = default;

    /// Without author and signature (FORMAT.md, section 7.2). The plan must keep its rules.
    [[nodiscard]] wire::Notice notice() const;
    [[nodiscard]] bool is_canary(MemberId member) const;
    [[nodiscard]] bool allows_traffic() const { return salt >= kSaltAllowsTraffic; }
    /// The epoch of the settings that `member` must use: those of `next` or of `base`.
    [[nodiscard]] std::uint64_t epoch_for(MemberId member) const;
    /// Digest of what all its stages have in common: distinguishes two roll-outs of one epoch.
    [[nodiscard]] std::uint64_t digest() const;
    /// The same roll-out at a later stage.
    [[nodiscard]] RolloutPlan at_stage(RolloutStage later) const;
};

/// Truncated, malformed, over_limit, or unsupported for a form that we do not know. Settings that
/// we do not know are kept.
Result<RolloutPlan> decode_rollout_plan(std::uint64_t notice_epoch, ByteView body);

/// The state of a member in the last roll-out that it knows, as it reports in its record.
struct RolloutState {
    enum class Health : std::uint8_t {
        steady,   ///< Nothing to watch: it is no canary, or the trial is over.
        well,     ///< A canary, healthy since it applied the epoch.
        unwell,   ///< A canary that asks to end the roll-out.
        refused,  ///< It does not understand the roll-out and changed nothing.
    };
    enum class Reason : std::uint8_t {
        none,
        slow,         ///< Its local health is above the limit.
        suspects,     ///< Members are suspected more than before.
        deaths,       ///< ... or die.
        suspected,    ///< It is suspected itself more than before.
        lost_events,  ///< Its subscribers lose events.
        restarted,    ///< It was restarted after it applied the epoch.
        unknown,      ///< The roll-out contains a setting that it does not know.
        vanished,     ///< It sees that a canary is dead,
        stuck,        ///< or that the trial does not end.
        traffic,      ///< It sends several times as much as before.
    };
    std::uint64_t running = 0;  ///< The configuration epoch that it runs.
    std::uint64_t epoch = 0;    ///< Of the roll-out that this state is about,
    std::uint64_t digest = 0;   ///< and which one of that epoch.
    Health health = Health::steady;
    Reason reason = Reason::none;
    std::uint32_t intervals = 0;  ///< Whole health intervals that it has been well.

    friend bool operator==(const RolloutState&, const RolloutState&) = default;
};
inline constexpr std::array<std::string_view, 4> kRolloutHealthNames = {"steady", "well", "unwell",
                                                                        "refused"};
inline constexpr std::array<std::string_view, 11> kRolloutReasonNames = {
    "none",      "slow",    "suspects", "deaths", "suspected", "lost-events",
    "restarted", "unknown", "vanished", "stuck",  "traffic"};
std::string_view to_string(RolloutState::Health health);
std::string_view to_string(RolloutState::Reason reason);

/// Six words separated by spaces: FORMAT.md, section 7.2.
std::string to_text(const RolloutState& state);
/// The text comes from another member. Returns malformed for invalid text.
Result<RolloutState> parse_rollout_state(std::string_view text);

}  // namespace grapevine::overlay
