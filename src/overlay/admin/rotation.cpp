#include "overlay/admin/rotation.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "overlay/admission/entries.hpp"
#include "protocol/find.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "storage/limits.hpp"

namespace grapevine::overlay {
namespace {

/// How often the driver checks whether all members have confirmed: short compared with a round, and
/// per member 100 times the time to read its state.
constexpr Duration kLookInterval = std::chrono::milliseconds(200);
constexpr Duration kRotationLookPerMember = std::chrono::microseconds(100);

bool has_id(const std::vector<crypto::OverlayKey>& keys, KeyId id) {
    return std::ranges::find(keys, id, &crypto::OverlayKey::id) != keys.end();
}

bool has_secret(const std::vector<crypto::OverlayKey>& keys, const crypto::Secret<32>& secret) {
    return std::ranges::find(keys, secret, &crypto::OverlayKey::secret) != keys.end();
}

/// Also after `grapevine leave`, because such a host returns when its daemon starts again.
bool is_expected_back(Instant now, const protocol::Node& node, MemberId member) {
    return is_dispensable(node, now, member) != true;
}

}  // namespace

Rotation::Rotation(std::vector<crypto::OverlayKey> configured, storage::RotationImage image,
                   const wire::Notice* notice, std::optional<crypto::Secret<32>> stand_in)
    : configured_(std::move(configured)), stand_in_(std::move(stand_in)), image_(std::move(image)) {
    // Lingering keys are not restored: members that needed them had the time of our restart.
    // A notice that cannot be read leaves us without a plan.
    if (notice != nullptr) (void)take_plan(*notice);
    rebuild();
    next_look_ = image_.is_driving ? Instant{} : kNever;
    has_ring_changed_ = false;
}

// -- The ring ------------------------------------------------------------------------------------

void Rotation::configure(std::vector<crypto::OverlayKey> configured) {
    // A key that was replaced here may still stand in a file. It must not count as a newer key
    // when a notice has arrived. With a plan, `obey` retires the keys.
    for (const crypto::OverlayKey& key : configured_) {
        if (!plan_ && !has_secret(configured, key.secret)) retire(key);
    }
    configured_ = std::move(configured);
    rebuild();
}

Result<void> Rotation::obey(Instant now, const wire::Notice& notice) {
    const std::vector<crypto::OverlayKey> before = ring_;
    const std::uint64_t digest_before = digest_;
    GV_TRY_VOID(take_plan(notice));
    // The driver of another rotation stops: all members follow this one.
    const bool is_ours = std::ranges::any_of(image_.pending, [&](const wire::Notice& pending) {
        return pending.epoch == epoch_ && pending.body == notice.body;
    });
    if (image_.is_driving && !is_ours) stop_driving();
    if (!is_ours && digest_ != digest_before && !image_.without.empty()) {
        image_.without.clear();
        has_image_changed_ = true;
    }
    // An adopted notice repeats the plan, and removes nothing more.
    if (plan_->stage == RingPlan::Stage::remove && digest_ != digest_before) {
        for (const crypto::OverlayKey& key : before) {
            if (has_secret(plan_->keys, key.secret)) continue;
            retire(key);
            if (!has_id(plan_->keys, key.id)) lingering_.push_back(key);
        }
        linger_until_ = lingering_.empty() ? kNever : now + kLinger;
    }
    next_look_ = now;
    rebuild();
    return {};
}

Result<void> Rotation::take_plan(const wire::Notice& notice) {
    plan_ = GV_TRY(decode_ring_plan(notice.body));
    epoch_ = notice.epoch;
    digest_ = digest_of_plan(notice.body);
    // These keys are being removed: from now on, a file that names one is out of date.
    for (const crypto::OverlayKey& key : plan_->keys) {
        if (key.id != plan_->target) retire(key);
    }
    return {};
}

void Rotation::rebuild() {
    const auto before = std::exchange(ring_, plan_ ? plan_->keys : configured_);
    const auto add = [this](const std::vector<crypto::OverlayKey>& keys) {
        for (const crypto::OverlayKey& key : keys) {
            const bool is_known = has_id(ring_, key.id) || has_secret(ring_, key.secret);
            if (!is_known && ring_.size() < kKeysMax) ring_.push_back(key);
        }
    };
    if (plan_) {
        add(lingering_);
        for (const crypto::OverlayKey& key : configured_) {
            if (!is_retired(key)) add({key});
        }
    } else if (stand_in_) {
        const KeyId id = ring_.front().id;
        std::erase_if(ring_, [this](const crypto::OverlayKey& key) { return is_retired(key); });
        if (ring_.empty()) ring_.push_back({id, *stand_in_});
    }
    assert(!ring_.empty() && ring_.size() <= kKeysMax);
    has_ring_changed_ |= ring_ != before;
}

void Rotation::retire(const crypto::OverlayKey& key) {
    if (is_retired(key)) return;
    if (image_.retired.size() >= kRetiredKeysMax) {
        // A configured key would be valid again without its fingerprint.
        const auto oldest = std::ranges::find_if(image_.retired, [this](std::uint64_t each) {
            return std::ranges::count(configured_, each, fingerprint_of) == 0;
        });
        if (oldest != image_.retired.end()) image_.retired.erase(oldest);
    }
    image_.retired.push_back(fingerprint_of(key));
    has_image_changed_ = true;
}

bool Rotation::is_retired(const crypto::OverlayKey& key) const {
    return contains(image_.retired, fingerprint_of(key));
}

std::vector<KeyId> Rotation::overruled() const {
    std::vector<KeyId> ids;
    for (const crypto::OverlayKey& key : configured_) {
        if (!has_secret(ring_, key.secret)) ids.push_back(key.id);
    }
    return ids;
}

std::optional<KeyId> Rotation::ignored_first_key() const {
    if (!plan_ || configured_.empty()) return std::nullopt;
    const crypto::OverlayKey& first = configured_.front();
    if (is_retired(first) || has_secret(plan_->keys, first.secret)) return std::nullopt;
    return first.id;
}

std::string Rotation::own_state() const {
    if (!plan_) return "";
    // While an old key still opens datagrams here, this stage is not done.
    KeyState state{epoch_, lingering_.empty() ? digest_ : 0, ring_.front().id, {}};
    for (const crypto::OverlayKey& key : ring_) state.holds.push_back(key.id);
    return to_text(state);
}

// -- What others have done -----------------------------------------------------------------------

std::optional<KeyState> Rotation::state_of(const protocol::Node& node, MemberId member) {
    const std::string* text = node.records().value(member, protocol::kKeysKey);
    if (text == nullptr) return std::nullopt;
    auto state = parse_key_state(*text);
    return state ? std::optional(std::move(*state)) : std::nullopt;
}

Rotation::Standing Rotation::standing_of(MemberId id, const protocol::Member* member,
                                         const protocol::Node& node) const {
    Standing standing{id, member, state_of(node, id), Step::unknown};
    if (standing.state) {
        // Not the epoch, which an adoption raises without a change of the plan.
        const bool is_done = plan_ && standing.state->digest == digest_;
        standing.step = is_done ? Step::done : Step::behind;
    }
    // The last stage has begun, so the driver did not wait for a dead member that has confirmed
    // neither of the two stages before. Other members see this without the driver's list.
    const bool is_dead = member != nullptr && member->status == wire::Status::dead;
    const bool has_new_key = standing.state && standing.state->epoch + 2 >= epoch_;
    const bool is_waived =
        contains(image_.without, id) || (plan_ && is_over() && is_dead && !has_new_key);
    if (is_waived && standing.step != Step::done) standing.step = Step::waived;
    return standing;
}

bool Rotation::lacks_new_key(const protocol::Node& node, MemberId member) const {
    const auto state = state_of(node, member);
    return plan_ && !(state && contains(state->holds, plan_->target));
}

std::vector<Rotation::Standing> Rotation::standings(Instant now, const protocol::Node& node) const {
    std::vector<Standing> standings;
    node.membership().for_each([&](const protocol::Member& member) {
        const MemberId id = member.record->member;
        if (id == node.membership().self()) return;
        Standing standing = standing_of(id, &member, node);
        if (member.status == wire::Status::left) {
            if (!lacks_new_key(node, id)) return;
            if (is_over() || !is_expected_back(now, node, id)) standing.step = Step::waived;
        }
        standings.push_back(std::move(standing));
    });
    for (const MemberId id : image_.awaited) {
        if (node.membership().find(id) != nullptr) continue;
        standings.push_back(standing_of(id, nullptr, node));
    }
    return standings;
}

void Rotation::follow_members(Instant now, const protocol::Node& node) {
    const std::size_t before = image_.awaited.size();
    auto& awaited = image_.awaited;
    node.membership().for_each([&](const protocol::Member& member) {
        const MemberId id = member.record->member;
        const auto place = std::ranges::lower_bound(awaited, id);
        const bool is_listed = place != awaited.end() && *place == id;
        const bool is_due = id != node.membership().self() &&
                            (member.status != wire::Status::left ||
                             (lacks_new_key(node, id) && is_expected_back(now, node, id)));
        if (is_listed && !is_due) awaited.erase(place);
        if (!is_listed && is_due && awaited.size() < kMembersMax) awaited.insert(place, id);
        has_image_changed_ |= is_listed != is_due;
    });
    has_image_changed_ |= awaited.size() != before;
}

void Rotation::forget(MemberId member) {
    if (std::erase(image_.awaited, member) > 0) has_image_changed_ = true;
}

bool Rotation::is_confirmed_by_all(Instant now, const protocol::Node& node) const {
    const auto all = standings(now, node);
    return std::ranges::all_of(all, [](const Standing& standing) {
        return standing.step == Step::done || standing.step == Step::waived;
    });
}

bool Rotation::do_the_living_use_it(Instant now, const protocol::Node& node) const {
    const auto all = standings(now, node);
    return std::ranges::all_of(all, [this](const Standing& standing) {
        if (standing.member == nullptr || !standing.member->is_present()) return true;
        return standing.state && standing.state->uses == plan_->target;
    });
}

// -- Driving a rotation --------------------------------------------------------------------------

/// Above the id of the sealing key: ids count up with the rotations, and wrap around after 255.
KeyId Rotation::free_id() const {
    KeyId id = ring_.front().id;
    do {
        id = id.next();
    } while (has_id(ring_, id));
    return id;
}

Outcome<RingPlan> Rotation::begin(const std::optional<crypto::Secret<32>>& secret,
                                  const crypto::Secret<32>& fresh) const {
    using Code = Refusal::Code;
    if (!is_over()) {
        const auto target = std::ranges::find(plan_->keys, plan_->target, &crypto::OverlayKey::id);
        if (secret && target->secret != *secret) {
            return refuse(Code::conflict, "a rotation to another key is already running",
                          "wait until it ends (grapevine keys status), or continue it: "
                          "grapevine keys rotate without --key",
                          "key");
        }
        return *plan_;
    }
    std::vector<crypto::OverlayKey> ring = plan_ ? plan_->keys : ring_;
    if (ring.size() >= kKeysMax) {
        return refuse(Code::over_limit, fmt::format("the ring has {} keys already", ring.size()),
                      "remove the keys that are not used", "key");
    }
    if (secret && (has_secret(ring, *secret) || is_retired({KeyId{}, *secret}))) {
        return refuse(Code::conflict, "the overlay has this key, or had it before",
                      "choose another", "key");
    }
    // A key of the configuration keeps its id, so that new hosts can join with the same file.
    for (const crypto::OverlayKey& key : configured_) {
        if (key.secret == secret && !has_id(ring, key.id)) return first_plan(std::move(ring), key);
    }
    return first_plan(std::move(ring), {free_id(), secret.value_or(fresh)});
}

void Rotation::drive(Instant now, const protocol::Node& node, std::vector<wire::Notice> pending,
                     std::vector<MemberId> without) {
    assert(without.size() <= kRotationWithoutMax);
    image_.is_driving = true;
    image_.pending = std::move(pending);
    image_.without = std::move(without);
    // A rotation that goes on still waits for the members that we knew before a restart.
    if (is_over()) image_.awaited.clear();
    follow_members(now, node);
    has_image_changed_ = true;
    next_look_ = now;
}

/// Keeps `without` until the next rotation: the standings need it to show this one as complete.
void Rotation::stop_driving() {
    image_.is_driving = false;
    image_.pending.clear();
    image_.awaited.clear();
    has_image_changed_ = true;
}

std::optional<wire::Notice> Rotation::look(Instant now, const protocol::Node& node) {
    if (now < next_look_) return std::nullopt;
    next_look_ = kNever;
    let_go(now, node);
    std::optional<wire::Notice> next;
    if (image_.is_driving && plan_) {
        follow_members(now, node);
        const bool is_early = GV_MUTANT(use_before_all_hold) && !is_over();
        if (is_early || is_confirmed_by_all(now, node)) {
            const auto pending =
                std::ranges::find(image_.pending, epoch_ + 1, &wire::Notice::epoch);
            if (pending == image_.pending.end()) {
                stop_driving();
            } else {
                next = *pending;
            }
        }
    }
    if (image_.is_driving || !lingering_.empty()) {
        const auto members = static_cast<std::int64_t>(node.membership().member_count());
        next_look_ = now + kLookInterval + kRotationLookPerMember * members;
    }
    return next;
}

void Rotation::let_go(Instant now, const protocol::Node& node) {
    if (lingering_.empty()) return;
    if (now < linger_until_ && !do_the_living_use_it(now, node)) return;
    lingering_.clear();
    linger_until_ = kNever;
    rebuild();
}

std::optional<storage::RotationImage> Rotation::take_changes() {
    if (!std::exchange(has_image_changed_, false)) return std::nullopt;
    return image_;
}

}  // namespace grapevine::overlay
