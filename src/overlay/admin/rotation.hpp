#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "crypto/key_ring.hpp"
#include "overlay/admin/ring_plan.hpp"
#include "protocol/node.hpp"
#include "storage/limits.hpp"
#include "storage/overlay_image.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// The valid keys of an overlay, and their rotation without an interruption.
///
/// The problem: a member that seals with a key that another member does not hold cannot reach
/// it. The idea: three stages. Each is a notice that names the whole ring
/// (protocol/notices.hpp), and begins only when each member has confirmed the stage before in
/// its own record:
///
///     install: [old, new]   all hold the new key, nobody seals with it
///     use:     [new, old]   all seal with the new key, the old one still opens
///     remove:  [new]        the old one is gone
///
/// So two members at neighbouring stages always share a key that both can use. A member that is
/// cut off confirms nothing, and the rotation waits for it: its old key is not removed. The
/// rotation also waits for dead members that were not forgotten, and for stopped ones that lack the
/// new key and are expected back. A user who does not want to
/// wait for a member forgets it, or names it in `without`, which holds until the next rotation.
///
/// Source: the staged rotation of memberlist's key ring. There, an operator repeats the stages
/// as commands on each node and checks them with a timeout. Deviation: members confirm by
/// gossiped state.
///
/// The member that got the request drives the rotation. It stores this, and for which members
/// it waits, because it knows no members after a restart. The contents of the stages are fixed.
/// So if the driver fails, another member that gets the request continues, and two drivers at
/// once do the same steps.
///
/// New members know only the old key, and may come between the last confirmation and the last
/// stage. So keys that a stage removes stay for a while if a living member has not confirmed,
/// at most for kLinger. They can open datagrams, and seal only for a member that was heard with
/// them.
///
/// The configured keys are valid until the first notice. From then on, the notices decide, and
/// are kept on disk. A key that is configured later and was never removed by a rotation is
/// taken for a newer key, which a user configured because the member missed a whole rotation.
/// It can open datagrams, so that the member can join; then the notice of the overlay replaces
/// all its keys.
///
/// It sends and signs nothing; `Administration` does. Limits: kKeysMax keys, kRetiredKeysMax
/// fingerprints of old ones.
class Rotation {
public:
    static constexpr Duration kLinger = std::chrono::seconds(30);

    /// The progress of one member in the present stage.
    enum class Step : std::uint8_t {
        done,     ///< It has confirmed it.
        behind,   ///< It has confirmed an earlier one.
        unknown,  ///< It has confirmed nothing since it joined.
        waived,   ///< It is not waited for.
    };
    struct Standing {
        MemberId id;
        /// Until the next input of the node. None: not heard of since our restart.
        const protocol::Member* member = nullptr;
        std::optional<KeyState> state;
        Step step = Step::unknown;
    };

    /// `configured`: the user's, the first to seal with. `image` and `notice`: as restored.
    /// `configured` may be empty if the notice has a plan. `stand_in`: a secret that nobody else
    /// has, if this member has obeyed a rotation before. If the notice was lost, it seals in place
    /// of configured keys that were removed.
    Rotation(std::vector<crypto::OverlayKey> configured, storage::RotationImage image,
             const wire::Notice* notice, std::optional<crypto::Secret<32>> stand_in = {});

    /// The valid keys; the first seals.
    [[nodiscard]] const std::vector<crypto::OverlayKey>& ring() const { return ring_; }
    /// Configured keys that are not valid, because a rotation has replaced them.
    [[nodiscard]] std::vector<KeyId> overruled() const;
    /// The first configured key, if it is new to the overlay: its user expects it to seal.
    [[nodiscard]] std::optional<KeyId> ignored_first_key() const;
    [[nodiscard]] bool has_no_valid_key() const { return ring_.front().secret == stand_in_; }
    [[nodiscard]] const std::optional<RingPlan>& plan() const { return plan_; }
    [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
    /// For our own record; empty while there was no rotation.
    [[nodiscard]] std::string own_state() const;

    void configure(std::vector<crypto::OverlayKey> configured);
    /// The notice of rotation that is held; malformed ones are not applied.
    Result<void> obey(Instant now, const wire::Notice& notice);

    /// The plan of the first stage of a rotation to `secret`; refused (conflict) while another is
    /// under way, and (over_limit) if the ring is full. If `secret` is absent or is the target of
    /// the current plan, returns that plan, to continue it.
    Outcome<RingPlan> begin(const std::optional<crypto::Secret<32>>& secret,
                            const crypto::Secret<32>& fresh) const;
    /// Whether every stage of the plan has been begun; then the next rotation may begin.
    [[nodiscard]] bool is_over() const { return !plan_ || plan_->stage == RingPlan::Stage::remove; }

    /// We drive the rotation from now on. `pending`: the notices of this stage and those that
    /// follow, signed.
    void drive(Instant now, const protocol::Node& node, std::vector<wire::Notice> pending,
               std::vector<MemberId> without);
    [[nodiscard]] bool is_driving() const { return image_.is_driving; }
    [[nodiscard]] const std::vector<MemberId>& without() const { return image_.without; }

    /// `member` was forgotten: the rotation no longer waits for it.
    void forget(MemberId member);

    /// All other members that have not been forgotten. Those that have left are listed only while
    /// they lack the new key, and are waived if they are ephemeral or have left for good.
    [[nodiscard]] std::vector<Standing> standings(Instant now, const protocol::Node& node) const;
    [[nodiscard]] static std::optional<KeyState> state_of(const protocol::Node& node,
                                                          MemberId member);

    /// The notice of the next stage, if we drive and all members have confirmed the present one.
    /// Also drops lingering keys. Call it at `deadline`.
    [[nodiscard]] std::optional<wire::Notice> look(Instant now, const protocol::Node& node);
    [[nodiscard]] Instant deadline() const { return next_look_; }

    /// The state to store, if it has changed since the last call.
    [[nodiscard]] std::optional<storage::RotationImage> take_changes();
    /// Whether the ring has changed since the last call.
    [[nodiscard]] bool take_ring_change() { return std::exchange(has_ring_changed_, false); }

private:
    Result<void> take_plan(const wire::Notice& notice);
    void rebuild();
    void retire(const crypto::OverlayKey& key);
    void stop_driving();
    void follow_members(Instant now, const protocol::Node& node);
    [[nodiscard]] Standing standing_of(MemberId id, const protocol::Member* member,
                                       const protocol::Node& node) const;
    void let_go(Instant now, const protocol::Node& node);
    [[nodiscard]] bool is_confirmed_by_all(Instant now, const protocol::Node& node) const;
    [[nodiscard]] bool do_the_living_use_it(Instant now, const protocol::Node& node) const;
    [[nodiscard]] bool lacks_new_key(const protocol::Node& node, MemberId member) const;
    [[nodiscard]] bool is_retired(const crypto::OverlayKey& key) const;
    [[nodiscard]] KeyId free_id() const;

    std::vector<crypto::OverlayKey> configured_;
    std::optional<crypto::Secret<32>> stand_in_;
    std::optional<RingPlan> plan_;
    std::uint64_t epoch_ = 0;
    std::uint64_t digest_ = 0;
    std::vector<crypto::OverlayKey> lingering_;
    Instant linger_until_ = kNever;
    std::vector<crypto::OverlayKey> ring_;
    storage::RotationImage image_;
    Instant next_look_ = kNever;
    bool has_image_changed_ = false;
    bool has_ring_changed_ = false;
};

}  // namespace grapevine::overlay
