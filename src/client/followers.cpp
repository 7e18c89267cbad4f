#include "client/followers.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/overloaded.hpp"

namespace grapevine::client {

using control::LogItem;

bool wants_change(const control::Log::Filter& filter, const LogItem& item) {
    return std::visit(
        Overloaded{[&](const LogItem::Record&) { return filter.with_records; },
                   [&](const LogItem::StateReload&) { return !filter.state_prefixes.empty(); },
                   [&](const LogItem::State& state) {
                       return std::ranges::any_of(filter.state_prefixes, [&](const auto& prefix) {
                           return state.key.starts_with(prefix);
                       });
                   },
                   [&](const LogItem::Service& change) {
                       return std::ranges::any_of(filter.services, [&](const auto& name) {
                           return name == "*" || name == change.instance->name;
                       });
                   },
                   [&](const auto& /*about members*/) { return filter.with_members; }},
        item.what);
}

std::shared_ptr<Followers::Follower> Followers::add(Follower wanted) {
    const Entry entry{++added_, std::make_unique<Follower>(std::move(wanted)).release()};
    std::shared_ptr<Follower> follower(entry.second, [this, entry](Follower* ended) {
        const std::unique_ptr<Follower> owned(ended);
        remove(entry);
    });
    follower->self = follower;
    const control::Log::Filter& filter = follower->filter;
    all_.insert(entry);
    for (const std::string& pattern : filter.topics) by_topic_.add(pattern, entry);
    if (filter.with_members || filter.with_records || !filter.state_prefixes.empty() ||
        !filter.services.empty())
        of_changes_.insert(entry);
    return follower;
}

void Followers::remove(Entry entry) {
    Follower& follower = *entry.second;
    // The backlog of a disconnected program goes on counting its losses.
    end_idle(follower);
    all_.erase(entry);
    of_changes_.erase(entry);
    for (const std::string& pattern : follower.filter.topics) by_topic_.remove(pattern, entry);
}

void Followers::begin_idle(Follower& follower) {
    follower.is_idle = true;
    follower.offset = next_;
    if (follower.backlog) follower.backlog->offset = control::Backlog::kIdle;
}

void Followers::catch_up(Follower& follower) const {
    if (!follower.is_idle || follower.offset == next_) return;
    if (follower.has_sequences) tails_.append_since(follower.offset, follower.passed);
    follower.offset = next_;
}

void Followers::end_idle(Follower& follower) {
    if (!follower.is_idle) return;
    catch_up(follower);
    follower.is_idle = false;
    if (!follower.backlog) return;
    follower.backlog->offset = next_;
    losses_.expect_unread(next_);
}

void Followers::make_due(Follower& follower) {
    end_idle(follower);
    if (!std::exchange(follower.is_due, true)) due_.push_back(std::weak_ptr(follower.self));
}

void Followers::announce(const LogItem& item) {
    if (const auto* const run = std::get_if<LogItem::Event>(&item.what))
        return announce_events(*run);
    const bool is_gap = std::holds_alternative<LogItem::Gap>(item.what);
    for (const auto& [number, each] : is_gap ? all_ : of_changes_) {
        if (is_gap ? !each->filter.topics.empty() : wants_change(each->filter, item))
            make_due(*each);
    }
}

void Followers::announce_events(const LogItem::Event& run) {
    if (by_topic_.is_empty()) return;
    if (!tails_.is_continued_by(run)) {
        for (const auto& [number, each] : all_) {
            if (each->has_sequences) make_due(*each);
        }
    }
    std::string_view topic;  // Most events have the topic of the one before.
    run.entries.for_each([&](const BatchEntry& entry) {
        if (entry.topic == std::exchange(topic, entry.topic)) return;
        by_topic_.match(topic, [this](const std::set<Entry>& subscribers) {
            for (const auto& [number, each] : subscribers) make_due(*each);
        });
    });
}

void Followers::announce_loss() {
    for (const auto& [number, each] : all_) make_due(*each);
}

void Followers::wake(const std::function<bool()>& is_time_over) {
    while (!due_.empty()) {
        // Locked one by one, because one reader may end another.
        const auto follower = due_.front().lock();
        due_.pop_front();
        if (!follower) continue;
        follower->is_due = false;
        // Another subscription of its connection has been woken, and it has read with that one.
        if (follower->is_idle) continue;
        follower->wake();
        if (!due_.empty() && is_time_over && is_time_over()) return;
    }
}

std::size_t Followers::count_of_topic(std::string_view topic) const {
    std::size_t count = 0;
    by_topic_.match(topic, [&](const auto& subscribers) { count += subscribers.size(); });
    return count;
}

}  // namespace grapevine::client
