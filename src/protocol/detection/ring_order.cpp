#include "protocol/detection/ring_order.hpp"

#include <algorithm>
#include <cassert>

#include "protocol/find.hpp"
#include "protocol/neighbours.hpp"

namespace grapevine::protocol {
namespace {

/// How far `to` lies after `from` on a circle of 2^64 places.
constexpr std::uint64_t way(std::uint64_t from, std::uint64_t to) {
    return to - from;
}

}  // namespace

RingOrder::RingOrder(MemberId self, std::uint8_t ring_count)
    : self_(self), ring_count_(ring_count) {
    assert(self != kNobody);
    assert(ring_count >= 1 && ring_count <= kRingsMax);
    for (std::uint8_t ring = 0; ring < ring_count; ++ring) places_[ring] = ring_place(self, ring);
}

void RingOrder::meet(std::uint8_t ring, MemberId member) {
    Neighbours& held = neighbours_[ring];
    const std::uint64_t own = places_[ring];
    const std::uint64_t its = ring_place(member, ring);
    if (held.subject == kNobody || way(own, its) < way(own, ring_place(held.subject, ring))) {
        held.subject = member;
    }
    if (held.observer == kNobody || way(its, own) < way(ring_place(held.observer, ring), own)) {
        held.observer = member;
    }
}

void RingOrder::add(MemberId member) {
    if (member == self_) return;
    for (std::uint8_t ring = 0; ring < ring_count_; ++ring) meet(ring, member);
}

void RingOrder::remove(MemberId member, std::span<const MemberId> members) {
    for (std::uint8_t ring = 0; ring < ring_count_; ++ring) {
        Neighbours& held = neighbours_[ring];
        if (held.subject != member && held.observer != member) continue;
        held = {};
        for (const MemberId other : members) meet(ring, other);
    }
}

std::vector<MemberId> RingOrder::observers_of(MemberId subject,
                                              std::span<const MemberId> members) const {
    std::vector<MemberId> observers;
    for (std::uint8_t ring = 0; ring < ring_count_; ++ring) {
        const std::uint64_t its = ring_place(subject, ring);
        MemberId nearest = kNobody;
        std::uint64_t shortest = UINT64_MAX;
        const auto consider = [&](MemberId member, std::uint64_t its_place) {
            if (member == subject || way(its_place, its) > shortest) return;
            shortest = way(its_place, its);
            nearest = member;
        };
        consider(self_, places_[ring]);
        for (const MemberId member : members) consider(member, ring_place(member, ring));
        if (nearest == kNobody || contains(observers, nearest)) {
            continue;
        }
        observers.push_back(nearest);
    }
    return observers;
}

}  // namespace grapevine::protocol
