
#include <algorithm>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {
namespace {

/// If the driver was later than this during a ping, its round trip is not used. The median of three
/// removes the effect of smaller delays.
constexpr Duration kSampleLatenessMax = std::chrono::milliseconds(5);
/// Members near us that are preferred as helpers, and how often this list is updated.
constexpr std::size_t kNearMax = 8;
constexpr Duration kNearInterval = std::chrono::seconds(10);

}  // namespace

// -- Distance and reachability of other members --

void Node::note_lateness(Instant now) {
    const Instant due = std::min(slow_deadline(), fast_deadline());
    if (due != Instant{} && due < now - kSampleLatenessMax) late_at_ = now;
}

void Node::answered(Instant now, const Detector::Answered& answer) {
    if (answer.is_relayed) {
        // Members relay heartbeats without a request, so this says nothing about a path.
        if (config_.detector != DetectorKind::heartbeat) paths_.relayed(now, answer.member);
        return;
    }
    paths_.answered(now, answer.member);
    if (answer.round_trip > Duration::zero()) measured(now, answer.member, answer.round_trip);
}

void Node::measured(Instant now, MemberId member, Duration round_trip) {
    note_lateness(now);
    // The ping was sent before we were found to be late, or at the same time, so its answer may
    // have waited until this process continued.
    if (late_at_ != Instant{} && now - round_trip <= late_at_) return;
    if (detector_->local_health() > 0) return;
    coordinates_.measured(now, member, round_trip);
    if (now < next_near_) return;
    next_near_ = now + kNearInterval;
    const std::vector<MemberId> near = coordinates_.nearest(kNearMax);
    detector_->prefer(near);
    paths_.prefer(near);
}

void Node::handle_answer(Instant now, MemberId from, const ProbeMessage& message) {
    const auto* ack = std::get_if<wire::Ack>(&message);
    const ProbeSequence sequence =
        ack != nullptr ? ack->sequence : std::get<wire::Nack>(message).sequence;
    if (Paths::is_ours(sequence)) {
        paths_.handle(now, from, message);
    } else if (PathWatch::is_ours(sequence)) {
        path_watch_.handle(now, from, message);
    } else if (Zones::is_ours(sequence)) {
        zones_.handle(now, from, message);
    } else {
        detector_->handle(now, from, message);
    }
}

bool Node::settle_paths(Instant now) {
    const Overloaded visitor{
        [&](Paths::SendProbe& probe) { send_probe(probe.to, probe.message); },
        [&](const Paths::Measured& sample) { measured(now, sample.member, sample.round_trip); },
        [&](const Paths::Changed& changed) { outbox_.push(changed); },
    };
    const bool has_examined = drain(paths_, visitor);
    return drain(path_watch_, visitor) || has_examined;
}

void Node::follow_paths(Instant now, const MemberChange& change) {
    const MemberId id = change.member.record->member;
    switch (change.kind) {
        case MemberChange::Kind::died:
        case MemberChange::Kind::left:
            coordinates_.forget(id);
            paths_.gone(now, id);
            break;
        case MemberChange::Kind::joined:
        case MemberChange::Kind::returned:
        case MemberChange::Kind::forgotten:
            coordinates_.forget(id);
            paths_.forget(id);
            break;
        case MemberChange::Kind::updated:
        case MemberChange::Kind::suspected:
        case MemberChange::Kind::cleared:
            break;
    }
}

}  // namespace grapevine::protocol
