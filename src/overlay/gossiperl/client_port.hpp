#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "client/gossiperl/sessions.hpp"
#include "overlay/gossiperl/old_envelopes.hpp"
#include "protocol/events/event.hpp"
#include "protocol/membership/membership.hpp"

namespace grapevine::overlay {

/// Connects applications with a client library of the old protocol to a *native* overlay:
/// loopback datagrams on one side, members and events of the overlay on the other.
///
///     old client                            native overlay
///     digest, digestSubscribe, ...          nothing: clients are shown to nobody elsewhere
///     application message (type, struct) -> event (topic = type, payload = bytes of the struct)
///     application message (type, struct) <- event (topic, payload)
///     member_in ... member_out           <- members by their names, as their status changes
///
/// An event is the same on both sides: topic and payload are not changed. Only the id of the
/// envelope is new on the other hosts. It is made of publisher, epoch and sequence, so that all
/// daemons give an event the same id.
///
/// Statuses become the states that old applications know, and none is left out:
///
///     alive    member_in, member_rejoin if it was suspect
///     suspect  member_quarantine
///     dead     member_unreachable, member_drop, member_out
///     left, or forgotten                                                       member_out
///
/// A member that returns after death comes in again, as in the old protocol after a drop. A
/// member that changes its name goes out with the old name and comes in with the new one. Names
/// need not be unique in a native overlay, but must be for old clients: a member whose name is
/// taken is called "NAME@ID".
///
/// A type that cannot be a topic travels under another one, see `topic_of_type`. An event does not
/// reach clients if its topic is a message of the old protocol ("digest") or if its payload does
/// not fit into a datagram (above about 48 kB). Both are counted.
///
/// A machine (protocol/machine.hpp). Memory: that of `Sessions`, and a name for each member.
class ClientPort {
public:
    struct Settings {
        std::string symmetric_key;  ///< Text, as clients are configured with it.
        client::SessionSettings sessions;
    };
    /// The inputs that differ at each start.
    struct Start {
        std::vector<client::SavedSession> sessions;  ///< As loaded.
        OldEnvelopes::Secret iv_secret{};            ///< Random.
        std::uint64_t seed = 0;                      ///< Of the envelope ids we make.
    };

    /// One datagram, from the port that clients send to.
    struct Transmit {
        Endpoint to;
        Bytes bytes;
    };
    /// A client published this, and we have acknowledged it. Once per envelope id.
    struct Publish {
        std::string type;
        Bytes payload;
    };
    using ClientChanged = client::Sessions::Changed;
    using Persist = client::Sessions::Persist;
    using Action = std::variant<Transmit, Publish, ClientChanged, Persist>;

    struct Counters {
        std::uint64_t dropped_source = 0;  ///< Not from loopback: neither opened nor decoded.
        std::uint64_t unsaid_type = 0;     ///< Events named like a message of the old protocol.
        std::uint64_t unsaid_size = 0;     ///< Events that fit no datagram.
    };

    /// Whether a client of this port published the event. If so, the other clients that subscribed
    /// to it received it when it was published.
    enum class Publisher : std::uint8_t { anybody, client_here };

    /// `self` is our own member, which is not reported to clients.
    ClientPort(Settings settings, MemberId self, Start start, Instant now);

    // -- Inputs: one, then drain --
    void receive(Instant now, WallTime wall, const Endpoint& from, ByteView datagram);
    /// Every change of the overlay's view, from the first on.
    void member_changed(Instant now, WallTime wall, const protocol::MemberChange& change);
    /// An event of the overlay. Unless a client published it, it is sent to the clients that
    /// subscribed to exactly its topic, until they acknowledge.
    void event(Instant now, const protocol::Event& event, Publisher publisher);
    /// A message that came by the bridge. Clients get each id once.
    void deliver(Instant now, const wire::gossiperl::Letter& letter);
    void advance(Instant now, WallTime wall);
    void change(Settings settings);

    // -- Outputs --
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const { return sessions_.deadline(); }

    /// The event as a message of this type; nothing, and counted, if it cannot be one.
    [[nodiscard]] std::optional<wire::gossiperl::Letter> letter_of(const protocol::Event& event,
                                                                   const std::string& type);

    [[nodiscard]] const client::Sessions& sessions() const { return sessions_; }
    [[nodiscard]] const OldEnvelopes& envelopes() const { return envelopes_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// A member that was reported to clients.
    struct Known {
        std::string name;
        std::string shown;  ///< What clients call it.
        bool is_suspect = false;
    };

    void tell(Instant now, WallTime wall, client::MemberEvent event, const std::string& name);
    void tell_end(Instant now, WallTime wall, const Known& known, bool is_dead);
    void drain();
    void transmit(const Endpoint& to, const wire::gossiperl::Letter& letter);

    MemberId self_;
    OldEnvelopes envelopes_;
    client::Sessions sessions_;
    std::map<MemberId, Known> known_;
    std::set<std::string> shown_;  ///< Of all in `known_`.
    Outbox<Action> outbox_;
    Counters counters_;
};

/// The id under which every daemon hands this event to its old clients: the first bytes of a
/// SHA-256 hash, formatted as a UUID.
std::string envelope_id(const protocol::Event& event);

/// The topic of the events of this type: the type itself if that is possible. For one that is
/// empty, has control characters or is above `kTopicBytesMax`, "gossiperl." and its SHA-256 hash.
std::string topic_of_type(const std::string& type);
/// The type with this topic, if one of these clients has subscribed to it.
std::optional<std::string> wanted_type(const client::Sessions& sessions, const std::string& topic);

}  // namespace grapevine::overlay
