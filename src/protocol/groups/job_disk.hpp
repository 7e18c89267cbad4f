#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "protocol/groups/job_rows.hpp"

namespace grapevine::protocol {

/// How this host stores jobs.
struct JobSettings {
    /// When a publisher gets its response.
    enum class Ack : std::uint8_t { disk, memory };

    Ack ack = Ack::disk;
    /// The limit for the unfinished jobs that this host has published to one group.
    std::uint64_t backlog_bytes = std::uint64_t{1} << 30U;
    /// The disk ends with the host.
    bool is_ephemeral = false;
};

/// Erase, then write in one transaction, and flush. Then call `Groups::committed`. A crash may
/// leave only some erasures. A commit without changes only asks for the free space, and needs no
/// file.
struct CommitJobs {
    std::vector<KeyRange> erased{};
    std::vector<StoreRow> written{};
    bool is_scrubbed = false;  ///< The erased bytes must also leave the free pages and the log.

    [[nodiscard]] bool is_empty() const {
        return erased.empty() && written.empty() && !is_scrubbed;
    }
};

/// Read these rows, and pass them to `Groups::loaded`.
struct ReadJobs {
    KeyRange keys;
    MemberId asker;  ///< The member that has sent `request`; nobody if we need the jobs ourselves.
    wire::JobRequest request;
};

struct DiskSpace {
    std::uint64_t free = UINT64_MAX;
    std::uint64_t total = UINT64_MAX;
};

/// The job store of one overlay, as its groups see it: whether it is busy, works and has room.
///
/// One commit runs at a time, and the next one takes all that has gathered meanwhile. This is the
/// group commit of databases: a slow flush makes commits larger, and lowers no rate.
class JobDisk {
public:
    /// A publisher waits this long for its commit. Libraries wait 30 seconds for a response.
    static constexpr Duration kTimeout = std::chrono::seconds(25);

    void configure(const JobSettings& settings) { settings_ = settings; }
    /// Adds this range to the next commit.
    void erase(KeyRange keys) { pending_.erased.push_back(std::move(keys)); }
    /// See `CommitJobs::is_scrubbed`.
    void scrub() { pending_.is_scrubbed = true; }

    [[nodiscard]] bool may_commit(Instant now) const { return !begun_at_ && now >= retry_at_; }
    /// Whether an empty commit should ask for the free space, or try a failed disk again.
    [[nodiscard]] bool wants_probe(Instant now) const { return now >= probe_at_; }
    /// Returns the erasures, to which the groups add their changes.
    [[nodiscard]] CommitJobs begin(Instant now);
    void end(Instant now, const Outcome<DiskSpace>& outcome);
    /// Returns false at kJobReadsMax.
    [[nodiscard]] bool begin_read();
    void end_read() { --reads_; }

    [[nodiscard]] const JobSettings& settings() const { return settings_; }
    [[nodiscard]] bool is_idle() const { return !begun_at_ && pending_.is_empty(); }
    /// Why no job can be stored now.
    [[nodiscard]] std::optional<Refusal> failure(Instant now) const;
    /// The free bytes above the reserve.
    [[nodiscard]] std::uint64_t spare() const;
    /// Whether the disk is quick and empty enough for the jobs of other hosts.
    [[nodiscard]] bool can_stand_by(Instant now) const;

private:
    [[nodiscard]] std::uint64_t reserve() const;

    JobSettings settings_;
    CommitJobs pending_;
    CommitJobs running_;  ///< The part of the running commit that `pending_` has given.
    std::optional<Instant> begun_at_;
    Instant retry_at_ = Instant::min();
    Instant probe_at_ = Instant::min();
    Instant unfit_until_ = Instant::min();
    std::optional<Refusal> failure_;
    DiskSpace space_;
    std::size_t reads_ = 0;
};

}  // namespace grapevine::protocol
