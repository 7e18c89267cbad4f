#include "wire/native/feed_messages.hpp"

#include <cassert>

#include "base/event_batch.hpp"
#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/limits.hpp"
#include "wire/native/member_fields.hpp"

namespace grapevine::wire::native {
namespace {

/// Far below the end of the numbers, so that sums of sequences and counts cannot overflow.
constexpr std::uint64_t kFeedSequenceMax = std::uint64_t{1} << 63U;
constexpr std::size_t kFeedRunBytesMax = BatchEntry::kHeadBytes + kTopicBytesMax + kEventBytesMax;

void feed_fields(auto& coder, Of<FeedSubscribe> auto& subscribe) {
    coder.varint("feed.number", subscribe.feed);
    stream_fields(coder, subscribe.stream, "feed.stream", "feed.publisher");
    coder.varint("feed.first", subscribe.first, kFeedSequenceMax);
    coder.require("feed.first", subscribe.first != EventSequence());
}

void feed_fields(auto& coder, Of<FeedStop> auto& stop) {
    coder.varint("feed.number", stop.feed);
}

void feed_fields(auto& /*coder*/, Of<FeedAck> auto& /*ack*/) {}
void feed_fields(auto& /*coder*/, Of<FeedPing> auto& /*ping*/) {}

void feed_fields(auto& coder, Of<FeedRun> auto& run) {
    coder.varint("feed.number", run.feed);
    coder.varint("feed.first", run.first, kFeedSequenceMax);
    coder.require("feed.first", run.first != EventSequence());
    coder.varint("feed.count", run.count, kRunEventsMax);
    coder.require("feed.count", run.count > 0);
    coder.fixed("feed.published_at", run.published_at.unix_ms);
    coder.flag("feed.has_dependencies", run.has_dependencies);
    coder.flag("feed.is_traced", run.is_traced);
    coder.require("feed.count", run.count == 1 || (!run.has_dependencies && !run.is_traced));
    coder.fixed("feed.hops", run.hops);
    coder.varint("feed.age_ms", run.age_ms);
    coder.varint("feed.highest", run.highest, kFeedSequenceMax);
    coder.varint("feed.total_bytes", run.total_bytes,
                 run.count == 1 ? kFeedRunBytesMax : kRunBytesMax);
    coder.require("feed.total_bytes", run.total_bytes > BatchEntry::kHeadBytes);
}

void feed_fields(FieldReader& reader, FeedData& data) {
    data.bytes = reader.sized_view("feed.data", kFeedRunBytesMax);
    reader.require("feed.data", !data.bytes.empty());
}
void feed_fields(FieldWriter& writer, const FeedData& data) {
    writer.varint("feed.data", std::uint64_t{data.bytes.size()}, kFeedRunBytesMax);
}

void feed_fields(auto& coder, Of<FeedEnd> auto& end) {
    coder.varint("feed.number", end.feed);
    coder.varint("feed.lowest", end.lowest, kFeedSequenceMax);
    coder.varint("feed.highest", end.highest, kFeedSequenceMax);
    coder.require("feed.lowest", end.lowest != EventSequence() && end.lowest <= end.highest.next());
}

}  // namespace

void append_feed_message(Bytes& out, const FeedMessage& message) {
    FieldWriter writer{Writer(out)};
    writer.fixed("feed.type", static_cast<std::uint8_t>(message.index()));
    std::visit([&writer](const auto& each) { feed_fields(writer, each); }, message);
    assert(!writer.error());
}

Result<FeedMessage> pop_feed_message(ByteView& frame) {
    FieldReader reader(frame);
    std::uint8_t type = 0;
    reader.fixed("feed.type", type);
    reader.require("feed.type", type < std::variant_size_v<FeedMessage>, Error::Code::unsupported);
    FeedMessage message;
    reader.choose(message, type);
    std::visit([&reader](auto& each) { feed_fields(reader, each); }, message);
    if (const auto& error = reader.error()) return std::unexpected(*error);
    frame = frame.subspan(reader.position());
    return message;
}

}  // namespace grapevine::wire::native
