// An operator signs again what others have decided. See docs/internals/notices.md.

#include <utility>

#include "overlay/overlay.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {

Outcome<void> Overlay::adopt_notice(Instant now, wire::NoticeKind kind, std::string_view name,
                                    const crypto::Signer& signer) {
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
        finish(now);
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
        return node(now)->notices(now)->propose(sign_stages(*std::move(plan), signer));
    }
    // Members would wipe their records again for a higher epoch. At the same epoch,
    // a notice replaces only that of a former operator.
    const bool keeps_epoch = kind == wire::NoticeKind::wipe && name == protocol::kRecordsPart;
    if (keeps_epoch && is_authorised(notice)) return {};
    if (!keeps_epoch) ++notice.epoch;
    return node(now)->notices(now)->propose(sign_notice(std::move(notice), signer));
}

}  // namespace grapevine::overlay
