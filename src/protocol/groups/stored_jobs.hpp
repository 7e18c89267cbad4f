#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "protocol/groups/job_stream.hpp"

namespace grapevine::protocol {

/// Unfinished jobs, in sum. `bytes` adds up `JobStream::cost_of`.
struct JobTally {
    std::uint64_t jobs = 0;
    std::uint64_t bytes = 0;
    std::optional<WallTime> oldest{};

    void add(const JobTally& other);
};

/// The index of one stream's jobs on our disk.
///
/// An *extent* is a range of sequences, each of which is a stored job or is finished. Adjacent rows
/// share an extent, so the index grows with the bytes, and not with the number of commits. Extents
/// are read and erased as a whole.
class StoredJobs {
public:
    struct Extent {
        JobStream::Range range{};
        std::uint64_t jobs = 0;
        std::uint64_t bytes = 0;
        WallTime oldest{};
        WallTime newest{};
    };
    /// A row or extent of this size takes no further job: about 200 small ones.
    static constexpr std::uint64_t kExtentBytes = std::uint64_t{64} * 1024;

    void add(const Extent& row);
    void erase(JobStream::Range extent);

    /// The extent that has this sequence, or else the next one. Null if there is none.
    [[nodiscard]] const Extent* find_from(std::uint64_t sequence) const;
    [[nodiscard]] bool covers(std::uint64_t sequence) const;
    /// The end of the last extent that begins before this sequence; 0 if there is none.
    [[nodiscard]] std::uint64_t end_before(std::uint64_t sequence) const;
    /// The first sequence from this one on that is neither in an extent nor finished.
    [[nodiscard]] std::uint64_t unstored_from(const JobStream& state, std::uint64_t sequence) const;
    /// The first hole of `state` from this sequence on that no extent fills.
    [[nodiscard]] std::optional<JobStream::Range> lack_from(const JobStream& state,
                                                            std::uint64_t sequence) const;
    /// The extents without an unfinished job.
    [[nodiscard]] std::vector<JobStream::Range> finished(const JobStream& state) const;
    /// The unfinished jobs here and in memory. The bytes of a partly finished extent are estimated.
    [[nodiscard]] JobTally backlog(const JobStream& state) const;

    [[nodiscard]] bool is_empty() const { return extents_.empty(); }
    [[nodiscard]] const std::map<std::uint64_t, Extent>& extents() const { return extents_; }

private:
    std::map<std::uint64_t, Extent> extents_;  ///< By their first sequence. No two overlap.
    std::uint64_t jobs_ = 0;
    std::uint64_t bytes_ = 0;
};

}  // namespace grapevine::protocol
