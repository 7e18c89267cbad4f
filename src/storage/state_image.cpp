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

void horizon_fields(auto& coder, Of<wire::StateHorizon> auto& horizon) {
    coder.fixed("horizon.gap", horizon.gap);
    coder.fixed("horizon.date", horizon.date);
}

Result<void> load_horizon(const Entry& entry, StateImage& image) {
    FieldReader reader(GV_TRY(checked_value(entry)));
    wire::StateHorizon horizon;
    horizon_fields(reader, horizon);
    GV_TRY_VOID(reader.finish("horizon"));
    image.horizon = horizon;
    return {};
}

void note_damaged_row(const std::string& key, StateImage& image) {
    ++image.damaged_entries;
    if (key == kMetaKey) return;
    const Bytes id = key.starts_with(kCellPrefix)
                         ? from_hex(key.substr(kCellPrefix.size())).value_or(Bytes())
                         : Bytes();
    image.damaged_ids.emplace_back(as_text(id));
    // A write with an empty key would erase the whole bucket.
    if (id.empty() && !key.empty()) image.stray_rows.push_back(key);
}

}  // namespace

std::string horizon_bucket_of(std::string_view overlay) {
    return fmt::format("horizon/{}", overlay);
}

std::string state_bucket_of(std::string_view overlay) {
    return fmt::format("{}{}", kBucketPrefix, overlay);
}

bool is_state_bucket(std::string_view bucket) {
    return bucket.starts_with(kBucketPrefix);
}

StateImage load_state(std::vector<Entry> entries, const std::vector<Entry>& horizon) {
    StateImage image;
    for (const Entry& entry : horizon) {
        if (!load_horizon(entry, image)) ++image.damaged_entries;
    }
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
            note_damaged_row(entry.key, image);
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

Batch save_horizon(std::string_view overlay, const wire::StateHorizon& horizon) {
    Bytes value;
    FieldWriter writer{Writer(value)};
    horizon_fields(writer, horizon);
    return {{checked_write(horizon_bucket_of(overlay), "horizon", value)}, Durability::lazy};
}

Batch erase_stray_rows(std::string_view overlay, const StateImage& image) {
    Batch batch{{}, Durability::lazy};
    for (const std::string& key : image.stray_rows)
        batch.writes.push_back({state_bucket_of(overlay), key, std::nullopt});
    return batch;
}

}  // namespace grapevine::storage
