#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "base/time.hpp"
#include "storage/batch.hpp"

namespace grapevine::sim {

/// How a process ends and what its disk keeps.
enum class Crash : std::uint8_t {
    process,    ///< Only the process ends: all writes survive, and its port answers "unreachable".
    power,      ///< The machine stops: no answer, and writes that were not flushed may be lost.
    torn,       ///< As `power`, and the first lost batch may be written in part or damaged.
    disk_lost,  ///< As `power`, and the host returns with an empty disk and a new identity.
};

struct DiskFaults {
    Duration delay_max{};  ///< Each write takes a random time below this.
    bool is_full = false;
    std::uint64_t size_bytes = UINT64_MAX;  ///< The room for jobs.
};

/// The store of one host: what was written, and what of it would survive the loss of power. Writes
/// reach the disk in the order in which they were made, as with a write-ahead log: a flushed batch
/// flushes all earlier ones.
class Disk {
public:
    using Bucket = std::map<std::string, Bytes>;
    using Image = std::map<std::string, Bucket>;

    /// Takes effect at once for readers; survives power loss at once only if it is flushed.
    void apply(const storage::Batch& batch);

    /// A flushed write to another file, which leaves the earlier batches as they are.
    void write_through(const storage::Write& change);

    [[nodiscard]] std::vector<storage::Entry> read(const std::string& bucket) const;
    /// The entries from the key `first` to the key `last`.
    [[nodiscard]] std::vector<storage::Entry> read(const std::string& bucket,
                                                   const std::string& first,
                                                   const std::string& last) const;

    /// Of the batches that were not flushed, a first part survives the loss of power. `random`
    /// decides how many.
    void crash(Crash crash, Random& random);

    [[nodiscard]] Image snapshot() const { return current_; }
    void restore(Image image);

private:
    static void write(Image& image, const storage::Write& write);
    void write_part(const storage::Batch& batch, Random& random);

    Image durable_;
    Image current_;
    std::vector<storage::Batch> pending_;  ///< Applied to `current_`, not yet to `durable_`.
};

}  // namespace grapevine::sim
