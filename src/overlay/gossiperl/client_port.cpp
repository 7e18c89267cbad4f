#include "overlay/gossiperl/client_port.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <string_view>
#include <utility>

#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "base/reader.hpp"
#include "client/gossiperl/datagram_size.hpp"
#include "client/gossiperl/uuid.hpp"
#include "crypto/hash.hpp"
#include "protocol/find.hpp"
#include "protocol/machine.hpp"
#include "wire/gossiperl/codec.hpp"
#include "wire/rules.hpp"

namespace grapevine::overlay {

using client::MemberEvent;
using wire::Status;
using wire::gossiperl::Application;
using wire::gossiperl::Letter;

namespace {

constexpr std::string_view kHashedTypePrefix = "gossiperl.";

}  // namespace

std::string topic_of_type(const std::string& type) {
    if (type.size() <= kTopicBytesMax && is_plain_name(type)) return type;
    return std::string(kHashedTypePrefix) + to_hex(crypto::sha256(as_bytes(type)));
}

std::optional<std::string> wanted_type(const client::Sessions& sessions, const std::string& topic) {
    if (sessions.wants(topic)) return topic;
    if (!topic.starts_with(kHashedTypePrefix)) return std::nullopt;
    for (std::string& type : sessions.event_types()) {
        if (topic_of_type(type) == topic) return std::move(type);
    }
    return std::nullopt;
}

std::string envelope_id(const protocol::Event& event) {
    Bytes what;
    Writer writer(what);
    writer.integer(event.stream.publisher.value());
    writer.integer(std::uint64_t{event.stream.epoch.value()});
    writer.integer(event.sequence.value());
    // Each channel counts its own events.
    if (event.stream.channel != 0) writer.integer(event.stream.channel);
    const crypto::Digest digest = crypto::sha256(what);
    std::array<std::uint8_t, 16> bits{};
    std::copy_n(digest.begin(), bits.size(), bits.begin());
    return client::uuid_text(bits);
}

ClientPort::ClientPort(Settings settings, MemberId self, Start start, Instant now)
    : self_(self),
      envelopes_(settings.symmetric_key, start.iv_secret),
      sessions_(std::move(settings.sessions), std::move(start.sessions), now, start.seed) {}

// -- From clients ---------------------------------------------------------------------------------

void ClientPort::receive(Instant now, WallTime wall, const Endpoint& from, ByteView datagram) {
    assert(outbox_.is_empty());
    if (!from.is_loopback()) return drop_input(counters_.dropped_source);
    Result<Letter> letter = envelopes_.open(datagram);
    if (!letter) return;
    sessions_.receive(now, wall, from, std::move(*letter));
    drain();
}

void ClientPort::advance(Instant now, WallTime wall) {
    assert(outbox_.is_empty());
    sessions_.advance(now, wall);
    drain();
}

void ClientPort::change(Settings settings) {
    assert(outbox_.is_empty());
    envelopes_.set_key(settings.symmetric_key);
    sessions_.change(std::move(settings.sessions));
}

// -- From the overlay -----------------------------------------------------------------------------

void ClientPort::member_changed(Instant now, WallTime wall, const protocol::MemberChange& change) {
    assert(outbox_.is_empty());
    const MemberId member = change.member.record->member;
    if (member == self_) return;
    const std::string& name = change.member.record->name;
    const Status status = change.member.status;
    const bool is_here =
        change.kind != protocol::MemberChange::Kind::forgotten && change.member.is_present();
    const auto found = known_.find(member);
    if (found != known_.end() && (!is_here || found->second.name != name)) {
        const Known gone = std::move(found->second);
        known_.erase(found);
        shown_.erase(gone.shown);
        tell_end(now, wall, gone, status == Status::dead);
    }
    if (!is_here) return;
    const auto [where, is_new] = known_.try_emplace(member, Known{name, name});
    Known& known = where->second;
    if (is_new) {
        const bool is_taken = name == sessions_.settings().own_name || shown_.contains(name);
        if (is_taken) known.shown = fmt::format("{}@{:016x}", name, member.value());
        shown_.insert(known.shown);
        tell(now, wall, MemberEvent::in, known.shown);
    }
    const bool was_suspect = std::exchange(known.is_suspect, status == Status::suspect);
    if (known.is_suspect && !was_suspect) tell(now, wall, MemberEvent::quarantine, known.shown);
    if (!known.is_suspect && was_suspect) tell(now, wall, MemberEvent::rejoin, known.shown);
}

void ClientPort::tell_end(Instant now, WallTime wall, const Known& known, bool is_dead) {
    if (is_dead) {
        if (!known.is_suspect) tell(now, wall, MemberEvent::quarantine, known.shown);
        tell(now, wall, MemberEvent::unreachable, known.shown);
        tell(now, wall, MemberEvent::drop, known.shown);
    }
    tell(now, wall, MemberEvent::out, known.shown);
}

void ClientPort::tell(Instant now, WallTime wall, MemberEvent event, const std::string& name) {
    sessions_.member_changed(now, wall, event, name);
    drain();
}

void ClientPort::event(Instant now, const protocol::Event& event, Publisher publisher) {
    assert(outbox_.is_empty());
    if (publisher == Publisher::client_here) return;
    const std::optional<std::string> type = wanted_type(sessions_, event.topic);
    if (!type) return;
    if (const auto letter = letter_of(event, *type)) deliver(now, *letter);
}

void ClientPort::deliver(Instant now, const Letter& letter) {
    assert(outbox_.is_empty());
    sessions_.deliver(now, letter);
    drain();
}

std::optional<Letter> ClientPort::letter_of(const protocol::Event& event, const std::string& type) {
    if (wire::gossiperl::is_internal_type(type)) {
        ++counters_.unsaid_type;
        return std::nullopt;
    }
    // Check before encoding up to a megabyte in vain: Base64 only makes it longer.
    if (event.payload->size() <= kOldDatagramBytesMax) {
        Letter letter = wire::gossiperl::make_application(envelope_id(event), type, *event.payload);
        if (client::datagram_bytes(letter) <= kOldDatagramBytesMax) return letter;
    }
    ++counters_.unsaid_size;
    return std::nullopt;
}

// -- Outputs --------------------------------------------------------------------------------------

/// Call it after each input of the sessions: they accept the next only when they are drained.
void ClientPort::drain() {
    protocol::drain(sessions_,
                    Overloaded{
                        [&](client::Sessions::Send& send) { transmit(send.to, send.letter); },
                        [&](client::Sessions::Published& published) {
                            auto& message = std::get<Application>(published.letter.message);
                            outbox_.push(Publish{std::move(message.type), *message.payload});
                        },
                        [&](auto& other) { outbox_.push(std::move(other)); },
                    });
}

void ClientPort::transmit(const Endpoint& to, const Letter& letter) {
    Bytes datagram = envelopes_.seal(letter);
    // Too long: acknowledges a list that filled a datagram and had a shorter id than ours. Counted.
    if (datagram.size() > kOldDatagramBytesMax) return;
    outbox_.push(Transmit{to, std::move(datagram)});
}

void ClientPort::check_invariants() const {
    sessions_.check_invariants();
    assert(!known_.contains(self_));
    assert(known_.size() <= kMembersMax);
}

}  // namespace grapevine::overlay
