#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/containers/sliding_queue.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "crypto/cookie.hpp"
#include "crypto/identity.hpp"
#include "crypto/key_ring.hpp"
#include "discovery/announcer.hpp"
#include "discovery/seeds.hpp"
#include "overlay/admin/administration.hpp"
#include "overlay/admission/gates.hpp"
#include "overlay/bulk_queue.hpp"
#include "overlay/limits.hpp"
#include "overlay/peers/record_cache.hpp"
#include "overlay/peers/sealer.hpp"
#include "overlay/peers/sessions.hpp"
#include "overlay/peers/signatures.hpp"
#include "overlay/peers/stranger_gate.hpp"
#include "overlay/seen_announcements.hpp"
#include "overlay/settings.hpp"
#include "overlay/twins/twins.hpp"
#include "protocol/input.hpp"
#include "protocol/node.hpp"
#include "storage/batch.hpp"
#include "wire/messages.hpp"
#include "wire/native/codec.hpp"
#include "wire/native/header.hpp"

namespace grapevine::overlay {

namespace native = wire::native;

/// The ring of these keys in the overlay of `settings`; all have been checked.
crypto::KeyRing make_ring(const Settings& settings, std::vector<crypto::OverlayKey> keys);
/// Hashes of the shared map's entries, under its salt.
protocol::SharedMap::Hash keyed_state_hash();

/// How the driver must treat a datagram: see `Overlay::Transmit`.
struct SendFlags {
    bool is_dependent = false;
    bool is_bulk = false;
};

/// One overlay as seen from one host: a node that sends and receives bytes. It adds the codec, the
/// keys, the sessions and the search for seeds to `protocol::Node`. A machine
/// (protocol/machine.hpp), driven by the daemon and by the simulator.
class Overlay {
public:
    /// One datagram. At most kDatagramBytesMax.
    struct Transmit {
        Endpoint to;
        Bytes bytes;
        /// Not before all flushed writes so far are on the disk. Only if the driver writes later.
        bool is_dependent = false;
        Endpoint from{};       ///< Which of our addresses to send from; unspecified: any.
        bool is_bulk = false;  ///< See bulk_queue.hpp.
    };
    /// Apply to the store before any later action; then continue.
    struct Persist {
        storage::Batch batch;
    };
    /// Resolve this "host:port", and report the result by `resolved`.
    struct Resolve {
        std::string name;
    };
    using MemberChanged = protocol::Node::Changed;
    using MembersChanged = protocol::Node::ChangedTogether;
    /// No member has joined or left for a while.
    using ViewSettled = protocol::Node::Settled;
    using RecordChanged = protocol::Node::RecordChanged;
    using EventDelivered = protocol::Node::Deliver;
    using EventGap = protocol::Node::Gap;
    using EventMark = protocol::StreamMark;
    /// Send this to every group of the settings.
    struct Announce {
        Bytes bytes;
    };
    /// How a member is reached has changed (protocol/coordinates/paths.hpp).
    using PathChanged = protocol::Node::PathChanged;
    /// The end of a question that `protocol::Node::ask` has begun.
    using Gathered = protocol::Node::Gathered;
    /// One answer to a question whose answers are reported as they arrive.
    using Answered = protocol::Node::Answered;
    /// A query to us. Answer it by `protocol::Gather::answer`, now or later.
    using Asked = protocol::Node::Asked;
    using Estimated = protocol::Node::Estimated;
    /// `member` has sent votes with a false signature: it has the key of the overlay and lies, or
    /// it is faulty. Reported once a minute at most.
    struct LiarFound {
        MemberId member;
    };
    /// What users see under these keys of the shared map may have changed.
    using StateChanged = protocol::Node::StateChanged;
    using StateReloaded = protocol::Node::StateReloaded;
    /// Transfer a full copy of the shared map from this member to us: pages of its `copy_page` to
    /// our `take_copy`, in order; then `copy_ended` (protocol/map/map.hpp).
    struct CopyWanted {
        MemberId from;
        std::vector<Endpoint> addresses;  ///< Of the member, best first.
    };
    using KeysChanged = Administration::KeysChanged;
    using ConfigChanged = Administration::ConfigChanged;
    /// Connect to `peer` for feeds, with `key_for_feeds`, and report the outcome to the node.
    struct OpenConnection {
        MemberId peer;
        Endpoint address;
    };
    using SendOnConnection = protocol::SendOnConnection;
    using CloseConnection = protocol::CloseConnection;
    using FeedOutrun = protocol::FeedOutrun;
    using Ruled = Gates::Ruled;
    using Sponsored = Gates::Sponsored;
    using Action =
        std::variant<Transmit, Persist, Resolve, MemberChanged, MembersChanged, ViewSettled,
                     RecordChanged, EventDelivered, EventGap, Announce, LiarFound, Gathered,
                     PathChanged, Answered, Asked, Estimated, StateChanged, StateReloaded,
                     CopyWanted, KeysChanged, ConfigChanged, Ruled, Sponsored, EventMark,
                     OpenConnection, SendOnConnection, CloseConnection, FeedOutrun,
                     protocol::Assignment, protocol::CommitJobs, protocol::ReadJobs>;

    struct Counters {
        std::uint64_t datagrams_received = 0;
        std::uint64_t bytes_received = 0;
        std::uint64_t bulk_dropped = 0;  ///< At kBulkPacketsMax.
        std::uint64_t datagrams_sent = 0;
        std::uint64_t bytes_sent = 0;
        std::uint64_t dropped_size = 0;             ///< Shorter or longer than any of ours.
        std::uint64_t dropped_version = 0;          ///< A version that we do not support.
        std::uint64_t dropped_key = 0;              ///< Sealed under a key id that we do not hold.
        std::uint64_t dropped_unauthenticated = 0;  ///< The seal did not open.
        std::uint64_t dropped_replayed = 0;         ///< Received before, or older than the window.
        std::uint64_t dropped_malformed = 0;        ///< Opened, but not a packet.
        std::uint64_t dropped_unproven = 0;         ///< From a stranger, who got a challenge.
        /// Data in the name of a member with a boot key, without proof of the key of the pair.
        std::uint64_t dropped_unpaired = 0;
        std::uint64_t dropped_unadmitted = 0;  ///< Data that no admitted host has provably sent.
        std::uint64_t introductions = 0;       ///< Received.
        std::uint64_t key_agreements = 0;      ///< With members whose boot key was new to us.
        std::uint64_t dropped_limited = 0;     ///< From strangers, above the rate limit.
        std::uint64_t dropped_record = 0;      ///< A record whose signature or id is false.
        std::uint64_t dropped_vote = 0;        ///< Sections with a vote whose signature is false.
        std::uint64_t unknown_voters = 0;      ///< Votes left out: we hold no key of the voter.
        std::uint64_t zone_inside_datagrams = 0;  ///< Sent to members of our zone.
        std::uint64_t zone_inside_bytes = 0;
        std::uint64_t zone_across_datagrams = 0;  ///< Sent to other zones; 0 without zones.
        std::uint64_t zone_across_bytes = 0;
        std::uint64_t challenges_sent = 0;
        std::uint64_t sessions_opened = 0;
        std::uint64_t hellos_sent = 0;
        std::uint64_t announcements_sent = 0;
        std::uint64_t announcements_heard = 0;    ///< Of others, new and valid.
        std::uint64_t announcements_foreign = 0;  ///< No key of ours opens it: another overlay.
        std::uint64_t announcements_dropped = 0;  ///< Malformed, forged, repeated or too many.
    };

    /// The last attempt to join that we could not accept. Nothing of it is authenticated.
    struct RefusedHello {
        Endpoint from;
        std::optional<KeyId>
            unknown_key;  ///< Empty: we have a key with its id, which does not fit.
        Instant at{};
    };

    /// Emits `Persist` of the identity and of the raised incarnation before any other action.
    Overlay(Settings settings, Start start, std::shared_ptr<RecordCache> records);
    Overlay(const Overlay&) = delete;
    Overlay& operator=(const Overlay&) = delete;
    /// One more cell of `Start::state`, before any input.
    void restore_cell(const Bytes& cell) { node_.restore_cell(cell); }

    // -- Inputs: one, then drain --
    /// `to`: which of our addresses it was sent to, if there is a choice.
    void receive(Instant now, const Endpoint& from, ByteView datagram, const Endpoint& to = {});
    /// One datagram that was sent to a group.
    void announcement(Instant now, const Endpoint& from, ByteView datagram);
    /// One frame of an open connection for feeds.
    void receive_frame(Instant now, protocol::FeedConnection connection, ByteView frame);
    /// The kernel reports that a datagram to `to` did not arrive.
    void unreachable(Instant now, const Endpoint& to, Obstacle obstacle = Obstacle::port_closed);
    /// `Settings::addresses` and `Settings::subnets` as they are now.
    void relocate(Instant now, std::vector<Endpoint> addresses, std::vector<Subnet> subnets);
    void resolved(Instant now, const std::string& name, const std::vector<Endpoint>& endpoints);
    void advance(Instant now);
    /// All flushed writes so far have ended, or count as failed. See `Settings::is_written_later`.
    void written() { is_writing_ = false; }
    /// All flushed writes so far are on the disk. Only then is a stage of a rotation confirmed.
    void stored(Instant now);
    /// A write has failed, perhaps that of the cached peers: they are written again.
    void write_failed() { cached_peers_.clear(); }
    /// One input to the node: `overlay.node(now)->forget(now, member)`.
    protocol::Input<protocol::Node, Overlay> node(Instant now) { return {node_, *this, now}; }
    /// One input to the gates: `overlay.gates(now)->take_rulings(now, rulings)`.
    protocol::Input<Gates, Overlay> gates(Instant now) { return {gates_, *this, now}; }
    /// One decision of an operator: `overlay.admin(now)->rotate_keys(now, order)`.
    protocol::Input<Administration, Overlay> admin(Instant now) { return {admin_, *this, now}; }
    void leave(Instant now, wire::Absence absence = wire::Absence::brief);
    void join(Instant now, const std::vector<std::string>& seeds);
    /// See discovery::Seeds::replace_listed.
    void replace_listed_seeds(Instant now, const std::vector<std::string>& seeds);
    /// New name, labels or addresses of our own.
    void change_self(Instant now, std::string member_name, std::vector<wire::Label> labels,
                     std::vector<Endpoint> addresses);
    /// Keys that are valid from now on; the first one seals. After a rotation, its keys stay valid
    /// and come first (rotation.hpp).
    void set_keys(Instant now, std::vector<crypto::OverlayKey> keys);

    // -- Outputs --
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const;
    /// A driver may return the bytes of a `Transmit` that it has sent, so that their memory is
    /// reused.
    void give_back(Bytes bytes) { sealer_.give_back(std::move(bytes)); }
    /// The driver has room for so many datagrams of users' events. Further ones wait for the next
    /// call.
    void allow_bulk(Instant now, std::size_t count);
    [[nodiscard]] std::size_t bulk_waiting() const { return bulk_.size(); }

    [[nodiscard]] const protocol::Node& node() const { return node_; }
    [[nodiscard]] const Sessions& sessions() const { return sessions_; }
    [[nodiscard]] const Settings& settings() const { return settings_; }
    [[nodiscard]] const Administration& admin() const { return admin_; }
    [[nodiscard]] const admission::Ledger& ledger() const { return gates_.ledger(); }
    [[nodiscard]] const Gates& gates() const { return gates_; }
    /// When it has yielded, the overlay sends nothing any more, and its driver should end it.
    [[nodiscard]] const Twins& twins() const { return twins_; }
    /// To set our own values (`Summaries::set_own`), which causes no action.
    [[nodiscard]] Summaries& summaries() { return admin_.summaries(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const discovery::Seeds& seeds() const { return seeds_; }
    /// An input. Says hello once, as to a seed.
    void contact(Instant now, const Endpoint& address) { say_hello(now, address, kNobody); }
    /// An input. Returns the addresses of a member that have answered since the last call, and says
    /// hello to those of the family of its first one again. It sends nothing if the first one is
    /// known to work.
    [[nodiscard]] std::vector<Endpoint> try_addresses(Instant now, MemberId member);
    /// Empty again when a hello from that address was accepted.
    [[nodiscard]] const std::optional<RefusedHello>& refused_hello() const {
        return refused_hello_;
    }
    /// Events that were given up, other than the last ones before a restart of their publisher.
    struct Loss {
        Instant at;
        MemberId publisher;
    };
    [[nodiscard]] const std::optional<Loss>& last_loss() const { return last_loss_; }
    [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }
    /// The keys for transfers of full copies of the shared map, derived from each key of the ring:
    /// the first one seals. HKDF as in crypto/key_ring.hpp.
    [[nodiscard]] std::vector<crypto::OverlayKey> copy_keys() const;
    /// What a host shows when it fetches a copy.
    struct CopyKey {
        crypto::OverlayKey key;
        std::string holder;  ///< Names its life if the key is that of a pair; else empty.
    };
    /// Nothing if we may not fetch from that member, or cannot now.
    [[nodiscard]] std::optional<CopyKey> key_to_fetch(Instant now, MemberId from);
    /// The key with which we ask a member for feeds. It is always that of the pair, because the
    /// overlay's key would not say who asks. Nothing if we cannot derive it now.
    [[nodiscard]] std::optional<CopyKey> key_for_feeds(Instant now, MemberId from);
    /// Ends the holder of such a key.
    static constexpr std::string_view kFeedsHolderSuffix = " feeds";
    /// The member that a holder of a key of the pair names.
    [[nodiscard]] static MemberId member_of_holder(std::string_view holder);
    /// Nothing if that holder gets no copy and no feeds.
    [[nodiscard]] std::optional<crypto::OverlayKey> key_to_serve(Instant now, KeyId id,
                                                                 std::string_view holder);
    /// Signs as this member.
    [[nodiscard]] const crypto::Signer& signer() const { return identity_; }

private:
    template <typename, typename>
    friend class protocol::Input;

    /// A datagram to a member that may not know us: kept until it answers or sends a challenge.
    struct Unanswered {
        std::uint64_t nonce = 0;
        MemberId to;  ///< kNobody for a hello to an address.
        /// The life to which it was bound; none for a hello. The nonce of a hello is random, that
        /// of data is its counter, which others can guess.
        Boot boot;
        Endpoint at;  ///< Where we sent it.
        Instant sent{};
        Bytes sections;
        Bytes datagram{};  ///< As it was sent, if `at` is a guess.
        bool is_race = false;
        bool is_trial = false;  ///< Of `try_addresses`.
    };
    /// The two ends of a datagram.
    struct AddressPair {
        Endpoint remote;
        Endpoint local{};  ///< Unspecified: any of our addresses.
    };
    /// Of the datagram that a challenge answers: random for a hello, a counter for data.
    enum class Nonce : std::uint8_t { random, guessable };
    /// The member that has sealed a data datagram.
    enum class Speaker : std::uint8_t {
        itself,   ///< The member that it names.
        unknown,  ///< A holder of the overlay's key; the member cannot be proven, or not yet.
        another,  ///< Not the member: that would have proven the key of the pair.
    };
    enum class Introducing : std::uint8_t { request, answer };

    // receiving.cpp
    void receive_data(Instant now, const AddressPair& path, ByteView datagram,
                      const native::DatagramHeader& header);
    void accept_data(Instant now, const AddressPair& path, const native::DatagramHeader& header,
                     ByteView sections, Speaker speaker, bool is_proven);
    void answer_challenge(Instant now, const AddressPair& path,
                          const native::DatagramHeader& header, const Bytes& sections);
    [[nodiscard]] bool is_impostor(MemberId member, const Endpoint& at);
    void receive_hello(Instant now, const AddressPair& path, ByteView datagram,
                       const native::DatagramHeader& header);
    void receive_challenge(Instant now, const AddressPair& path, ByteView datagram,
                           const native::DatagramHeader& header);
    bool is_admitted(Instant now, const Endpoint& from, const native::DatagramHeader& header);
    std::optional<crypto::SubKey> stranger_key(Instant now, const Endpoint& from,
                                               const native::DatagramHeader& header);
    Session& session_of_challenger(Instant now, const Endpoint& from,
                                   const native::DatagramHeader& header, Nonce nonce);
    bool open(ByteView datagram, const native::DatagramHeader& header, const crypto::SubKey& key,
              MemberId receiver, Boot receiver_boot);
    std::optional<crypto::SubKey> key_of(Instant now, const native::DatagramHeader& header,
                                         Session* session);
    Session* begin_session(Instant now, const Endpoint& from, const native::DatagramHeader& header,
                           bool is_proven);
    bool is_vouched(const Endpoint& from, const native::DatagramHeader& header) const;
    [[nodiscard]] bool is_at_home(MemberId member, const Endpoint& from) const;
    [[nodiscard]] bool is_back_home(const native::DatagramHeader& header, const Endpoint& from,
                                    const Peer& peer) const;
    [[nodiscard]] MemberId member_at(const Endpoint& endpoint) const;
    void deliver(Instant now, MemberId from, ByteView sections);
    void confirm(MemberId member, Boot boot);

    // pairing.cpp
    const wire::MemberRecord* record_of_life(MemberId member, Boot boot);
    PairKey* pair_with(Instant now, MemberId member, Boot boot);
    bool is_tagged(Instant now, ByteView datagram, const native::DatagramHeader& header);
    Speaker speaker_of(Instant now, ByteView datagram, const native::DatagramHeader& header,
                       const Session* session);
    bool begins_life(const native::DatagramHeader& header, ByteView sections);
    void look_for_own_record(Instant now, const Endpoint& from, MemberId sender, ByteView sections);
    void tell_record(Instant now, const AddressPair& path, const native::DatagramHeader& header);
    void tell_former_life(Instant now, const AddressPair& path,
                          const native::DatagramHeader& header);

    // state.cpp
    std::optional<CopyKey> stream_key_of_pair(Instant now, MemberId with, std::string_view suffix);

    // admission/introducing.cpp
    /// `header`: of the datagram that is answered.
    void send_introduction(const AddressPair& path, const native::DatagramHeader& header,
                           const std::optional<native::Proof>& proof,
                           const admission::Messages& messages, SendFlags flags = {});
    void receive_introduction(Instant now, const AddressPair& path,
                              const native::DatagramHeader& header, ByteView sections,
                              Introducing kind);
    void introduce(Instant now, MemberId peer);
    void drain_gates(Instant now);

    // twins/greeting.cpp
    void receive_from_twin(Instant now, const AddressPair& path, ByteView datagram,
                           const native::DatagramHeader& header);
    void look_for_twins(Instant now, const wire::Packet& packet);
    /// `key` and `local`: of the datagram that is answered, if there is one.
    void drain_twins(Instant now, std::optional<KeyId> key = {}, const Endpoint& local = {});

    // routes.cpp
    /// The address that we use, then the others of its record.
    std::vector<Endpoint> routes_of(MemberId member);
    Peer* route(MemberId to);
    void guess_route(Peer& peer, const wire::MemberRecord& record);
    void race(Instant now, MemberId member, Peer& peer, Duration pause, SendFlags flags);
    void win_race(Peer& peer, SlidingQueue<Unanswered>::iterator hello);

    // sending.cpp
    void challenge(Instant now, const AddressPair& path, const native::DatagramHeader& header,
                   std::uint64_t nonce, std::size_t asked_bytes);
    void say_hello(Instant now, const Endpoint& to, MemberId expected, SendFlags flags = {});
    void send(Instant now, MemberId to, const wire::Packet& packet, SendFlags flags = {});
    void send_apart(Instant now, MemberId to, Peer& peer, const wire::Packet& packet,
                    SendFlags flags);
    void send_in_turn(Instant now, protocol::Node::Send message);
    void send_bulk(Instant now);
    void send_sections(Instant now, MemberId to, Peer& peer, ByteView sections,
                       SendFlags flags = {});
    void transmit(const AddressPair& path, Bytes bytes, SendFlags flags = {});
    void put_out(const AddressPair& path, Bytes bytes, SendFlags flags);
    void remember_unanswered(Unanswered sent);
    void seek(Instant now, MemberId member, Peer& peer, SendFlags flags);
    /// Signs and encodes; with a ping, adds the fingerprints of the gates if they fit. Valid until
    /// the next call.
    ByteView encode_signed(const wire::Packet& packet);
    [[nodiscard]] KeyId key_for(MemberId to, const Peer& peer) const;
    KeyId key_for_hello();

    // following.cpp, announcing.cpp: the actions of the parts
    /// Ends an input: executes the actions of the parts.
    void finish(Instant now);
    void apply(Instant now, protocol::Node::Action& action);
    void follow_change(Instant now, const protocol::MemberChange& change);
    void follow_record(Instant now, const protocol::MemberChange& change);
    void persist_state(const protocol::Node::PersistState& changed);
    void persist_incarnation(Incarnation incarnation);
    void persist(storage::Batch batch);
    void open_connection(Instant now, MemberId peer);
    void send_on_connection(SendOnConnection send);
    void drain_admin(Instant now);
    void drain_seeds(Instant now);
    void drain_announcer(Instant now);
    void announce(Instant now);
    std::optional<wire::SharedRecord> believed(Instant now, ByteView datagram);
    void keep_house(Instant now);
    void cache_peers();

    /// Announcements that we open per second. Each costs a key derivation and, if it is of our
    /// overlay, a signature (100 us), so a flood costs a fiftieth of a core. A network on which a
    /// hundred overlays start at once stays below this.
    static constexpr double kAnnouncementsPerSecond = 200;
    static constexpr Duration kHousekeepingInterval = std::chrono::seconds(10);
    /// Each costs two signatures, so a flood costs a fiftieth of a core.
    static constexpr double kGreetingsPerSecond = 100;
    /// The incarnation is raised this often, so that members can tell us when we start from a copy
    /// of our disk that is older. It costs six flushed writes and six rumors a day.
    static constexpr Duration kMarkInterval = std::chrono::hours(4);

    Settings settings_;
    Counters counters_;
    std::uint64_t judged_count_ = 0;  ///< Signatures of notices that were computed.
    crypto::Identity identity_;
    protocol::Node node_;
    Twins twins_;
    TokenBucket greetings_{kGreetingsPerSecond, kGreetingsPerSecond};
    std::uint64_t adopted_records_ = 0;  ///< As last passed to `twins_`.
    Instant next_mark_ = kNever;
    discovery::Seeds seeds_;
    std::optional<discovery::Announcer> announcer_;  ///< Only with groups in the settings.
    std::vector<storage::CachedPeer> cached_peers_;  ///< As they are on the disk.
    Sessions sessions_;
    Outbox<Action> outbox_;
    bool is_writing_ = false;  ///< A flushed write is not on the disk yet.
    BulkQueue bulk_;
    Instant next_housekeeping_ = Instant{} + kHousekeepingInterval;
    std::shared_ptr<RecordCache> records_;
    crypto::CookieJar cookies_;
    Boot boot_;
    Random random_;
    TokenBucket announcements_{kAnnouncementsPerSecond, kAnnouncementsPerSecond};
    SeenAnnouncements seen_;
    StrangerGate strangers_;
    Gates gates_;
    Administration admin_;
    Sealer sealer_;
    VoteChecker votes_;
    PacketSigner signer_{identity_};
    SlidingQueue<Unanswered> unanswered_;
    std::optional<RefusedHello> refused_hello_;
    std::optional<Loss> last_loss_;

    // Reused, so that neither events nor garbage allocate memory.
    native::Decoded decoded_;
    Bytes body_;  ///< The sections that are being sent, with prefix and padding.
};

}  // namespace grapevine::overlay
