#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/files/store.hpp"
#include "storage/batch.hpp"

namespace grapevine::daemon {

/// The daemon's store, on a thread of its own, because a disk can be slow or not answer at all. Any
/// thread may call.
///
/// Writes of one bucket keep their order. Short ones go before those of shared maps, which can be
/// large. At most kStoreWritesMax wait, with kStoreBytesMax; above that the newest is refused.
class StoreGate {
public:
    /// Takes the outcome of a write, on the thread of the store or within the call. It must be
    /// short, and must not use the store.
    using Done = std::move_only_function<void(Outcome<void>)>;

    explicit StoreGate(runtime::Store store);
    /// Waits for what was written, but not for a disk that does not answer.
    ~StoreGate();
    StoreGate(const StoreGate&) = delete;
    StoreGate& operator=(const StoreGate&) = delete;

    /// Writes later.
    void write(const storage::Batch& batch, Done done);
    /// The same at a cost for the caller that does not depend on the size. `changes` must stay as
    /// it is until `done` is called.
    void write(std::shared_ptr<const storage::BucketChanges> changes, Done done);

    // -- These wait, for kPatience at most: not on the thread of an overlay --
    static constexpr Duration kPatience = std::chrono::seconds(3);

    /// After a refusal because the disk does not answer, it may still be written later.
    Outcome<void> apply(const storage::Batch& batch);
    /// What the bucket has after all earlier writes. In slices, between which others may write. So
    /// nothing else may write to this bucket.
    Outcome<std::vector<storage::Entry>> list(const std::string& bucket);
    /// Empties a bucket, in slices likewise.
    Outcome<void> erase(const std::string& bucket);

    /// The last write failed, or the disk does not answer. The daemon then continues, but reports
    /// that it is not ready.
    [[nodiscard]] bool is_failing() const;

    struct Counters {
        std::size_t waiting = 0;    ///< Writes and reads that have not begun.
        std::uint64_t refused = 0;  ///< Because too many waited.
    };
    [[nodiscard]] Counters counters() const;

private:
    struct State;
    /// The first page of a bucket that begins with the key `from`.
    Outcome<std::vector<runtime::StoreEntry>> read(const std::string& bucket,
                                                   const std::string& from);

    std::shared_ptr<State> state_;
};

}  // namespace grapevine::daemon
