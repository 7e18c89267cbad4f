#include "storage/state_image.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/fields.hpp"
#include "storage/checked.hpp"
#include "wire/limits.hpp"

namespace grapevine::storage {
namespace {

constexpr std::string_view kBucketPrefix = "state/";
constexpr std::string_view kMetaKey = "meta";
constexpr std::string_view kCellPrefix = "cell/";

/// The fields of the entry `meta`.
void meta_fields(auto& coder, Of<wire::StateSalt> auto& salt, Of<wire::StateFloor> auto& floor) {
    coder.fixed("meta.salt", salt.created);
    coder.fixed("meta.salt", salt.random);
    coder.fixed("meta.birth", floor.birth);
    coder.fixed("meta.synced", floor.synced);
    coder.long_list("meta.raises", floor.raises, kFloorRaisesMax, [&](auto& raise) {
        coder.fixed("raise.at", raise.at);
        coder.fixed("raise.by", raise.by);
        coder.fixed("raise.members", raise.members);
    });
    coder.require("meta.raises", std::ranges::is_sorted(floor.raises));
}

Result<void> load_meta(ByteView value, StateImage& image) {
    FieldReader reader(value);
    wire::StateSalt salt;
    wire::StateFloor floor;
    meta_fields(reader, salt, floor);
    GV_TRY_VOID(reader.finish("meta"));
    image.salt = salt;
    image.floor = std::move(floor);
    return {};
}

}  // namespace

std::string state_bucket_of(std::string_view overlay) {
    return fmt::format("{}{}", kBucketPrefix, overlay);
}

bool is_state_bucket(std::string_view bucket) {
    return bucket.starts_with(kBucketPrefix);
}

StateImage load_state(std::vector<Entry> entries) {
    StateImage image;
    image.cells.reserve(entries.size());
    for (Entry& entry : entries) {
        const auto value = checked_value(entry);
        if (value && entry.key == kMetaKey) {
            if (!load_meta(*value, image)) ++image.damaged_entries;
        } else if (value && entry.key.starts_with(kCellPrefix)) {
            // Without a copy: the map can have a gigabyte.
            entry.value.erase(entry.value.begin(), entry.value.end() - std::ssize(*value));
            image.cells.push_back(std::move(entry.value));
        } else {
            ++image.damaged_entries;
        }
    }
    return image;
}

Batch save_cells(std::string_view overlay,
                 const std::vector<std::pair<std::string, std::optional<Bytes>>>& cells) {
    Batch batch{{}, Durability::lazy};
    batch.writes.reserve(cells.size());
    const std::string bucket = state_bucket_of(overlay);
    for (const auto& [id, cell] : cells) {
        // Ids are binary, and keys of the store are text.
        std::string key = fmt::format("{}{}", kCellPrefix, to_hex(as_bytes(id)));
        if (cell) {
            batch.writes.push_back(checked_write(bucket, std::move(key), *cell));
        } else {
            batch.writes.push_back({bucket, std::move(key), std::nullopt});
        }
    }
    return batch;
}

Write save_state_meta(std::string_view overlay, const wire::StateSalt& salt,
                      const wire::StateFloor& floor) {
    Bytes value;
    FieldWriter writer{Writer(value)};
    meta_fields(writer, salt, floor);
    return checked_write(state_bucket_of(overlay), std::string(kMetaKey), value);
}

Write erase_state(std::string_view overlay) {
    return {state_bucket_of(overlay), "", std::nullopt};
}

}  // namespace grapevine::storage
