#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "overlay/gossiperl/client_port.hpp"
#include "overlay/gossiperl/gossiperl_overlay.hpp"
#include "protocol/events/event.hpp"

// The bridge between a native overlay and the overlay of the old protocol that it replaces, on one
// host. docs/internals/gossiperl.md has the reasons.
//
//  - A message of this host becomes an event first, whichever port it came to. The event then goes
//    to the old overlay too, with its `envelope_id`. So both copies have one id.
//  - What comes from another host, by either overlay, goes to the clients of both ports and no
//    further. So nothing circulates, and the sessions of a port pass on the first copy only.
//
// The driver gives `Node::HandedOver` and `ClientPort::Publish` to the native overlay, its events
// to `pass_event`, and a `Node::MessageSeen` of another host to `ClientPort::deliver`.
namespace grapevine::overlay {

/// Who has published an event.
struct EventOrigin {
    enum class Source : std::uint8_t {
        other_host,
        api,            ///< Of this host, in either overlay.
        native_client,  ///< At the client port of the native overlay.
        old_client,     ///< At the port of the old overlay.
    };
    Source source = Source::other_host;
    /// Of the message that the event was made of; see `topic_of_type`.
    std::optional<std::string> type;
};

/// One input of `port` and of `old`: drain both. `old` is null if there is no bridge. A client
/// reaches the clients at the other port of its host if one of the overlays has local delivery.
void pass_event(Instant now, const protocol::Event& event, const EventOrigin& origin,
                ClientPort& port, GossiperlOverlay* old);

}  // namespace grapevine::overlay
