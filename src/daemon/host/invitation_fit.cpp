#include "daemon/host/invitation_fit.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <string>
#include <string_view>

namespace grapevine::daemon {
namespace {

std::unexpected<Refusal> of_another_overlay(const Invitation& invitation, std::string_view sign,
                                            std::string_view setting) {
    return refuse(Refusal::Code::conflict,
                  fmt::format("this daemon is in another overlay named '{}', with {}",
                              invitation.overlay, sign),
                  fmt::format("take the invitation from a member of this daemon's overlay; if it "
                              "is from one, set {} as on that member, in the configuration file or "
                              "with 'grapevine overlay change'",
                              setting),
                  "token");
}

}  // namespace

Outcome<InvitationUse> fit_invitation(const Invitation& invitation, const OwnOverlay& own) {
    const auto has_common = [](const auto& ours, const auto& theirs, auto... projections) {
        return std::ranges::find_first_of(ours, theirs, {}, projections...) != ours.end();
    };
    if (has_common(own.ring, invitation.keys)) return InvitationUse::seeds;
    if (own.spec.cipher != invitation.cipher) {
        return of_another_overlay(invitation, "another cipher", "cipher and keys");
    }
    const auto operators = own.spec.operators.value_or(std::vector<std::string>{});
    const bool has_operators = !operators.empty() || !invitation.operators.empty();
    if (has_operators && !has_common(operators, invitation.operators)) {
        return of_another_overlay(invitation, "other operators", "the operators");
    }
    if (has_common(own.ring, invitation.keys, &KeyText::id, &KeyText::id)) {
        return of_another_overlay(invitation, "another key of the same id", "the keys");
    }
    // Ids wrap around after 255, so half of the others count as later.
    constexpr std::uint8_t kAheadMax = 127;
    const auto ahead = static_cast<std::uint8_t>(invitation.keys.front().id - own.ring.front().id);
    if (ahead > kAheadMax) return InvitationUse::seeds;
    if (has_operators || own.is_alone) return InvitationUse::keys_and_seeds;
    return refuse(Refusal::Code::conflict,
                  fmt::format("this daemon has living members in an overlay named '{}', with "
                              "another key",
                              invitation.overlay),
                  "if they have all missed a rotation, stop their daemons, and give the invitation "
                  "to one after the other",
                  "token");
}

}  // namespace grapevine::daemon
