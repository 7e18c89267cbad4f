#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "base/lifetime.hpp"
#include "base/time.hpp"
#include "storage/batch.hpp"

namespace grapevine::storage {

/// What one native overlay writes to the disk. Nothing here waits for it. What depends on a write
/// does: datagrams (`hold`), and answers to users (`when_written`).
///
/// A disk that does not answer within kPatience counts as failed. Waiting requests then get an
/// error, held datagrams are sent, and the overlay continues without the disk. But before its first
/// writes are on the disk an overlay sends nothing at all, unless `let_first_writes_fail`.
///
/// What the disk has refused is written again with the next write, or after a second. A change that
/// changes nothing is answered when all earlier writes are on the disk, because one of them has
/// made it.
///
/// Of the shared map one write is under way at a time. Meanwhile its changes are collected by key,
/// so they take no more memory than the map. What the disk refuses is tried again every second, so
/// that a restart never finds an older state than was acknowledged. A write of the map is
/// flushed if a user waits for it. Other changes wait for kMapPause, so that the disk does not
/// compete with their readers: the members that sent them have them.
///
/// It has no clock and no file. Requests carry no time and need a reply, so it reaches the outside
/// through `Driver`, which the daemon and the simulator implement.
class Writes {
public:
    static constexpr Duration kPatience = std::chrono::seconds(3);
    /// So a busy counter pays for one flush with each change, and not for two.
    static constexpr Duration kDiskProof = std::chrono::milliseconds(500);
    /// Longer than a change takes to reach the readers of all members.
    static constexpr Duration kMapPause = std::chrono::milliseconds(200);
    /// While other members keep writing. A transaction costs more than many cells in it.
    static constexpr Duration kMapInterval = std::chrono::seconds(1);
    /// So many changed cells are written without that pause, which keeps transactions short.
    static constexpr std::size_t kMapCellsEnough = 256;

    using Reply = std::function<void(Outcome<void>)>;
    using Task = std::function<void()>;

    class Driver {
    public:
        virtual ~Driver() = default;
        [[nodiscard]] virtual Instant now() const = 0;
        /// Calls `advance` then. It replaces the earlier time, and kNever cancels that.
        virtual void wake_at(Instant at) = 0;
        /// These two reply after they have returned. The writes of each keep their order.
        virtual void persist(Batch batch, Reply done) = 0;
        virtual void persist_map(std::shared_ptr<const BucketChanges> changes, Reply done) = 0;
        /// No datagram has to wait any more.
        virtual void released() = 0;
        /// Writing has begun to fail, or works again.
        virtual void report(const std::optional<Refusal>& /*failure*/) {}
        /// Frees these. Behind a slow disk they can be a million.
        virtual void discard(std::shared_ptr<BucketChanges> /*changes*/) {}
    };

    /// `driver` outlives it.
    Writes(Driver& driver, std::string overlay) : driver_(driver), overlay_(std::move(overlay)) {}
    /// Passes the remaining writes to the store.
    ~Writes();
    Writes(const Writes&) = delete;
    Writes& operator=(const Writes&) = delete;

    /// For a member whose identity is on the disk. Only its new incarnation is missing there then,
    /// and the protocol repairs that as it does for a state folder from a backup.
    void let_first_writes_fail() { may_first_fail_ = true; }
    [[nodiscard]] bool may_first_writes_fail() const { return may_first_fail_; }
    void write(const Batch& batch);
    /// Writes the collected changes of the map now, or after the write that is under way.
    void write_map();
    void advance();

    /// What is written within `change` is what a user asked for.
    template <typename Change>
    void collect(Change change) {
        change_ = std::make_shared<Wanted>();
        is_collecting_ = true;
        change();
        is_collecting_ = false;
    }
    /// Calls `done` when the last collected change is on the disk; see control::Overlay.
    void when_written(Reply done);
    /// Calls `done` when the disk has taken a flushed write; at once if it has taken a user's
    /// change of the map within kDiskProof. What cannot be repeated asks this first, so that a
    /// stalled disk refuses it unchanged.
    void await_disk(Reply done);

    /// Whether a datagram has to wait.
    [[nodiscard]] bool must_wait(bool is_dependent) const;
    /// Calls `send` when it need not wait for a write any more; never, if the first writes fail.
    void hold(Task send);

    /// Whether all flushed writes outside the map are on the disk.
    [[nodiscard]] bool is_confirmed() const { return unconfirmed_.empty(); }
    /// Whether the answer to a user's change waits for the disk.
    [[nodiscard]] bool has_waiting_replies() const;
    /// Why the last write failed, if it did.
    [[nodiscard]] const std::optional<Refusal>& failure() const { return failure_; }
    [[nodiscard]] std::uint64_t dropped() const { return dropped_; }
    [[nodiscard]] std::size_t held() const { return held_.size(); }
    void check_invariants() const;

private:
    struct Wanted {
        std::size_t open = 0;
        bool has_writes = false;
        Outcome<void> outcome;
        Reply done;
    };
    using Wanting = std::vector<std::shared_ptr<Wanted>>;

    /// Counts a write as open until the result is called, which then calls `done`.
    Reply watch(Reply done);
    void note(const Outcome<void>& written);
    void write_batch(Batch batch, const std::shared_ptr<Wanted>& wanted);
    void collect_changes(const Batch& batch);
    std::shared_ptr<BucketChanges> take_changes();
    void write_map_when_due();
    void map_written(const Outcome<void>& written);
    void await_earlier_writes(const std::shared_ptr<Wanted>& wanted);
    static void end(const std::shared_ptr<Wanted>& wanted, const Outcome<void>& written);
    void refuse_waiting(const Refusal& refusal);
    void release();
    void give_up();
    void set_deadline(Instant& deadline, Instant at);

    Driver& driver_;
    std::string overlay_;
    std::size_t open_ = 0;      ///< Writes under way.
    std::size_t flushing_ = 0;  ///< Of these, flushed ones.
    bool may_first_fail_ = false;
    bool has_begun_ = false;  ///< The first writes are on the disk.
    bool is_late_ = false;    ///< The disk does not answer.
    std::optional<Refusal> failure_;
    Instant flushed_at_ = Instant::min();  ///< A change of the map, for a user.
    std::vector<Task> held_;
    std::uint64_t dropped_ = 0;
    /// The latest flushed write of each bucket and key that is not on the disk, and its number.
    std::map<std::pair<std::string, std::string>, std::pair<std::uint64_t, std::optional<Bytes>>>
        unconfirmed_;
    std::uint64_t last_write_ = 0;
    bool has_refused_ = false;  ///< Some of `unconfirmed_` are not under way.
    std::shared_ptr<Wanted> change_;
    bool is_collecting_ = false;
    std::vector<std::weak_ptr<Wanted>> waiting_;  ///< Answers.
    BucketChanges changes_;                       ///< Of the shared map.
    Wanting wanting_;                             ///< Requests that wait for these changes.
    Instant map_planned_at_ = Instant::min();
    bool is_map_due_ = false;  ///< They wait only for `writing_`.
    std::shared_ptr<BucketChanges> writing_;
    Wanting writing_for_;          ///< Requests that wait for `writing_`.
    Instant give_up_at_ = kNever;  ///< Ends kPatience.
    Instant write_at_ = kNever;    ///< Ends kMapPause, or the pause after a failure.
    Lifetime lifetime_;
};

}  // namespace grapevine::storage
