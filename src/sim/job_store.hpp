#pragma once

#include <deque>
#include <variant>
#include <vector>

#include "base/lifetime.hpp"
#include "protocol/groups/job_disk.hpp"
#include "sim/world.hpp"

namespace grapevine::sim {

/// The job store of one start of a host. Like the daemon's, it performs one commit or read at a
/// time. It meets the `DiskFaults` of the host, and has its rows on the host's `Disk`.
class JobStore {
public:
    using Request = std::variant<protocol::CommitJobs, protocol::ReadJobs>;

    JobStore(World& world, HostIndex host) : world_(world), host_(host) {}

    [[nodiscard]] static protocol::JobImage load(const Disk& disk);
    [[nodiscard]] static std::vector<protocol::StoreRow> read(const Disk& disk,
                                                              const protocol::KeyRange& keys);
    void perform(Request request);
    /// The running commit may or may not reach the disk. With `Crash::torn`, it does in part.
    void crash(Crash crash);

private:
    void begin_next();
    void finish();
    void write(const protocol::CommitJobs& commit);
    [[nodiscard]] protocol::DiskSpace space() const;

    World& world_;
    HostIndex host_;
    std::deque<Request> requests_;  ///< The first one is running.
    Lifetime lifetime_;
};

}  // namespace grapevine::sim
