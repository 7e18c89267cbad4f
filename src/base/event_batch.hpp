#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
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
/// Appends all of an entry but its payload.
void append_batch_head(Bytes& batch, std::string_view topic, std::size_t payload_bytes);

/// Returns the first entry of a batch that we have made or checked, and removes it from the view.
inline BatchEntry pop_entry(ByteView& batch) {
    const std::uint8_t* const head = batch.data();
    const std::size_t payload_bytes = std::size_t{head[1]} << 24U | std::size_t{head[2]} << 16U |
                                      std::size_t{head[3]} << 8U | head[4];
    const BatchEntry entry{as_text(batch.subspan(BatchEntry::kHeadBytes, head[0])),
                           batch.subspan(BatchEntry::kHeadBytes + head[0], payload_bytes)};
    batch = batch.subspan(entry.size());
    return entry;
}

/// Calls `take` with each entry of such a batch.
template <typename Take>
void for_each_entry(ByteView batch, Take take) {
    while (!batch.empty()) take(pop_entry(batch));
}

/// Whether `next` may follow in a run that begins with `first`, and has `count` entries and
/// `bytes`.
inline bool fits_run(const BatchEntry& first, std::size_t count, std::size_t bytes,
                     const BatchEntry& next) {
    return count < kRunEventsMax && bytes + next.size() <= kRunBytesMax &&
           first.payload.size() <= kRunPayloadBytesMax &&
           next.payload.size() <= kRunPayloadBytesMax;
}

/// The topics and payloads of a run of events, as a well-formed batch. Copies share the bytes, so
/// a run goes from its publisher through the retention and the log to a subscriber without a copy
/// for each event. A single event is a run of one.
struct SharedBatch {
    /// Null stands for one event without a topic and a payload.
    std::shared_ptr<const Bytes> bytes;
    std::uint32_t count = 1;

    /// Copies one event. A message of gossiperl can have a topic above 255 bytes. `front` returns
    /// such a topic whole, but `view` is then no batch that others can read.
    static SharedBatch of(const BatchEntry& entry);

    [[nodiscard]] ByteView view() const { return bytes ? ByteView(*bytes) : ByteView(); }
    [[nodiscard]] BatchEntry front() const;
    /// The entries from the one with this index on, which is below `count`.
    [[nodiscard]] ByteView view_from(std::uint32_t index) const;
    /// Copies `length` entries, from the one with the index `first` on.
    [[nodiscard]] SharedBatch part(std::uint32_t first, std::uint32_t length) const;

    template <typename Take>
    void for_each(Take take) const {
        if (count > 1) return for_each_entry(view(), std::move(take));
        take(front());
    }
};

}  // namespace grapevine
