#include "storage/overlay_image.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "base/limits.hpp"
#include "storage/checked.hpp"
#include "storage/limits.hpp"
#include "wire/limits.hpp"
#include "wire/native/member_fields.hpp"

namespace grapevine::storage {
namespace {

constexpr std::string_view kIdentityKey = "identity";
constexpr std::string_view kIncarnationKey = "incarnation";
constexpr std::string_view kEpochKey = "epoch";
constexpr std::string_view kStreamsKey = "streams";
constexpr std::string_view kVersionKey = "record";
constexpr std::string_view kPeersKey = "peers";
constexpr std::string_view kItemPrefix = "record/";
constexpr std::string_view kNoticePrefix = "notice/";
constexpr std::string_view kRotationKey = "rotation";
/// Stages of a rotation: install, use, remove.
constexpr std::size_t kPendingMax = 3;

Write write(std::string_view overlay, std::string_view key, const Bytes& value) {
    return checked_write(bucket_of(overlay), std::string(key), value);
}

/// Loads an entry that consists of numbers of fixed width. Changes nothing if the value is damaged.
template <typename... Numbers>
Result<void> load_numbers(std::string_view field, ByteView value, Numbers&... numbers) {
    FieldReader reader(value);
    std::tuple<Numbers...> read;
    std::apply([&](auto&... parts) { (reader.fixed(field, parts), ...); }, read);
    GV_TRY_VOID(reader.finish(field));
    std::tie(numbers...) = read;
    return {};
}
Bytes save_numbers(const auto&... numbers) {
    Bytes value;
    FieldWriter writer{Writer(value)};
    (writer.fixed("", numbers), ...);
    return value;
}

void item_fields(auto& coder, Of<wire::StateItem> auto& item) {
    coder.fixed("item.version", item.version);
    coder.flag("item.tombstone", item.is_tombstone);
    coder.sized("item.value", item.value, kRecordValueBytesMax);
}

Result<void> load_item(std::string_view key, ByteView value, OverlayImage& image) {
    FieldReader reader(value);
    wire::StateItem item;
    item.key = key.substr(kItemPrefix.size());
    reader.require("item.key", is_plain_name(item.key) && item.key.size() <= kRecordKeyBytesMax);
    item_fields(reader, item);
    GV_TRY_VOID(reader.finish("item"));
    image.own_items.push_back(std::move(item));
    return {};
}

Result<void> load_notice(ByteView value, OverlayImage& image) {
    if (image.notices.size() >= kNoticesMax) {
        return std::unexpected(Error{Error::Code::over_limit, "notice"});
    }
    image.notices.push_back(GV_TRY(wire::native::decode_notice(value)));
    return {};
}

}  // namespace

struct Peers {
    std::vector<CachedPeer> peers;
};
void fields(auto& coder, Of<Peers> auto& peers) {
    coder.long_list("peers.count", peers.peers, kPeerCacheMax, [&](auto& peer) {
        coder.fixed("peer.member", peer.member);
        coder.fixed("peer.address", peer.address.ip);
        coder.fixed("peer.port", peer.address.port);
        coder.fixed("peer.scope", peer.address.scope);
    });
}

void fields(auto& coder, Of<RotationImage> auto& rotation) {
    const auto number = [&](auto& value) { coder.fixed("rotation.number", value); };
    coder.long_list("rotation.retired", rotation.retired, kRetiredKeysMax, number);
    coder.flag("rotation.driving", rotation.is_driving);
    coder.long_list("rotation.pending", rotation.pending, kPendingMax,
                    [&](auto& notice) { coder.sized_fields("rotation.pending", notice); });
    coder.long_list("rotation.without", rotation.without, kRotationWithoutMax, number);
    coder.long_list("rotation.awaited", rotation.awaited, kMembersMax, number);
}

namespace {

Result<void> load_entry(const Entry& entry, OverlayImage& image) {
    const ByteView value = GV_TRY(checked_value(entry));
    if (entry.key.starts_with(kItemPrefix)) return load_item(entry.key, value, image);
    if (entry.key.starts_with(kNoticePrefix)) return load_notice(value, image);
    if (entry.key == kIncarnationKey) return load_numbers("incarnation", value, image.incarnation);
    if (entry.key == kEpochKey) return load_numbers("epoch", value, image.epoch);
    if (entry.key == kVersionKey) {
        return load_numbers("record", value, image.own_version, image.own_collected);
    }
    if (entry.key == kIdentityKey) {
        GV_TRY_VOID(load_numbers("identity", value, image.identity_seed));
        image.has_identity = true;
    } else if (entry.key == kStreamsKey) {
        image.streams = as_text(value);
    } else if (entry.key == kPeersKey) {
        image.peers = GV_TRY(decode_fields<Peers>(value, "peers")).peers;
    } else if (entry.key == kRotationKey) {
        image.rotation = GV_TRY(decode_fields<RotationImage>(value, "rotation"));
    } else {
        return std::unexpected(Error{Error::Code::unsupported, "entry.key"});
    }
    return {};
}

}  // namespace

std::string bucket_of(std::string_view overlay) {
    return fmt::format("overlay/{}", overlay);
}

std::string epoch_bucket_of(std::string_view overlay) {
    return fmt::format("epoch/{}", overlay);
}

std::string streams_bucket_of(std::string_view overlay) {
    return fmt::format("streams/{}", overlay);
}

OverlayImage load_overlay(const std::vector<Entry>& entries,
                          const std::vector<Entry>& epoch_entries,
                          const std::vector<Entry>& streams_entries) {
    OverlayImage image;
    for (const auto* bucket : {&entries, &epoch_entries, &streams_entries}) {
        for (const Entry& entry : *bucket) {
            if (!load_entry(entry, image)) ++image.damaged_entries;
        }
    }
    // If the version entry is lost, versions of the items must not be used again.
    for (const wire::StateItem& item : image.own_items) {
        image.own_version = std::max(image.own_version, item.version);
    }
    return image;
}

Batch save_identity(std::string_view overlay, const std::array<std::uint8_t, 32>& seed) {
    return {{write(overlay, kIdentityKey, save_numbers(seed))}, Durability::flush};
}

Batch save_incarnation(std::string_view overlay, Incarnation incarnation) {
    return {{write(overlay, kIncarnationKey, save_numbers(incarnation))}, Durability::flush};
}

Write save_epoch(std::string_view overlay, Epoch epoch) {
    return checked_write(epoch_bucket_of(overlay), std::string(kEpochKey), save_numbers(epoch));
}

Write save_streams(std::string_view overlay, std::string_view text) {
    return checked_write(streams_bucket_of(overlay), std::string(kStreamsKey),
                         Bytes(text.begin(), text.end()));
}

Batch save_own_items(std::string_view overlay, const std::vector<wire::StateItem>& items,
                     Version version, Version collected) {
    Batch batch{{}, Durability::flush};
    for (const wire::StateItem& item : items) {
        const std::string key = fmt::format("{}{}", kItemPrefix, item.key);
        // Collected tombstones are removed: `collected` covers their versions.
        if (item.is_tombstone && item.version <= collected) {
            batch.writes.push_back({bucket_of(overlay), key, std::nullopt});
            continue;
        }
        Bytes value;
        FieldWriter writer{Writer(value)};
        item_fields(writer, item);
        batch.writes.push_back(write(overlay, key, value));
    }
    batch.writes.push_back(write(overlay, kVersionKey, save_numbers(version, collected)));
    return batch;
}

Batch save_peers(std::string_view overlay, const std::vector<CachedPeer>& peers) {
    const auto end =
        peers.begin() + static_cast<std::ptrdiff_t>(std::min(peers.size(), kPeerCacheMax));
    return {{write(overlay, kPeersKey, encode_fields(Peers{{peers.begin(), end}}))},
            Durability::lazy};
}

Batch save_notice(std::string_view overlay, const wire::Notice& notice) {
    const std::string key = fmt::format("{}{}/{}", kNoticePrefix, notice.kind, notice.name);
    return {{write(overlay, key, wire::native::encode_notice(notice))}, Durability::flush};
}

Batch save_rotation(std::string_view overlay, const RotationImage& rotation) {
    Bytes value;
    write_fields(value, rotation);
    return {{write(overlay, kRotationKey, value)}, Durability::flush};
}

}  // namespace grapevine::storage
