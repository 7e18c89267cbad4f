#include "base/event_batch.hpp"

#include <algorithm>
#include <cassert>

namespace grapevine {

Result<BatchEntry> read_batch_entry(Reader& batch) {
    const auto topic_bytes = GV_TRY(batch.integer<std::uint8_t>("length of the topic"));
    const auto payload_bytes = GV_TRY(batch.integer<std::uint32_t>("length of the payload"));
    const ByteView topic = GV_TRY(batch.bytes(topic_bytes, "topic"));
    const ByteView payload = GV_TRY(batch.bytes(payload_bytes, "payload"));
    return BatchEntry{as_text(topic), payload};
}

void append_batch_head(Bytes& batch, std::string_view topic, std::size_t payload_bytes) {
    Writer writer(batch);
    writer.integer(static_cast<std::uint8_t>(std::min<std::size_t>(topic.size(), UINT8_MAX)));
    writer.integer(static_cast<std::uint32_t>(payload_bytes));
    writer.bytes(as_bytes(topic));
}

void append_batch_entry(Bytes& batch, const BatchEntry& entry) {
    append_batch_head(batch, entry.topic, entry.payload.size());
    Writer(batch).bytes(entry.payload);
}

SharedBatch SharedBatch::of(const BatchEntry& entry) {
    auto bytes = std::make_shared<Bytes>();
    bytes->reserve(entry.size());
    append_batch_entry(*bytes, entry);
    return {std::move(bytes)};
}

BatchEntry SharedBatch::front() const {
    if (!bytes) return {};
    ByteView rest = view();
    const BatchEntry entry = pop_entry(rest);
    if (count > 1 || rest.empty()) return entry;
    // The topic is longer than its length byte can say.
    return {as_text(view().subspan(BatchEntry::kHeadBytes, entry.topic.size() + rest.size())),
            view().last(entry.payload.size())};
}

ByteView SharedBatch::view_from(std::uint32_t index) const {
    assert(index < count);
    ByteView rest = view();
    for (; index > 0; --index) pop_entry(rest);
    return rest;
}

SharedBatch SharedBatch::part(std::uint32_t first, std::uint32_t length) const {
    assert(length > 0 && first + length <= count);
    const ByteView from = view_from(first);
    ByteView rest = from;
    for (std::uint32_t index = 0; index < length; ++index) pop_entry(rest);
    return {std::make_shared<Bytes>(from.data(), rest.data()), length};
}

}  // namespace grapevine
