#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/reader.hpp"

// Many events in one buffer, as publishers send them, the log holds them and subscribers get them.
// docs/reference/batches.md has the format.
namespace grapevine {

/// It points into its batch.
struct BatchEntry {
    static constexpr std::size_t kHeadBytes = 5;

    std::string_view topic;  ///< At most 255 bytes.
    ByteView payload;

    [[nodiscard]] std::size_t size() const { return kHeadBytes + topic.size() + payload.size(); }
};

/// Checks only that the entry is whole.
Result<BatchEntry> read_batch_entry(Reader& batch);
void append_batch_entry(Bytes& batch, const BatchEntry& entry);

/// Calls `take` with each entry of a batch that we have made or checked.
template <typename Take>
void for_each_entry(ByteView batch, Take take) {
    for (Reader reader(batch); !reader.at_end();) take(read_batch_entry(reader).value());
}

}  // namespace grapevine
