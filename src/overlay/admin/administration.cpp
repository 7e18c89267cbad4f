#include "overlay/admin/administration.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "crypto/hash.hpp"
#include "protocol/find.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::overlay {

using protocol::is_kind;
using protocol::make_notice;

namespace {

Rotation restored_rotation(const Settings& settings, protocol::Node& node, const Start& start) {
    node.restore_notices(start.image.notices);
    std::optional<crypto::Secret<32>> stand_in;
    if (Rotation::state_of(node, node.membership().self()))
        stand_in = crypto::Secret<32>(crypto::sha256(start.cookie_secret));
    return Rotation{settings.keys, start.image.rotation,
                    node.notices().find(wire::NoticeKind::rotation), stand_in};
}

Rollout restored_rollout(const Settings& settings, const protocol::Node& node) {
    const MemberId self = node.membership().self();
    std::optional<RolloutState> last;
    if (const std::string* text = node.records().value(self, protocol::kConfigKey)) {
        if (const auto state = parse_rollout_state(*text)) last = *state;
    }
    return {self, settings.protocol, node.notices().find(wire::NoticeKind::configuration), last};
}

}  // namespace

bool is_authorised(const Settings& settings, const wire::Notice& notice) {
    return settings.operators.empty() ? is_kind(notice, wire::NoticeKind::rotation)
                                      : contains(settings.operators, notice.author);
}

protocol::Notices::Verdict judge(const Settings& settings, const wire::Notice& notice) {
    using Verdict = protocol::Notices::Verdict;
    if (!is_authorised(settings, notice)) return Verdict::stranger;
    const Bytes signed_part = wire::native::encode_notice_signed_part(settings.name, notice);
    return crypto::verify(notice.author, signed_part, notice.signature) ? Verdict::good
                                                                        : Verdict::forged;
}

Administration::Administration(const Settings& settings, const crypto::Identity& identity,
                               protocol::Node& node, const Gates& gates, const Start& start)
    : settings_(settings),
      identity_(identity),
      node_(node),
      gates_(gates),
      rotation_(restored_rotation(settings, node, start)),
      rollout_(restored_rollout(settings, node)),
      summaries_(settings, node.membership(), mix64(start.seed + 4)) {}

void Administration::obey(Instant now, const wire::Notice& notice) {
    if (!notice.name.empty()) return;
    if (is_kind(notice, wire::NoticeKind::rotation)) {
        // An unknown form, or invalid: held and forwarded, but not confirmed.
        if (!rotation_.obey(now, notice)) return;
        is_key_state_due_ = true;
        is_ring_stored_ = !settings_.is_written_later;
    }
    if (is_kind(notice, wire::NoticeKind::configuration)) rollout_.obey(now, notice, node_);
}

bool Administration::stored() {
    is_ring_stored_ = true;
    if (!rotation_.plan()) return false;
    // The daemon before this one may have ended between the write and its confirmation.
    const std::string* const said = node_.records().value(identity_.member(), protocol::kKeysKey);
    is_key_state_due_ |= said == nullptr || *said != rotation_.own_state();
    return true;
}

void Administration::follow(Instant now, std::uint64_t bytes_sent) {
    follow_ring(now);
    rollout_.count_traffic(now, bytes_sent);
    const bool has_changed = rollout_.take_change();
    if (has_changed) node_.configure(now, rollout_.config());
    const auto state = rollout_.take_state();
    if (!state) return;
    node_.set_reserved(now, protocol::kConfigKey, *state);
    ConfigChanged changed;
    changed.epoch = rollout_.state().epoch;
    changed.stage = rollout_.plan() ? rollout_.plan()->stage : RolloutStage::canary;
    changed.running = rollout_.running();
    changed.is_refused = rollout_.state().health == RolloutState::Health::refused;
    changed.is_overruled = rollout_.is_overruled();
    // The state of a canary in each interval is in its record only.
    if (changed == reported_config_) return;
    reported_config_ = changed;
    outbox_.push(changed);
}

void Administration::follow_ring(Instant now) {
    if (auto image = rotation_.take_changes()) {
        outbox_.push(storage::save_rotation(settings_.name, *image));
    }
    if (rotation_.take_ring_change()) {
        outbox_.push(RingChanged{});
        node_.bus(now)->close_connections();
        is_key_state_due_ = true;
    }
    // Otherwise the rotation would end, and our next start would have only the old key.
    if (!is_ring_stored_) return;
    if (!std::exchange(is_key_state_due_, false) || !rotation_.plan()) return;
    node_.set_reserved(now, protocol::kKeysKey, rotation_.own_state());
    KeysChanged changed{
        rotation_.epoch(), rotation_.plan()->stage, rotation_.ring().front().id, {}};
    for (const crypto::OverlayKey& key : rotation_.ring()) changed.held.push_back(key.id);
    outbox_.push(std::move(changed));
}

wire::Notice Administration::sign_notice(wire::Notice notice, const crypto::Signer& author) const {
    notice.author = author.public_key();
    notice.signature = author.sign(wire::native::encode_notice_signed_part(settings_.name, notice));
    return notice;
}

Outcome<protocol::WipeOrder> Administration::wipe(Instant now, WallTime wall,
                                                  const std::string& part,
                                                  const crypto::Signer& signer) {
    if (!protocol::is_wipe_part(part)) {
        return refuse(Refusal::Code::invalid, "there is no such part",
                      "name records, events, state or state:PREFIX", "part");
    }
    if (node_.clock().clocks().is_disputed()) {
        return refuse(Refusal::Code::conflict,
                      "the clocks of the members disagree, and a wipe deletes by date",
                      "set them right; 'grapevine info' shows the difference", "part");
    }
    const Stamp date = protocol::stamp_of({wall.unix_ms + node_.clock().clocks().correction_ms()});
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
    GV_TRY_VOID(node_.notices(now)->propose(sign_notice(std::move(notice), signer)));
    return order;
}

Outcome<void> Administration::adopt_notice(Instant now, wire::NoticeKind kind,
                                           std::string_view name, const crypto::Signer& signer) {
    const wire::Notice* const held = node_.notices().find(kind, name);
    if (held == nullptr) {
        return refuse(Refusal::Code::not_found, "this daemon holds no such decision",
                      "list the decisions with: grapevine operator decisions", "name");
    }
    if (!contains(settings_.operators, signer.public_key())) {
        return refuse(Refusal::Code::forbidden, "this key is not an operator of the overlay",
                      "add its public key to 'operators' on all hosts, and restart their daemons",
                      "operator");
    }
    if (held->author == signer.public_key()) return {};
    wire::Notice notice = *held;
    if (kind == wire::NoticeKind::rotation && name.empty() && !rotation_.is_over()) {
        // The stages that the driver has stored have the old signer too.
        auto stages = GV_TRY(sign_stages(rotation_.plan().value(), signer));
        GV_TRY_VOID(node_.notices(now)->propose(stages.front()));
        rotation_.drive(now, node_, std::move(stages), rotation_.without());
        return {};
    }
    if (kind == wire::NoticeKind::configuration) {
        auto plan = decode_rollout_plan(notice.epoch, notice.body);
        if (!plan) {
            return refuse(Refusal::Code::conflict, "this daemon cannot read the settings",
                          "use a daemon of the newer release", "kind");
        }
        ++plan->epoch;
        // Another epoch has other canaries, so a trial cannot go on.
        if (plan->stage == RolloutStage::canary) plan->stage = RolloutStage::returned;
        return node_.notices(now)->propose(sign_stages(*std::move(plan), signer));
    }
    // Members would wipe their records again for a higher epoch. At the same epoch,
    // a notice replaces only that of a former operator.
    const bool keeps_epoch = kind == wire::NoticeKind::wipe && name == protocol::kRecordsPart;
    if (keeps_epoch && is_authorised(settings_, notice)) return {};
    if (!keeps_epoch) ++notice.epoch;
    return node_.notices(now)->propose(sign_notice(std::move(notice), signer));
}

/// All stages are signed at once, so the signer is not needed again and is not kept.
Outcome<std::vector<wire::Notice>> Administration::sign_stages(RingPlan plan,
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
        return judge(settings_, notice) == protocol::Notices::Verdict::good;
    };
    if (!std::ranges::all_of(notices, is_good)) {
        return refuse(Refusal::Code::forbidden,
                      "only operators may rotate the keys of this overlay",
                      "give the key of an operator: --operator-key FILE", "operator");
    }
    return notices;
}

Outcome<void> Administration::rotate_keys(Instant now, const RotationOrder& order) {
    const bool is_new = rotation_.is_over();
    if (is_new) GV_TRY_VOID(gates_.check_all_know_evictions(now, order.without));
    const RingPlan plan = GV_TRY(rotation_.begin(order.key, order.fresh));
    const crypto::Signer& author = order.signer != nullptr ? *order.signer : identity_;
    auto notices = GV_TRY(sign_stages(is_new ? plan : next_plan(plan), author));
    if (is_new) GV_TRY_VOID(node_.notices(now)->propose(notices.front()));
    rotation_.drive(now, node_, std::move(notices), order.without);
    return {};
}

void Administration::advance_rotation(Instant now) {
    const auto next = rotation_.look(now, node_);
    // Another driver may have been faster: then its notice counts.
    if (next && is_ring_stored_) (void)node_.notices(now)->propose(*next);
}

/// From the last stage to the first, because each carries the signatures of the later ones.
wire::Notice Administration::sign_stages(RolloutPlan plan, const crypto::Signer& author) const {
    const RolloutStage first = plan.stage;
    plan.following.clear();
    wire::Notice notice;
    for (const RolloutStage stage :
         {RolloutStage::returned, RolloutStage::everywhere, RolloutStage::canary}) {
        plan.stage = stage;
        notice = sign_notice(plan.notice(), author);
        if (stage == first) break;
        plan.following.insert(plan.following.begin(), notice.signature);
    }
    return notice;
}

Outcome<std::uint64_t> Administration::propose_settings(Instant now, const RolloutOrder& order,
                                                        const crypto::Signer& signer) {
    const RolloutPlan plan = GV_TRY(rollout_.begin(order, node_));
    GV_TRY_VOID(node_.notices(now)->propose(sign_stages(plan, signer)));
    rollout_.proposed(plan);
    return plan.epoch;
}

Outcome<void> Administration::decide_common_settings(Instant now, Bytes body,
                                                     const crypto::Signer& signer) {
    constexpr auto kKind = wire::NoticeKind::common;
    wire::Notice notice =
        protocol::make_notice(kKind, node_.notices().next_epoch(kKind), std::move(body));
    return node_.notices(now)->propose(sign_notice(std::move(notice), signer));
}

Outcome<void> Administration::take_settings_back(Instant now) {
    wire::Notice notice = GV_TRY(rollout_.take_back());
    return node_.notices(now)->propose(std::move(notice));
}

void Administration::advance_rollout(Instant now) {
    auto next = rollout_.look(now, node_);
    // Another member may have been faster: then its notice counts, which is the same.
    if (next) (void)node_.notices(now)->propose(std::move(*next));
}

Outcome<void> Administration::set_summary(Instant now, protocol::SummaryStatement statement,
                                          const crypto::Signer& signer) {
    wire::Notice notice = GV_TRY(summaries_.make_notice(std::move(statement), node_));
    return node_.notices(now)->propose(sign_notice(std::move(notice), signer));
}

}  // namespace grapevine::overlay
