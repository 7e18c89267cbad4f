#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

#include "base/error.hpp"
#include "protocol/groups/job_disk.hpp"
#include "protocol/groups/job_rows.hpp"

namespace grapevine::daemon {

/// The job store of one overlay: a database of its own, so that keys never wait behind jobs. The
/// first commit makes the thread, and the first row makes the folder. Any thread may call.
///
/// Commits and reads run in their order. Their callbacks run on the thread of the store, or within
/// the call. The overlay limits how many wait (protocol::JobDisk).
class JobFile {
public:
    template <typename T>
    using Done = std::move_only_function<void(Outcome<T>)>;

    explicit JobFile(std::filesystem::path folder);
    /// Waits for the running commit, but not for a disk that does not answer.
    ~JobFile();
    JobFile(const JobFile&) = delete;
    JobFile& operator=(const JobFile&) = delete;
    JobFile(JobFile&&) = delete;
    JobFile& operator=(JobFile&&) = delete;

    void commit(protocol::CommitJobs commit, Done<protocol::DiskSpace> done);
    void read(protocol::KeyRange keys, Done<std::vector<protocol::StoreRow>> done);

    // -- These wait for the disk --
    /// Reads and checks all rows. After a refusal, all commits are refused until the next call, so
    /// that the file stays as it is.
    Outcome<protocol::JobImage> load();
    /// Deletes the folder.
    Outcome<void> remove();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace grapevine::daemon
