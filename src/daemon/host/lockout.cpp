#include "daemon/host/lockout.hpp"

#include <fmt/core.h>

#include "admission/ledger.hpp"
#include "control/members.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

Outcome<void> check_stays_admitted(StoreGate& store, const control::OverlaySpec& spec) {
    if (is_gossiperl(spec)) return {};
    const auto rows = GV_TRY(store.list(admission::bucket_of(spec.name)));
    const auto enforcer = admission::enforcer_in(rows);
    if (!enforcer) return {};
    if (!spec.operators || spec.operators->empty()) {
        return refuse(
            Refusal::Code::conflict,
            "admission is enforced, so this host needs the line 'operators'",
            fmt::format("keep operators = [\"{}\"], or run 'grapevine admission off' first",
                        to_base64url(*enforcer)),
            "operators");
    }
    const auto image = storage::load_overlay(GV_TRY(store.list(storage::bucket_of(spec.name))));
    if (!image.has_identity) return {};
    const MemberId self = crypto::Identity::from_seed(image.identity_seed).member();
    const admission::Ledger ledger({spec.name, {}, self}, rows);
    const auto granted = ledger.verdict(self);
    if (!granted || granted->name == *spec.member_name) return {};
    return refuse(
        Refusal::Code::conflict,
        fmt::format("this host is admitted as '{}', and the members would refuse it as '{}'",
                    granted->name, *spec.member_name),
        fmt::format("keep the name, or let an operator run first: grapevine admit {} --name {}",
                    control::id_text(self), *spec.member_name),
        "member_name");
}

Outcome<void> check_keeps_key(StoreGate& store, const control::OverlaySpec& spec) {
    if (spec.keys || is_gossiperl(spec) || GV_TRY(Definitions(store).has_own_key(spec.name)))
        return {};
    const auto image = storage::load_overlay(GV_TRY(store.list(storage::bucket_of(spec.name))));
    if (image.peers.empty() || has_rotated_ring(image)) return {};
    return refuse(Refusal::Code::conflict,
                  "the configuration has no keys for it, and with a new key this host would lose "
                  "the other members",
                  "put the keys back, or start the daemon with --join INVITATION; to begin a new "
                  "overlay, give it a key of 'grapevine keys generate'",
                  "keys");
}

}  // namespace grapevine::daemon
