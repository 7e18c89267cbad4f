#pragma once

#include <deque>
#include <utility>

#include "batch.hpp"

namespace grapevine::detail {

/// The unsent events and the failures of a publisher. It has no lock, and does no I/O.
class Outbox {
public:
    static constexpr std::size_t kBytesMax = 1 << 20;  ///< At the limit, the caller waits.
    /// The daemon's limits. At the limit, the next batch begins.
    static constexpr std::size_t kBatchBytesMax = 128 << 10, kBatchEventsMax = 1024;
    /// At the limit, the last range grows, and its outcome is unknown.
    static constexpr std::size_t kFailuresMax = 1024;

    struct Batch {
        std::uint64_t first = 0, count = 0;
        std::string entries{};
    };

    bool is_empty() const { return batches_.empty(); }
    bool fits(const BatchEntry& entry) const {
        return is_empty() || bytes_ + entry.size() <= kBytesMax;
    }
    std::uint64_t added_count() const { return added_count_; }

    void add(const BatchEntry& entry) {
        if (is_empty() || batches_.back().count == kBatchEventsMax ||
            batches_.back().entries.size() + entry.size() > kBatchBytesMax) {
            batches_.push_back({.first = added_count_});
        }
        entry.append_to(batches_.back().entries);
        ++batches_.back().count;
        ++added_count_;
        bytes_ += entry.size();
    }

    /// It must not be empty.
    Batch take() {
        Batch batch = std::move(batches_.front());
        batches_.pop_front();
        bytes_ -= batch.entries.size();
        return batch;
    }

    void add_failure(PublishFailure failure) {
        if (!failures_.empty() && continues(failures_.back(), failure)) {
            failures_.back().last = failure.last;
        } else if (failures_.size() < kFailuresMax) {
            failures_.push_back(std::move(failure));
        } else {
            failures_.back() = {failures_.back().first, failure.last,
                                "too many failures to list; flush more often", true};
        }
    }
    std::vector<PublishFailure> take_failures() { return std::exchange(failures_, {}); }

private:
    static bool continues(const PublishFailure& old, const PublishFailure& next) {
        return old.last + 1 == next.first && old.was_sent == next.was_sent &&
               old.status == next.status && old.field == next.field;
    }

    std::deque<Batch> batches_;
    std::size_t bytes_ = 0;
    std::uint64_t added_count_ = 0;
    std::vector<PublishFailure> failures_;
};

}  // namespace grapevine::detail
