#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "overlay/overlay.hpp"
#include "overlay/peers/routes.hpp"
#include "protocol/find.hpp"
#include "storage/limits.hpp"

namespace grapevine::overlay {
namespace {

constexpr Duration kStrangerPatience = std::chrono::seconds(60);

}  // namespace
// -- Actions of the node --

void Overlay::finish(Instant now) {
    drain_twins(now);
    do {
        drain_gates(now);
        while (auto action = node_.poll()) apply(now, *action);
        drain_admin(now);
    } while (node_.has_actions() || gates_.has_work());
    drain_seeds(now);
    drain_announcer(now);
}

void Overlay::drain_admin(Instant now) {
    admin_.follow(now, counters_.bytes_sent);
    protocol::drain(admin_,
                    Overloaded{
                        [&](storage::Batch& batch) { persist(std::move(batch)); },
                        [&](Administration::RingChanged&) {
                            sealer_.set_ring(make_ring(settings_, admin_.rotation().ring()));
                            sessions_.forget_keys();
                        },
                        [&](auto& for_users) { outbox_.push(std::move(for_users)); },
                    });
}

void Overlay::apply(Instant now, protocol::Node::Action& action) {
    using protocol::Node;
    std::visit(Overloaded{
        [&](Node::Send& message) { send_in_turn(now, std::move(message)); },
        [&](Node::Reach& reach) {
            const protocol::Member* member = node_.membership().find(reach.member);
            if (member == nullptr) return;
            for (const Endpoint& address :
                 routes_to(member->record->addresses, settings_.subnets)) {
                say_hello(now, address, reach.member);
            }
        },
        [&](Node::PersistIncarnation& told) {
            if (GV_MUTANT(skip_incarnation_persist)) return;
            persist_incarnation(told.incarnation);
        },
        [&](Node::PersistRecord& told) {
            if (GV_MUTANT(skip_record_persist)) return;
            persist(
                storage::save_own_items(settings_.name, told.items, told.version, told.collected));
        },
        [&](Node::PersistState& told) { persist_state(told); },
        [&](Node::PersistStreams& streams) {
            using enum storage::Durability;
            // Not by `persist`, which would hold the first event back until the disk has answered.
            outbox_.push(Persist{{{storage::save_streams(settings_.name, streams.text)},
                                  streams.is_opening ? flush : lazy}});
        },
        [&](Node::PersistNotice& told) {
            persist(storage::save_notice(settings_.name, *told.notice));
        },
        [&](Node::NoticeTaken& taken) { admin_.obey(now, *taken.notice); },
        [&](Node::WantCopy& want) { outbox_.push(CopyWanted{want.from, routes_of(want.from)}); },
        [&](protocol::OpenConnection& open) { open_connection(now, open.peer); },
        [&](SendOnConnection& send) { send_on_connection(std::move(send)); },
        [&](Node::StateChanged& changed) {
            gates_.want_papers_of_entries(now, changed.keys);
            outbox_.push(std::move(changed));
        },
        [&](Node::Gap& gap) {
            // A channel also has gaps for the times in which nobody here has subscribed.
            if (!gap.ended_at && gap.stream.channel == 0)
                last_loss_ = Loss{now, gap.stream.publisher};
            outbox_.push(gap);
        },
        [&](Node::StateReloaded& reloaded) {
            gates_.review(now);
            outbox_.push(reloaded);
        },
        [&](Node::Changed& changed) {
            follow_change(now, changed.change);
            outbox_.push(std::move(changed));
        },
        [&](Node::ChangedTogether& together) {
            for (const auto& change : together.changes) follow_change(now, change);
            outbox_.push(std::move(together));
        },
        [&]<typename T>(T& message)
            requires(std::same_as<T, Node::Asked> || std::same_as<T, Node::Gathered>)
        {
            if (!admin_.summaries().handle(now, node_, message)) outbox_.push(std::move(message));
        },
        [&](auto& other) { outbox_.push(std::move(other)); },
        },
        action);
}

void Overlay::open_connection(Instant now, MemberId peer) {
    const Peer* const route_to = route(peer);
    if (route_to == nullptr)
        return node_.bus(now)->connection_closed(now,
                                                 {peer, protocol::FeedConnection::Role::client});
    outbox_.push(OpenConnection{peer, route_to->endpoint});
}

void Overlay::send_on_connection(SendOnConnection send) {
    // As with datagrams. The peer then finds the connection silent, and closes it.
    if (twins_.yielded_to() || ledger().is_evicted(identity_.member()) ||
        !ledger().lets_in(send.connection.peer))
        return;
    counters_.bytes_sent += send.size();
    const bool is_inside = node_.zones().is_inside(send.connection.peer);
    (is_inside ? counters_.zone_inside_bytes : counters_.zone_across_bytes) += send.size();
    outbox_.push(std::move(send));
}

void Overlay::receive_frame(Instant now, protocol::FeedConnection connection, ByteView frame) {
    counters_.bytes_received += frame.size();
    if (!ledger().lets_in(connection.peer)) return drop_input(counters_.dropped_unadmitted);
    node(now)->bus(now)->connection_received(now, connection, frame);
}

void Overlay::persist(storage::Batch batch) {
    is_writing_ |= settings_.is_written_later && batch.durability == storage::Durability::flush;
    outbox_.push(Persist{std::move(batch)});
}

void Overlay::follow_change(Instant now, const protocol::MemberChange& change) {
    follow_record(now, change);
    const std::size_t others = node_.membership().peer_count();
    seeds_.company(now,
                   others == 0 ? discovery::Seeds::Company::none : discovery::Seeds::Company::some);
    if (announcer_) announcer_->company(now, others);
    // The first host has no seeds. If it crashed before it had saved a peer, it would return alone.
    if (cached_peers_.empty()) cache_peers();
}

void Overlay::follow_record(Instant now, const protocol::MemberChange& change) {
    const wire::MemberRecord& record = *change.member.record;
    if (record.member == identity_.member()) return;
    if (change.kind == protocol::MemberChange::Kind::forgotten) {
        sessions_.retire(record.member);
        admin_.rotation().forget(record.member);
        return;
    }
    Peer* peer = sessions_.find(record.member);
    if (peer == nullptr || record.addresses.empty()) return;  // Routed when first written to.
    const bool is_restart = peer->record_boot != record.boot;
    if (is_restart && std::exchange(peer->earlier_boot, peer->record_boot) == record.boot)
        twins_.note_twins_of(now, record.name);
    peer->record_boot = record.boot;
    const Session* session = sessions_.find_session(record.member, record.boot);
    if (is_restart && peer->boot != record.boot) {
        peer->boot = record.boot;
        peer->is_confirmed = false;
        peer->cookie.reset();
        guess_route(*peer, record);
    }
    // Prefer its proven address to the addresses in its record: it may be behind a NAT.
    if (session != nullptr) peer->move_to(session->endpoint);
    if (is_among(record.addresses, peer->endpoint)) return;
    if (session == nullptr) return guess_route(*peer, record);
    peer->is_guess = true;  // Or it has moved.
}

void Overlay::drain_seeds(Instant now) {
    while (auto action = seeds_.poll()) {
        if (auto* resolve = std::get_if<discovery::Seeds::Resolve>(&*action)) {
            outbox_.push(Resolve{std::move(resolve->name)});
        } else {
            const Endpoint& to = std::get<discovery::Seeds::Contact>(*action).endpoint;
            if (contains(settings_.addresses, to)) continue;
            const auto routes =
                to.scope == 0 ? routes_to({to}, settings_.subnets) : std::vector{to};
            for (const Endpoint& route : routes) say_hello(now, route, kNobody);
        }
    }
}

void Overlay::keep_house(Instant now) {
    next_housekeeping_ = now + kHousekeepingInterval;
    const auto& membership = node_.membership();
    sessions_.sweep(now - kStrangerPatience,
                    [&](MemberId member) { return membership.find(member) != nullptr; });
    cache_peers();
    if (now < next_mark_ && next_mark_ != kNever) return;
    // Members that were started together must not all do this at once.
    const Duration spread = kMarkInterval / 8 / 256 * static_cast<int>(boot_.value() % 256);
    if (std::exchange(next_mark_, now + kMarkInterval - spread) != kNever)
        node_.membership(now)->raise_above(now, membership.self_record()->incarnation);
}

/// Writes only if the cache lacks peers, because each write wears an SD card. So a member that is
/// alone keeps the peers that it had.
void Overlay::cache_peers() {
    const auto& membership = node_.membership();
    const auto address_of = [&](MemberId member) -> std::optional<Endpoint> {
        const protocol::Member* known = membership.find(member);
        if (known == nullptr || !known->is_present()) return std::nullopt;
        const Peer* peer = sessions_.find(member);
        if (peer != nullptr && peer->endpoint.port != 0) return peer->endpoint;
        if (known->record->addresses.empty()) return std::nullopt;
        return routes_of(member).front();
    };
    std::vector<storage::CachedPeer> peers;
    for (const MemberId member : membership.pick(random_, kPeerCacheMax, kNobody)) {
        if (const auto address = address_of(member)) peers.push_back({member, *address});
    }
    const auto valid = std::ranges::count_if(cached_peers_, [&](const storage::CachedPeer& peer) {
        return address_of(peer.member) == peer.address;
    });
    // One peer that answers is enough to join, so half of a full cache is plenty.
    if (std::cmp_greater_equal(valid, std::min(peers.size(), kPeerCacheMax / 2))) return;
    cached_peers_ = std::move(peers);
    persist(storage::save_peers(settings_.name, cached_peers_));
}

void Overlay::advance(Instant now) {
    if (now >= next_housekeeping_) keep_house(now);
    twins_.advance(now, *node_.membership().self_record());
    seeds_.advance(now);
    gates_.advance(now);
    if (announcer_) announcer_->advance(now);
    node_.advance(now);
    admin_.summaries().advance(now, node_);
    finish(now);
    admin(now)->advance_rotation(now);
    admin(now)->advance_rollout(now);
}

void Overlay::change_self(Instant now, std::string name, std::vector<wire::Label> labels,
                          std::vector<Endpoint> addresses) {
    settings_.member_name = std::move(name);
    settings_.labels = std::move(labels);
    settings_.addresses = std::move(addresses);
    wire::MemberRecord next = *node_.membership().self_record();
    next.name = settings_.member_name;
    next.labels = settings_.labels;
    next.addresses = settings_.addresses;
    node_.membership(now)->change_self(now, std::move(next));
    finish(now);
}

void Overlay::set_keys(Instant now, std::vector<crypto::OverlayKey> keys) {
    if (keys.empty() && !admin_.rotation().plan()) return;
    settings_.keys = std::move(keys);
    admin_.rotation().configure(settings_.keys);
    finish(now);
}

void Overlay::stored(Instant now) {
    if (admin_.stored()) finish(now);
}

}  // namespace grapevine::overlay
