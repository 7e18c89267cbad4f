// Messages of other daemons. Invalid ones are counted and have no other effect.
#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "gossiperl/heartbeat.hpp"
#include "gossiperl/node.hpp"

namespace grapevine::gossiperl {

using namespace wire::gossiperl;

namespace {

/// Its time depends only on the lengths, so that answers do not reveal how much was right.
bool is_same_secret(std::string_view ours, std::string_view theirs) {
    if (ours.size() != theirs.size()) return false;
    unsigned difference = 0;
    for (std::size_t i = 0; i < ours.size(); ++i) {
        difference |= static_cast<unsigned>(ours[i] ^ theirs[i]);
    }
    return difference == 0;
}

bool is_port(std::int32_t port) {
    return port >= 1 && port <= UINT16_MAX;
}

std::optional<Endpoint> parse_ip(std::string_view ip, std::int32_t port) {
    // A scope is the number of an interface on another host, and has no meaning here.
    if (!is_port(port) || ip.find('%') != std::string_view::npos) return std::nullopt;
    const bool is_v6 = ip.find(':') != std::string_view::npos;
    const Result<Endpoint> endpoint =
        Endpoint::parse(is_v6 ? fmt::format("[{}]:{}", ip, port) : fmt::format("{}:{}", ip, port));
    return endpoint ? std::optional(*endpoint) : std::nullopt;
}

/// Multicast groups and the broadcast address: one such entry would send every digest to all.
bool is_many(const Endpoint& endpoint) {
    if (!endpoint.is_v4()) return endpoint.ip[0] == 0xff;
    return endpoint.ip[12] >= 224;
}

bool is_link_local(const Endpoint& endpoint) {
    return endpoint.ip[0] == 0xfe && (endpoint.ip[1] & 0xc0U) == 0x80;
}

Endpoint with_port(Endpoint endpoint, std::int32_t port) {
    endpoint.port = static_cast<std::uint16_t>(port);
    return endpoint;
}

}  // namespace

void Node::receive_remote(Instant now, WallTime wall, const Endpoint& from, Letter letter) {
    // Our own datagrams to the group return to us. No other program of this host can be in the
    // group, because the port is ours.
    if (config_.group && is_own_host(from)) return count(counters_.dropped_own);
    if (!is_admitted(now, from, letter.message)) return count(counters_.dropped_limited);
    std::visit(Overloaded{
                   [&](const Digest& digest) { take(now, wall, from, digest); },
                   [&](const DigestAck& ack) { take(now, wall, from, ack); },
                   [&](const DigestSubscriptions& list) { take(now, from, list); },
                   [&](const DigestExit& exit) { take(now, wall, exit); },
                   [&](const DigestForwardedAck& ack) { take(ack); },
                   [&](const Application&) { take_message(now, from, std::move(letter)); },
                   [&](const auto&) { ++counters_.refused_type; },
               },
               letter.message);
}

bool Node::is_admitted(Instant now, const Endpoint& from, const Message& message) {
    using Kind = SourceLimiter::Kind;
    if (GV_MUTANT(old_answer_any_flood)) return true;
    return std::visit(
        Overloaded{
            [&](const Digest&) { return limiter_.take(now, from, Kind::digest); },
            [&](const Application&) { return limiter_.take(now, from, Kind::message); },
            // Costs one lookup, and needs no answer; but for each lost one we send a further copy.
            [&](const DigestForwardedAck&) { return true; },
            [&](const auto&) { return limiter_.take(now, from, Kind::table); },
        },
        message);
}

bool Node::is_expected(const Endpoint& from, std::string_view reply_id) const {
    return std::ranges::find(answerable_, reply_id) != answerable_.end() ||
           members_.is_proven_host(from);
}

bool Node::is_own_host(const Endpoint& address) const {
    if (!config_.bind.is_unspecified() && config_.bind.ip == address.ip) return true;
    return std::ranges::any_of(config_.own_addresses,
                               [&](const Endpoint& own) { return own.ip == address.ip; });
}

void Node::take(Instant now, WallTime wall, const Endpoint& from, const Digest& digest) {
    if (digest.name == config_.member_name) return count(counters_.dropped_own);
    if (digest.name.empty() || sessions_.has(digest.name)) return count(counters_.refused_name);
    // Compares with the present secret, not with one that was stored with the member. The original
    // compares with that too, so after a change of the secret it refuses all members that it knew.
    if (!is_same_secret(config_.secret, digest.secret)) return count(counters_.refused_secret);
    if (!is_port(digest.port)) return count(counters_.refused_address);
    const Endpoint address = with_port(from, digest.port);
    const RemoteMembers::Member* known = members_.find(digest.name);
    if (known == nullptr && !members_.has_room()) return count(counters_.refused_members_max);
    ++counters_.digests;
    if (known != nullptr && known->address != address && !config_.group) {
        redelivery_.move(digest.name, address);
    }
    tell_changes(now, wall,
                 members_.heard_itself(now, digest.name, address, RemoteMembers::Word::with_secret,
                                       digest.heartbeat));
    answer(now, wall, address, digest);
}

void Node::take(Instant now, WallTime wall, const Endpoint& from, const DigestAck& ack) {
    if (ack.name == config_.member_name) return count(counters_.dropped_own);
    if (!is_expected(from, ack.reply_id)) return count(counters_.refused_unasked);
    if (ack.name.empty() || sessions_.has(ack.name)) return count(counters_.refused_name);
    ++counters_.answers;
    // In a multicast overlay we receive the answers to the digests of all. Those also count as
    // messages of the sender itself, if they come from its address.
    const RemoteMembers::Member* sender = members_.find(ack.name);
    const bool is_own_word = std::ranges::find(answerable_, ack.reply_id) != answerable_.end() ||
                             (sender != nullptr && sender->address.ip == from.ip);
    if (sender != nullptr && is_own_word) {
        tell_changes(now, wall,
                     members_.heard_itself(now, ack.name, sender->address,
                                           RemoteMembers::Word::in_answer, ack.heartbeat));
    }
    const RemoteMembers::Reading reading = members_.reading_of(now, wall, ack.heartbeat);
    for (const DigestMember& entry : ack.membership) {
        if (entry.member_name == config_.member_name) continue;
        take_entry(now, wall, from, ack, is_own_word, reading, entry);
    }
}

void Node::take_entry(Instant now, WallTime wall, const Endpoint& from, const DigestAck& ack,
                      bool is_own_word, const RemoteMembers::Reading& reading,
                      const DigestMember& entry) {
    if (entry.member_name.empty() || sessions_.has(entry.member_name)) {
        return count(counters_.refused_name);
    }
    const std::optional<Endpoint> address = address_of(entry, from);
    if (!address) return count(counters_.refused_address);
    if (members_.find(entry.member_name) == nullptr && !members_.has_room()) {
        return count(counters_.refused_members_max);
    }
    tell_changes(
        now, wall,
        is_own_word && entry.member_name == ack.name
            ? members_.heard_itself(now, entry.member_name, *address,
                                    RemoteMembers::Word::in_answer, ack.heartbeat)
            : members_.heard_of(now, entry.member_name, *address, reading, entry.member_heartbeat));
}

/// The address of the peer in this entry; empty if there can be none. The writer of such entries
/// decides where every daemon sends its digests, so addresses that cannot belong to a daemon are
/// refused.
std::optional<Endpoint> Node::address_of(const DigestMember& entry, const Endpoint& from) const {
    std::optional<Endpoint> address = parse_ip(entry.member_ip, entry.member_port);
    if (!address) return std::nullopt;
    if (address->is_unspecified()) address = with_port(from, entry.member_port);
    if (is_link_local(*address)) address->scope = from.scope;
    if (is_many(*address) || is_own_host(*address) || is_client_address(*address)) {
        return std::nullopt;
    }
    // The rest of 127.0.0.0/8 is for trying several daemons on one host, and only they may report
    // it.
    if (address->is_loopback() && !from.is_loopback()) return std::nullopt;
    return address;
}

void Node::take(Instant now, const Endpoint& from, const DigestSubscriptions& list) {
    if (list.name == config_.member_name) return count(counters_.dropped_own);
    if (!is_expected(from, list.reply_id)) return count(counters_.refused_unasked);
    if (!is_heartbeat(list.heartbeat)) return count(counters_.refused_heartbeat);
    ++counters_.subscription_lists;
    for (const DigestSubscription& entry : list.subscriptions) take(now, list, entry);
}

void Node::take(Instant now, const DigestSubscriptions& list, const DigestSubscription& entry) {
    // A peer crashes if it gets member events, even if it has subscribed to them.
    if (is_member_event(entry.event_type)) {
        return count(counters_.refused_member_event);
    }
    if (entry.origin == config_.member_name || entry.member_name == config_.member_name ||
        sessions_.has(entry.member_name)) {
        return count(counters_.refused_origin);
    }
    if (!is_heartbeat(entry.heartbeat)) return count(counters_.refused_heartbeat);
    // The age of the entry is most exact on the clock of its origin, which made the stamp.
    const bool is_own_word = entry.origin == list.name;
    const RemoteMembers::Member* origin = members_.find(entry.origin);
    std::int64_t clock_ms = list.heartbeat * 1000;
    if (!is_own_word && origin != nullptr && origin->clock_ms) {
        clock_ms = *origin->clock_ms + milliseconds_of(now);
    }
    const Duration age = age_of(entry.heartbeat, clock_ms);
    const auto verdict =
        subscriptions_.offer(now, {entry.event_type, entry.member_name, entry.origin},
                             {entry.heartbeat, now - age}, is_own_word);
    if (verdict == Subscriptions::Verdict::refused_limit) ++counters_.refused_subscriptions_max;
    if (verdict == Subscriptions::Verdict::added || verdict == Subscriptions::Verdict::refreshed) {
        catch_up_daemon(now, entry.member_name, entry.event_type);
    }
}

void Node::take(Instant now, WallTime wall, const DigestExit& exit) {
    if (exit.name == config_.member_name) return count(counters_.dropped_own);
    if (members_.find(exit.name) == nullptr) return count(counters_.refused_unknown);
    if (!is_same_secret(config_.secret, exit.secret)) return count(counters_.refused_secret);
    ++counters_.exits;
    tell_changes(now, wall, members_.remove(now, exit.name));
}

void Node::take(const DigestForwardedAck& ack) {
    if (ack.name == config_.member_name) return count(counters_.dropped_own);
    if (!is_same_secret(config_.secret, ack.secret)) return count(counters_.refused_secret);
    if (redelivery_.acknowledge(ack.name, ack.reply_id)) {
        ++counters_.acknowledged;
    } else {
        ++counters_.acknowledged_late;
    }
}

}  // namespace grapevine::gossiperl
