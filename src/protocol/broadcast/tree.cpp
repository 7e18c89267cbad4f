#include "protocol/broadcast/tree.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

Tree::Tree(MemberId self, const ProtocolConfig& config, const Peers& peers, std::uint64_t seed)
    : self_(self), config_(config), peers_(peers), random_(seed) {}

// -- Events ---------------------------------------------------------------------------------------

void Tree::added(Instant now, const Arrival& arrival) {
    const wire::StreamId& stream = arrival.event.stream;
    const bool is_ours = arrival.from == kNobody;
    if (arrival.is_repair) {
        expect_loss(now, kLossIntervals);
        warn_neighbours(now, arrival);
        announce_soon(now, stream, true);
        return;
    }
    if (arrival.is_large) {
        push_large(arrival);
        announce_soon(now, stream, false);
        return;
    }
    Branch& branch = open(now, stream);
    const Link* source = link_to(branch, arrival.from);
    const bool is_pruned = source != nullptr && source->is_pruned;
    if (!is_ours && (!is_pruned || branch.parent == kNobody)) {
        branch.parent = arrival.from;
        branch.newest_stream = stream;
        branch.newest = arrival.event.sequence;
        branch.hops = arrival.hops;
        branch.first_at = now;
        // In the shared tree, our own events use this link in the other direction.
        if (config_.is_tree_shared && !is_pruned) {
            if (Link* parent = make_link(branch, arrival.from, true)) parent->is_eager = true;
        }
    }
    for (const Link& link : branch.links) {
        if (!link.is_eager || link.to == arrival.from || link.to == stream.publisher) continue;
        outbox_.push(Push{link.to, arrival.event, arrival.count});
    }
    if (!is_left_to_probes(now, arrival)) announce_soon(now, stream, false);
}

// Probes have a summary of the main channel only.
bool Tree::has_calm_times(const wire::StreamId& stream) const {
    return reaches_all_ && stream.channel == 0 && config_.has_frontier_digests;
}

bool Tree::is_left_to_probes(Instant now, const Arrival& arrival) const {
    const wire::StreamId& stream = arrival.event.stream;
    const bool is_direct = arrival.from == kNobody || arrival.from == stream.publisher;
    return has_calm_times(stream) && is_direct && now >= loss_expected_until_;
}

// Our own announcements do not help us, and we may be the only member that loses datagrams.
void Tree::warn_neighbours(Instant now, const Arrival& repair) {
    const wire::StreamId& stream = repair.event.stream;
    refresh_neighbours();
    if (!has_calm_times(stream) || now < warned_until_) return;
    warned_until_ = now + kLossIntervals * config_.frontier_interval / 2;
    for (const MemberId member : neighbours_) {
        // A PRUNE changes nothing on a lazy link.
        if (member != stream.publisher && member != repair.from && member != upstream(stream))
            outbox_.push(Tell{member, wire::EventLink{stream, false}});
    }
}

void Tree::expect_loss(Instant now, int intervals) {
    loss_expected_until_ =
        std::max(loss_expected_until_, now + intervals * config_.frontier_interval);
}

void Tree::push_large(const Arrival& arrival) {
    // Draw one more than needed, because the publisher may be among them.
    const std::size_t count = config_.event_fanout;
    std::vector<MemberId> targets = peers_.pick(random_, count + 1, arrival.from);
    std::erase(targets, arrival.event.stream.publisher);
    if (targets.size() > count) targets.resize(count);
    for (const MemberId to : targets) outbox_.push(Push{to, arrival.event});
}

void Tree::duplicate(Instant now, const Arrival& arrival) {
    // Large events are sent to random members, which often have them already.
    if (arrival.is_large) return;
    Branch* branch = find(arrival.event.stream);
    if (branch == nullptr || arrival.from == branch->parent) return;
    const Link* link = link_to(*branch, arrival.from);
    const bool is_pruned = link != nullptr && link->is_pruned;
    const bool is_newest =
        arrival.event.stream == branch->newest_stream && arrival.event.sequence == branch->newest;
    const bool is_shorter = !config_.is_tree_shared && !is_pruned && is_newest &&
                            arrival.hops < branch->hops && branch->parent != kNobody &&
                            now - branch->first_at <= config_.announce_delay;
    if (GV_MUTANT(keep_every_link)) return;
    MemberId unneeded = arrival.from;
    if (is_shorter) {
        unneeded = std::exchange(branch->parent, arrival.from);
        branch->hops = arrival.hops;
    }
    tell(now, arrival.event.stream, *branch, unneeded, false);
}

void Tree::repaired(Instant now, const wire::StreamId& stream, MemberId from) {
    expect_loss(now, kLossIntervals);
    Branch& branch = open(now, stream);
    if (from == branch.parent || GV_MUTANT(graft_nobody)) return;
    tell(now, stream, branch, from, true);
}

/// At most one EventLink per link and repair delay: copies on their way to us still arrive.
void Tree::tell(Instant now, const wire::StreamId& stream, Branch& branch, MemberId to,
                bool is_eager) {
    Link* link = link_to(branch, to);
    if (link == nullptr) link = make_link(branch, to, false);
    if (link == nullptr || now < link->quiet_until) return;
    link->quiet_until = now + config_.repair_delay;
    link->is_pruned = !is_eager;
    // Events come from all sides: a link is part of the tree in both directions, or in none.
    if (config_.is_tree_shared) link->is_eager = is_eager;
    outbox_.push(Tell{to, wire::EventLink{stream, is_eager}});
}

void Tree::handle(Instant now, MemberId from, const wire::Section& section) {
    const auto* word = std::get_if<wire::EventLink>(&section);
    if (word == nullptr) return;
    expect_loss(now, kLossIntervals);
    if (!word->is_eager) {
        Branch* branch = find(word->stream);
        if (branch == nullptr) return;
        if (Link* link = link_to(*branch, from)) link->is_eager = false;
        return;
    }
    if (from == word->stream.publisher) return;
    Branch& branch = open(now, word->stream);
    if (Link* link = make_link(branch, from, true)) link->is_eager = true;
}

// -- Links ----------------------------------------------------------------------------------------

Tree::Branch& Tree::open(Instant now, const wire::StreamId& stream) {
    refresh_neighbours();
    Branch* branch = find(stream);
    if (branch == nullptr) {
        if (branches_.size() >= kTreeStreamsMax) {
            branches_.erase(std::ranges::min_element(
                branches_, {}, [](const auto& entry) { return entry.second.active_at; }));
        }
        branch = &branches_[tree_of(stream)];
    }
    branch->active_at = now;
    if (branch->view != view_) follow_view(tree_of(stream), *branch);
    return *branch;
}

// Keeps eager links, even to members that are no longer neighbours. Replaces the others.
void Tree::follow_view(const wire::StreamId& stream, Branch& branch) {
    refresh_neighbours();
    branch.view = view_;
    const bool is_ours = stream.publisher == self_;
    const std::vector<MemberId>& wanted = is_ours ? roots_ : neighbours_;
    std::erase_if(branch.links,
                  [&](const Link& link) { return !link.is_eager && !contains(wanted, link.to); });
    for (const MemberId member : wanted) {
        if (link_to(branch, member) == nullptr) make_link(branch, member, is_ours || !is_star_);
    }
}

void Tree::refresh_neighbours() {
    if (refreshed_ == view_) return;
    refreshed_ = view_;
    neighbours_ = peers_.neighbours(config_.tree_degree);
    const std::size_t root_degree = config_.tree_root_degree;
    const std::size_t peer_count = peers_.peer_count();
    const bool is_small = peer_count <= std::min(2 * root_degree, kTreeLinksMax);
    if (is_small) roots_ = peers_.neighbours(peer_count);
    // With zones, some peers are nobody's neighbours here.
    reaches_all_ = is_small && roots_.size() >= peer_count;
    if (!reaches_all_)
        roots_ = peers_.neighbours(std::max<std::size_t>(root_degree, config_.tree_degree));
    // This depends on the degree of publishers, and not on the number of our own links: if one
    // member has links to all and the others only to it, it must send events on.
    is_star_ = reaches_all_ || root_degree >= peer_count;
}

/// The link to `member`, created if needed; null if the branch is full of eager links.
Tree::Link* Tree::make_link(Branch& branch, MemberId member, bool is_eager) {
    if (Link* link = link_to(branch, member)) return link;
    if (branch.links.size() >= kTreeLinksMax) {
        const auto lazy = std::ranges::find(branch.links, false, &Link::is_eager);
        if (lazy == branch.links.end()) return nullptr;
        branch.links.erase(lazy);
    }
    return &branch.links.emplace_back(Link{member, is_eager, false, {}});
}

void Tree::peer_joined(Instant now, MemberId member) {
    (void)member;
    expect_loss(now, kViewIntervals);
    ++view_;
}

void Tree::peer_left(Instant now, MemberId member) {
    expect_loss(now, kViewIntervals);
    ++view_;
    for (auto& [stream, branch] : branches_) {
        std::erase_if(branch.links, [member](const Link& link) { return link.to == member; });
        if (branch.parent == member) branch.parent = kNobody;
    }
}

void Tree::forget(const wire::StreamId& stream) {
    // The shared tree has another id, and stays.
    branches_.erase(stream);
    std::erase_if(pending_, [&](const Pending& each) { return each.stream == stream; });
    if (pending_.empty()) announce_at_ = kNever;
}

// -- Announcements --------------------------------------------------------------------------------

void Tree::announce_soon(Instant now, const wire::StreamId& stream, bool to_eager_links) {
    if (pending_.empty()) pending_since_ = now;
    const auto place = std::ranges::lower_bound(pending_, stream, {}, &Pending::stream);
    if (place != pending_.end() && place->stream == stream) {
        place->to_eager_links |= to_eager_links;
    } else {
        pending_.insert(place, {stream, to_eager_links});
    }
    announce_at_ = std::min(now + config_.announce_delay,
                            pending_since_ + kAnnounceStretch * config_.announce_delay);
}

void Tree::advance(Instant now) {
    if (now < announce_at_) return;
    announce_at_ = kNever;
    announce();
}

void Tree::announce() {
    refresh_neighbours();
    std::map<MemberId, std::vector<wire::StreamId>> by_target;
    for (const auto& [stream, to_eager_links] : pending_) {
        std::set<MemberId> targets;
        for (const MemberId member : neighbours_) {
            if (targets.size() == config_.lazy_links) break;
            if (member != stream.publisher) targets.insert(member);
        }
        const Branch* branch = to_eager_links ? find(stream) : nullptr;
        if (branch != nullptr) {
            for (const Link& link : branch->links) {
                if (link.is_eager && link.to != branch->parent) targets.insert(link.to);
            }
            targets.erase(stream.publisher);
        }
        for (const MemberId member : targets) by_target[member].push_back(stream);
    }
    pending_.clear();
    for (auto& [member, streams] : by_target) outbox_.push(Announce{member, std::move(streams)});
}

// -- Getters --------------------------------------------------------------------------------------

MemberId Tree::upstream(const wire::StreamId& stream) const {
    const auto found = branches_.find(tree_of(stream));
    return found == branches_.end() ? kNobody : found->second.parent;
}

MemberId Tree::feeder(const wire::StreamId& stream) {
    refresh_neighbours();
    // The publisher of a channel need not be its member, and that of another zone is no neighbour.
    const bool is_direct = is_star_ && (stream.channel != 0 || contains(roots_, stream.publisher));
    return is_direct ? stream.publisher : upstream(stream);
}

std::vector<MemberId> Tree::eager_links(const wire::StreamId& stream) const {
    std::vector<MemberId> members;
    const auto found = branches_.find(tree_of(stream));
    if (found == branches_.end()) return members;
    for (const Link& link : found->second.links) {
        if (link.is_eager) members.push_back(link.to);
    }
    return members;
}

void Tree::check_invariants() const {
    assert(branches_.size() <= kTreeStreamsMax);
    for (const auto& [stream, branch] : branches_) {
        assert(branch.links.size() <= kTreeLinksMax);
        assert(branch.view <= view_);
    }
    assert(pending_.empty() == (announce_at_ == kNever));
}

}  // namespace grapevine::protocol
