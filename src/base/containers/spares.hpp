#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace grapevine {

/// Empty vectors that still have their memory, so that frequent work allocates nothing. It keeps at
/// most `CountMax` of them, each with room for at most `CapacityMax` elements; others are freed.
template <typename Vector, std::size_t CountMax, std::size_t CapacityMax>
class Spares {
public:
    /// An empty vector: the last one that was given back, or a new one.
    [[nodiscard]] Vector take() {
        if (spares_.empty()) return {};
        Vector spare = std::move(spares_.back());
        spares_.pop_back();
        return spare;
    }

    void give_back(Vector used) {
        const bool is_useful = used.capacity() > 0 && used.capacity() <= CapacityMax;
        if (!is_useful || spares_.size() == CountMax) return;
        used.clear();
        spares_.push_back(std::move(used));
    }

private:
    std::vector<Vector> spares_;
};

}  // namespace grapevine
