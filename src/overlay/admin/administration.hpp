#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "overlay/admin/rollout.hpp"
#include "overlay/admin/rotation.hpp"
#include "overlay/admin/summaries.hpp"
#include "overlay/admission/gates.hpp"
#include "overlay/settings.hpp"

namespace grapevine::overlay {

/// Whether its author may sign such a notice today.
[[nodiscard]] bool is_authorised(const Settings& settings, const wire::Notice& notice);
/// Checks the author first, and then the signature.
[[nodiscard]] protocol::Notices::Verdict judge(const Settings& settings,
                                               const wire::Notice& notice);

/// The decisions of operators in one overlay: rotations, roll-outs, wipes and summaries. It signs
/// them as notices, proposes them to the node, and obeys the notices that the node accepts
/// (docs/internals/notices.md). It sees no datagram. Call `follow` after each input, then `poll`.
class Administration {
public:
    /// A rotation has changed the valid keys.
    struct KeysChanged {
        std::uint64_t epoch = 0;
        RingPlan::Stage stage = RingPlan::Stage::install;
        KeyId sealing;
        std::vector<KeyId> held;
    };
    /// The settings of the whole overlay (rollout.hpp) have changed, here or elsewhere.
    struct ConfigChanged {
        std::uint64_t epoch = 0;    ///< The last roll-out's epoch.
        RolloutStage stage{};       ///< The last roll-out's stage.
        std::uint64_t running = 0;  ///< The epoch that we run.
        bool is_refused = false;    ///< It contains settings that we do not know.
        bool is_overruled = false;  ///< It replaces one that was proposed here.
        friend bool operator==(const ConfigChanged&, const ConfigChanged&) = default;
    };
    /// Seal with the keys of `rotation().ring()` from now on.
    struct RingChanged {};
    using Action = std::variant<storage::Batch, RingChanged, KeysChanged, ConfigChanged>;

    /// All but `start` outlive it. Gives the stored notices to the node.
    Administration(const Settings& settings, const crypto::Identity& identity, protocol::Node& node,
                   const Gates& gates, const Start& start);

    /// How to rotate.
    struct RotationOrder {
        std::optional<crypto::Secret<32>> key;  ///< The new one. Empty: `fresh`.
        crypto::Secret<32> fresh;               ///< Random.
        std::vector<MemberId> without;          ///< At most kRotationWithoutMax.
        /// Signs in an overlay that names operators; otherwise our own identity signs.
        const crypto::Signer* signer = nullptr;
    };
    /// Begins a rotation, or continues the present one, and drives it to its end. Refused
    /// (conflict, forbidden, over_limit), with nothing changed, as by `Rotation::begin` and
    /// `Notices::propose`.
    Outcome<void> rotate_keys(Instant now, const RotationOrder& order);
    /// Deletes all of `part` (protocol/notices.hpp) that is older than `wall`, signed by an
    /// operator. Refused (invalid, and as by `Notices::propose`) with nothing changed.
    Outcome<protocol::WipeOrder> wipe(Instant now, WallTime wall, const std::string& part,
                                      const crypto::Signer& signer);
    /// Signs a held notice again, so that members accept it who do not know its author as an
    /// operator. Drives an unfinished rotation, and returns settings that are on trial. Refused
    /// (not_found, forbidden, conflict) with nothing changed.
    Outcome<void> adopt_notice(Instant now, wire::NoticeKind kind, std::string_view name,
                               const crypto::Signer& signer);
    /// Begins a roll-out, signed by an operator. Returns the number of its configuration epoch.
    /// Refused, with nothing changed, as by `Rollout::begin` and `Notices::propose`.
    Outcome<std::uint64_t> propose_settings(Instant now, const RolloutOrder& order,
                                            const crypto::Signer& signer);
    /// Replaces the notice with the common settings, which the driver obeys. Refused as by
    /// `Notices::propose`.
    Outcome<void> decide_common_settings(Instant now, Bytes body, const crypto::Signer& signer);
    /// Undoes the last roll-out on all members, whether it has ended or not. The operator signed
    /// this notice when the roll-out began. Refused as by `Rollout::take_back`.
    Outcome<void> take_settings_back(Instant now);
    /// Sets a statement that summarises zones (summaries.hpp), or removes it if its text is empty,
    /// signed by an operator. Chooses the epoch of the statement. Refused, with nothing changed, as
    /// by `Summaries::make_notice` and `Notices::propose`.
    Outcome<void> set_summary(Instant now, protocol::SummaryStatement statement,
                              const crypto::Signer& signer);

    /// The node has accepted this notice.
    void obey(Instant now, const wire::Notice& notice);
    /// All flushed writes are on the disk. False if no rotation can be waiting for that.
    bool stored();
    /// These propose the next stage, if it is due.
    void advance_rotation(Instant now);
    void advance_rollout(Instant now);
    /// Makes actions of what the last input has changed. `bytes_sent`: since the start.
    void follow(Instant now, std::uint64_t bytes_sent);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const {
        return std::min({rotation_.deadline(), rollout_.deadline(), summaries_.deadline()});
    }

    [[nodiscard]] Rotation& rotation() { return rotation_; }
    [[nodiscard]] const Rotation& rotation() const { return rotation_; }
    [[nodiscard]] const Rollout& rollout() const { return rollout_; }
    [[nodiscard]] Summaries& summaries() { return summaries_; }
    [[nodiscard]] const Summaries& summaries() const { return summaries_; }

private:
    [[nodiscard]] wire::Notice sign_notice(wire::Notice notice, const crypto::Signer& author) const;
    [[nodiscard]] Outcome<std::vector<wire::Notice>> sign_stages(
        RingPlan plan, const crypto::Signer& author) const;
    [[nodiscard]] wire::Notice sign_stages(RolloutPlan plan, const crypto::Signer& author) const;
    void follow_ring(Instant now);

    const Settings& settings_;
    const crypto::Identity& identity_;
    protocol::Node& node_;
    const Gates& gates_;
    Rotation rotation_;
    Rollout rollout_;
    Summaries summaries_;
    bool is_ring_stored_ = true;
    bool is_key_state_due_ = false;
    ConfigChanged reported_config_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::overlay
