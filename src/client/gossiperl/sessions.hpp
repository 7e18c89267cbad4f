#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/endpoint.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "client/gossiperl/liveness.hpp"
#include "client/gossiperl/redelivery.hpp"
#include "client/gossiperl/seen_ids.hpp"
#include "client/limits.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::client {

/// How long a daemon that has started expects the clients of its predecessor. They send a digest
/// every 2 s and need two more to subscribe again; the rest is for a busy host. Other daemons keep
/// the subscriptions of the predecessor for the same time by default.
inline constexpr Duration kHandover = std::chrono::seconds(20);

struct SessionSettings {
    /// The member name of the daemon in this overlay; no client may have it. With more than about
    /// 290 bytes no digestAck fits the buffer of all clients, so no client can attach.
    std::string own_name;
    LivenessTimes times;
    RedeliveryRules redelivery;
    /// Also deliver messages of one local client to the others. The original never did, and
    /// applications rely on that.
    bool is_local_delivery = false;
    /// The port that clients send to, as in every digestAck. No client library uses it.
    std::uint16_t own_port = 0;
    /// For this time after the start, an unknown client is made to subscribe again.
    Duration handover{};
};

/// The data of a client that survives a restart of the daemon.
struct SavedSession {
    std::string name;
    std::string secret;
    Endpoint address;
    std::vector<std::string> event_types;  ///< In the order of subscription, each once.
    friend bool operator==(const SavedSession&, const SavedSession&) = default;
};

/// The applications that are attached to one overlay over loopback UDP with the old protocol: their
/// names, their subscriptions, and messages that they have not acknowledged yet. For overlays of
/// both protocols. A machine (protocol/machine.hpp): one input, then drain.
///
///     client                             daemon
///     digest          --------------->   attach, or stay attached; `member_in` if new
///                     <---------------   digestAck, to the port that the digest names
///     digestSubscribe --------------->   remember the types
///                     <---------------   digestSubscribeAck: the same list
///                     <---------------   digestEvent, application messages
///     digestForwardedAck ------------>   no further copies of that message
///     application message ----------->   publish, once per envelope id
///                     <---------------   digestForwardedAck, of every copy, to its source
///     digestExit      --------------->   forget everything about it; `member_out`
///
/// Trust on first use: the first digest under a name sets its secret. Until that client leaves or
/// is dropped, only clients with that secret may use the name. Invalid input gets no answer and is
/// counted, as the old protocol requires. The secrets protect applications only from errors of each
/// other: all of them have the key of the overlay.
///
/// A restored session is only a memory until its client is heard. So a digest with another secret
/// replaces it. A digest from another port is of a new process, whose first subscription replaces
/// the restored types.
///
/// A client library subscribes when it connects, and considers itself connected while the heartbeat
/// of the last digestAck is younger than 5 s. It does not notice that another daemon has taken the
/// place of its own sooner. So during `handover` the first answer to an unknown client has an old
/// heartbeat. Later every client has noticed the silence by itself.
///
/// Deviation: the stored address follows the digests of the client. In the original it never
/// changes, so a client that restarts on another port gets nothing until it is dropped.
/// Deviation: subscriptions and redeliveries end with the client. In the original they continue.
///
/// A letter to a client has at most `kOldClientDatagramBytesMax`, because one of the libraries
/// treats longer ones as damaged. So a digest or message whose acknowledgement would be longer (an
/// id of more than about 400 bytes) is refused, and so is a client whose name does not fit an
/// event. Two exceptions: messages of applications, and the acknowledgement of a long list of event
/// types, because it must repeat that list. The latter are counted as `long_acks`.
///
/// The owner checks that letters come from loopback, and handles bytes and cipher. Memory:
/// `kLocalClientsMax` clients with `kClientSubscriptionsMax` types each, the limits of Redelivery,
/// and `kSeenIdsMax` ids.
class Sessions {
public:
    /// Send from the port that clients send to, because some clients check it.
    struct Send {
        Endpoint to;
        wire::gossiperl::Letter letter;
    };
    /// A message of a client. It was acknowledged to `from`, and delivered to other local clients
    /// if that is configured. At most once per envelope id, however often it was sent.
    struct Published {
        Endpoint from;
        wire::gossiperl::Letter letter;
    };
    /// A local client attached, became silent or left. Subscribers among the clients were informed.
    struct Changed {
        MemberEvent event;
        std::string name;
    };
    /// Store this session for the next start, or remove it if it is empty.
    struct Persist {
        std::string name;
        std::optional<SavedSession> session;
    };
    using Action = std::variant<Send, Published, Changed, Persist>;

    struct Counters {
        std::uint64_t digests = 0;
        std::uint64_t refused_secret = 0;   ///< Wrong secrets.
        std::uint64_t refused_unknown = 0;  ///< Subscribe, exit or ack of unknown clients.
        std::uint64_t refused_limit = 0;    ///< Too many or too long.
        std::uint64_t refused_field = 0;    ///< An empty name, our own name, or an invalid port.
        std::uint64_t refused_type = 0;     ///< A message that clients do not send.
        std::uint64_t published = 0;
        std::uint64_t published_again = 0;  ///< Copies of an id already seen: acknowledged only.
        std::uint64_t delivered = 0;        ///< First copies sent to clients.
        std::uint64_t redelivered = 0;      ///< Further copies.
        std::uint64_t acknowledged = 0;
        std::uint64_t events = 0;         ///< Member events sent to clients.
        std::uint64_t events_unsaid = 0;  ///< Not sent, because the name is too long for clients.
        std::uint64_t long_acks = 0;      ///< Of subscriptions, too long for some clients.
    };

    /// `seed` is for our envelope ids. Restored clients are reachable from `now` on, without a
    /// member_in. A saved session that could not attach now (our own name, above a limit) is
    /// ignored.
    Sessions(SessionSettings settings, const std::vector<SavedSession>& saved, Instant now,
             std::uint64_t seed);

    // -- Inputs: one, then drain --
    /// A letter from loopback. Messages that only daemons send (digestAck, digestSubscriptions,
    /// ...) are refused and counted.
    void receive(Instant now, WallTime wall, const Endpoint& from, wire::gossiperl::Letter letter);
    /// Another daemon changed: informs the clients that subscribed to such events.
    void member_changed(Instant now, WallTime wall, MemberEvent event, std::string_view name);
    /// A message of an application on another host: sent to every client that subscribed to its
    /// type, until the client acknowledges it. Does nothing if its id was delivered or published
    /// here before.
    void deliver(Instant now, const wire::gossiperl::Letter& letter);
    /// Sends a message to one client, even if its id was delivered before. The client is
    /// subscribed to its type.
    void deliver_to(Instant now, const std::string& name, const wire::gossiperl::Letter& letter);
    void advance(Instant now, WallTime wall);
    /// Attached clients keep their times until their next message or change, and waiting messages
    /// keep their rules. A client with our new name gets no answers, and is dropped later.
    void change(SessionSettings settings);

    // -- Outputs --
    [[nodiscard]] std::optional<Action> poll();
    [[nodiscard]] Instant deadline() const;

    // -- Questions --
    struct Client {
        std::string name;
        Endpoint address;
        Reachability reachability = Reachability::reachable;
        Instant last_heard;
        std::vector<std::string> event_types;
    };
    [[nodiscard]] std::vector<Client> clients() const;  ///< By name.
    [[nodiscard]] std::size_t size() const { return sessions_.size(); }
    [[nodiscard]] bool has(std::string_view name) const { return sessions_.contains(name); }
    /// True if a client subscribed to this type.
    [[nodiscard]] bool wants(std::string_view event_type) const {
        return subscribers_.contains(event_type);
    }
    [[nodiscard]] bool is_subscribed(const std::string& name, std::string_view event_type) const;
    /// All types with a subscriber, in order.
    [[nodiscard]] std::vector<std::string> event_types() const;
    [[nodiscard]] const SessionSettings& settings() const { return settings_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const Redelivery& redelivery() const { return redelivery_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    struct Session {
        std::string secret;
        Endpoint address;
        std::vector<std::string> event_types;
        bool is_heard = true;            ///< False: restored, and silent since.
        bool has_foreign_types = false;  ///< Restored ones, of another process.
    };
    using ByName = std::map<std::string, Session, std::less<>>;
    /// The time and the sender of a letter.
    struct Arrival {
        Instant now;
        WallTime wall;
        Endpoint from;
    };

    void take(const Arrival& arrival, const wire::gossiperl::Digest& digest);
    void take(const Arrival& arrival, const wire::gossiperl::DigestExit& exit);
    void take(const Arrival& arrival, const wire::gossiperl::DigestSubscribe& subscribe);
    void take(const Arrival& arrival, const wire::gossiperl::DigestUnsubscribe& unsubscribe);
    void take(const Arrival& arrival, const wire::gossiperl::DigestForwardedAck& ack);
    void take_application(const Arrival& arrival, wire::gossiperl::Letter letter);
    template <typename Other>
    void take(const Arrival&, const Other&) {
        count(counters_.refused_type);
    }
    static void count(std::uint64_t& counter) { ++counter; }

    /// The session, if the secret is right. Otherwise counts the reason.
    ByName::iterator find_proven(std::string_view name, std::string_view secret);
    [[nodiscard]] bool can_attach(std::string_view name, std::string_view secret) const;
    void restore(const SavedSession& saved, Instant now);
    bool add_types(const std::string& name, Session& session,
                   const std::vector<std::string>& types);
    void remove_types(const std::string& name, Session& session);
    void forget(const std::string& name);
    void persist(const std::string& name, const Session& session);

    [[nodiscard]] wire::gossiperl::DigestAck digest_ack(const Arrival& arrival,
                                                        const wire::gossiperl::Digest& digest,
                                                        bool is_new) const;
    void report(WallTime wall, const std::vector<Liveness::Change>& changes);
    void tell(WallTime wall, MemberEvent event, std::string_view name);
    void deliver_except(Instant now, const wire::gossiperl::Letter& letter,
                        const std::optional<Endpoint>& publisher);
    void send(const Endpoint& to, wire::gossiperl::Letter letter);
    [[nodiscard]] wire::gossiperl::Letter in_envelope(wire::gossiperl::Message message);

    SessionSettings settings_;
    Instant started_at_;
    ByName sessions_;
    std::map<std::string, std::set<std::string>, std::less<>> subscribers_;  ///< By type; no empty.
    Liveness liveness_;
    Redelivery redelivery_;
    SeenIds seen_;  ///< Published or delivered here.
    Random random_;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::client
