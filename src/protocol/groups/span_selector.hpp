#pragma once

#include <cstdint>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/job_stream.hpp"

namespace grapevine::protocol {

/// Chooses the spans of one stream's state that a note has. Thousands of jobs can stay parked for
/// weeks, and their spans and the finished ones between them must not be sent in every round.
///
///     a span that                           is sent
///     has a job in flight                   always
///     has changed in the last 2 to 4 s      as far as the note has room
///     is older                              in random slices, which repair what was lost
class SpanSelector {
public:
    static constexpr std::uint32_t kRoundsOfSnapshot = 8;
    struct Selection {
        std::vector<wire::JobSpan> spans;
        bool is_whole = true;
    };
    struct Budget {
        std::size_t bytes = 0;
        std::size_t old_bytes = 0;  ///< The part of `bytes` that older spans may take.
    };

    /// Call this once in each round.
    void advance(const JobStream& state);
    [[nodiscard]] Selection select(const JobStream& state, Budget budget, Random& random) const;
    /// Whether only parked jobs are left, and nothing has changed. One round in kRoundsOfSnapshot
    /// is not idle.
    [[nodiscard]] bool is_idle(const JobStream& state) const;

private:
    struct Snapshot {
        std::uint64_t version = 0;
        std::vector<wire::JobSpan> spans;
    };

    Snapshot older_;
    Snapshot newer_;
    std::uint32_t round_ = 0;
};

}  // namespace grapevine::protocol
