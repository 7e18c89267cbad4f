#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/containers/sliding_queue.hpp"
#include "base/time.hpp"
#include "client/followers.hpp"
#include "client/stream_tails.hpp"
#include "client/subscriber_losses.hpp"
#include "control/control.hpp"

namespace grapevine::client {

/// The recent events of one overlay as this daemon saw them, read by position. So a subscriber that
/// was away for a minute continues where it stopped.
///
/// A log and not a queue per subscriber: a slow or absent reader costs nothing and delays no other.
/// `Page::missed` is the number of items that it has missed before the next one. Delivery is at
/// least once: the reader stores the position, and gives it again after a crash.
///
/// Offsets count from 1 in each life of the log and are never reused. A position of another life is
/// not valid here; cursors of readers contain `life` to detect that.
///
/// Memory: `Limits`. The oldest items go first, and the newest is kept whatever its size. The age
/// counts from `append`, and is checked by `append` and `expire`. One thread.
///
/// A flood must not erase the events of other publishers. So an event is *protected* when its turn
/// comes, if its publisher holds at most a sixteenth of the bytes. Protected events fill at most a
/// quarter. Items are missing between them: `Page::missed` counts those up to the end of the page.
class EventLog final : public control::Log {
public:
    struct Limits {
        std::size_t bytes_max = 16U << 20U;
        Duration age_max = std::chrono::minutes(5);
    };

    /// `life` is new at each start. In the daemon: 64 random bits as 16 hexadecimal digits.
    /// `clock` is that of the items' `existed_at`; without it, time stands still for readers.
    EventLog(Limits limits, std::string life, std::function<Instant()> clock = {});

    /// Adds an item, removes old ones if there is no room, and wakes waiting readers. Returns its
    /// offset.
    std::uint64_t append(Instant now, control::LogItem item);
    /// The same for several, with one waking. Events are copied, into the memory of those that were
    /// dropped, so the caller can reuse its own. Other items are moved.
    void append(Instant now, std::span<control::LogItem> items,
                const std::function<bool()>& is_time_over = {});
    /// Asks `is_time_over` between two readers. If that ends it, the caller must repeat it later.
    void wake_readers(const std::function<bool()>& is_time_over = {});
    /// Leaves out the offsets of `count` items that were lost before they came here, so that
    /// readers miss them. All earlier items are dropped.
    void lose(std::uint64_t count);
    /// Whether this event or gap has been in the log. An overlay that is opened again fetches such
    /// events from other members.
    [[nodiscard]] bool is_repeated(const control::LogItem& item) const { return tails_.has(item); }
    /// Drops items that are too old.
    void expire(Instant now);
    /// Changes the limits, and drops items above them.
    void limit(Instant now, Limits limits);

    /// An `offset` before `oldest` is moved there, and `missed` is the difference (of all items,
    /// whatever the filter). One after `next` is moved back to it. The page ends before the item
    /// that would exceed `bytes_max`, but has at least one item if one matches. Invalid topic
    /// patterns (see `TopicFilter`) match nothing, so check patterns of users before. A gap has no
    /// topic and matches every filter that wants events.
    void read_into(Page& page, std::uint64_t offset, const Filter& filter, std::size_t items_max,
                   std::size_t bytes_max) const override;
    [[nodiscard]] std::uint64_t oldest() const override {
        return protected_.empty() ? unbroken_from() : protected_.front().offset;
    }
    [[nodiscard]] std::uint64_t next() const override { return next_; }
    [[nodiscard]] const std::string& life() const override { return life_; }
    [[nodiscard]] Instant now() const override { return clock_ ? clock_() : Instant(); }
    [[nodiscard]] Instant born_at() const override { return born_at_; }
    [[nodiscard]] std::vector<StreamTail> tails() const override { return tails_.list(); }
    [[nodiscard]] std::uint64_t events_whole_from() const override { return events_whole_from_; }
    void note_overrun(std::uint64_t count) override { overrun_count_ += count; }
    /// The items that subscribers have missed because they read too slowly.
    [[nodiscard]] std::uint64_t overrun_count() const { return overrun_count_; }
    void watch(const std::shared_ptr<control::Backlog>& backlog) override {
        losses_.watch(backlog);
    }
    /// Its times are those of `now`.
    [[nodiscard]] SubscriberLosses& losses() { return losses_; }
    [[nodiscard]] std::optional<Instant> appended_at(std::uint64_t offset) const override;
    /// `wake` may read, append, and create or destroy handles.
    [[nodiscard]] std::shared_ptr<void> on_append(std::function<void()> wake) override;
    [[nodiscard]] std::shared_ptr<Follower> follow(Follower wanted) override {
        return followers_.add(std::move(wanted));
    }
    void begin_idle(Follower& follower) override { followers_.begin_idle(follower); }
    void expect_gaps(const std::function<bool(const control::EventId&)>& is_behind) override {
        tails_.expect_gaps(is_behind);
    }
    void catch_up(Follower& follower) const override { followers_.catch_up(follower); }
    [[nodiscard]] std::shared_ptr<void> want(const std::vector<std::string>& topics) override;
    /// The topics of all readers, each pattern once, in order.
    [[nodiscard]] std::vector<std::string> wanted() const;
    [[nodiscard]] std::shared_ptr<void> declare_dependent() override { return dependents_; }
    [[nodiscard]] bool has_dependent() const { return dependents_.use_count() > 1; }
    [[nodiscard]] std::shared_ptr<void> declare_too_large(const std::string& prefix) override;
    /// With one entry for each reader.
    [[nodiscard]] const std::multiset<std::string>& too_large_prefixes() const {
        return *too_large_;
    }
    /// Calls `changed` whenever `wanted` may have changed. There is one listener. It may read, but
    /// not append, or create or destroy handles.
    void on_want(std::function<void()> changed) { readers_->changed = std::move(changed); }

    /// About how many readers an event of this topic wakes.
    [[nodiscard]] std::size_t reader_count(std::string_view topic) const {
        return std::max(wakes_.size(), followers_.count_of_topic(topic));
    }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] std::size_t count() const { return protected_.size() + items_.size(); }
    /// Asserts what must hold between any two calls.
    void check_invariants() const;

private:
    using Item = std::shared_ptr<const control::LogItem>;
    struct Entry {
        std::uint64_t offset = 0;
        Instant appended_at;
        std::size_t cost = 0;            ///< As a reader gets it.
        std::variant<Item, Bytes> held;  ///< Bytes: a change of a service (packed_change.hpp).

        [[nodiscard]] Item item() const;
        /// Null if it is another item.
        [[nodiscard]] const control::LogItem::Event* event() const;
        /// The offset after it.
        [[nodiscard]] std::uint64_t end() const {
            const control::LogItem::Event* const run = event();
            return offset + (run != nullptr ? run->entries.count : 1);
        }
    };
    class PageFiller;

    /// Outlives the log while there is a handle.
    struct Readers {
        std::multiset<std::string> topics;
        std::function<void()> changed;
    };

    void add(Instant now, std::size_t cost, control::LogItem& item);
    [[nodiscard]] Item copy_of_event(const control::LogItem& item);
    void make_room(Instant now);
    void drop_oldest();
    void drop_protected();
    void release(Entry entry);
    /// All items from this offset on are held.
    [[nodiscard]] std::uint64_t unbroken_from() const {
        return items_.empty() ? next_ : items_.front().offset;
    }

    Limits limits_;
    std::string life_;
    std::function<Instant()> clock_;
    Instant born_at_ = now();
    std::uint64_t next_ = 1;
    std::size_t bytes_ = 0;
    SlidingQueue<Entry> items_;
    SlidingQueue<Entry> protected_;  ///< Older than all `items_`.
    std::size_t protected_bytes_ = 0;
    std::map<std::string, std::size_t> publisher_bytes_;  ///< Of the events in both queues.
    std::vector<Item> spare_;  ///< Dropped events that no reader holds: kSpareEventsMax.
    StreamTails tails_;
    SubscriberLosses losses_;
    Followers followers_{next_, tails_, losses_};
    std::uint64_t events_whole_from_ = 1;
    std::uint64_t overrun_count_ = 0;
    std::vector<std::weak_ptr<std::function<void()>>> wakes_;
    int waking_depth_ = 0;
    std::shared_ptr<Readers> readers_ = std::make_shared<Readers>();
    std::shared_ptr<void> dependents_ = std::make_shared<char>();  ///< Each one holds a copy.
    std::shared_ptr<std::multiset<std::string>> too_large_ =
        std::make_shared<std::multiset<std::string>>();
};

/// The entries of a run are copied up to this size, so that the protocol and the log can each reuse
/// the memory of an event that they drop. Larger ones are shared.
inline constexpr std::size_t kCopiedEntriesBytes = 1024 + BatchEntry::kHeadBytes + kTopicBytesMax;

/// The memory of an item: its texts and payload, and a fixed amount for the structures around them.
std::size_t cost_of(const control::LogItem& item);

}  // namespace grapevine::client
