// Messages of applications: received from both sides, and sent to subscribers until they
// acknowledge.
#include <algorithm>
#include <cassert>
#include <set>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "gossiperl/node.hpp"

namespace grapevine::gossiperl {

using namespace wire::gossiperl;

namespace {

/// True for messages that an original daemon survives. digestEvent, digestError, digestSubscribeAck
/// and digestUnsubscribeAck end its messaging process, and a subscription to a member event makes
/// it ask for the first of them.
bool is_safe_for_peers(const Message& message) {
    return std::visit(
        Overloaded{
            [](const Digest&) { return true; },
            [](const DigestAck&) { return true; },
            [](const DigestExit&) { return true; },
            [](const DigestForwardedAck&) { return true; },
            [](const Application& application) { return !is_internal_type(application.type); },
            [](const DigestSubscriptions& list) {
                return std::ranges::none_of(list.subscriptions,
                                            [](const DigestSubscription& subscription) {
                                                return is_member_event(subscription.event_type);
                                            });
            },
            [](const auto&) { return false; },
        },
        message);
}

/// The payload type of a message that we may forward; null for all others.
const std::string* type_of(const Letter& letter) {
    const auto* application = std::get_if<Application>(&letter.message);
    if (application == nullptr || is_internal_type(application->type)) {
        return nullptr;
    }
    return &application->type;
}

}  // namespace

/// Every message to another daemon passes here. It must be safe for that daemon, and in a multicast
/// overlay it goes to all.
void Node::send_remote(const Endpoint& to, Letter letter) {
    assert(is_safe_for_peers(letter.message));
    assert(config_.group || !is_client_address(to));
    outbox_.push(Send{Via::overlay, config_.group.value_or(to), std::move(letter)});
}

void Node::publish(Instant now, WallTime /*wall*/, Letter letter) {
    if (has_left_) return;
    if (type_of(letter) == nullptr) return count(counters_.refused_type);
    ++counters_.published;
    if (!seen_.insert(letter.id)) return count(counters_.dropped_duplicate);
    if (bridged_types_) {
        outbox_.push(HandedOver{std::move(letter), false});
        return;
    }
    spread(now, std::move(letter), Reach::both);
    drain_sessions(now);
}

void Node::take_bridged(Instant now, Letter letter, Reach reach) {
    if (has_left_) return;
    if (type_of(letter) == nullptr) return count(counters_.refused_type);
    // An original may send it back. An event of another host also comes as a message, and the
    // sessions pass on the first of the two.
    if (reach != Reach::clients) seen_.insert(letter.id);
    spread(now, std::move(letter), reach);
    drain_sessions(now);
}

/// The caller drains the sessions.
void Node::spread(Instant now, Letter letter, Reach reach) {
    if (reach != Reach::daemons) sessions_.deliver(now, letter);
    if (reach == Reach::clients) return;
    forward(now, letter);
    outbox_.push(MessageSeen{std::move(letter), {}});
}

void Node::send_to(Instant /*now*/, const Endpoint& to, Letter letter) {
    if (has_left_) return;
    if (type_of(letter) == nullptr) return count(counters_.refused_type);
    if (is_client_address(to)) {
        outbox_.push(Send{Via::clients, to, std::move(letter)});
        return;
    }
    if (config_.group) own_ids_.insert(letter.id);
    send_remote(to, std::move(letter));
}

/// From another daemon, or from an application on another host. Every copy is acknowledged, because
/// otherwise an original sends without end. It goes only to local clients: its origin has sent it
/// to every daemon with a subscriber, and sending it again would start the storms of the originals.
void Node::take_message(Instant now, const Endpoint& from, Letter letter) {
    const std::string* sender = members_.name_at(from);
    // Our own message, which returns from the group with an address of ours that is not configured.
    if (config_.group && sender == nullptr && own_ids_.contains(letter.id)) {
        return count(counters_.dropped_own);
    }
    send_remote(from, {new_id(), DigestForwardedAck{.name = config_.member_name,
                                                    .reply_id = letter.id,
                                                    .secret = config_.secret}});
    if (!seen_.insert(letter.id) && !GV_MUTANT(old_forget_ids)) {
        return count(counters_.dropped_duplicate);
    }
    ++counters_.received;
    if (GV_MUTANT(old_reforward)) forward(now, letter);
    std::string origin = sender != nullptr ? *sender : to_string(from);
    sessions_.deliver(now, letter);
    drain_sessions(now);
    handover_.hold(Handover::Side::clients, letter);
    outbox_.push(MessageSeen{std::move(letter), std::move(origin)});
}

/// Sends a message of this host to every other daemon with a subscriber.
void Node::forward(Instant now, const Letter& letter) {
    const std::string* type = type_of(letter);
    assert(type != nullptr);
    bool is_told = false;
    for (const std::string& name : subscriptions_.subscribers(*type)) {
        const RemoteMembers::Member* member = members_.find(name);
        if (member == nullptr) continue;
        catch_up_daemon(now, name, *type);
        const Endpoint to = config_.group.value_or(member->address);
        // One datagram to the group reaches all of them. Each of them acknowledges separately.
        if (!config_.group || !is_told) {
            ++counters_.forwarded;
            send_remote(to, letter);
            is_told = true;
        }
        redelivery_.start(now, name, to, letter);
    }
    if (config_.group && is_told) own_ids_.insert(letter.id);
    // A later copy to the group would reach the others twice, and originals deliver each copy.
    if (!config_.group) handover_.hold(Handover::Side::daemons, letter);
}

/// Sends a daemon the messages that were published during the handover, before we knew that it has
/// a subscriber.
void Node::catch_up_daemon(Instant now, const std::string& name, const std::string& type) {
    const RemoteMembers::Member* member = handover_.is_on() ? members_.find(name) : nullptr;
    if (member == nullptr) return;
    // By address, because a daemon that was replaced meanwhile has another name and the same
    // clients.
    const std::string address = to_string(member->address);
    for (const Letter& letter : handover_.catch_up(Handover::Side::daemons, address, type)) {
        ++counters_.forwarded;
        send_remote(member->address, letter);
        redelivery_.start(now, name, member->address, letter);
    }
}

void Node::redeliver(Instant now) {
    redelivery_.advance(now);
    std::set<std::string> told;
    while (std::optional<client::Redelivery::Due> due = redelivery_.poll()) {
        if (config_.group && !told.insert(due->letter.id).second) continue;
        ++counters_.redelivered;
        send_remote(due->to, std::move(due->letter));
    }
}

void Node::expire_subscriptions(Instant now) {
    for (const Subscriptions::Key& key : subscriptions_.expire(now)) {
        if (GV_MUTANT(old_serve_the_gone)) continue;
        if (!subscriptions_.wants(key.member_name, key.event_type)) {
            redelivery_.stop(key.member_name, key.event_type);
        }
    }
}

}  // namespace grapevine::gossiperl
