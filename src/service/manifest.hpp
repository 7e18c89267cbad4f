#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string_view>

#include "control/state.hpp"
#include "crypto/hash.hpp"
#include "service/host_table.hpp"
#include "service/publication.hpp"

// The signed description of a host ends with a *manifest*: the SHA-256 of all its instances. A
// reader that gets the description together with several instances checks one signature for all.
// Each instance keeps its own signature, for when it arrives alone.
namespace grapevine::service {

/// For fewer instances, the manifest would save less than its bytes cost.
inline constexpr std::size_t kManifestInstancesMin = 3;

/// `instances`: all those of one host.
[[nodiscard]] crypto::Digest digest_of_instances(const InstanceContents& instances);
/// `instances`: all those of one host, and no other entry.
[[nodiscard]] std::optional<crypto::Digest> manifest_of(const Entries& instances);

struct EntryChange {
    std::string_view key;
    const control::StateEntryView* entry = nullptr;  ///< Null: it is removed.
};
using ProvenEntries = std::set<const control::StateEntryView*>;

/// The instances among `changes` whose content a manifest among them proves. `held` has the other
/// instances of their hosts. Our own are left out, so that we repair a damaged signature.
[[nodiscard]] ProvenEntries proven_by_manifests(std::string_view overlay, const HostTable& held,
                                                std::span<const EntryChange> changes);

}  // namespace grapevine::service
