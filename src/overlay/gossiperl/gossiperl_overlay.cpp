#include "overlay/gossiperl/gossiperl_overlay.hpp"

#include <utility>

#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "client/gossiperl/uuid.hpp"
#include "wire/gossiperl/codec.hpp"

namespace grapevine::overlay {

using gossiperl::Node;

GossiperlOverlay::GossiperlOverlay(Settings settings, Start start, Instant now)
    : envelopes_(settings.symmetric_key, start.iv_secret),
      random_(start.seed),
      node_(std::move(settings.node), std::move(start.sessions), now, random_.next()),
      now_(now) {}

void GossiperlOverlay::receive(Instant now, WallTime wall, Via via, const Endpoint& from,
                               ByteView datagram) {
    now_ = now;
    auto letter = envelopes_.open(datagram);
    if (!letter) {
        statistics_.count_failure(now, "message-failed-decode-in");
        return;
    }
    const std::string_view type = wire::gossiperl::payload_type(letter->message);
    const auto* message = std::get_if<wire::gossiperl::Application>(&letter->message);
    // Count like the original: datagram size for protocol messages, envelope size for forwarded
    // ones.
    statistics_.count(now, type, Statistics::Direction::in,
                      message == nullptr ? datagram.size() : message->envelope->size());
    node_.receive(now, wall, via, from, std::move(*letter));
}

wire::gossiperl::Letter GossiperlOverlay::letter_of(std::string type, Bytes payload) {
    return wire::gossiperl::make_application(client::uuid_text(random_), std::move(type),
                                             std::move(payload));
}

std::string GossiperlOverlay::publish(Instant now, WallTime wall, std::string type, Bytes payload) {
    now_ = now;
    auto letter = letter_of(std::move(type), std::move(payload));
    std::string id = letter.id;
    node_.publish(now, wall, std::move(letter));
    return id;
}

void GossiperlOverlay::send_to(Instant now, const Endpoint& to, std::string type, Bytes payload) {
    now_ = now;
    node_.send_to(now, to, letter_of(std::move(type), std::move(payload)));
}

void GossiperlOverlay::take_bridged(Instant now, wire::gossiperl::Letter letter,
                                    Node::Reach reach) {
    now_ = now;
    node_.take_bridged(now, std::move(letter), reach);
}

void GossiperlOverlay::advance(Instant now, WallTime wall) {
    now_ = now;
    node_.advance(now, wall);
}

void GossiperlOverlay::change(Instant now, Settings settings) {
    now_ = now;
    envelopes_.set_key(settings.symmetric_key);
    node_.change(now, std::move(settings.node));
}

void GossiperlOverlay::leave(Instant now, WallTime wall) {
    now_ = now;
    node_.leave(now, wall);
}

std::optional<GossiperlOverlay::Action> GossiperlOverlay::poll() {
    std::optional<Action> next;
    while (!next) {
        auto action = node_.poll();
        if (!action) break;
        std::visit(Overloaded{
                       [&](Node::Send& send) { next = transmit(send); },
                       [&](auto& other) { next = std::move(other); },
                   },
                   *action);
    }
    return next;
}

/// Nothing if the letter is too long for a datagram; the envelopes have counted it.
std::optional<GossiperlOverlay::Transmit> GossiperlOverlay::transmit(const Node::Send& send) {
    Bytes datagram = envelopes_.seal(send.letter);
    if (datagram.size() > kOldDatagramBytesMax) return std::nullopt;
    statistics_.count(now_, wire::gossiperl::payload_type(send.letter.message),
                      Statistics::Direction::out, datagram.size());
    return Transmit{send.via, send.to, std::move(datagram)};
}

}  // namespace grapevine::overlay
