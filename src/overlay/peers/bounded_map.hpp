#pragma once

#include <cstddef>
#include <deque>
#include <utility>

namespace grapevine::overlay {

/// A map with at most `Max` entries: a new entry displaces the oldest. `Map` is a std::map or a
/// std::unordered_map, whose keys keep their addresses.
template <typename Map, std::size_t Max>
class BoundedMap {
public:
    using Key = typename Map::key_type;
    using Value = typename Map::mapped_type;

    [[nodiscard]] Value* find(const Key& key) {
        const auto found = entries_.find(key);
        return found == entries_.end() ? nullptr : &found->second;
    }
    /// An entry that exists is replaced, and keeps its age.
    Value& put(Key key, Value value) {
        if (entries_.size() == Max && !entries_.contains(key)) {
            entries_.erase(entries_.find(*order_.front()));
            order_.pop_front();
        }
        const auto [entry, is_new] = entries_.insert_or_assign(std::move(key), std::move(value));
        if (is_new) order_.push_back(&entry->first);
        return entry->second;
    }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] auto begin() { return entries_.begin(); }
    [[nodiscard]] auto end() { return entries_.end(); }

private:
    Map entries_;
    std::deque<const Key*> order_;  ///< Oldest first.
};

}  // namespace grapevine::overlay
