// Connects a node's shared map with its transfer and storage. See protocol/map/map.hpp.

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/mutant.hpp"
#include "base/reader.hpp"
#include "base/text.hpp"
#include "crypto/hash.hpp"
#include "crypto/keyed_hash.hpp"
#include "overlay/overlay.hpp"

namespace grapevine::overlay {

protocol::SharedMap::Hash keyed_state_hash() {
    return [hash = crypto::KeyedHash()](const wire::StateSalt& salt, ByteView bytes) {
        Bytes key;
        Writer writer(key);
        writer.integer(salt.created.value());
        writer.integer(salt.random);
        crypto::KeyedHash::Key fixed{};
        std::ranges::copy(key, fixed.begin());
        const auto value = hash(fixed, bytes);
        return protocol::StateHash{value.high, value.low};
    };
}

void Overlay::persist_state(const protocol::Node::PersistState& changed) {
    storage::Batch batch;
    std::vector<std::pair<std::string, std::optional<Bytes>>> cells;
    cells.reserve(changed.writes.size());
    for (const auto& write : changed.writes) cells.emplace_back(write.id, write.cell);
    for (storage::Write& write : storage::save_cells(settings_.name, cells).writes) {
        batch.writes.push_back(std::move(write));
    }
    if (changed.is_meta_changed) {
        const auto meta = node_.state().meta();
        batch.writes.push_back(storage::save_state_meta(settings_.name, meta.salt, meta.floor));
    }
    if (changed.is_horizon_changed)
        persist(storage::save_horizon(settings_.name, node_.state().floor().horizon()));
    if (!batch.writes.empty()) persist(std::move(batch));
}

std::vector<crypto::OverlayKey> Overlay::copy_keys() const {
    std::vector<crypto::OverlayKey> keys;
    for (const crypto::OverlayKey& key : admin_.rotation().ring()) {
        Bytes info;
        Writer writer(info);
        writer.bytes(as_bytes("grapevine v1 copy"));
        writer.integer(static_cast<std::uint8_t>(settings_.name.size()));
        writer.bytes(as_bytes(settings_.name));
        writer.integer(key.id.value());
        crypto::OverlayKey derived{key.id, {}};
        crypto::hkdf_sha256(key.secret.view(), {}, info, derived.secret.writable());
        keys.push_back(std::move(derived));
    }
    return keys;
}

namespace {

crypto::OverlayKey copy_key_of_pair(const crypto::OverlayKey& key, const PairKey& pair,
                                    std::string_view holder) {
    crypto::OverlayKey derived{key.id, {}};
    crypto::hkdf_sha256(pair.agreed.view(), key.secret.view(), as_bytes(holder),
                        derived.secret.writable());
    return derived;
}

}  // namespace

std::optional<Overlay::CopyKey> Overlay::key_to_fetch(Instant now, MemberId from) {
    if (!ledger().is_enforced()) return CopyKey{copy_keys().front(), ""};
    return stream_key_of_pair(now, from, "");
}

std::optional<Overlay::CopyKey> Overlay::key_for_feeds(Instant now, MemberId from) {
    return stream_key_of_pair(now, from, kFeedsHolderSuffix);
}

MemberId Overlay::member_of_holder(std::string_view holder) {
    return MemberId(parse_number<std::uint64_t>(holder.substr(0, 16), 16).value_or(0));
}

std::optional<Overlay::CopyKey> Overlay::stream_key_of_pair(Instant now, MemberId with,
                                                            std::string_view suffix) {
    const Peer* const peer = route(with);
    const PairKey* const pair = peer == nullptr ? nullptr : pair_with(now, with, peer->boot);
    if (pair == nullptr) return std::nullopt;
    const std::string holder =
        fmt::format("{:016x}{:016x}{}", identity_.member().value(), boot_.value(), suffix);
    return CopyKey{copy_key_of_pair(copy_keys().front(), *pair, holder), holder};
}

std::optional<crypto::OverlayKey> Overlay::key_to_serve(Instant now, KeyId id,
                                                        std::string_view holder) {
    constexpr std::size_t kDigits = 16;
    const std::vector<crypto::OverlayKey> keys = copy_keys();
    const auto key = std::ranges::find(keys, id, &crypto::OverlayKey::id);
    if (key == keys.end()) return std::nullopt;
    if (holder.empty() && (!ledger().is_enforced() || GV_MUTANT(copy_for_anybody))) return *key;
    if (holder.size() < 2 * kDigits) return std::nullopt;
    const std::string_view suffix = holder.substr(2 * kDigits);
    if (!suffix.empty() && suffix != kFeedsHolderSuffix) return std::nullopt;
    const auto boot = parse_number<std::uint64_t>(holder.substr(kDigits, kDigits), 16);
    const PairKey* const pair =
        boot ? pair_with(now, member_of_holder(holder), Boot(*boot)) : nullptr;
    if (pair == nullptr) return std::nullopt;
    return copy_key_of_pair(*key, *pair, holder);
}

}  // namespace grapevine::overlay
