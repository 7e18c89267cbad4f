#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"

namespace grapevine::storage {

/// How safe a write must be before messages that depend on it are sent.
enum class Durability : std::uint8_t {
    lazy,   ///< Survives a crash of the process; a power failure may lose the last changes.
    flush,  ///< Survives a power failure: identity, incarnation, keys.
};

/// One change of the key-value store, `bucket` being a namespace of keys. No value: erase; neither
/// key nor value: erase the whole bucket.
struct Write {
    std::string bucket;
    std::string key;
    std::optional<Bytes> value;
    friend bool operator==(const Write&, const Write&) = default;
};

/// Writes that are applied together or not at all.
struct Batch {
    std::vector<Write> writes;
    Durability durability = Durability::lazy;
    friend bool operator==(const Batch&, const Batch&) = default;
};

/// The latest write of each key of one bucket. They are applied together or not at all.
struct BucketChanges {
    std::string bucket;
    std::map<std::string, std::optional<Bytes>> by_key;
    Durability durability = Durability::lazy;

    [[nodiscard]] bool is_empty() const { return by_key.empty(); }
    [[nodiscard]] Batch to_batch() const {
        Batch batch{{}, durability};
        for (const auto& [key, value] : by_key) batch.writes.push_back({bucket, key, value});
        return batch;
    }
};

/// A key of a bucket with its value.
struct Entry {
    std::string key;
    Bytes value;
};

}  // namespace grapevine::storage
