#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "overlay/admin/rollout_plan.hpp"
#include "overlay/admin/trial.hpp"
#include "protocol/node.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// The settings that an operator requests for the whole overlay, and how cautiously to roll them
/// out.
struct RolloutOrder {
    /// By the id of the setting; nothing: each member uses its own configuration.
    std::map<std::uint8_t, std::optional<std::uint64_t>> changes;
    std::uint16_t canary_share = 100;  ///< Of 1000.
    Duration health_interval = std::chrono::seconds(10);
    std::uint64_t salt = 0;       ///< Random: where the search for canaries begins.
    bool allows_traffic = false;  ///< The canaries do not judge their traffic.
};

/// The settings of a whole overlay, and the careful change from one configuration to the next.
///
/// The problem: gossip brings a bad setting to all members as fast as a good one, and a bad
/// setting may break the gossip that must bring the correction. The idea: a few members, the
/// canaries, try it first and watch themselves (trial.hpp). A hash of their id and the epoch
/// chooses them. Three notices are signed at once: canary, everywhere and returned. The first
/// has the signatures of the others, so that each member can issue the next one by these rules,
/// without an operator:
///
///     canary ----every canary well for kHealthyIntervals------------------> everywhere
///         |--a canary is unwell, dead or restarted, or somebody refuses---> returned
///         |--neither for kPatienceIntervals-------------------------------> returned
///     everywhere --a user says so-----------------------------------------> returned
///
/// An unwell canary goes back at once, by itself, and issues the return. The others notice a
/// dead canary and say so in their records. The trial ends only if half of all members do,
/// because otherwise a member that is cut off could end it. For the same reason, only a member
/// that sees half of the others continues to the stage everywhere. A return outranks everything
/// of its epoch, so if two members decide differently, the careful one wins.
///
/// Source: none. Canaries are common practice; Chow and van Renesse, IPTPS 2010, show that bad
/// state spreads as well as good state.
///
/// A notice names all settings before and after, so a member that was away needs only the last
/// one. Settings that it does not name are as in the configuration of each member. A member
/// that does not know a setting refuses the whole roll-out: it keeps the settings from before,
/// and reports that.
///
/// What a liar can do (it holds the overlay's key): end a roll-out by claiming to be unwell; as
/// a canary, claim to be well. It cannot invent a setting, nor continue without the other
/// canaries.
///
/// It sends and signs nothing; `Administration` does. Limits: one plan, and one entry per canary.
class Rollout {
public:
    static constexpr std::uint32_t kHealthyIntervals = 3;
    /// How long canaries may neither succeed nor fail: three times the expected duration.
    /// At the limit: all members return to the old settings.
    static constexpr int kPatienceIntervals = 10;
    static constexpr int kLooksPerInterval = 4;
    /// Searches for canaries: below 1 in 10^8 that one canary of 1000 for one member fails.
    static constexpr int kSaltsMax = 20'000;

    struct Standing {
        MemberId id;
        const protocol::Member* member = nullptr;  ///< Until the next input of the node.
        /// Its state in the present roll-out; nothing if it has reported none.
        std::optional<RolloutState> state;
        bool is_canary = false;
    };

    /// `configured`: the user's. `notice`: as restored. `last`: the state in our record when we
    /// were stopped.
    Rollout(MemberId self, const protocol::ProtocolConfig& configured, const wire::Notice* notice,
            const std::optional<RolloutState>& last);

    [[nodiscard]] const std::optional<RolloutPlan>& plan() const { return plan_; }
    /// The configuration epoch that we run; 0: our own configuration alone.
    [[nodiscard]] std::uint64_t running() const { return state_.running; }
    [[nodiscard]] const RolloutState& state() const { return state_; }
    /// The settings of that epoch for this member.
    [[nodiscard]] const LiveValues& values() const { return values_; }
    [[nodiscard]] protocol::ProtocolConfig config() const {
        return with_values(configured_, values_);
    }
    /// A roll-out that was proposed here was displaced by another one of the same time.
    [[nodiscard]] bool is_overruled() const { return is_overruled_; }

    /// The notice of configuration that is held now.
    void obey(Instant now, const wire::Notice& notice, const protocol::Node& node);

    /// The plan of the next roll-out, unsigned. Refused (conflict) while one is under way,
    /// (invalid) if it changes nothing or no share of the members can be chosen.
    Outcome<RolloutPlan> begin(const RolloutOrder& order, const protocol::Node& node) const;
    /// Notes that this member has proposed it.
    void proposed(const RolloutPlan& plan);
    /// The notice that undoes the present roll-out; refused (conflict) if there is none.
    [[nodiscard]] Outcome<wire::Notice> take_back() const;

    /// All members that have not left, ourselves included.
    [[nodiscard]] std::vector<Standing> standings(const protocol::Node& node) const;

    /// Call it after each input, with the bytes that were sent since the start.
    void count_traffic(Instant now, std::uint64_t total);
    /// The notice of the next stage, if it is due. Call it at `deadline`.
    [[nodiscard]] std::optional<wire::Notice> look(Instant now, const protocol::Node& node);
    [[nodiscard]] Instant deadline() const { return next_look_; }

    /// Whether the settings have changed since the last call.
    [[nodiscard]] bool take_change() { return std::exchange(has_changed_, false); }
    /// For our record, if it has changed since the last call; empty while there was no roll-out.
    [[nodiscard]] std::optional<std::string> take_state();

private:
    /// The result of watching the other members.
    enum class Verdict : std::uint8_t { wait, proven, failed };

    void take(const wire::Notice& notice);
    void follow();
    void speak(RolloutState state);
    void begin_trial(Instant now, const protocol::Node& node);
    bool watch_self(Instant now, const protocol::Node& node);
    Verdict watch_others(Instant now, const protocol::Node& node);
    bool has_somebody_failed(Instant now, const protocol::Node& node);
    Verdict judge_canaries(const protocol::Node& node);
    Verdict miss(const protocol::Node& node);
    Verdict fail(RolloutState::Reason reason);
    [[nodiscard]] std::optional<RolloutState> state_of(const protocol::Node& node,
                                                       MemberId member) const;
    [[nodiscard]] bool is_on_trial() const { return plan_ && plan_->stage == RolloutStage::canary; }
    [[nodiscard]] wire::Notice notice_of(RolloutStage stage) const;

    const MemberId self_;
    const protocol::ProtocolConfig configured_;
    std::optional<RolloutPlan> plan_;
    wire::PublicKey author_{};  ///< Of the notice that is held.
    LiveValues values_;
    RolloutState state_;
    bool has_changed_ = false;
    bool is_state_due_ = false;

    std::optional<Instant> born_;  ///< When we were first woken.
    std::optional<Trial> trial_;
    TrafficMeter traffic_;
    std::uint64_t traffic_epoch_ = 0;  ///< Of the settings under which `traffic_` has counted.
    std::optional<TrafficTrial> traffic_trial_;
    std::optional<Instant> taken_at_;  ///< When we first checked this roll-out.
    std::size_t company_ = 0;          ///< The most members that we have seen since then.
    /// Canaries that we have seen alive. The value: whether we saw it at the start of the roll-out.
    std::map<MemberId, bool> canaries_;
    bool had_early_ = false;

    std::optional<std::pair<std::uint64_t, std::uint64_t>> proposed_;  ///< Epoch and digest.
    bool is_overruled_ = false;
    Instant next_look_ = kNever;
};

}  // namespace grapevine::overlay
