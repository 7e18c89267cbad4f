#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "storage/batch.hpp"
#include "wire/messages.hpp"

namespace grapevine::storage {

/// A peer to contact after a restart if no seed answers.
struct CachedPeer {
    MemberId member;
    Endpoint address;
    friend bool operator==(const CachedPeer&, const CachedPeer&) = default;
};

/// The state of a key rotation, besides its notice.
struct RotationImage {
    std::vector<std::uint64_t> retired;  ///< Fingerprints of removed keys.
    bool is_driving = false;
    std::vector<wire::Notice> pending;  ///< Stages that this daemon will start.
    std::vector<MemberId> without;      ///< Members that it does not wait for.
    std::vector<MemberId> awaited;      ///< Members that it waits for; ascending.
    friend bool operator==(const RotationImage&, const RotationImage&) = default;
};

/// The data of one overlay that survives a restart. Each value is stored with a checksum; damaged
/// entries are omitted and counted.
struct OverlayImage {
    bool has_identity = false;
    std::array<std::uint8_t, 32> identity_seed{};
    Incarnation incarnation;  ///< The highest ever used.
    Epoch epoch;              ///< The highest that was stored, or 0.
    std::vector<wire::StateItem> own_items;
    Version own_version;
    Version own_collected;
    std::vector<CachedPeer> peers;
    std::vector<wire::Notice> notices;
    RotationImage rotation;
    std::string streams;  ///< Where our streams of events have ended (protocol::OwnStreams).
    std::uint32_t damaged_entries = 0;
};

/// The bucket of an overlay: "overlay/NAME".
std::string bucket_of(std::string_view overlay);
/// "epoch/NAME".
std::string epoch_bucket_of(std::string_view overlay);
/// "streams/NAME".
std::string streams_bucket_of(std::string_view overlay);

/// Takes the entries of the three buckets.
OverlayImage load_overlay(const std::vector<Entry>& entries,
                          const std::vector<Entry>& epoch_entries = {},
                          const std::vector<Entry>& streams_entries = {});

// Each returns the writes for one change. The runtime applies them in order.
Batch save_identity(std::string_view overlay, const std::array<std::uint8_t, 32>& seed);
Batch save_incarnation(std::string_view overlay, Incarnation incarnation);
Write save_epoch(std::string_view overlay, Epoch epoch);
Write save_streams(std::string_view overlay, std::string_view text);
Batch save_own_items(std::string_view overlay, const std::vector<wire::StateItem>& items,
                     Version version, Version collected);
Batch save_peers(std::string_view overlay, const std::vector<CachedPeer>& peers);
Batch save_notice(std::string_view overlay, const wire::Notice& notice);
Batch save_rotation(std::string_view overlay, const RotationImage& rotation);

}  // namespace grapevine::storage
