#include "client/event_log.hpp"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>
#include <variant>

#include "base/topics.hpp"
#include "client/event_run.hpp"
#include "client/packed_change.hpp"
#include "client/topic_pattern.hpp"

namespace grapevine::client {
namespace {

using control::LogItem;

/// The item with its largest alternative, its control block, its entry and the data of the heap,
/// rounded to a power of two, so that a million empty items are not free.
constexpr std::size_t kItemOverheadBytes = 256;
/// As many as a batch of datagrams usually brings.
constexpr std::size_t kSpareEventsMax = 64;

std::size_t cost_of_member(const control::MemberView& member) {
    std::size_t cost = member.name.size() + member.addresses.size() * sizeof(Endpoint);
    for (const auto& [key, value] : member.labels) cost += 64 + key.size() + value.size();
    return cost;
}

struct CostOf {
    std::size_t operator()(const LogItem::Event& event) const {
        // The fixed cost of an item includes the head of its first entry.
        const std::size_t bytes = std::max(event.entries.view().size(), BatchEntry::kHeadBytes);
        return event.publisher.size() + bytes - BatchEntry::kHeadBytes;
    }
    std::size_t operator()(const LogItem::Gap& gap) const { return gap.publisher.size(); }
    std::size_t operator()(const LogItem::Member& change) const {
        return cost_of_member(change.member);
    }
    std::size_t operator()(const LogItem::Members& changes) const {
        std::size_t cost = 0;
        for (const auto& member : changes.members) cost += sizeof(member) + cost_of_member(member);
        return cost;
    }
    std::size_t operator()(const LogItem::View& view) const { return view.fingerprint.size(); }
    std::size_t operator()(const LogItem::Record& record) const {
        std::size_t cost = 0;
        for (const auto& [key, value] : record.changes) {
            cost += 72 + key.size() + (value ? value->size() : 0);
        }
        return cost;
    }
    std::size_t operator()(const LogItem::State& state) const {
        std::size_t cost = state.key.size();
        if (!state.entry) return cost;
        cost += sizeof(*state.entry) + state.entry->key.size() + state.entry->value.size();
        for (const auto& element : state.entry->elements) cost += sizeof(element) + element.size();
        return cost;
    }
    std::size_t operator()(const LogItem::StateReload& reload) const {
        return reload.reason.size();
    }
    std::size_t operator()(const LogItem::Service& change) const {
        const control::ServiceInstance& instance = *change.instance;
        std::size_t cost = sizeof(instance) + instance.id.size() + instance.name.size();
        for (const std::string& tag : instance.tags) cost += sizeof(tag) + tag.size();
        for (const control::Labels* labels : {&instance.metadata, &instance.labels}) {
            for (const auto& [key, value] : *labels) cost += 64 + key.size() + value.size();
        }
        return cost;
    }
};

/// Shares or copies the entries of a run. `previous` are those of a dropped event, or null.
std::shared_ptr<const Bytes> bytes_to_keep(const std::shared_ptr<const Bytes>& bytes,
                                           std::shared_ptr<const Bytes> previous) {
    if (!bytes) return nullptr;
    // Room that stays unused is not in the cost of an item, so there must not be much. A run that
    // was joined from single events has grown by doubling.
    if (bytes->size() > kCopiedEntriesBytes)
        return bytes->capacity() <= bytes->size() / 4 * 5 ? bytes : std::make_shared<Bytes>(*bytes);
    const bool fits = previous.use_count() == 1 && previous->capacity() <= 2 * bytes->size() + 64;
    if (!fits) return std::make_shared<Bytes>(*bytes);
    *std::const_pointer_cast<Bytes>(previous) = *bytes;
    return previous;
}

bool has_topic(const control::Log::Filter& filter, std::string_view topic) {
    return std::ranges::any_of(filter.topics,
                               [topic](const auto& each) { return topic_matches(each, topic); });
}

bool passes(const Bytes& change, const control::Log::Filter& filter, bool /*has_topics*/) {
    return std::ranges::any_of(filter.services, [&](const auto& name) {
        return name == "*" || name == service_of(change);
    });
}

bool passes(const std::shared_ptr<const LogItem>& item, const control::Log::Filter& filter,
            bool has_topics) {
    if (const auto* const event = std::get_if<LogItem::Event>(&item->what))
        return has_topics && (event->is_run() || has_topic(filter, event->topic()));
    return std::holds_alternative<LogItem::Gap>(item->what) ? has_topics
                                                            : wants_change(filter, *item);
}

}  // namespace

std::size_t cost_of(const LogItem& item) {
    return kItemOverheadBytes + std::visit(CostOf{}, item.what);
}

EventLog::EventLog(Limits limits, std::string life, std::function<Instant()> clock)
    : limits_(limits), life_(std::move(life)), clock_(std::move(clock)) {}

EventLog::Item EventLog::Entry::item() const {
    const auto* const packed = std::get_if<Bytes>(&held);
    return packed ? std::make_shared<const LogItem>(unpack_change(*packed)) : std::get<Item>(held);
}

const LogItem::Event* EventLog::Entry::event() const {
    const auto* const whole = std::get_if<Item>(&held);
    return whole != nullptr ? std::get_if<LogItem::Event>(&(*whole)->what) : nullptr;
}

std::uint64_t EventLog::append(Instant now, LogItem item) {
    const std::uint64_t offset = next_;
    append(now, std::span(&item, 1));
    return offset;
}

void EventLog::append(Instant now, std::span<LogItem> items,
                      const std::function<bool()>& is_time_over) {
    // Readers must not miss the first items of a batch that is larger than the log.
    std::size_t unread_bytes = 0;
    for (LogItem& item : items) {
        tails_.remove_repeats(item);
        const std::size_t cost = cost_of(item);
        if (unread_bytes > 0 && unread_bytes + cost > limits_.bytes_max) {
            wake_readers();
            unread_bytes = 0;
        }
        unread_bytes += cost;
        add(now, cost, item);
    }
    if (!items.empty()) wake_readers(is_time_over);
}

void EventLog::add(Instant now, std::size_t cost, LogItem& item) {
    followers_.announce(item);
    item.offset = std::exchange(next_, next_ + count_of(item));
    tails_.add(item);
    bytes_ += cost;
    if (std::holds_alternative<LogItem::Service>(item.what)) {
        items_.push_back({item.offset, now, cost, pack_change(item)});
    } else if (const auto* const event = std::get_if<LogItem::Event>(&item.what)) {
        publisher_bytes_[event->publisher] += cost;
        items_.push_back({item.offset, now, cost, copy_of_event(item)});
    } else {
        items_.push_back(
            {item.offset, now, cost, std::make_shared<const LogItem>(std::move(item))});
    }
    make_room(now);
}

EventLog::Item EventLog::copy_of_event(const LogItem& item) {
    if (spare_.empty())
        spare_.push_back(std::make_shared<LogItem>(LogItem{0, {}, LogItem::Event()}));
    auto copy = std::const_pointer_cast<LogItem>(std::move(spare_.back()));
    spare_.pop_back();
    auto& event = std::get<LogItem::Event>(copy->what);
    auto previous = std::move(event.entries.bytes);
    copy->offset = item.offset;
    copy->seen_at = item.seen_at;
    event = std::get<LogItem::Event>(item.what);
    event.entries.bytes = bytes_to_keep(event.entries.bytes, std::move(previous));
    return copy;
}

void EventLog::lose(std::uint64_t count) {
    followers_.announce_loss();
    while (!protected_.empty()) drop_protected();
    while (!items_.empty()) drop_oldest();
    next_ += count;
    events_whole_from_ = next_;
    wake_readers();
}

void EventLog::wake_readers(const std::function<bool()>& is_time_over) {
    if (waking_depth_++ == 0)
        std::erase_if(wakes_, [](const auto& wake) { return wake.expired(); });
    // By index, because woken readers may create handles. Locked one by one, because one reader may
    // end another.
    for (std::size_t index = 0, count = wakes_.size(); index < count; ++index) {
        if (index > 0 && is_time_over && is_time_over()) break;
        if (const auto wake = wakes_[index].lock()) (*wake)();
    }
    --waking_depth_;
    followers_.wake(is_time_over);
}

void EventLog::expire(Instant now) {
    while (!protected_.empty() && protected_.front().appended_at + limits_.age_max <= now)
        drop_protected();
    while (!items_.empty() && items_.front().appended_at + limits_.age_max <= now) drop_oldest();
}

void EventLog::limit(Instant now, Limits limits) {
    limits_ = limits;
    make_room(now);
}

void EventLog::make_room(Instant now) {
    while (bytes_ > limits_.bytes_max && count() > 1) {
        const LogItem::Event* const event = items_.empty() ? nullptr : items_.front().event();
        if (items_.size() <= 1 || protected_bytes_ > limits_.bytes_max / 4) {
            drop_protected();
        } else if (event != nullptr &&
                   publisher_bytes_.at(event->publisher) <= limits_.bytes_max / 16) {
            protected_bytes_ += items_.front().cost;
            protected_.push_back(std::move(items_.front()));
            items_.pop_front();
        } else {
            drop_oldest();
        }
    }
    expire(now);
}

void EventLog::drop_oldest() {
    release(std::move(items_.front()));
    items_.pop_front();
}

void EventLog::drop_protected() {
    protected_bytes_ -= protected_.front().cost;
    release(std::move(protected_.front()));
    protected_.pop_front();
}

void EventLog::release(Entry entry) {
    bytes_ -= entry.cost;
    const LogItem::Event* const event = entry.event();
    if (const auto* const held = std::get_if<Item>(&entry.held)) {
        tails_.drop(**held);
        if (event != nullptr || std::holds_alternative<LogItem::Gap>((*held)->what))
            events_whole_from_ = std::max(events_whole_from_, entry.end());
    }
    if (event == nullptr) return;
    if (losses_.may_be_unread(entry.end())) losses_.on_dropped(now(), entry.offset, *event);
    const auto share = publisher_bytes_.find(event->publisher);
    share->second -= entry.cost;
    if (share->second == 0) publisher_bytes_.erase(share);
    Item& item = std::get<Item>(entry.held);
    if (item.use_count() > 1 || spare_.size() == kSpareEventsMax) return;
    if (event->entries.view().size() <= kCopiedEntriesBytes) spare_.push_back(std::move(item));
}

class EventLog::PageFiller {
public:
    PageFiller(Page& page, const Filter& filter, std::size_t items_max, std::size_t bytes_max)
        : page_(page), filter_(filter), items_max_(items_max), bytes_max_(bytes_max) {}

    /// Moves the page past the entries; false if it is full.
    bool take_all(const SlidingQueue<Entry>& entries) {
        if (entries.empty()) return true;
        // Most readers want only the newest entry.
        auto entry = entries.end() - 1;
        if (entry->offset > page_.next) {
            entry = std::ranges::upper_bound(entries, page_.next, {}, &Entry::offset);
            if (entry != entries.begin()) --entry;
        }
        if (entry->end() <= page_.next) ++entry;
        return std::all_of(entry, entries.end(), [this](const Entry& each) { return take(each); });
    }

    void miss_until(std::uint64_t offset) {
        if (offset > page_.next) page_.missed += offset - std::exchange(page_.next, offset);
    }

private:
    bool take(const Entry& entry) {
        miss_until(entry.offset);
        const std::uint64_t end = entry.end();
        if (std::visit([this](const auto& held) { return passes(held, filter_, has_topics_); },
                       entry.held)) {
            const bool may_be_whole = filter_.with_runs && page_.next == entry.offset;
            if (end - entry.offset > 1 && !may_be_whole) return take_singly(*entry.item());
            if (!reserve(end - entry.offset, entry.cost)) return false;
            page_.items.push_back(entry.item());
        }
        page_.next = end;
        return true;
    }

    bool take_singly(const LogItem& run) {
        ByteView batch = std::get<LogItem::Event>(run.what).entries.view();
        for (std::uint32_t index = 0; !batch.empty(); ++index) {
            const BatchEntry entry = pop_entry(batch);
            if (run.offset + index < page_.next) continue;
            if (has_topic(filter_, entry.topic)) {
                if (!reserve(1, kItemOverheadBytes + entry.size())) return false;
                page_.items.push_back(std::make_shared<LogItem>(event_of_run(run, index, entry)));
            }
            ++page_.next;
        }
        return true;
    }

    bool reserve(std::uint64_t count, std::size_t cost) {
        if (count_ >= items_max_ || (count_ > 0 && bytes_ + cost > bytes_max_)) return false;
        count_ += count;
        bytes_ += cost;
        return true;
    }

    Page& page_;
    const Filter& filter_;
    std::size_t items_max_;
    std::size_t bytes_max_;
    bool has_topics_ = !filter_.topics.empty() && TopicFilter::check(filter_.topics);
    std::uint64_t count_ = 0;
    std::size_t bytes_ = 0;
};

void EventLog::read_into(Page& page, std::uint64_t offset, const Filter& filter,
                         std::size_t items_max, std::size_t bytes_max) const {
    page.items.clear();
    page.missed = 0;
    page.next = std::clamp<std::uint64_t>(offset, 1, next_);
    PageFiller filler(page, filter, items_max, bytes_max);
    if (filler.take_all(protected_) && filler.take_all(items_)) filler.miss_until(next_);
}

std::optional<Instant> EventLog::appended_at(std::uint64_t offset) const {
    for (const SlidingQueue<Entry>* entries : {&protected_, &items_}) {
        const auto found = std::ranges::upper_bound(*entries, offset, {}, &Entry::end);
        if (found != entries->end()) return found->appended_at;
    }
    return std::nullopt;
}

std::shared_ptr<void> EventLog::on_append(std::function<void()> wake) {
    auto handle = std::make_shared<std::function<void()>>(std::move(wake));
    wakes_.push_back(handle);
    return handle;
}

std::shared_ptr<void> EventLog::want(const std::vector<std::string>& topics) {
    readers_->topics.insert(topics.begin(), topics.end());
    if (readers_->changed) readers_->changed();
    return {nullptr, [readers = readers_, topics](void*) {
                for (const std::string& topic : topics) {
                    readers->topics.erase(readers->topics.find(topic));
                }
                if (readers->changed) readers->changed();
            }};
}

std::shared_ptr<void> EventLog::declare_too_large(const std::string& prefix) {
    return {nullptr,
            [all = too_large_, entry = too_large_->insert(prefix)](void*) { all->erase(entry); }};
}

std::vector<std::string> EventLog::wanted() const {
    std::vector<std::string> topics;
    std::ranges::unique_copy(readers_->topics, std::back_inserter(topics));
    return topics;
}

void EventLog::check_invariants() const {
    std::size_t bytes = protected_bytes_;
    std::uint64_t offset = unbroken_from();
    for (const Entry& entry : items_) {
        assert(entry.item()->offset == offset);
        bytes += entry.cost;
        offset = entry.end();
    }
    assert(offset == next_);
    assert(bytes == bytes_);
    assert(bytes_ <= limits_.bytes_max || count() == 1);
}

}  // namespace grapevine::client
