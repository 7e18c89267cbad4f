// What the node does when its identity has had a life that its disk does not know: it runs from an
// old copy, or a twin has run beside it.

#include <algorithm>
#include <cassert>

#include "protocol/node.hpp"

namespace grapevine::protocol {
namespace {

/// Any member can name an epoch, so it must not be able to use all of them up.
constexpr Epoch kFollowedEpochMax{0xf000'0000};
/// More than the clocks of two hosts usually differ, in seconds.
constexpr std::int64_t kTwinEpochsLead = 60;

}  // namespace

void Node::hear_own_record(Instant now, const wire::SharedRecord& record) {
    assert(record->member == membership_.self());
    membership_.handle_record(now, kNobody, record);
    follow_own_record(*record);
    finish(now);
}

void Node::hear_own_removal(Instant now, MemberId from, Incarnation incarnation) {
    membership_.handle_accusation(now, from,
                                  {membership_.self(), incarnation, wire::Status::dead, from});
    settle(now);
    finish(now);
}

void Node::follow_own_record(const wire::MemberRecord& record) {
    const wire::MemberRecord& own = *membership_.self_record();
    if (record.member != own.member || record.boot == own.boot) return;
    // Membership has raised our incarnation above that of the record.
    if (record.incarnation >= born_as_) begin_life(bus_.epoch());
}

void Node::outrank(Instant now, Incarnation incarnation) {
    if (has_left_) return;
    membership_.raise_above(now, incarnation);
    // The twin has taken its epoch from the civil time a moment ago, and ours must not be the same.
    const std::int64_t seconds = clock_.host_ms(now) / 1000 + kTwinEpochsLead;
    const bool is_later = seconds > bus_.epoch().value() && seconds < kFollowedEpochMax.value();
    begin_life(is_later ? Epoch(static_cast<std::uint32_t>(seconds)) : bus_.epoch());
    finish(now);
}

// Our streams and our record begin again, because the other life may have used the same epoch and
// the same versions for other content. The epoch is stored with the incarnation, which has risen.
void Node::begin_life(Epoch used) {
    const wire::MemberRecord& own = *membership_.self_record();
    has_other_life_ = true;
    // Each start that this disk does not know may have taken the next epoch.
    const std::uint32_t starts = std::max(own.incarnation.value() - born_as_.value(), 1U);
    born_as_ = own.incarnation;
    const Epoch epoch =
        std::max({used.next(), Epoch(used.value() + starts), Epoch(own.incarnation.value())});
    bus_.begin_epoch(epoch);
    state_events_.begin_life(epoch);
    records_.renew(own.boot.value());
}

// Epochs begin at the civil time of a start, so the other life may be far ahead. Members repair
// only the latest stream of a publisher.
void Node::follow_own_streams(Instant now) {
    if (!has_other_life_ || has_left_) return;
    const Epoch seen = std::max({bus_.events().later_own_epoch(), state_events_.later_own_epoch(),
                                 bus_.channels().later_own_epoch()});
    if (seen <= bus_.epoch() || seen > kFollowedEpochMax) return;
    membership_.raise_above(now, membership_.self_record()->incarnation);
    begin_life(seen);
    settle(now);
}

}  // namespace grapevine::protocol
