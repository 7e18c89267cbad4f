#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "overlay/admin/rotation.hpp"
#include "sim/world.hpp"

// Commands that concern keys, settings and summaries. See world.hpp.
namespace grapevine::sim {

Outcome<void> World::rotate_keys(HostIndex index, overlay::Administration::RotationOrder order) {
    for (std::uint8_t& byte : order.fresh.writable()) {
        byte = static_cast<std::uint8_t>(births_.next());
    }
    return command(index, "rotate_keys", [&](overlay::Overlay& overlay, Instant now) {
        return overlay.admin(now)->rotate_keys(now, order);
    });
}

Outcome<protocol::WipeOrder> World::wipe(HostIndex index, const std::string& part,
                                         const crypto::Identity& signer) {
    return command(index, "wipe", [&](overlay::Overlay& overlay, Instant now) {
        return overlay.admin(now)->wipe(now, wall(index), part, signer);
    });
}

Outcome<std::uint64_t> World::propose_settings(HostIndex index, overlay::RolloutOrder order,
                                               const crypto::Identity& signer) {
    order.salt = random_.next();
    return command(index, "propose settings", [&](overlay::Overlay& overlay, Instant now) {
        return overlay.admin(now)->propose_settings(now, order, signer);
    });
}

Outcome<void> World::set_summary(HostIndex index, const std::string& name, const std::string& text,
                                 const crypto::Identity& signer) {
    protocol::SummaryStatement statement;
    statement.name = name;
    statement.sql = text;
    auto outcome = hosts_[index]
                       .overlay->admin(clock(index))
                       ->set_summary(clock(index), std::move(statement), signer);
    drain(index);
    return outcome;
}

Outcome<void> World::take_settings_back(HostIndex index) {
    return command(index, "take settings back", [](overlay::Overlay& overlay, Instant now) {
        return overlay.admin(now)->take_settings_back(now);
    });
}

std::string World::why_no_common_key() const {
    const std::vector<HostIndex> up = members();
    for (const HostIndex from : up) {
        const crypto::OverlayKey& sealing = overlay(from).admin().rotation().ring().front();
        for (const HostIndex to : up) {
            const auto& held = overlay(to).admin().rotation().ring();
            if (std::ranges::find(held, sealing) != held.end()) continue;
            return fmt::format("m{} seals with key {}, which m{} does not hold", from,
                               sealing.id.value(), to);
        }
    }
    return {};
}

}  // namespace grapevine::sim
