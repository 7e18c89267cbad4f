// Which key seals what, who may sign a notice, and the steps of a rotation. See rotation.hpp.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/error.hpp"
#include "overlay/overlay.hpp"
#include "protocol/find.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::overlay {

using protocol::is_kind;
using protocol::make_notice;

// -- Keys ----------------------------------------------------------------------------------------

const crypto::SubKey& Overlay::own_key(KeyId key) {
    const auto found = std::ranges::find(own_keys_, key, &std::pair<KeyId, crypto::SubKey>::first);
    if (found != own_keys_.end()) return found->second;
    const auto derived = ring_.derive(key, identity_.member(), boot_);
    assert(derived && "we seal with keys of our ring");
    return own_keys_.emplace_back(key, *derived).second;
}

/// The first key of the ring, except for a newcomer during a rotation. It knows only the key of its
/// invitation, so we answer with that key until it has confirmed the ring.
KeyId Overlay::key_for(MemberId to, const Peer& peer) const {
    const KeyId sending = ring_.sending();
    const bool is_held =
        peer.heard_under && std::ranges::find(ring_.keys(), *peer.heard_under,
                                              &crypto::OverlayKey::id) != ring_.keys().end();
    if (!rotation_.plan() || !is_held || *peer.heard_under == sending) return sending;
    const auto state = Rotation::state_of(node_, to);
    const bool holds_ours = state && contains(state->holds, sending);
    return holds_ours ? sending : *peer.heard_under;
}

/// A member that does not know us yet may be at an earlier or later stage of a rotation, so we use
/// each key in turn.
KeyId Overlay::key_for_hello() {
    if (!rotation_.plan()) return ring_.sending();
    return ring_.keys()[hello_turn_++ % ring_.keys().size()].id;
}

void Overlay::set_keys(Instant now, std::vector<crypto::OverlayKey> keys) {
    if (keys.empty() && !rotation_.plan()) return;
    settings_.keys = std::move(keys);
    rotation_.configure(settings_.keys);
    finish(now);
}

void Overlay::stored(Instant now) {
    is_ring_stored_ = true;
    if (!rotation_.plan()) return;
    // The daemon before this one may have ended between the write and its confirmation.
    const std::string* const said = node_.records().value(identity_.member(), protocol::kKeysKey);
    is_key_state_due_ |= said == nullptr || *said != rotation_.own_state();
    finish(now);
}

/// The counter goes on, whatever the key: it never repeats in one life.
void Overlay::follow_ring(Instant now) {
    if (auto image = rotation_.take_changes()) {
        persist(storage::save_rotation(settings_.name, *image));
    }
    if (rotation_.take_ring_change()) {
        ring_ = make_ring(settings_, rotation_.ring());
        own_keys_.clear();
        sessions_.forget_keys();
        pairs_.forget_subkeys();
        node_.close_connections(now);
        is_key_state_due_ = true;
    }
    // Otherwise the rotation would end, and our next start would have only the old key.
    if (!is_ring_stored_) return;
    if (!std::exchange(is_key_state_due_, false) || !rotation_.plan()) return;
    node_.set_reserved(now, protocol::kKeysKey, rotation_.own_state());
    KeysChanged changed{rotation_.epoch(), rotation_.plan()->stage, ring_.sending(), {}};
    for (const crypto::OverlayKey& key : ring_.keys()) changed.held.push_back(key.id);
    outbox_.push(std::move(changed));
}

// -- Notices -------------------------------------------------------------------------------------

bool Overlay::is_authorised(const wire::Notice& notice) const {
    return settings_.operators.empty() ? is_kind(notice, wire::NoticeKind::rotation)
                                       : contains(settings_.operators, notice.author);
}

protocol::Notices::Verdict Overlay::judge(const wire::Notice& notice) const {
    using Verdict = protocol::Notices::Verdict;
    if (!is_authorised(notice)) return Verdict::stranger;
    const Bytes signed_part = native::encode_notice_signed_part(settings_.name, notice);
    ++judged_count_;
    return crypto::verify(notice.author, signed_part, notice.signature) ? Verdict::good
                                                                        : Verdict::forged;
}

wire::Notice Overlay::sign_notice(wire::Notice notice, const crypto::Signer& author) const {
    notice.author = author.public_key();
    notice.signature = author.sign(native::encode_notice_signed_part(settings_.name, notice));
    return notice;
}

void Overlay::take_notice(Instant now, const wire::Notice& notice) {
    if (!notice.name.empty()) return;
    if (is_kind(notice, wire::NoticeKind::rotation)) {
        // An unknown form, or invalid: held and forwarded, but not confirmed.
        if (!rotation_.obey(now, notice)) return;
        is_key_state_due_ = true;
        is_ring_stored_ = !settings_.is_written_later;
    }
    if (is_kind(notice, wire::NoticeKind::configuration)) rollout_.obey(now, notice, node_);
}

Outcome<protocol::WipeOrder> Overlay::wipe(Instant now, WallTime wall, const std::string& part,
                                           const crypto::Signer& signer) {
    if (!protocol::is_wipe_part(part)) {
        return refuse(Refusal::Code::invalid, "there is no such part",
                      "name records, events, state or state:PREFIX", "part");
    }
    if (node_.clocks().is_disputed()) {
        return refuse(Refusal::Code::conflict,
                      "the clocks of the members disagree, and a wipe deletes by date",
                      "set them right; 'grapevine info' shows the difference", "part");
    }
    const Stamp date = protocol::stamp_of({wall.unix_ms + node_.clocks().correction_ms()});
    // Events have dates in milliseconds, and none of them is dated before the last wipe.
    Stamp earliest =
        protocol::stamp_at(protocol::milliseconds_of(node_.notices().wiped_before(part)) + 1);
    // A wipe of the map that lies ahead blocks writes. This one replaces its date.
    const bool is_ahead =
        !protocol::HybridClock::is_near(protocol::milliseconds_of(date), earliest);
    if (is_ahead && part.starts_with(protocol::kStatePart)) earliest = date;
    const protocol::WipeOrder order{part, node_.notices().next_epoch(wire::NoticeKind::wipe, part),
                                    std::max(date, earliest)};
    wire::Notice notice =
        make_notice(wire::NoticeKind::wipe, order.epoch, protocol::encode_wipe(order.before), part);
    GV_TRY_VOID(node(now)->notices(now)->propose(sign_notice(std::move(notice), signer)));
    return order;
}

// -- Rotations -----------------------------------------------------------------------------------

/// All stages are signed at once, so the signer is not needed again and is not kept.
Outcome<std::vector<wire::Notice>> Overlay::sign_stages(RingPlan plan,
                                                        const crypto::Signer& author) const {
    std::uint64_t epoch = node_.notices().next_epoch(wire::NoticeKind::rotation);
    std::vector<wire::Notice> notices;
    for (;;) {
        notices.push_back(sign_notice(
            make_notice(wire::NoticeKind::rotation, epoch++, encode_ring_plan(plan)), author));
        if (plan.stage == RingPlan::Stage::remove) break;
        plan = next_plan(plan);
    }
    const auto is_good = [this](const wire::Notice& notice) {
        return judge(notice) == protocol::Notices::Verdict::good;
    };
    if (!std::ranges::all_of(notices, is_good)) {
        return refuse(Refusal::Code::forbidden,
                      "only operators may rotate the keys of this overlay",
                      "give the key of an operator: --operator-key FILE", "operator");
    }
    return notices;
}

Outcome<void> Overlay::rotate_keys(Instant now, const RotationOrder& order) {
    const bool is_new = rotation_.is_over();
    if (is_new) GV_TRY_VOID(gates_.check_all_know_evictions(now, order.without));
    const RingPlan plan = GV_TRY(rotation_.begin(order.key, order.fresh));
    const crypto::Signer& author = order.signer != nullptr ? *order.signer : identity_;
    auto notices = GV_TRY(sign_stages(is_new ? plan : next_plan(plan), author));
    if (is_new) GV_TRY_VOID(node_.notices(now)->propose(notices.front()));
    rotation_.drive(now, node_, std::move(notices), order.without);
    finish(now);
    return {};
}

void Overlay::look_at_rotation(Instant now) {
    const auto next = rotation_.look(now, node_);
    // Another driver may have been faster: then its notice counts.
    if (next && is_ring_stored_) (void)node_.notices(now)->propose(*next);
    finish(now);
}

}  // namespace grapevine::overlay
