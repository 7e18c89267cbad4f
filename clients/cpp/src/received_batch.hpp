#pragma once

#include "batch.hpp"
#include "wire.hpp"

namespace grapevine::detail {

/// An item `batch` of a subscription. It makes events and cursors only when they are asked for.
class ReceivedBatch {
public:
    /// Throws Error if the entries are malformed.
    ReceivedBatch(Json item, std::string_view entries)
        : entries_(entries),
          cursor_(item["cursor"].text()),
          life_(item["life"].text()),
          publisher_(item["publisher"].text()),
          id_prefix_(publisher_ + "-" + std::to_string(item["epoch"].number()) + "-"),
          channel_(item["channel"].number()),
          offset_(item["offset"].number()),
          sequence_(item["sequence"].number()),
          published_at_(Duration(item["published_at_ms"].number())) {
        for (; !entries.empty(); ++count_) events_left_ += !BatchEntry::take(entries).topic.empty();
    }

    bool has_event() const { return events_left_ > 0; }

    /// Needs `has_event()`.
    Event take() {
        std::string_view rest = std::string_view(entries_).substr(taken_bytes_);
        BatchEntry entry;
        for (; entry.topic.empty(); ++taken_count_) entry = BatchEntry::take(rest);
        taken_bytes_ = entries_.size() - rest.size();
        --events_left_;
        const std::int64_t sequence = sequence_ + taken_count_ - 1;
        std::string id = id_prefix_ + std::to_string(sequence);
        if (channel_ != 0) id += "-" + std::to_string(channel_);
        return {std::move(id),
                std::string(entry.topic),
                std::string(entry.payload),
                publisher_,
                sequence,
                published_at_};
    }

    /// The entries of the cursor that have changed so far.
    std::string cursor() const {
        const std::int64_t passed = has_event() ? taken_count_ : count_;
        if (passed == 0) return "";
        return cursor_ + (cursor_.empty() ? "at:" : ",at:") + life_ + "-" +
               std::to_string(offset_ + passed) + "," + id_prefix_ + std::to_string(channel_) +
               ":" + std::to_string(sequence_ + passed - 1);
    }

private:
    std::string entries_, cursor_, life_, publisher_, id_prefix_;
    std::int64_t channel_, offset_, sequence_;
    std::chrono::sys_time<Duration> published_at_;
    std::int64_t count_ = 0, taken_count_ = 0, events_left_ = 0;
    std::size_t taken_bytes_ = 0;
};

}  // namespace grapevine::detail
