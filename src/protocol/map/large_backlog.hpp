#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "wire/state_map.hpp"
#include "wire/state_ranges.hpp"

namespace grapevine::protocol {

/// Estimates the bytes of the large cells that the last comparison found, and that we still lack.
///
/// No message carries sizes. But small cells arrive at once, so the remaining ones are probably
/// large, and about as large as those that we have just fetched.
class LargeBacklog {
public:
    /// A comparison or a copy begins, which outdates what was found.
    void forget_cells() {
        found_count_ = 0;
        arrived_count_ = 0;
        oldest_ = wire::kStateEnd;
    }
    /// The comparison has requested this many cells so far.
    void set_found(std::uint64_t count) { found_count_ = count; }
    void note_reply(const wire::StateCells& reply) {
        arrived_count_ += reply.cells.size();
        for (const wire::StatePosition& place : reply.large) oldest_ = std::min(oldest_, place);
    }
    void note_fetched(std::size_t bytes) {
        ++arrived_count_;
        ++sample_count_;
        sample_bytes_ += bytes;
    }
    void forget_sizes() {
        sample_count_ = 0;
        sample_bytes_ = 0;
    }

    [[nodiscard]] std::uint64_t count() const {
        return found_count_ - std::min(found_count_, arrived_count_);
    }
    /// Zero until a large cell was offered, and one was fetched.
    [[nodiscard]] std::uint64_t bytes() const {
        if (sample_count_ == 0 || oldest_ == wire::kStateEnd) return 0;
        return count() * sample_bytes_ / sample_count_;
    }
    /// The position of the oldest large cell that was offered.
    [[nodiscard]] const wire::StatePosition& oldest() const { return oldest_; }

private:
    std::uint64_t found_count_ = 0;
    std::uint64_t arrived_count_ = 0;
    wire::StatePosition oldest_ = wire::kStateEnd;
    std::uint64_t sample_count_ = 0;
    std::uint64_t sample_bytes_ = 0;
};

}  // namespace grapevine::protocol
