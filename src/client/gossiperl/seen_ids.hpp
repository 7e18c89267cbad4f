#pragma once

#include <cstddef>
#include <string_view>

#include "base/bytes.hpp"
#include "client/gossiperl/latest_used.hpp"
#include "client/limits.hpp"
#include "crypto/hash.hpp"

namespace grapevine::client {

/// Remembers the ids of messages, so that each is processed once.
///
/// The old protocol has no protection against loops: original daemons forward messages to each
/// other without end. This memory stops such a loop. A copy therefore counts as a new use of the
/// id, so that an id that keeps returning is never forgotten.
///
/// Stores hashes (SHA-256) instead of texts, because an id may have 1 kB. About 150 bytes each, at
/// most `capacity`. The id that was not used for the longest time is forgotten first.
class SeenIds {
public:
    /// `capacity` is above zero.
    explicit SeenIds(std::size_t capacity = kSeenIdsMax) : ids_(capacity) {}

    /// True if the id is new.
    bool insert(std::string_view id) { return ids_.use(crypto::sha256(as_bytes(id))).is_new; }
    /// Does not count as a use.
    [[nodiscard]] bool contains(std::string_view id) const {
        return ids_.find(crypto::sha256(as_bytes(id))) != nullptr;
    }
    [[nodiscard]] std::size_t size() const { return ids_.size(); }
    void check_invariants() const { ids_.check_invariants(); }

private:
    struct Nothing {};
    LatestUsed<crypto::Digest, Nothing> ids_;
};

}  // namespace grapevine::client
