#include "overlay/peers/sealer.hpp"

#include <algorithm>
#include <bit>
#include <cassert>

#include "base/mutant.hpp"
#include "base/reader.hpp"
#include "crypto/hash.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {

namespace native = wire::native;

void Sealer::set_ring(crypto::KeyRing ring) {
    ring_ = std::move(ring);
    own_keys_.clear();
    pairs_.forget_subkeys();
}

bool Sealer::holds(KeyId key) const {
    return find_by(ring_.keys(), &crypto::OverlayKey::id, key) != nullptr;
}

const crypto::SubKey& Sealer::own_key(KeyId key) {
    const auto found = std::ranges::find(own_keys_, key, &std::pair<KeyId, crypto::SubKey>::first);
    if (found != own_keys_.end()) return found->second;
    const auto derived = ring_.derive(key, self_.member, self_.boot);
    assert(derived && "we seal with keys of our ring");
    return own_keys_.emplace_back(key, *derived).second;
}

const crypto::SubKey* Sealer::key_to(PairKey& pair, KeyId key, MemberId receiver) const {
    if (pair.out.key_id != key) {
        const auto derived = ring_.derive_pair(key, pair.agreed, self_, {receiver, pair.boot});
        if (!derived) return nullptr;
        pair.out = {key, *derived};
    }
    return &pair.out.key;
}

const crypto::SubKey* Sealer::key_from(PairKey& pair, KeyId key, MemberId sender) const {
    if (pair.in.key_id != key) {
        const auto derived = ring_.derive_pair(key, pair.agreed, {sender, pair.boot}, self_);
        if (!derived) return nullptr;
        pair.in = {key, *derived};
    }
    return &pair.in.key;
}

/// The tag of an empty plaintext, with `covered` as further associated data. Its nonce is the
/// counter of the datagram, under which nothing else is sealed with the key of the pair.
ByteView Sealer::pair_tag(const crypto::SubKey& key, std::uint64_t counter,
                          const native::AssociatedData& associated, ByteView covered) {
    covered_.assign(associated.begin(), associated.end());
    covered_.insert(covered_.end(), covered.begin(), covered.end());
    tag_.clear();
    aead_.seal(key, counter, covered_, {}, tag_);
    return tag_;
}

Bytes Sealer::seal(KeyId key, native::DatagramKind kind, crypto::Life receiver, ByteView body) {
    const bool is_paired = kind == native::DatagramKind::paired;
    const bool is_data = kind == native::DatagramKind::data;
    if (!(GV_MUTANT(reuse_counter) && (is_data || is_paired) && counter_ % 16 == 15)) ++counter_;
    Header header;
    header.kind = kind;
    header.key = key;
    header.sender = self_.member;
    header.boot = self_.boot;
    header.counter = counter_;
    const native::HeaderBytes head = native::encode_header(header);
    const auto associated = native::associated_data(head, receiver.member, receiver.boot);
    PairKey* pair = pairs_.find(receiver.member, receiver.boot);
    const crypto::SubKey* shared = pair == nullptr ? nullptr : key_to(*pair, key, receiver.member);
    if (is_data && shared != nullptr &&
        body.size() + native::kPairTagSectionBytes <= kPacketBytesMax) {
        tagged_.assign(body.begin(), body.end());
        native::append_pair_tag(tagged_, pair_tag(*shared, counter_, associated, body));
        body = tagged_;
    }
    Bytes datagram = buffer_for(head.size() + body.size() + native::kTagBytes);
    datagram.assign(head.begin(), head.end());
    aead_.seal(is_paired ? *shared : own_key(key), counter_, associated, body, datagram);
    assert(datagram.size() <= kDatagramBytesMax);
    return datagram;
}

Bytes Sealer::seal_announcement(const Bytes& body, std::uint64_t random) {
    native::AnnouncementHead head;
    head.key = ring_.sending();
    Bytes named = body;
    Writer(named).integer(random);
    std::ranges::copy_n(crypto::sha256(named).begin(), kAnnouncementSaltBytes, head.salt.begin());

    const auto key = ring_.derive_announcement(head.key, head.salt);
    assert(key && "the ring derives for its own first key");
    const native::AnnouncementHeadBytes bytes = native::encode_announcement_head(head);
    Bytes datagram(bytes.begin(), bytes.end());
    aead_.seal(*key, 0, bytes, body, datagram);
    return datagram;
}

bool Sealer::open(ByteView datagram, const Header& header, const crypto::SubKey& key,
                  crypto::Life receiver) {
    plaintext_->clear();
    const auto associated = native::associated_data(datagram, receiver.member, receiver.boot);
    return aead_.open(key, header.counter, associated, native::sealed_body(datagram), *plaintext_)
        .has_value();
}

bool Sealer::open_announcement(ByteView datagram, const native::AnnouncementHead& head) {
    plaintext_->clear();
    const auto key = ring_.derive_announcement(head.key, head.salt);
    return key && aead_.open(*key, 0, datagram.first(native::kAnnouncementHeadBytes),
                             native::sealed_announcement(datagram), *plaintext_);
}

bool Sealer::verify_tag(ByteView datagram, const Header& header, PairKey& pair,
                        const native::TaggedBody& body) {
    const crypto::SubKey* key = key_from(pair, header.key, header.sender);
    if (key == nullptr) return false;
    const auto associated = native::associated_data(datagram, self_.member, self_.boot);
    const ByteView tag = pair_tag(*key, header.counter, associated, body.covered);
    return crypto::constant_time_equal(tag.first(native::kPairTagBytes), body.tag);
}

Bytes Sealer::buffer_for(std::size_t size) {
    Bytes buffer = buffers_.take();
    // Rounded up, so that a buffer that is reused grows only a few times.
    buffer.reserve(std::min(std::bit_ceil(size), kDatagramBytesMax));
    return buffer;
}

}  // namespace grapevine::overlay
