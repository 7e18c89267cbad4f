#include "overlay/gossiperl/bridge.hpp"

#include <utility>

namespace grapevine::overlay {

void pass_event(Instant now, const protocol::Event& event, const EventOrigin& origin,
                ClientPort& port, GossiperlOverlay* old) {
    using Source = EventOrigin::Source;
    using Reach = gossiperl::Node::Reach;
    const bool is_local_delivery = port.sessions().settings().is_local_delivery ||
                                   (old != nullptr && old->node().config().is_local_delivery);
    // The sessions of a client's own port have served the clients there already.
    const auto reaches = [&](Source clients) {
        if (origin.source == Source::other_host || origin.source == Source::api) return true;
        return origin.source != clients && is_local_delivery;
    };
    port.event(now, event,
               reaches(Source::native_client) ? ClientPort::Publisher::anybody
                                              : ClientPort::Publisher::client_here);
    if (old == nullptr) return;
    const bool is_ours = origin.source != Source::other_host;
    std::optional<std::string> type = origin.type;
    if (!type) type = wanted_type(old->node().sessions(), event.topic);
    if (!type && !is_ours) return;
    auto letter = port.letter_of(event, type.value_or(event.topic));
    if (!letter) return;
    const Reach of_ours = reaches(Source::old_client) ? Reach::both : Reach::daemons;
    old->take_bridged(now, *std::move(letter), is_ours ? of_ours : Reach::clients);
}

}  // namespace grapevine::overlay
