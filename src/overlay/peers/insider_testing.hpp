#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "crypto/aead.hpp"
#include "overlay/testing.hpp"
#include "wire/native/codec.hpp"
#include "wire/native/handshake.hpp"
#include "wire/native/header.hpp"

// Production code never includes this file.
namespace grapevine::overlay::testing {

/// Holds the keys of a wire's overlay and follows no other rule. It can impersonate any member in
/// any life, from any address, with any counter.
class Insider {
public:
    Insider(Wire& wire, MemberId member, Boot boot, const Endpoint& at)
        : wire_(&wire), member_(member), boot_(boot), at_(at) {}

    /// Impersonates this host in its current life.
    static Insider as(Wire& wire, int host, const Endpoint& at) {
        const auto& record = wire.at(host).node().membership().self_record();
        return {wire, record->member, record->boot, at};
    }

    /// The same with the host's boot key, so that its data is sealed with the key of the pair.
    static Insider with_boot_key(Wire& wire, int host, const Endpoint& at) {
        Insider insider = as(wire, host, at);
        insider.data_kind_ = wire::native::DatagramKind::paired;
        return insider;
    }

    /// One of the keys 1 to 4. The insider can open all of them.
    void seal_with(KeyId key) { key_ = key; }
    [[nodiscard]] const Endpoint& at() const { return at_; }

    /// Sends data to `host` and returns its answers.
    std::vector<Datagram> say(int host, std::uint64_t counter, ByteView sections,
                              const std::optional<wire::native::Proof>& proof = {}) {
        const auto [member, boot] = life_of(host);
        Bytes body = wire::native::encode_data_prefix(proof);
        body.insert(body.end(), sections.begin(), sections.end());
        return wire_->inject(at_, address_of(host), seal(data_kind_, counter, member, boot, body));
    }

    /// Sends a hello to `host` and returns the cookie of the challenge; nothing if no challenge
    /// arrives.
    std::optional<wire::native::Proof> shake_hands(int host, std::uint64_t counter) {
        const auto answers =
            wire_->inject(at_, address_of(host),
                          seal(wire::native::DatagramKind::hello, counter, kNobody, Boot{},
                               wire::native::encode_hello({counter, 1, 1})));
        if (answers.empty()) return std::nullopt;
        const auto body = open(answers.front(), member_, boot_);
        const auto challenge = wire::native::decode_challenge(body.value_or(Bytes()));
        if (!challenge) return std::nullopt;
        return wire::native::Proof{challenge->cookie};
    }

    /// The sections of a data datagram to a host or to itself; empty for any other datagram.
    [[nodiscard]] Bytes read(const Datagram& datagram) const {
        std::pair<MemberId, Boot> receiver{member_, boot_};
        for (int host = 1; wire_->has(host); ++host) {
            if (address_of(host) == datagram.to) receiver = life_of(host);
        }
        const auto plain = open(datagram, receiver.first, receiver.second);
        if (!plain) return {};
        const auto body = wire::native::decode_data_body(*plain);
        if (!body) return {};
        return {body->sections.begin(), body->sections.end()};
    }

private:
    [[nodiscard]] std::pair<MemberId, Boot> life_of(int host) const {
        const auto& record = wire_->at(host).node().membership().self_record();
        return {record->member, record->boot};
    }

    [[nodiscard]] std::optional<Bytes> open(const Datagram& datagram, MemberId receiver,
                                            Boot receiver_boot) const {
        const auto header = wire::native::decode_header(datagram.bytes);
        if (!header) return std::nullopt;
        const auto key = ring_.derive(header->key, header->sender, header->boot);
        Bytes plain;
        crypto::Aead aead;
        if (!key ||
            !aead.open(*key, header->counter,
                       wire::native::associated_data(datagram.bytes, receiver, receiver_boot),
                       wire::native::sealed_body(datagram.bytes), plain)) {
            return std::nullopt;
        }
        return plain;
    }

    Bytes seal(wire::native::DatagramKind kind, std::uint64_t counter, MemberId receiver,
               Boot receiver_boot, ByteView body) {
        wire::native::HeaderBytes head =
            wire::native::encode_header({1, kind, key_, member_, boot_, 0});
        for (std::size_t index = 0; index < 8; ++index) {  // Also one that is not legal.
            head[20 + index] = static_cast<std::uint8_t>(counter >> (56 - 8 * index));
        }
        Bytes datagram(head.begin(), head.end());
        auto key = ring_.derive(key_, member_, boot_);
        if (kind == wire::native::DatagramKind::paired) {
            const auto theirs = crypto::BootKey::from_seed(boot_seed(receiver_boot)).public_half();
            const auto agreed = crypto::BootKey::from_seed(boot_seed(boot_)).agree(theirs);
            key = ring_.derive_pair(key_, *agreed, {member_, boot_}, {receiver, receiver_boot});
        }
        aead_.seal(*key, counter, wire::native::associated_data(head, receiver, receiver_boot),
                   body, datagram);
        return datagram;
    }

    Wire* wire_;
    MemberId member_;
    Boot boot_;
    Endpoint at_;
    KeyId key_{1};
    wire::native::DatagramKind data_kind_ = wire::native::DatagramKind::data;
    crypto::KeyRing ring_ = *crypto::KeyRing::make("web", {key(1), key(2), key(3), key(4)});
    crypto::Aead aead_;
};

}  // namespace grapevine::overlay::testing
