#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/broadcast/spreader.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"

namespace grapevine::protocol {

/// Sends each event along a tree that forms by itself, one tree per stream.
///
/// Source: Leitao, Pereira, Rodrigues, "Epidemic Broadcast Trees" (Plumtree), SRDS 2007,
/// sections 3.4 to 3.8.
///
/// The problem: if each member sends a new event to several others, the event reaches all
/// members, but most copies go to members that have it. The idea: the first event of a stream
/// floods all links. A member that gets a copy that it does not need reports this to the sender
/// (PRUNE, `EventLink{is_eager = false}`), which then only announces events on that link. The
/// remaining links are a tree along which the first event was fastest, and each later event
/// takes one copy per member. A member that learns of an event by an announcement, and not along
/// the tree, requests it from the announcer and makes that link eager again (GRAFT,
/// `EventLink{is_eager = true}`).
///
///     publisher ==> up to tree_root_degree members ==> their neighbours ...     == eager
///                       \.......> lazy_links of the neighbours                 .. announced
///
/// What the paper leaves open, and deviations:
///
/// - *One tree per stream.* The paper shares one tree between all senders, which is the
///   shortest for one of them. Links are few and the number of streams is limited, so each
///   stream has its own. With `is_tree_shared` it is as in the paper: a tree costs some six
///   copies per member until it has formed, which publishers of few events never earn back.
/// - *Links come from the full view* (`Peers::neighbours`), without negotiation: `tree_degree`
///   of each member. A publisher begins with `tree_root_degree`, so that a thousand members are
///   reached in about three hops. If it has at most twice as many peers (and kTreeLinksMax), it
///   sends to all of them: a *star*. The others then begin with lazy links, and nothing is flooded.
/// - *A star without losses makes no announcements.* For rare events they would cost four times
///   as much as the events. No member depends on another one there, so the summaries in probes
///   find the first loss, some hundred milliseconds later than an announcement would. The
///   member that had the loss then sends a PRUNE to its neighbours, and each EventLink makes its
///   receiver announce for a while.
/// - *Only the receiver makes a link lazy.* In the paper, the sender of a PRUNE also stops
///   sending on that link. Here a late answer to a request can be an unneeded copy, and it says
///   nothing about what the other side gets from us.
/// - *Optimisation* (section 3.8): the first arrival wins, unless the second one comes within
///   `announce_delay` over fewer hops. The paper changes paths by announcements and waits until
///   a path is several hops shorter. Here the depth is at most three or four, and chance must
///   not decide between one hop and two.
/// - *A pruned link does not become the parent* because of an event that was already on its
///   way. Otherwise two links that alternate in being first would both be pruned during a
///   burst.
/// - *Announcements* go to the first `lazy_links` neighbours, eager or not, which are
///   successors on different rings. So each member gets about `lazy_links` of them, whatever
///   the tree looks like. They are collected until no event has come for `announce_delay`, at
///   most kAnnounceStretch times as long: while a stream flows, its next event shows a loss.
/// - *A repaired event is announced to eager links too*, and not pushed: the members behind us
///   lacked it as we did, and have probably asked others by now.
/// - *A large event* does not use the tree: 32 copies of a megabyte at once would overload the
///   network. Its first fragment goes to `event_fanout` random members, which request the rest
///   and do the same.
///
/// A link is grafted only for the newest events of a stream. A missing event in the middle
/// shows that the parent is alive and a datagram was lost. Then the event is requested, and the
/// tree stays.
///
/// Memory: kTreeStreamsMax streams, the one that was idle for longest is forgotten (its next
/// event floods again); kTreeLinksMax links of each.
class Tree final : public Spreader {
public:
    /// `peers` outlives it. `seed` draws the receivers of large events.
    Tree(MemberId self, const ProtocolConfig& config, const Peers& peers, std::uint64_t seed);

    void added(Instant now, const Arrival& arrival) override;
    void duplicate(Instant now, const Arrival& arrival) override;
    void repaired(Instant now, const wire::StreamId& stream, MemberId from) override;
    void handle(Instant now, MemberId from, const wire::Section& section) override;
    void peer_joined(Instant now, MemberId member) override;
    void peer_left(Instant now, MemberId member) override;
    void forget(const wire::StreamId& stream) override;
    void configure(const ProtocolConfig& config) override { config_ = config; }
    void advance(Instant now) override;
    [[nodiscard]] std::optional<Action> poll() override { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const override { return announce_at_; }
    void check_invariants() const override;

    /// The parent in the stream's tree.
    [[nodiscard]] MemberId upstream(const wire::StreamId& stream) const override;
    /// The publisher in a star, and otherwise the parent.
    [[nodiscard]] MemberId feeder(const wire::StreamId& stream) override;
    /// Members to which we send events on, except those that come from them.
    [[nodiscard]] std::vector<MemberId> eager_links(const wire::StreamId& stream) const;
    [[nodiscard]] std::size_t stream_count() const { return branches_.size(); }

    static constexpr int kAnnounceStretch = 4;
    /// For so many `frontier_interval`s after a loss, and after a change of the view, which a
    /// publisher may not know yet, all events are announced.
    static constexpr int kLossIntervals = 10;
    static constexpr int kViewIntervals = 2;

private:
    struct Link {
        MemberId to;
        bool is_eager = false;
        /// We sent it a PRUNE, and no GRAFT since.
        bool is_pruned = false;
        /// We send no further EventLink to this member before.
        Instant quiet_until{};
    };
    /// Our part of one stream's tree.
    struct Branch {
        std::vector<Link> links;
        MemberId parent = kNobody;
        /// The last event that came along the tree: sequence, hops, and first arrival.
        wire::StreamId newest_stream{};
        EventSequence newest;
        std::uint8_t hops = 0;
        Instant first_at{};
        Instant active_at{};
        std::uint64_t view = 0;  ///< The view from which `links` was built.
    };
    using Branches = std::map<wire::StreamId, Branch>;

    /// The tree that the events of a stream use: its own, or the shared one. A publisher that
    /// reaches all members itself needs no tree.
    [[nodiscard]] wire::StreamId tree_of(const wire::StreamId& stream) const {
        if (!config_.is_tree_shared || is_star_) return stream;
        return {kNobody, Epoch{}, stream.channel};
    }
    Branch* find(const wire::StreamId& stream) { return find_value(branches_, tree_of(stream)); }
    Branch& open(Instant now, const wire::StreamId& stream);
    void follow_view(const wire::StreamId& stream, Branch& branch);
    void refresh_neighbours();
    static Link* link_to(Branch& branch, MemberId member) {
        return find_by(branch.links, &Link::to, member);
    }
    static Link* make_link(Branch& branch, MemberId member, bool is_eager);
    void tell(Instant now, const wire::StreamId& stream, Branch& branch, MemberId to,
              bool is_eager);
    void push_large(const Arrival& arrival);
    [[nodiscard]] bool is_left_to_probes(Instant now, const Arrival& arrival) const;
    [[nodiscard]] bool has_calm_times(const wire::StreamId& stream) const;
    void warn_neighbours(Instant now, const Arrival& repair);
    void expect_loss(Instant now, int intervals);
    void announce_soon(Instant now, const wire::StreamId& stream, bool to_eager_links);
    void announce();

    MemberId self_;
    ProtocolConfig config_;
    const Peers& peers_;
    Random random_;

    Branches branches_;
    std::uint64_t view_ = 1;       ///< Counts changes of the view.
    std::uint64_t refreshed_ = 0;  ///< View of the next three members.
    std::vector<MemberId> neighbours_;
    std::vector<MemberId> roots_;  ///< The first links of our own streams.
    bool is_star_ = false;         ///< Receivers begin with lazy links.
    bool reaches_all_ = false;     ///< A publisher has links to all members.

    Instant loss_expected_until_{};
    Instant warned_until_{};  ///< Our neighbours still expect losses of ours.

    struct Pending {
        wire::StreamId stream;
        bool to_eager_links = false;
    };
    std::vector<Pending> pending_;  ///< The streams to announce, in order.
    Instant pending_since_{};
    Instant announce_at_ = kNever;

    Outbox<Action> outbox_;
};

}  // namespace grapevine::protocol
