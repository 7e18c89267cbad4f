#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/containers/spares.hpp"
#include "crypto/aead.hpp"
#include "crypto/key_ring.hpp"
#include "overlay/peers/pair_keys.hpp"
#include "wire/native/announcement.hpp"
#include "wire/native/handshake.hpp"
#include "wire/native/header.hpp"

namespace grapevine::overlay {

/// Seals and opens the datagrams of one boot of a member (FORMAT.md, section 4). It owns the keys
/// and the counter. The counter is the nonce, so it never repeats, whatever the key.
///
/// The caller chooses the key and refuses replays. Buffers are reused: events allocate nothing.
class Sealer {
public:
    using Header = wire::native::DatagramHeader;

    Sealer(crypto::KeyRing ring, crypto::Life self, const std::array<std::uint8_t, 32>& boot_key)
        : self_(self), ring_(std::move(ring)), pairs_(boot_key) {}

    void set_ring(crypto::KeyRing ring);
    [[nodiscard]] const crypto::KeyRing& ring() const { return ring_; }
    [[nodiscard]] bool holds(KeyId key) const;
    /// Returns the keys of the ring in turn.
    [[nodiscard]] KeyId next_key() { return ring_.keys()[key_turn_++ % ring_.keys().size()].id; }
    [[nodiscard]] PairKeys& pairs() { return pairs_; }
    /// The key with which `sender` seals for us. Null if the ring holds no such key.
    const crypto::SubKey* key_from(PairKey& pair, KeyId key, MemberId sender) const;

    /// Seals under the next counter. The ring must hold `key`, and the kind `paired` needs the key
    /// of the pair. The kind `data` gets the tag of the pair if we have its key and there is room.
    Bytes seal(KeyId key, wire::native::DatagramKind kind, crypto::Life receiver, ByteView body);
    [[nodiscard]] std::uint64_t last_counter() const { return counter_; }
    /// Seals under the first key. `random` makes the salt unique, and thus the derived key.
    Bytes seal_announcement(const Bytes& body, std::uint64_t random);

    /// If these return true, the body is in `plaintext`.
    bool open(ByteView datagram, const Header& header, const crypto::SubKey& key,
              crypto::Life receiver);
    bool open_announcement(ByteView datagram, const wire::native::AnnouncementHead& head);
    /// Valid until the next datagram is opened. Decoded events point into it.
    [[nodiscard]] const std::shared_ptr<Bytes>& plaintext() const { return plaintext_; }
    /// Whether the tag at the end of an opened body proves the key of the pair.
    bool verify_tag(ByteView datagram, const Header& header, PairKey& pair,
                    const wire::native::TaggedBody& body);

    /// An empty buffer with room for `size` bytes.
    Bytes buffer_for(std::size_t size);
    void give_back(Bytes buffer) { buffers_.give_back(std::move(buffer)); }

private:
    const crypto::SubKey& own_key(KeyId key);
    const crypto::SubKey* key_to(PairKey& pair, KeyId key, MemberId receiver) const;
    /// Valid until the next call.
    ByteView pair_tag(const crypto::SubKey& key, std::uint64_t counter,
                      const wire::native::AssociatedData& associated, ByteView covered);

    crypto::Life self_;
    crypto::KeyRing ring_;
    PairKeys pairs_;
    /// The keys with which we seal, by ring key; derived when first needed.
    std::vector<std::pair<KeyId, crypto::SubKey>> own_keys_;
    std::size_t key_turn_ = 0;
    crypto::Aead aead_;
    std::uint64_t counter_ = 0;
    std::shared_ptr<Bytes> plaintext_ = std::make_shared<Bytes>();
    Bytes tagged_;   ///< The body that is being sealed, with the tag of the pair.
    Bytes covered_;  ///< The input of `pair_tag`.
    Bytes tag_;      ///< The result of `pair_tag`.
    Spares<Bytes, kSpareBuffersMax, kDatagramBytesMax> buffers_;
};

}  // namespace grapevine::overlay
