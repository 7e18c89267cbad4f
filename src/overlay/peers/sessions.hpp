#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/checksum.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "crypto/cookie.hpp"
#include "crypto/key_ring.hpp"
#include "crypto/replay_window.hpp"
#include "overlay/limits.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {

/// Names one life of a member.
inline std::uint64_t life_of(MemberId member, Boot boot) {
    return mix64(member.value() ^ mix64(boot.value()));
}

/// The state of one life (boot) of a member that has sent us datagrams. It prevents replays of
/// them.
struct Session {
    Boot boot;
    /// Its proven address. Datagrams from elsewhere are challenged.
    Endpoint endpoint;
    std::optional<KeyId> key_id;  ///< Of `key`; nothing after the ring has changed.
    crypto::SubKey key;
    crypto::ReplayWindow window;
    /// A datagram older than the window has arrived. Either it is a replay, or an impostor has
    /// advanced the window.
    bool is_behind = false;
    /// Its data is accepted without the key of the pair until this time, or until it first proves
    /// that key: it began as a stranger, and may not hold our record yet.
    Instant pairing_until{};
    Instant last_heard{};
};

/// One member as the other end of datagrams: where to send, and what was received.
struct Peer {
    Boot boot;          ///< The life that we write to: a datagram opens in no other.
    Endpoint endpoint;  ///< Where we write to.
    /// Our address to which it writes. We send from it, because its firewall or NAT expects that.
    Endpoint source;
    bool is_guess = false;    ///< It has other addresses, and has not answered at `endpoint`.
    bool awaits_ack = false;  ///< Our last ping has no answer yet.
    Instant raced_at = kNever;
    std::vector<Endpoint> answered_at;  ///< See Overlay::try_addresses.
    Boot record_boot;   ///< Of the record last seen, to notice a restart that we hear of by gossip.
    Boot earlier_boot;  ///< Of the life before that. Only a twin brings it back.
    /// It has answered in this life, so it knows us. Until then our datagrams may get a challenge,
    /// and carry the cookie of the last one.
    bool is_confirmed = false;
    /// The life in which it has proven the key of the pair, which shows that it holds our record.
    Boot paired_boot;
    bool awaits_introduction = false;  ///< We have sent ours.
    std::uint8_t unheard_count = 0;    ///< Datagrams sent to it since it was last heard.
    Instant bulk_counts_at{};  ///< From then on, a datagram of events counts as one of these.
    std::optional<crypto::Cookie> cookie;
    Instant cookie_expires{};
    std::optional<KeyId> heard_under;  ///< The key of its last datagram.
    TokenBucket signatures{kSignaturesPerSecond, kSignaturesAtOnceMax};  ///< Checks that it causes.
    std::vector<Session> sessions;  ///< Newest last, at most kLivesMax.

    void move_to(const Endpoint& next) {
        if (next != endpoint) source = {};
        endpoint = next;
    }
};

/// All peers of one overlay.
///
/// Why must a session be removed with care? An attacker that recorded a datagram could replay it to
/// a fresh window. So a (member, boot) whose session was thrown away is remembered as retired, and
/// can only come back by a handshake, which starts the window above every earlier counter. The list
/// of retired lives is bounded (kRetiredMax); when it is full, signed records no longer suffice and
/// every newcomer needs a handshake, which is always safe.
class Sessions {
public:
    /// Lives of one member held at once: the present one, and the one before it while its last
    /// datagrams are still under way.
    static constexpr std::size_t kLivesMax = 2;
    /// Ended boots that are remembered.
    /// At the limit: from then on every new member needs a handshake.
    static constexpr std::size_t kRetiredMax = 65'536;
    /// Peers without a member record: strangers that have completed a handshake and not joined yet.
    /// At the limit: refused.
    static constexpr std::size_t kStrangersMax = 1024;

    [[nodiscard]] Peer* find(MemberId member) { return find_value(peers_, member); }
    [[nodiscard]] const Peer* find(MemberId member) const { return find_value(peers_, member); }
    Peer& peer(MemberId member) { return peers_[member]; }
    [[nodiscard]] Session* find_session(MemberId member, Boot boot);
    /// Makes the session of a life, retiring the oldest if there are too many. It must not exist
    /// yet.
    Session& open(Instant now, MemberId member, Boot boot, const Endpoint& endpoint);

    /// Whether a signed record is enough to assume that this life has sent us nothing before.
    [[nodiscard]] bool may_be_vouched(MemberId member, Boot boot) const;

    void retire(MemberId member);
    /// Forgets what keys the sessions were opened with: the ring has changed.
    void forget_keys();
    /// Our address may have changed, so that every peer asks for a proof of the new one.
    void expect_challenges();

    /// Retires strangers that have been silent since `before`. `is_member` identifies the members.
    template <typename IsMember>
    void sweep(Instant before, IsMember is_member) {
        std::vector<MemberId> silent;
        for (const auto& [member, peer] : peers_) {  // order-free: only collected for removal
            if (is_member(member)) continue;
            bool has_spoken = false;
            for (const Session& session : peer.sessions) has_spoken |= session.last_heard >= before;
            if (!has_spoken) silent.push_back(member);
        }
        for (const MemberId member : silent) retire(member);
    }

    [[nodiscard]] std::size_t size() const { return session_count_; }
    [[nodiscard]] std::size_t peer_count() const { return peers_.size(); }

private:
    void remember_retired(MemberId member, Boot boot);

    std::unordered_map<MemberId, Peer> peers_;
    std::unordered_set<std::uint64_t> retired_;
    bool is_retired_full_ = false;
    std::size_t session_count_ = 0;
};

}  // namespace grapevine::overlay
