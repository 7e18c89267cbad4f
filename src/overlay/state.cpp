// Connects a node's shared map with its transfer and storage. See protocol/map/map.hpp.

#include <algorithm>
#include <utility>

#include "base/reader.hpp"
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
    for (const crypto::OverlayKey& key : rotation_.ring()) {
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

}  // namespace grapevine::overlay
