#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/find.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"

namespace grapevine::protocol {

/// The second level: which member is in which zone (datacenter, rack), and which members
/// represent a zone.
///
/// The problem: links between datacenters are slow and expensive, but gossip chooses partners
/// at random, so with Z equal zones nearly all messages cross zones. The idea: members gossip
/// and watch each other inside their zone. The first R members of each zone, its
/// *representatives*, also talk to those of other zones, at their own interval. So the traffic
/// between zones depends on the number of zones, and not on their size:
///
///     zone A                          zone B              each representative, per interval,
///     a1* --- ping, hot rumors -----> b2*                 pings one of each other zone
///     a2* <-- ack, feedback --------- b1*   b4 b5 ...
///     a3*  == events: k-th to k-th == b3*                 * representative
///
/// Source: van Renesse, Minsky, Hayden 1998, section 5 (two levels); Astrolabe (van Renesse,
/// Birman, Vogels 2003) for representatives that follow from the view. Each member still knows
/// all members; only the communication is reduced.
///
/// The view alone determines the representatives: the R living members with the lowest hashes,
/// suspects last. A dead one is replaced as soon as its zone knows, without a message. Links
/// for events join the k-th representative of one zone with the k-th of each other zone, so
/// both ends agree.
///
/// *Who judges whom.* The observers in its own zone judge a member. Other zones judge only a
/// zone as a whole, each for itself: it is silent if none of its members was heard for
/// `patience()`, neither directly nor, in the second half of that time, by ping-reqs through
/// third zones and other representatives. Then all its members are suspected together
/// (`Silent`). So one broken link between two zones kills no member, a crash is reported by
/// members that observed it, and a zone that is cut off is one event. docs/internals/zones.md
/// describes the rest: how a node treats accusations from other zones, and how a partition
/// heals.
///
/// *Small zones.* A death needs two votes, and a zone with one survivor has one. So representatives
/// ping the suspects of other zones that have at most two living members (an *inquiry*), and vote
/// if they get no answer (`Unanswered`).
///
/// Without `zone_label` it has one zone and keeps no data.
///
/// A machine (protocol/machine.hpp), and the `Peers` for gossip: our own zone. Those for events
/// are `event_peers()`. Its probes have their own sequences (`is_ours`). Memory: about 200
/// bytes per member.
class Zones final : public Peers {
public:
    /// Ours are those with bits 30 and 29 and without bit 31: see ring_sequence.hpp.
    static constexpr std::uint32_t kSequencesFrom = 0x6000'0000;
    static constexpr std::uint32_t kSequencesEnd = 0x8000'0000;
    static bool is_ours(ProbeSequence sequence) {
        return sequence.value() >= kSequencesFrom && sequence.value() < kSequencesEnd;
    }

    enum class Standing : std::uint8_t { alive, suspect, gone };

    /// From now on, `member` is in our zone, or not any more. A detector watches our zone.
    struct Inside {
        MemberId member;
        bool is_inside = false;
    };
    /// Whether events are sent directly to `member`: our zone, and our links to other zones.
    struct Linked {
        MemberId member;
        bool is_linked = false;
    };
    struct SendProbe {
        MemberId to;
        ProbeMessage message;  ///< A ping (the node fills in its summary) or a ping-req.
    };
    struct Measured {
        MemberId member;
        Duration round_trip{};
    };
    /// No message arrives from a zone; these are its members.
    struct Silent {
        std::vector<MemberId> members;
    };
    /// A member of another zone has not answered kInquiryPings pings in a row.
    struct Unanswered {
        MemberId member;
    };
    /// Send the suspicion of `member` to `to`, which can add the vote that our zone lacks.
    struct AskForVote {
        MemberId to;
        MemberId member;
    };
    using Action =
        std::variant<Inside, Linked, SendProbe, Measured, Silent, Unanswered, AskForVote>;

    /// Four in an interval. With 30% of datagrams lost, all eight fail in one of 200 cases.
    static constexpr std::uint32_t kInquiryPings = 8;
    /// Suspects of other zones that are pinged at the same time. Further ones wait.
    static constexpr std::size_t kInquiriesMax = 16;

    struct Counters {
        std::uint64_t rounds = 0;    ///< Rounds in which we pinged other zones.
        std::uint64_t asked = 0;     ///< Ping-reqs because a zone was quiet.
        std::uint64_t silences = 0;  ///< Zones that were found silent.
    };

    /// `all` outlives it: the peers if there are no zones.
    Zones(MemberId self, const ProtocolConfig& config, const Peers& all, std::uint64_t seed);

    [[nodiscard]] bool is_on() const { return is_on_; }

    /// The status and the zone label of a member, ourselves included. Call it whenever one of the
    /// two changes. Nothing is stored about members that are gone.
    void place(Instant now, MemberId member, std::string_view zone, Standing standing);
    /// Call it for any authenticated packet from `member`.
    void heard(Instant now, MemberId member);
    /// Begins an inquiry about a member of another zone of any size, if we are a representative.
    /// Unless the member is a suspect, it ends with the first answer, or after 64 pings.
    void inquire(Instant now, MemberId member);
    /// Acks with a sequence of ours; others are ignored.
    void handle(Instant now, MemberId from, const ProbeMessage& message);

    /// Uses only `lateness_max`, which may differ in a running overlay: when our driver is late.
    void configure(const ProtocolConfig& config) { lateness_max_ = config.lateness_max; }
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const { return std::min(next_round_, next_inquiry_); }

    /// Whether it is in our zone. Without zones all members are; otherwise unknown ones are not.
    [[nodiscard]] bool is_inside(MemberId member) const;
    [[nodiscard]] bool is_same_zone(MemberId one, MemberId other) const;
    [[nodiscard]] bool is_representative(MemberId member) const;
    /// Whether no message arrives from the zone of `member`, as far as we know. Only a
    /// representative can know it.
    [[nodiscard]] bool is_silent(Instant now, MemberId member) const;
    /// Whether an inquiry has got no answer from `member` for kInquiryPings pings.
    [[nodiscard]] bool is_unanswered(MemberId member) const;
    [[nodiscard]] Duration patience() const;
    [[nodiscard]] std::size_t zone_count() const { return zones_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    void check_invariants() const;

    // Our own zone.
    [[nodiscard]] std::size_t peer_count() const override;
    [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                             MemberId except = kNobody) const override;
    [[nodiscard]] std::vector<MemberId> neighbours(std::size_t count) const override;
    /// Our own zone and our links to others. `peer_count` is the number of all members plus one, so
    /// that no publisher concludes that it reaches all members itself.
    [[nodiscard]] const Peers& event_peers() const { return event_peers_; }

private:
    /// Alive before suspect, then by hash.
    using Rank = std::tuple<bool, std::uint64_t, MemberId>;
    struct Zone {
        std::set<Rank> members;  ///< Alive and suspect; ourselves too.
        Instant heard{};
        Instant judged = kNever;  ///< When it was last found silent.
        MemberId pinged;
        ProbeSequence ping;
        Instant pinged_at{};
        ProbeSequence request;
    };
    struct Seat {
        std::string zone;
        Standing standing = Standing::alive;
    };
    class EventPeers final : public Peers {
    public:
        explicit EventPeers(const Zones& zones) : zones_(zones) {}
        [[nodiscard]] std::size_t peer_count() const override;
        [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                                 MemberId except = kNobody) const override;
        [[nodiscard]] std::vector<MemberId> neighbours(std::size_t count) const override;

    private:
        const Zones& zones_;
    };

    [[nodiscard]] static Rank rank_of(MemberId member, Standing standing);
    [[nodiscard]] std::size_t place_among(const Zone& zone, MemberId member) const;
    [[nodiscard]] std::vector<MemberId> representatives(const Zone& zone) const;
    [[nodiscard]] const Seat* seat_of(MemberId member) const { return find_value(seats_, member); }
    [[nodiscard]] bool is_speaking() const { return own_place_ < representative_count_; }
    void refresh(Instant now);
    void refresh_inside(Instant now);
    void refresh_links();
    /// Those of a zone with one or two living members, at most kInquiriesMax; else none.
    [[nodiscard]] static std::vector<MemberId> suspects_without_quorum(const Zone& zone);
    void refresh_inquiries(Instant now);
    void advance_inquiries(Instant now);
    void ping(Instant now, Zone& zone);
    void ask(Zone& zone, const std::string& name);
    void judge(Instant now, Zone& zone, const std::string& name);
    [[nodiscard]] ProbeSequence next_sequence();

    const MemberId self_;
    const bool is_on_;
    const std::size_t representative_count_;
    const Duration interval_;
    Duration lateness_max_;
    const Peers& all_;
    Random random_;
    EventPeers event_peers_{*this};

    std::string own_zone_;
    std::map<MemberId, Seat> seats_;
    std::map<std::string, Zone> zones_;
    std::vector<MemberId> inside_;  ///< Of our zone, without ourselves, ascending.
    std::set<MemberId> links_;      ///< Of other zones.
    std::size_t own_place_ = SIZE_MAX;
    Instant next_round_ = kNever;
    std::map<MemberId, std::uint32_t> inquiries_;  ///< Pings since the suspect was last heard.
    Instant next_inquiry_ = kNever;
    std::uint32_t last_sequence_ = 0;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
