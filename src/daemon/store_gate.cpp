#include "daemon/store_gate.hpp"

#include <condition_variable>
#include <deque>
#include <fmt/core.h>
#include <mutex>
#include <optional>
#include <utility>

#include "daemon/limits.hpp"
#include "runtime/clock.hpp"
#include "runtime/threads.hpp"
#include "storage/state_image.hpp"

namespace grapevine::daemon {
namespace {

/// Read or erased at once: a few milliseconds.
constexpr std::size_t kSliceEntries = 1000;

using Work = std::move_only_function<Outcome<void>(runtime::Store&)>;

struct Job {
    std::string bucket;
    Work work;
    StoreGate::Done done;
    std::size_t bytes = 0;
    bool is_write = false;
};

Refusal no_answer() {
    return {Refusal::Code::unavailable, "the disk that holds the state does not answer",
            "check it, and what it is mounted from; the daemon goes on without it", ""};
}

Refusal too_much() {
    return {Refusal::Code::busy,
            fmt::format("{} writes are waiting for the disk already", kStoreWritesMax),
            "the disk is too slow for what is written, or does not answer", ""};
}

runtime::Durability durability_of(storage::Durability wanted) {
    return wanted == storage::Durability::flush ? runtime::Durability::flush
                                                : runtime::Durability::lazy;
}

Job write_job(const storage::Batch& batch, StoreGate::Done done) {
    Job job;
    job.is_write = true;
    job.done = std::move(done);
    std::vector<runtime::StoreWrite> writes;
    writes.reserve(batch.writes.size());
    for (const storage::Write& write : batch.writes) {
        writes.push_back({write.bucket, write.key, write.value});
        job.bytes += write.key.size() + (write.value ? write.value->size() : 0);
    }
    if (!writes.empty()) job.bucket = writes.front().bucket;
    const auto durability = durability_of(batch.durability);
    job.work = [writes = std::move(writes), durability](runtime::Store& store) {
        return store.apply(writes, durability);
    };
    return job;
}

}  // namespace

struct StoreGate::State : std::enable_shared_from_this<State> {
    explicit State(runtime::Store opened) : store(std::move(opened)) {}

    void post(Job job) {
        std::unique_lock lock(mutex);
        const std::size_t waiting = urgent.size() + bulk.size();
        const bool is_full = waiting >= kStoreWritesMax ||
                             (waiting > 0 && bytes_waiting + job.bytes > kStoreBytesMax);
        Outcome<void> taken;
        if (is_full) {
            ++refused;
            taken = std::unexpected(too_much());
        } else {
            taken = start();
        }
        if (!taken) {
            lock.unlock();
            return job.done(std::move(taken));
        }
        bytes_waiting += job.bytes;
        (storage::is_state_bucket(job.bucket) ? bulk : urgent).push_back(std::move(job));
        // Otherwise the thread wakes up only to wait for the mutex.
        lock.unlock();
        has_work.notify_one();
    }

    /// Waits for the outcome.
    Outcome<void> run(Job job) {
        if (is_stuck()) return std::unexpected(no_answer());
        struct Answer {
            std::mutex mutex;
            std::condition_variable is_there;
            std::optional<Outcome<void>> outcome;
        };
        const auto answer = std::make_shared<Answer>();
        job.done = [answer](Outcome<void> outcome) {
            const std::scoped_lock lock(answer->mutex);
            answer->outcome = std::move(outcome);
            answer->is_there.notify_one();
        };
        post(std::move(job));
        std::unique_lock lock(answer->mutex);
        const bool is_answered =
            answer->is_there.wait_for(lock, kPatience, [&] { return answer->outcome.has_value(); });
        if (!is_answered) return std::unexpected(no_answer());
        return *std::move(answer->outcome);
    }

    [[nodiscard]] bool is_stuck() const {
        const std::scoped_lock lock(mutex);
        return begun && clock.now() - *begun > kPatience;
    }

    /// With the first job. Detached, because a disk that does not answer cannot be interrupted, and
    /// the end of the daemon must not wait for it.
    Outcome<void> start() {
        if (has_thread) return {};
        GV_TRY(runtime::start_thread([self = shared_from_this()] { self->serve(); })).detach();
        has_thread = true;
        return {};
    }

    void serve() {
        std::unique_lock lock(mutex);
        while (true) {
            has_work.wait(lock, [this] { return is_over || !urgent.empty() || !bulk.empty(); });
            if (urgent.empty() && bulk.empty()) break;
            std::deque<Job>& queue = urgent.empty() ? bulk : urgent;
            Job job = std::move(queue.front());
            queue.pop_front();
            bytes_waiting -= job.bytes;
            begun = clock.now();
            lock.unlock();
            const bool is_write = job.is_write;
            const auto outcome = perform(std::move(job));
            lock.lock();
            begun.reset();
            if (is_write) has_failed = !outcome;
            lock.unlock();
            tell(outcome);
            lock.lock();
        }
        has_ended = true;
        ended.notify_one();
    }

    Outcome<void> perform(Job job) {
        {
            const std::scoped_lock lock(telling);
            told = std::move(job.done);
        }
        return job.work(*store);
    }

    void tell(const Outcome<void>& outcome) {
        const std::scoped_lock lock(telling);
        if (told) std::exchange(told, nullptr)(outcome);
    }

    const runtime::SteadyClock clock;
    mutable std::mutex mutex;
    std::condition_variable has_work;
    std::condition_variable ended;
    std::deque<Job> urgent;
    std::deque<Job> bulk;  ///< Of shared maps.
    std::size_t bytes_waiting = 0;
    std::uint64_t refused = 0;
    std::optional<Instant> begun;  ///< When the current job began.
    std::mutex telling;
    /// The callback of the current job. Guarded by `telling`, because its target exists only as
    /// long as the gate.
    Done told;
    bool has_failed = false;
    bool has_thread = false;
    bool has_ended = false;
    bool is_over = false;
    std::optional<runtime::Store> store;  ///< Only touched by the thread while there is one.
};

StoreGate::StoreGate(runtime::Store store) : state_(std::make_shared<State>(std::move(store))) {}

StoreGate::~StoreGate() {
    std::unique_lock lock(state_->mutex);
    state_->is_over = true;
    state_->has_work.notify_one();
    const bool has_ended = !state_->has_thread || state_->ended.wait_for(lock, kPatience, [this] {
        return state_->has_ended;
    });
    // Destroy the callback here, not on the store's thread, which can outlive everything else.
    {
        const std::scoped_lock telling(state_->telling);
        state_->told = nullptr;
    }
    state_->urgent.clear();
    state_->bulk.clear();
    if (has_ended) state_->store.reset();
}

void StoreGate::write(const storage::Batch& batch, Done done) {
    state_->post(write_job(batch, std::move(done)));
}

void StoreGate::write(std::shared_ptr<const storage::BucketChanges> changes, Done done) {
    Job job;
    job.is_write = true;
    job.bucket = changes->bucket;
    job.done = std::move(done);
    job.work = [changes = std::move(changes)](runtime::Store& store) {
        std::vector<runtime::StoreWrite> writes;
        writes.reserve(changes->by_key.size() + 1);
        for (const auto& [key, value] : changes->by_key)
            writes.push_back({changes->bucket, key, value});
        return store.apply(writes, durability_of(changes->durability));
    };
    state_->post(std::move(job));
}

Outcome<void> StoreGate::apply(const storage::Batch& batch) {
    return state_->run(write_job(batch, nullptr));
}

Outcome<std::vector<runtime::StoreEntry>> StoreGate::read(const std::string& bucket,
                                                          const std::string& from) {
    const auto entries = std::make_shared<std::vector<runtime::StoreEntry>>();
    Job job;
    job.bucket = bucket;
    job.work = [entries, bucket, from](const runtime::Store& store) -> Outcome<void> {
        *entries = GV_TRY(store.list(bucket, from, kSliceEntries));
        return {};
    };
    GV_TRY_VOID(state_->run(std::move(job)));
    return std::move(*entries);
}

Outcome<std::vector<storage::Entry>> StoreGate::list(const std::string& bucket) {
    std::vector<storage::Entry> entries;
    std::string from;
    while (true) {
        auto slice = GV_TRY(read(bucket, from));
        // The first key that can follow.
        if (!slice.empty()) from = slice.back().key + '\0';
        for (runtime::StoreEntry& entry : slice) {
            entries.push_back({std::move(entry.key), std::move(entry.value)});
        }
        if (slice.size() < kSliceEntries) return entries;
    }
}

Outcome<void> StoreGate::erase(const std::string& bucket) {
    while (true) {
        storage::Batch batch;
        for (const runtime::StoreEntry& entry : GV_TRY(read(bucket, {}))) {
            batch.writes.push_back({bucket, entry.key, std::nullopt});
        }
        const bool is_last = batch.writes.size() < kSliceEntries;
        batch.durability = is_last ? storage::Durability::flush : storage::Durability::lazy;
        GV_TRY_VOID(apply(batch));
        if (is_last) return {};
    }
}

bool StoreGate::is_failing() const {
    if (state_->is_stuck()) return true;
    const std::scoped_lock lock(state_->mutex);
    return state_->has_failed;
}

StoreGate::Counters StoreGate::counters() const {
    const std::scoped_lock lock(state_->mutex);
    return {state_->urgent.size() + state_->bulk.size(), state_->refused};
}

}  // namespace grapevine::daemon
