#include "daemon/pump/writes.hpp"

#include <algorithm>
#include <utility>

#include "daemon/limits.hpp"
#include "runtime/log.hpp"
#include "storage/overlay_image.hpp"
#include "storage/state_image.hpp"

namespace grapevine::daemon {
namespace {

constexpr Duration kRetryPause = std::chrono::seconds(1);

Refusal disk_is_silent() {
    return {Refusal::Code::unavailable, "the disk that holds the state does not answer",
            "check the disk, and what it is mounted from", ""};
}

/// Frees a few at a time: behind a slow disk they can be a million.
void free_in_turns(runtime::Loop& loop, std::shared_ptr<storage::BucketChanges> changes) {
    constexpr int kAtOnce = 512;
    for (int count = 0; count < kAtOnce; ++count) {
        if (changes->by_key.empty()) return;
        changes->by_key.erase(changes->by_key.begin());
    }
    loop.post([&loop, changes] { free_in_turns(loop, changes); });
}

}  // namespace

Writes::Writes(runtime::Loop& loop, std::string overlay, Persist persist, PersistMap persist_map,
               Task on_written, Duration patience)
    : loop_(loop),
      overlay_(std::move(overlay)),
      persist_(std::move(persist)),
      persist_map_(std::move(persist_map)),
      on_written_(std::move(on_written)),
      patience_max_(patience),
      patience_(loop, [this] { give_up(); }),
      map_timer_(loop, [this] { write_map(); }) {}

Writes::~Writes() {
    lifetime_.end();
    if (!changes_.is_empty()) persist_map_(take_changes(), [](const Outcome<void>&) {});
    refuse_waiting({Refusal::Code::unavailable, "the overlay ended before the change was written",
                    "ask again when it is running", "overlay"});
}

// -- Writing --

void Writes::write(const storage::Batch& batch) {
    if (batch.writes.empty()) return;
    const auto wanted = is_collecting_ ? change_ : nullptr;
    if (wanted) {
        ++wanted->open;
        wanted->has_writes = true;
    }
    if (storage::is_state_bucket(batch.writes.front().bucket)) {
        collect_changes(batch);
        if (wanted) wanting_.push_back(wanted);
        return write_map_when_due();
    }
    write_batch(batch, wanted);
}

void Writes::write_batch(storage::Batch batch, const std::shared_ptr<Wanted>& wanted) {
    const bool is_flushed = batch.durability == storage::Durability::flush;
    const std::uint64_t number = ++last_write_;
    if (is_flushed) {
        ++flushing_;
        for (const storage::Write& write : batch.writes)
            unconfirmed_[{write.bucket, write.key}] = {number, write.value};
    }
    if (is_flushed && std::exchange(has_refused_, false)) {
        for (auto& [place, write] : unconfirmed_) {
            if (std::exchange(write.first, number) != number)
                batch.writes.push_back({place.first, place.second, write.second});
        }
    }
    persist_(std::move(batch),
             watch([this, is_flushed, wanted, number](const Outcome<void>& written) {
                 if (written) {
                     std::erase_if(unconfirmed_,
                                   [&](const auto& write) { return write.second.first == number; });
                 }
                 has_refused_ = has_refused_ || (is_flushed && !written);
                 if (wanted) end(wanted, written);
                 if (!is_flushed || --flushing_ > 0) return;
                 // The last of the first writes, all of which must succeed.
                 if (!failure_ || may_first_fail_) has_begun_ = true;
                 release();
             }));
}

control::Reply<void> Writes::watch(control::Reply<void> done) {
    if (open_++ == 0) patience_.arm(loop_.now() + patience_max_);
    return lifetime_.guard([this, done = std::move(done)](const Outcome<void>& written) {
        note(written);
        done(written);
    });
}

void Writes::note(const Outcome<void>& written) {
    is_late_ = false;
    patience_.arm(--open_ == 0 ? kNever : loop_.now() + patience_max_);
    if (written && failure_) runtime::log::info("store", "{}: writing works again", overlay_);
    if (!written && !failure_) {
        runtime::log::error("store", "{}: {}", overlay_, describe(written.error()));
    }
    if (written) {
        failure_.reset();
    } else {
        failure_ = written.error();
    }
}

// -- The shared map --

void Writes::collect_changes(const storage::Batch& batch) {
    for (const storage::Write& write : batch.writes) changes_.by_key[write.key] = write.value;
}

std::shared_ptr<storage::BucketChanges> Writes::take_changes() {
    changes_.bucket = storage::state_bucket_of(overlay_);
    changes_.durability = wanting_.empty() ? storage::Durability::lazy : storage::Durability::flush;
    return std::make_shared<storage::BucketChanges>(std::exchange(changes_, {}));
}

void Writes::write_map_when_due() {
    if (changes_.is_empty()) return;
    // While the disk fails, each write tries whether it works again.
    if (is_map_due_ || !wanting_.empty() || failure_ || changes_.by_key.size() >= kMapCellsEnough)
        return write_map();
    if (map_timer_.is_armed()) return;
    const Instant now = loop_.now();
    map_planned_at_ =
        std::clamp(map_planned_at_ + kMapInterval, now + kMapPause, now + kMapInterval);
    map_timer_.arm(map_planned_at_);
}

void Writes::write_map() {
    if (changes_.is_empty()) return;
    is_map_due_ = writing_ != nullptr;
    if (is_map_due_) return;
    map_timer_.cancel();
    writing_ = take_changes();
    persist_map_(writing_,
                 watch([this, wanting = std::exchange(wanting_, {})](const Outcome<void>& written) {
                     map_written(wanting, written);
                 }));
}

void Writes::map_written(const Wanting& wanting, const Outcome<void>& written) {
    const auto tried = std::exchange(writing_, nullptr);
    if (!written) {
        // What has changed since replaces what was tried.
        for (auto& [key, value] : changes_.by_key) tried->by_key[key] = std::move(value);
        std::swap(changes_, *tried);
    }
    free_in_turns(loop_, tried);
    if (written && !wanting.empty()) flushed_at_ = loop_.now();
    for (const auto& wanted : wanting) end(wanted, written);
    if (written && has_refused_) write_batch({{}, storage::Durability::flush}, nullptr);
    if (written) return write_map_when_due();
    map_timer_.arm(loop_.now() + kRetryPause);
}

// -- Waiting --

void Writes::end(const std::shared_ptr<Wanted>& wanted, const Outcome<void>& written) {
    if (!written) wanted->outcome = written;
    if (--wanted->open > 0 || !wanted->done) return;
    std::exchange(wanted->done, nullptr)(wanted->outcome);
}

void Writes::when_written(std::move_only_function<void(Outcome<void>)> done) {
    const auto wanted = std::exchange(change_, nullptr);
    if (!wanted) return done({});
    if (!wanted->has_writes && !unconfirmed_.empty()) {
        if (is_late_) return done(std::unexpected(disk_is_silent()));
        ++wanted->open;
        has_refused_ = true;
        write_batch({{}, storage::Durability::flush}, wanted);
    }
    if (wanted->open == 0) return done(wanted->outcome);
    if (is_late_) return done(std::unexpected(disk_is_silent()));
    wanted->done = std::move(done);
    std::erase_if(waiting_, [](const auto& waiting) { return waiting.expired(); });
    waiting_.push_back(wanted);
}

void Writes::await_disk(control::Reply<void> done) {
    if (loop_.now() < flushed_at_ + kDiskProof) return done({});
    // The store flushes only what has changed, so a row is written, and deleted again.
    const std::string bucket = storage::bucket_of(overlay_);
    collect([&] {
        write({{{bucket, "probe", Bytes(1)}, {bucket, "probe", std::nullopt}},
               storage::Durability::flush});
    });
    when_written(std::move(done));
}

void Writes::refuse_waiting(const Refusal& refusal) {
    for (const auto& waiting : std::exchange(waiting_, {})) {
        const auto wanted = waiting.lock();
        if (wanted && wanted->done) {
            std::exchange(wanted->done, nullptr)(std::unexpected(refusal));
        }
    }
}

bool Writes::must_wait(bool is_dependent) const {
    if (!has_begun_) return true;
    return is_dependent && flushing_ > 0 && !is_late_;
}

void Writes::hold(Task send) {
    if (held_.size() < kHeldDatagramsMax) {
        held_.push_back(std::move(send));
    } else {
        ++dropped_;
    }
}

void Writes::release() {
    if (!has_begun_) return held_.clear();
    for (Task& send : std::exchange(held_, {})) send();
    on_written_();
}

/// The disk does not answer.
void Writes::give_up() {
    is_late_ = true;
    if (!failure_) runtime::log::error("store", "{}: {}", overlay_, describe(disk_is_silent()));
    failure_ = disk_is_silent();
    refuse_waiting(disk_is_silent());
    has_begun_ = has_begun_ || may_first_fail_;
    if (has_begun_) release();
}

}  // namespace grapevine::daemon
