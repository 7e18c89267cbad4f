#pragma once

#include <cassert>
#include <cstddef>
#include <list>
#include <map>
#include <utility>

namespace grapevine::client {

/// Values by key, at most `capacity` of them. A new key replaces the one that was not used for the
/// longest time.
template <typename Key, typename Value>
class LatestUsed {
public:
    struct Used {
        Value& value;
        bool is_new = false;
    };

    /// `capacity` is above zero.
    explicit LatestUsed(std::size_t capacity) : capacity_(capacity) { assert(capacity > 0); }
    // The index points into the order of the same object.
    LatestUsed(const LatestUsed&) = delete;
    LatestUsed& operator=(const LatestUsed&) = delete;
    LatestUsed(LatestUsed&&) = default;
    LatestUsed& operator=(LatestUsed&&) = default;

    /// A new key starts with `value`.
    Used use(const Key& key, Value value = {}) {
        const auto [where, is_new] = index_.try_emplace(key);
        if (is_new) {
            where->second = order_.emplace(order_.end(), key, std::move(value));
            if (order_.size() > capacity_) erase(Key(order_.front().first));
        } else {
            order_.splice(order_.end(), order_, where->second);
        }
        return {order_.back().second, is_new};
    }

    void erase(const Key& key) {
        const auto found = index_.find(key);
        if (found == index_.end()) return;
        order_.erase(found->second);
        index_.erase(found);
    }

    /// Null if it is unknown. Does not count as a use.
    [[nodiscard]] const Value* find(const Key& key) const {
        const auto found = index_.find(key);
        return found == index_.end() ? nullptr : &found->second->second;
    }
    [[nodiscard]] std::size_t size() const { return index_.size(); }

    void check_invariants() const {
        assert(index_.size() == order_.size() && index_.size() <= capacity_);
        for (const auto& [key, where] : index_) assert(where->first == key);
    }

private:
    using Order = std::list<std::pair<Key, Value>>;

    std::size_t capacity_;
    Order order_;  ///< Longest unused first.
    std::map<Key, typename Order::iterator> index_;
};

}  // namespace grapevine::client
