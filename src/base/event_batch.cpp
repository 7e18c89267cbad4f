#include "base/event_batch.hpp"

#include <cassert>

namespace grapevine {

Result<BatchEntry> read_batch_entry(Reader& batch) {
    const auto topic_bytes = GV_TRY(batch.integer<std::uint8_t>("length of the topic"));
    const auto payload_bytes = GV_TRY(batch.integer<std::uint32_t>("length of the payload"));
    const ByteView topic = GV_TRY(batch.bytes(topic_bytes, "topic"));
    const ByteView payload = GV_TRY(batch.bytes(payload_bytes, "payload"));
    return BatchEntry{as_text(topic), payload};
}

void append_batch_entry(Bytes& batch, const BatchEntry& entry) {
    assert(entry.topic.size() <= UINT8_MAX);
    Writer writer(batch);
    writer.integer(static_cast<std::uint8_t>(entry.topic.size()));
    writer.integer(static_cast<std::uint32_t>(entry.payload.size()));
    writer.bytes(as_bytes(entry.topic));
    writer.bytes(entry.payload);
}

}  // namespace grapevine
