#include "sim/write_driver.hpp"

#include "sim/dice.hpp"

namespace grapevine::sim {

void WriteDriver::wake_at(Instant at) {
    ++timer_;
    if (at == kNever) return;
    world_.at(world_.now() + (at - now()), lifetime_.guard([this, timer = timer_] {
        if (timer != timer_) return;
        writes_.advance();
        writes_.check_invariants();
    }));
}

void WriteDriver::persist(storage::Batch batch, Reply done) {
    urgent_.push_back({std::move(batch), std::move(done)});
    begin_next();
}

void WriteDriver::persist_map(std::shared_ptr<const storage::BucketChanges> changes, Reply done) {
    bulk_.push_back({changes->to_batch(), std::move(done)});
    begin_next();
}

void WriteDriver::begin_next() {
    std::deque<Job>& queue = urgent_.empty() ? bulk_ : urgent_;
    if (queue.empty() || std::exchange(is_busy_, true)) return;
    const Duration delay = between(world_.random(), {}, world_.disk_faults(host_).delay_max);
    world_.at(world_.now() + delay,
              lifetime_.guard([this, job = std::move(queue.front())] { finish(job); }));
    queue.pop_front();
}

void WriteDriver::finish(const Job& job) {
    is_busy_ = false;
    begin_next();
    if (world_.disk_faults(host_).is_full) {
        job.done(refuse(Refusal::Code::unavailable, "the disk is full", ""));
    } else {
        // The real store flushes only a transaction that has changed something.
        if (!job.batch.writes.empty()) world_.disk(host_).apply(job.batch);
        job.done({});
    }
    writes_.check_invariants();
}

}  // namespace grapevine::sim
