#include "client/event_log.hpp"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>
#include <variant>

#include "base/overloaded.hpp"
#include "client/packed_change.hpp"
#include "client/topic_pattern.hpp"

namespace grapevine::client {
namespace {

using control::LogItem;

/// The item with its largest alternative, its control block, its entry and the data of the heap,
/// rounded to a power of two, so that a million empty items are not free.
constexpr std::size_t kItemOverheadBytes = 256;

std::size_t cost_of_member(const control::MemberView& member) {
    std::size_t cost = member.name.size() + member.addresses.size() * sizeof(Endpoint);
    for (const auto& [key, value] : member.labels) cost += 64 + key.size() + value.size();
    return cost;
}

struct CostOf {
    std::size_t operator()(const LogItem::Event& event) const {
        const std::size_t payload = event.payload ? event.payload->size() : 0;
        return event.publisher.size() + event.topic.size() + payload;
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

bool passes(const Bytes& change, const control::Log::Filter& filter, const TopicFilter&) {
    return std::ranges::any_of(filter.services, [&](const auto& name) {
        return name == "*" || name == service_of(change);
    });
}

bool passes(const std::shared_ptr<const LogItem>& item, const control::Log::Filter& filter,
            const TopicFilter& topics) {
    return std::visit(
        Overloaded{[&](const LogItem::Event& event) { return topics.matches(event.topic); },
                   [&](const LogItem::Gap&) { return !topics.is_empty(); },
                   [&](const LogItem::Record&) { return filter.with_records; },
                   [&](const LogItem::StateReload&) { return !filter.state_prefixes.empty(); },
                   [&](const LogItem::State& state) {
                       return std::ranges::any_of(filter.state_prefixes, [&](const auto& prefix) {
                           return state.key.starts_with(prefix);
                       });
                   },
                   [&](const auto& /*about members*/) { return filter.with_members; }},
        item->what);
}

/// Of an event, or of the last event of a gap. Sequences of a gossiperl overlay name no event.
std::optional<control::EventId> last_event_of(const LogItem& item) {
    if (const auto* const gap = std::get_if<LogItem::Gap>(&item.what))
        return control::EventId{gap->publisher, gap->epoch, gap->last, gap->channel};
    const auto* const event = std::get_if<LogItem::Event>(&item.what);
    if (event == nullptr || event->epoch == 0) return std::nullopt;
    return control::EventId{event->publisher, event->epoch, event->sequence, event->channel};
}

}  // namespace

std::size_t cost_of(const LogItem& item) {
    return kItemOverheadBytes + std::visit(CostOf{}, item.what);
}

EventLog::EventLog(Limits limits, std::string life) : limits_(limits), life_(std::move(life)) {}

EventLog::Item EventLog::Entry::item() const {
    const auto* const packed = std::get_if<Bytes>(&held);
    return packed ? std::make_shared<const LogItem>(unpack_change(*packed)) : std::get<Item>(held);
}

std::uint64_t EventLog::append(Instant now, LogItem item) {
    item.offset = next_++;
    const std::size_t cost = cost_of(item);
    bytes_ += cost;
    if (std::holds_alternative<LogItem::Service>(item.what)) {
        items_.push_back({now, cost, pack_change(item)});
    } else {
        items_.push_back({now, cost, std::make_shared<const LogItem>(std::move(item))});
    }
    make_room(now);
    const std::uint64_t offset = next_ - 1;
    wake_readers();
    return offset;
}

void EventLog::lose(std::uint64_t count) {
    while (!items_.empty()) drop_oldest();
    next_ += count;
    wake_readers();
}

void EventLog::expect_repeats() {
    last_sequences_.clear();
    for (const Entry& entry : items_) {
        const auto* const item = std::get_if<Item>(&entry.held);
        if (const auto id = item != nullptr ? last_event_of(**item) : std::nullopt)
            last_sequences_[{id->publisher, id->epoch, id->channel}] = id->sequence;
    }
}

bool EventLog::is_repeated(const LogItem& item) const {
    if (last_sequences_.empty()) return false;
    const auto id = last_event_of(item);
    if (!id) return false;
    const auto last = last_sequences_.find({id->publisher, id->epoch, id->channel});
    return last != last_sequences_.end() && id->sequence <= last->second;
}

void EventLog::wake_readers() {
    std::erase_if(wakes_, [](const auto& wake) { return wake.expired(); });
    // A copy, because woken readers may create or destroy handles. Locked one by one, because one
    // reader may end another.
    const auto wakes = wakes_;
    for (const auto& weak : wakes) {
        if (const auto wake = weak.lock()) (*wake)();
    }
}

void EventLog::expire(Instant now) {
    while (!items_.empty() && items_.front().appended_at + limits_.age_max <= now) drop_oldest();
}

void EventLog::limit(Instant now, Limits limits) {
    limits_ = limits;
    make_room(now);
}

void EventLog::make_room(Instant now) {
    while (bytes_ > limits_.bytes_max && items_.size() > 1) drop_oldest();
    expire(now);
}

void EventLog::drop_oldest() {
    bytes_ -= items_.front().cost;
    items_.pop_front();
}

control::Log::Page EventLog::read(std::uint64_t offset, const Filter& filter, std::size_t items_max,
                                  std::size_t bytes_max) const {
    Page page;
    offset = std::max<std::uint64_t>(offset, 1);
    if (offset < oldest()) page.missed = oldest() - offset;
    page.next = std::clamp(offset, oldest(), next_);
    const auto topics = TopicFilter::parse(filter.topics);
    const TopicFilter wanted = topics ? *topics : TopicFilter{};

    std::size_t bytes = 0;
    for (auto index = static_cast<std::size_t>(page.next - oldest()); index < items_.size();
         ++index) {
        const Entry& entry = items_[index];
        if (std::visit([&](const auto& held) { return passes(held, filter, wanted); },
                       entry.held)) {
            const bool is_full = page.items.size() >= items_max ||
                                 (!page.items.empty() && bytes + entry.cost > bytes_max);
            if (is_full) break;
            page.items.push_back(entry.item());
            bytes += entry.cost;
        }
        ++page.next;
    }
    return page;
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

std::vector<std::string> EventLog::wanted() const {
    std::vector<std::string> topics;
    std::ranges::unique_copy(readers_->topics, std::back_inserter(topics));
    return topics;
}

void EventLog::check_invariants() const {
    std::size_t bytes = 0;
    std::uint64_t offset = oldest();
    for (const Entry& entry : items_) {
        assert(entry.item()->offset == offset);
        bytes += entry.cost;
        ++offset;
    }
    assert(offset == next_);
    assert(bytes == bytes_);
    assert(bytes_ <= limits_.bytes_max || items_.size() == 1);
}

}  // namespace grapevine::client
