#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace grapevine {

/// Elements that are mostly added at the back and removed at the front. Unlike `std::deque`, it
/// allocates nothing while its size stays about the same.
///
/// The elements slide through one vector, and are moved to its start when they reach its end. That
/// costs at most three moves per added element. Every change invalidates iterators and references.
template <typename T>
class SlidingQueue {
public:
    using iterator = typename std::vector<T>::iterator;
    using const_iterator = typename std::vector<T>::const_iterator;

    [[nodiscard]] iterator begin() { return items_.begin() + first_; }
    [[nodiscard]] iterator end() { return items_.end(); }
    [[nodiscard]] const_iterator begin() const { return items_.begin() + first_; }
    [[nodiscard]] const_iterator end() const { return items_.end(); }
    [[nodiscard]] std::size_t size() const { return static_cast<std::size_t>(end() - begin()); }
    [[nodiscard]] bool empty() const { return begin() == end(); }
    [[nodiscard]] T& front() { return *begin(); }
    [[nodiscard]] T& back() { return items_.back(); }
    [[nodiscard]] const T& front() const { return *begin(); }
    [[nodiscard]] const T& back() const { return items_.back(); }
    [[nodiscard]] const T& operator[](std::size_t index) const {
        return begin()[static_cast<std::ptrdiff_t>(index)];
    }

    void push_back(T item) {
        if (items_.size() == items_.capacity() && size() <= items_.size() / 4 * 3) {
            items_.erase(items_.begin(), begin());
            first_ = 0;
        }
        items_.push_back(std::move(item));
    }
    /// Inserts before `position`, and moves the elements behind it.
    void insert(iterator position, T item) {
        const std::ptrdiff_t index = position - begin();
        push_back(std::move(item));
        std::rotate(begin() + index, end() - 1, end());
    }

    void pop_front() {
        assert(!empty());
        front() = T();
        ++first_;
        if (items_.capacity() > kKeptCapacity && size() < items_.capacity() / 8) shrink();
    }
    /// Moves the elements before or behind `position`, whichever are fewer.
    void erase(iterator position) {
        if (position - begin() < end() - position) {
            std::move_backward(begin(), position, position + 1);
            pop_front();
        } else {
            items_.erase(position);
        }
    }
    void erase(iterator first, iterator last) { items_.erase(first, last); }

private:
    /// Nothing special in this value.
    static constexpr std::size_t kKeptCapacity = 256;

    void shrink() {
        items_ = std::vector<T>(std::make_move_iterator(begin()), std::make_move_iterator(end()));
        first_ = 0;
    }

    std::vector<T> items_;
    std::ptrdiff_t first_ = 0;  ///< The elements before it were removed.
};

}  // namespace grapevine
