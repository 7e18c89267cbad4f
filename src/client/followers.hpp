#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "base/containers/sliding_queue.hpp"
#include "client/stream_tails.hpp"
#include "client/subscriber_losses.hpp"
#include "client/topic_index.hpp"
#include "control/log.hpp"

namespace grapevine::client {

/// Whether a reader with this filter gets an item that is neither an event nor a gap.
[[nodiscard]] bool wants_change(const control::Log::Filter& filter, const control::LogItem& item);

/// Decides which followers of a log an item concerns, and wakes only those. So a subscriber of
/// another topic costs an event nothing. See control::Log::Follower.
///
/// An item concerns a follower if reading it could give the subscriber anything: it passes the
/// filter, or it is an event that does not continue its stream, where a reader may find a gap.
class Followers {
public:
    using Follower = control::Log::Follower;

    /// The arguments are parts of the log. `next` is the offset of its next item.
    Followers(const std::uint64_t& next, const StreamTails& tails, SubscriberLosses& losses)
        : next_(next), tails_(tails), losses_(losses) {}

    // See control::Log.
    [[nodiscard]] std::shared_ptr<Follower> add(Follower wanted);
    void begin_idle(Follower& follower);
    void catch_up(Follower& follower) const;

    /// Call it before the log adds the item.
    void announce(const control::LogItem& item);
    /// Call it before the log leaves out offsets.
    void announce_loss();
    /// Wakes those that something was announced to, until `is_time_over`.
    void wake(const std::function<bool()>& is_time_over);

    /// The subscriptions that match the topic, as an upper bound.
    [[nodiscard]] std::size_t count_of_topic(std::string_view topic) const;

private:
    /// With the number of its creation, so that followers are woken in that order.
    using Entry = std::pair<std::uint64_t, Follower*>;

    void remove(Entry entry);
    void end_idle(Follower& follower);
    void make_due(Follower& follower);
    void announce_events(const control::LogItem::Event& run);

    const std::uint64_t& next_;
    const StreamTails& tails_;
    SubscriberLosses& losses_;
    std::set<Entry> all_;
    std::set<Entry> of_changes_;  ///< Their filters pass other items than events and gaps.
    TopicIndex<Entry> by_topic_;
    std::uint64_t added_ = 0;
    SlidingQueue<std::weak_ptr<Follower>> due_;
};

}  // namespace grapevine::client
