#include "keeper/list_readers.hpp"

#include <utility>

namespace grapevine::keeper {

std::shared_ptr<void> ListReaders::add(const std::string& name, std::function<void()> wake) {
    const std::uint64_t number = ++last_reader_;
    const auto forget = lifetime_.guard([this, name = to_lower(name), number] {
        const auto found = readers_.find(name);
        found->second.erase(number);
        if (found->second.empty()) readers_.erase(found);
    });
    std::shared_ptr<Reader> reader(new Reader{.wake = std::move(wake)}, [forget](Reader* ended) {
        const std::unique_ptr<Reader> owned(ended);
        forget();
    });
    readers_[to_lower(name)][number] = reader;
    return reader;
}

void ListReaders::wake(const std::string& name) {
    const auto found = readers_.find(to_lower(name));
    if (found == readers_.end()) return;
    for (const auto& [number, weak] : found->second) {
        const auto reader = weak.lock();
        if (reader && !std::exchange(reader->is_due, true)) due_.push_back(weak);
    }
    if (due_.empty() || std::exchange(is_posted_, true)) return;
    defer_(lifetime_.guard([this] { wake_some(kWokenAtOnce); }));
}

void ListReaders::wake_all() {
    for (const auto& [name, readers] : readers_) wake(name);
}

void ListReaders::wake_all_now() {
    wake_all();
    wake_some(due_.size());
}

void ListReaders::wake_some(std::size_t count_max) {
    std::deque<std::weak_ptr<Reader>> turn;
    for (; !due_.empty() && turn.size() < count_max; due_.pop_front()) turn.push_back(due_.front());
    is_posted_ = !due_.empty();
    if (is_posted_) defer_(lifetime_.guard([this] { wake_some(kWokenAtOnce); }));
    // A reader may end this object, so no member is used from here on.
    for (const auto& weak : turn) {
        const auto reader = weak.lock();
        if (!reader) continue;
        reader->is_due = false;
        reader->wake();
    }
}

}  // namespace grapevine::keeper
