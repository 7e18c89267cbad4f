#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "client/event_log.hpp"
#include "client/event_run.hpp"
#include "control/log.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon {

/// What happened in one overlay, on its way to the thread of the API. Any thread.
///
/// At most kNewsWaitingMax items wait, with kNewsBytesMax. Further items are only counted, until
/// the next `take`.
class News {
public:
    /// False: a call of `take` is already pending.
    [[nodiscard]] bool put(std::vector<control::LogItem> items) {
        for (control::LogItem& item : items) separate(item);
        const std::scoped_lock lock(mutex_);
        for (control::LogItem& item : items) {
            const std::size_t cost = client::cost_of(item);
            const bool is_full =
                waiting_.size() >= kNewsWaitingMax || bytes_ + cost > kNewsBytesMax;
            if (lost_ > 0 || (is_full && !waiting_.empty())) {
                lost_ += client::count_of(item);
                dropped_ += client::count_of(item);
                continue;
            }
            bytes_ += cost;
            waiting_.push_back(std::move(item));
        }
        return !std::exchange(is_awaited_, true);
    }

    struct Taken {
        std::vector<control::LogItem> items;
        std::uint64_t lost = 0;  ///< Items that were dropped after these.
    };
    [[nodiscard]] Taken take() {
        const std::scoped_lock lock(mutex_);
        is_awaited_ = false;
        bytes_ = 0;
        return {std::exchange(waiting_, {}), std::exchange(lost_, 0)};
    }

    /// All that was put has been taken.
    [[nodiscard]] bool is_empty() const {
        const std::scoped_lock lock(mutex_);
        return !is_awaited_;
    }
    [[nodiscard]] std::size_t waiting() const {
        const std::scoped_lock lock(mutex_);
        return waiting_.size();
    }
    /// Since the start of the daemon.
    [[nodiscard]] std::uint64_t dropped() const {
        const std::scoped_lock lock(mutex_);
        return dropped_;
    }

private:
    /// The protocol reuses the memory of a small payload, so another thread needs a copy.
    static void separate(control::LogItem& item) {
        auto* const event = std::get_if<control::LogItem::Event>(&item.what);
        if (event == nullptr || !event->entries.bytes) return;
        std::shared_ptr<const Bytes>& bytes = event->entries.bytes;
        if (bytes->size() <= client::kCopiedEntriesBytes) bytes = std::make_shared<Bytes>(*bytes);
    }

    mutable std::mutex mutex_;
    std::vector<control::LogItem> waiting_;
    std::size_t bytes_ = 0;
    std::uint64_t lost_ = 0;
    std::uint64_t dropped_ = 0;
    bool is_awaited_ = false;
};

}  // namespace grapevine::daemon
