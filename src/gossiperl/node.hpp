#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/endpoint.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "client/gossiperl/redelivery.hpp"
#include "client/gossiperl/seen_ids.hpp"
#include "client/gossiperl/sessions.hpp"
#include "gossiperl/handover.hpp"
#include "gossiperl/limits.hpp"
#include "gossiperl/remote_members.hpp"
#include "gossiperl/source_limiter.hpp"
#include "gossiperl/subscriptions.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::gossiperl {

struct NodeConfig {
    std::string member_name;
    std::string secret;  ///< Of the overlay, between daemons.
    Endpoint bind;  ///< Sent to others as our own entry; 0.0.0.0 and :: mean the sender address.
    std::vector<Endpoint> seeds;  ///< Of the selected rack, on the overlay's own port.
    std::vector<Endpoint>
        own_addresses;  ///< Of this host (ports do not matter), and ip_hint: never gossiped to.
    std::optional<Endpoint> group;  ///< Multicast: every datagram to another host goes here.
    Duration gossip_round_every = std::chrono::seconds(2);
    Duration drop_stale_subscriptions_after = std::chrono::seconds(20);
    client::LivenessTimes times;
    client::RedeliveryRules redelivery;
    bool is_local_delivery = false;
    /// Notify the peers when leaving. Off by default: an original daemon that has us among its
    /// seeds would crash (see docs/guide/gossiperl.md).
    bool is_exit_announced = false;
    /// For this time after the start, see `Handover` and `client::Sessions`.
    Duration handover{};
};

/// One overlay of the old protocol on one host: remote daemons, local clients, subscriptions, and
/// messages in flight. Structs in, structs out; `overlay::GossiperlOverlay` converts them to bytes.
/// A machine (protocol/machine.hpp).
///
///                     digest, digestAck, digestSubscriptions, messages, acks
///     other daemons  <------------------------------------------------------>  this node
///                                                                                 |
///     local clients  <--- client::Sessions: events, messages, acks -------------- +
///
/// Compatible with the original on the wire, without its errors: real deadlines instead of a timer
/// that traffic delays, each message id is processed once, messages of remote daemons are never
/// forwarded to remote daemons, there is a limit per source, and no peer gets a message that makes
/// it crash.
///
/// Every `gossip_round_every` one digest goes to a random reachable daemon (to a random seed if
/// there is none) and one to a random unreachable one, as in the original.
/// Deviation: members that were silent for half the time to quarantine also get a digest;
/// remote_members.hpp explains why hearsay cannot replace that. So do members with a subscription
/// that is half-way stale: in the original, a subscriber that by chance gets no digest for some
/// rounds seems to have unsubscribed, and misses messages.
/// Deviation: now and then an unknown or unreachable seed gets a digest although other members are
/// reachable. In the original two halves of a group that forgot each other never meet again, and a
/// group whose seeds were started together may start as two groups. In a multicast overlay one
/// digest to the group is the whole round.
///
/// Deviation: a digestAck or digestSubscriptions is accepted only if it answers a digest of the
/// last `kOldRoundsAnsweredMax` rounds, or comes from the host of a member that has sent the
/// secret. The original accepts it from everybody with the key, which every application on every
/// host has. Real daemons answer with the id of the digest, so none of them is refused.
///
/// Invalid messages are dropped and counted, without other effects.
class Node {
public:
    /// The socket: in a multicast overlay clients have their own. In a unicast overlay both are the
    /// same socket.
    enum class Via : std::uint8_t { overlay, clients };
    struct Send {
        Via via = Via::overlay;
        Endpoint to;
        wire::gossiperl::Letter letter;
    };
    /// A remote daemon or local client joined, became silent or left.
    struct MemberChanged {
        client::MemberEvent event;
        std::string name;
        bool is_local = false;
    };
    /// A message of an application passed this node; once per id.
    struct MessageSeen {
        wire::gossiperl::Letter letter;
        std::string
            from;  ///< The remote member's name if known, else its address; empty: this host.
    };
    struct Persist {
        std::string name;
        std::optional<client::SavedSession> session;
    };
    /// With a bridge: a message of this host, which no other daemon has got. The owner publishes
    /// it in the native overlay, from where it returns to `take_bridged`.
    struct HandedOver {
        wire::gossiperl::Letter letter;
        bool is_of_client = false;  ///< And not of `publish`.
    };
    using Action = std::variant<Send, MemberChanged, MessageSeen, Persist, HandedOver>;
    /// Who gets a message of the bridge: local clients, other daemons, or both.
    enum class Reach : std::uint8_t { clients, daemons, both };

    Node(NodeConfig config, const std::vector<client::SavedSession>& saved, Instant now,
         std::uint64_t seed);
    ~Node();

    // -- Inputs: one, then drain --
    void receive(Instant now, WallTime wall, Via via, const Endpoint& from,
                 wire::gossiperl::Letter letter);
    /// Sends a message of ours (REST, API) to every subscriber of its type, also to local ones.
    /// Only messages of applications: here and in `send_to`, types with a meaning in the protocol
    /// are refused and counted, because four of them make an original crash.
    void publish(Instant now, WallTime wall, wire::gossiperl::Letter letter);
    /// Sends a letter once to this address, without acknowledgement; in a multicast overlay to the
    /// group unless the address is loopback.
    void send_to(Instant now, const Endpoint& to, wire::gossiperl::Letter letter);
    /// Whether there is a bridge to a native overlay (overlay/gossiperl/bridge.hpp), and the types
    /// of the clients behind it. Other daemons send us those too. It has no outputs.
    void set_bridge(std::optional<std::vector<std::string>> types);
    /// A message of an application, from the bridge.
    void take_bridged(Instant now, wire::gossiperl::Letter letter, Reach reach);
    void advance(Instant now, WallTime wall);
    /// Everything except `bind` and `member_name` may change. Existing members keep their old times
    /// until their next change.
    void change(Instant now, NodeConfig config);
    /// Sends digestExit to the peers if `is_exit_announced`. After that the node does nothing.
    void leave(Instant now, WallTime wall);

    // -- Outputs --
    [[nodiscard]] std::optional<Action> poll();
    [[nodiscard]] Instant deadline() const;

    // -- Questions --
    struct MemberInfo {
        std::string name;
        Endpoint address;
        client::Reachability reachability = client::Reachability::reachable;
        Instant last_heard;
        bool is_local = false;
        bool is_self = false;
    };
    /// This daemon first, then local clients and remote daemons in all states, by name.
    [[nodiscard]] std::vector<MemberInfo> members(Instant now) const;
    struct Subscription {
        std::string event_type;
        std::string member_name;
        std::string origin;
        Instant heartbeat;
    };
    [[nodiscard]] std::vector<Subscription> subscriptions(Instant now) const;
    struct Counters {
        std::uint64_t rounds = 0;
        std::uint64_t asked = 0;    ///< Digests to silent members, in addition to the rounds.
        std::uint64_t digests = 0;  ///< Accepted and answered.
        std::uint64_t answers = 0;  ///< Accepted digestAcks.
        std::uint64_t subscription_lists = 0;  ///< Accepted digestSubscriptions.
        std::uint64_t exits = 0;               ///< Members that left with a digestExit.
        std::uint64_t published = 0;           ///< Messages of this host.
        std::uint64_t received = 0;            ///< Messages of other hosts, each id once.
        std::uint64_t forwarded = 0;           ///< First copies to other daemons.
        std::uint64_t redelivered = 0;         ///< Further copies to other daemons.
        std::uint64_t acknowledged = 0;        ///< Acks for a waiting message.
        std::uint64_t acknowledged_late = 0;   ///< Acks without a waiting message.
        std::uint64_t dropped_duplicate = 0;   ///< Message ids seen before: acknowledged only.
        std::uint64_t dropped_own = 0;         ///< Our own name, or our own multicast.
        std::uint64_t dropped_limited = 0;     ///< Above the limit of their source.
        std::uint64_t refused_secret = 0;      ///< Wrong secret.
        std::uint64_t refused_name = 0;        ///< An empty name, or one of a local client.
        std::uint64_t refused_address = 0;    ///< Addresses and ports that cannot belong to a peer.
        std::uint64_t refused_heartbeat = 0;  ///< Invalid times.
        std::uint64_t refused_type = 0;       ///< Messages that daemons do not send to each other.
        std::uint64_t refused_unknown = 0;    ///< Exits of unknown members.
        std::uint64_t refused_unasked = 0;    ///< Lists of strangers that answer no digest.
        std::uint64_t refused_members_max = 0;        ///< Members above kOldMembersMax.
        std::uint64_t refused_member_event = 0;       ///< Subscriptions to member events.
        std::uint64_t refused_origin = 0;             ///< Subscriptions that claim to be ours.
        std::uint64_t refused_subscriptions_max = 0;  ///< Above kOldSubscriptionsMax.
    };
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const NodeConfig& config() const { return config_; }
    [[nodiscard]] const client::Sessions& sessions() const { return sessions_; }
    /// Messages that other daemons have not acknowledged yet.
    [[nodiscard]] std::size_t redeliveries() const { return redelivery_.pending(); }
    void check_invariants() const;

private:
    using Letter = wire::gossiperl::Letter;

    static void count(std::uint64_t& counter) { ++counter; }

    // -- Local clients (node.cpp) --
    void receive_local(Instant now, WallTime wall, const Endpoint& from, const Letter& letter);
    void drain_sessions(Instant now);
    void catch_up_client(Instant now, const std::string& name,
                         const std::vector<std::string>& types);
    void tell_changes(Instant now, WallTime wall, const RemoteMembers::Changes& changes);

    // -- Other daemons (receiving.cpp) --
    void receive_remote(Instant now, WallTime wall, const Endpoint& from, Letter letter);
    [[nodiscard]] bool is_admitted(Instant now, const Endpoint& from,
                                   const wire::gossiperl::Message& message);
    [[nodiscard]] bool is_expected(const Endpoint& from, std::string_view reply_id) const;
    [[nodiscard]] bool is_own_host(const Endpoint& address) const;
    [[nodiscard]] std::optional<Endpoint> address_of(const wire::gossiperl::DigestMember& entry,
                                                     const Endpoint& from) const;
    void take(Instant now, WallTime wall, const Endpoint& from,
              const wire::gossiperl::Digest& digest);
    void take(Instant now, WallTime wall, const Endpoint& from,
              const wire::gossiperl::DigestAck& ack);
    void take_entry(Instant now, WallTime wall, const Endpoint& from,
                    const wire::gossiperl::DigestAck& ack, bool is_own_word,
                    const RemoteMembers::Reading& reading,
                    const wire::gossiperl::DigestMember& entry);
    void take(Instant now, const Endpoint& from, const wire::gossiperl::DigestSubscriptions& list);
    void take(Instant now, const wire::gossiperl::DigestSubscriptions& list,
              const wire::gossiperl::DigestSubscription& entry);
    void take(Instant now, WallTime wall, const wire::gossiperl::DigestExit& exit);
    void take(const wire::gossiperl::DigestForwardedAck& ack);

    // -- Gossip (gossip.cpp) --
    void gossip(Instant now, WallTime wall);
    void announce_types(WallTime wall, const std::string& id);
    void ask_seed(WallTime wall, const std::string& id);
    void send_digest(const Endpoint& to, WallTime wall, const std::string& id);
    void answer(Instant now, WallTime wall, const Endpoint& to,
                const wire::gossiperl::Digest& digest);
    void send_subscriptions(const Endpoint& to, std::string_view receiver, WallTime wall,
                            const std::string& reply_id);
    [[nodiscard]] std::vector<wire::gossiperl::DigestMember> membership_list(Instant now,
                                                                             WallTime wall);
    [[nodiscard]] std::vector<wire::gossiperl::DigestSubscription> subscription_list(
        WallTime wall, std::string_view receiver);
    const std::vector<std::string>& own_types();

    // -- Messages of applications (forwarding.cpp) --
    void take_message(Instant now, const Endpoint& from, Letter letter);
    void spread(Instant now, Letter letter, Reach reach);
    void forward(Instant now, const Letter& letter);
    void catch_up_daemon(Instant now, const std::string& name, const std::string& type);
    void redeliver(Instant now);
    void expire_subscriptions(Instant now);
    void send_remote(const Endpoint& to, Letter letter);
    [[nodiscard]] std::string new_id();

    NodeConfig config_;
    Random random_;
    client::Sessions sessions_;
    RemoteMembers members_;
    Subscriptions subscriptions_;
    client::Redelivery redelivery_;  ///< To other daemons. Sessions has its own.
    client::SeenIds seen_;
    client::SeenIds own_ids_;
    SourceLimiter limiter_;
    Handover handover_;
    bool has_unannounced_types_ = false;  ///< A client has subscribed during the handover.
    std::optional<std::vector<std::string>> bridged_types_;
    std::deque<std::string> answerable_;  ///< Ids of our latest digests.
    Instant next_round_at_;
    std::size_t members_told_ = 0;        ///< The start of the next membership list.
    std::size_t subscriptions_told_ = 0;  ///< The start of the next subscription list.
    std::optional<std::vector<std::string>> own_types_;  ///< Until the sessions change.
    bool has_left_ = false;
    Outbox<Action> outbox_;
    Counters counters_;
};

/// True only for 127.0.0.1 and ::1, in any notation: the addresses of applications on this host.
/// The rest of 127.0.0.0/8 is remote, as in the original, so that several daemons can be tried on
/// one host.
bool is_client_address(const Endpoint& endpoint);

}  // namespace grapevine::gossiperl
