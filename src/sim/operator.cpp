#include "sim/operator.hpp"

#include <tuple>
#include <utility>

#include "overlay/admission/reports.hpp"

namespace grapevine::sim {

Outcome<void> rule(World& world, HostIndex host, const crypto::Identity& signer,
                   control::AdmissionOrder order) {
    order.signer = to_base64url(signer.public_key());
    return world.command(
        host, "rule", [&](overlay::Overlay& overlay, Instant now) -> Outcome<void> {
            const admission::Draft draft = GV_TRY(draft_rulings(overlay, now, order));
            for (const admission::Ruling& ruling : draft.rulings) {
                assert(follows_from(order, ruling));
                GV_TRY_VOID(overlay.gates(now)->take_rulings(
                    now, {signed_by(signer, overlay.settings().name, ruling)}));
            }
            return {};
        });
}

admission::SecretTicket invite(World& world, const std::vector<HostIndex>& sponsors,
                               const crypto::Identity& signer, admission::Ticket terms) {
    constexpr std::int64_t kHourMs = 3'600'000;
    const overlay::Overlay& overlay = world.overlay(sponsors.front());
    const control::AdmissionView view = admission_of(overlay, world.clock(sponsors.front()));
    terms.issued_ms = view.now_ms;
    terms.mode_epoch = view.epoch;
    if (terms.expires_ms == 0) terms.expires_ms = view.now_ms + kHourMs;
    for (const HostIndex host : sponsors)
        terms.sponsors.push_back(world.overlay(host).signer().public_key());
    std::array<std::uint8_t, 32> seed{};
    for (std::uint8_t& byte : seed) byte = static_cast<std::uint8_t>(world.random().next());
    admission::SecretTicket secret =
        issue_ticket(signer, overlay.settings().name, std::move(terms), seed);
    // A host that is refused takes none, and then the register learns of it at its first use.
    std::ignore = world.command(sponsors.front(), "invite", [&](overlay::Overlay& at, Instant now) {
        return at.gates(now)->take_invitation(now, secret.ticket);
    });
    return secret;
}

}  // namespace grapevine::sim
