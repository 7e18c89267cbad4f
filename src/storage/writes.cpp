#include "storage/writes.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/limits.hpp"
#include "storage/overlay_image.hpp"
#include "storage/state_image.hpp"

namespace grapevine::storage {
namespace {

constexpr Duration kRetryPause = std::chrono::seconds(1);

Refusal disk_is_silent() {
    return {Refusal::Code::unavailable, "the disk that holds the state does not answer",
            "check the disk, and what it is mounted from", ""};
}

}  // namespace

Writes::~Writes() {
    lifetime_.end();
    if (!changes_.is_empty()) driver_.persist_map(take_changes(), [](const Outcome<void>&) {});
    refuse_waiting({Refusal::Code::unavailable, "the overlay ended before the change was written",
                    "ask again when it is running", "overlay"});
}

// -- Writing --

void Writes::write(const Batch& batch) {
    if (batch.writes.empty()) return;
    const auto wanted = is_collecting_ ? change_ : nullptr;
    if (wanted) {
        ++wanted->open;
        wanted->has_writes = true;
    }
    if (is_state_bucket(batch.writes.front().bucket)) {
        collect_changes(batch);
        if (wanted) {
            wanting_.push_back(wanted);
            changes_.durability = Durability::flush;
        }
        return write_map_when_due();
    }
    write_batch(batch, wanted);
}

void Writes::write_batch(Batch batch, const std::shared_ptr<Wanted>& wanted) {
    const bool is_flushed = batch.durability == Durability::flush;
    const std::uint64_t number = ++last_write_;
    if (is_flushed) {
        ++flushing_;
        for (const Write& write : batch.writes)
            unconfirmed_[{write.bucket, write.key}] = {number, write.value};
    }
    if (is_flushed && std::exchange(has_refused_, false)) {
        for (auto& [place, write] : unconfirmed_) {
            if (std::exchange(write.first, number) != number)
                batch.writes.push_back({place.first, place.second, write.second});
        }
    }
    driver_.persist(
        std::move(batch), watch([this, is_flushed, wanted, number](const Outcome<void>& written) {
            if (written) {
                std::erase_if(unconfirmed_,
                              [&](const auto& write) { return write.second.first == number; });
            }
            has_refused_ = has_refused_ || (is_flushed && !written);
            if (has_refused_ && write_at_ == kNever)
                set_deadline(write_at_, driver_.now() + kRetryPause);
            if (wanted) end(wanted, written);
            if (!is_flushed || --flushing_ > 0) return;
            // The last of the first writes, all of which must succeed.
            if ((!failure_ && !has_refused_) || may_first_fail_) has_begun_ = true;
            release();
        }));
}

Writes::Reply Writes::watch(Reply done) {
    if (open_++ == 0) set_deadline(give_up_at_, driver_.now() + kPatience);
    return lifetime_.guard([this, done = std::move(done)](const Outcome<void>& written) {
        note(written);
        done(written);
    });
}

void Writes::note(const Outcome<void>& written) {
    is_late_ = false;
    set_deadline(give_up_at_, --open_ == 0 ? kNever : driver_.now() + kPatience);
    const bool has_failed = failure_.has_value();
    if (written) {
        failure_.reset();
    } else {
        failure_ = written.error();
    }
    if (failure_.has_value() != has_failed) driver_.report(failure_);
}

// -- The shared map --

void Writes::collect_changes(const Batch& batch) {
    for (const Write& write : batch.writes) changes_.by_key[write.key] = write.value;
}

std::shared_ptr<BucketChanges> Writes::take_changes() {
    changes_.bucket = state_bucket_of(overlay_);
    return std::make_shared<BucketChanges>(std::exchange(changes_, {}));
}

void Writes::write_map_when_due() {
    if (changes_.is_empty()) return;
    // While the disk fails, each write tries whether it works again.
    if (is_map_due_ || !wanting_.empty() || failure_ || changes_.by_key.size() >= kMapCellsEnough)
        return write_map();
    if (write_at_ != kNever) return;
    const Instant now = driver_.now();
    map_planned_at_ =
        std::clamp(map_planned_at_ + kMapInterval, now + kMapPause, now + kMapInterval);
    set_deadline(write_at_, map_planned_at_);
}

void Writes::write_map() {
    if (changes_.is_empty()) return;
    is_map_due_ = writing_ != nullptr;
    if (is_map_due_) return;
    set_deadline(write_at_, kNever);
    writing_ = take_changes();
    writing_for_ = std::exchange(wanting_, {});
    driver_.persist_map(writing_,
                        watch([this](const Outcome<void>& written) { map_written(written); }));
}

void Writes::map_written(const Outcome<void>& written) {
    const Wanting wanting = std::exchange(writing_for_, {});
    const auto tried = std::exchange(writing_, nullptr);
    if (!written) {
        // What has changed since replaces what was tried.
        for (auto& [key, value] : changes_.by_key) tried->by_key[key] = std::move(value);
        tried->durability = std::max(tried->durability, changes_.durability);
        std::swap(changes_, *tried);
    }
    driver_.discard(tried);
    if (written && !wanting.empty()) flushed_at_ = driver_.now();
    for (const auto& wanted : wanting) end(wanted, written);
    if (written && has_refused_) write_batch({{}, Durability::flush}, nullptr);
    if (written) return write_map_when_due();
    set_deadline(write_at_, driver_.now() + kRetryPause);
}

// -- Waiting --

void Writes::end(const std::shared_ptr<Wanted>& wanted, const Outcome<void>& written) {
    if (!written) wanted->outcome = written;
    if (--wanted->open > 0 || !wanted->done) return;
    std::exchange(wanted->done, nullptr)(wanted->outcome);
}

/// One of them has made the change that `wanted` found already made.
void Writes::await_earlier_writes(const std::shared_ptr<Wanted>& wanted) {
    const bool is_map_queued = changes_.durability == Durability::flush;
    const bool is_map_open =
        is_map_queued || (writing_ && writing_->durability == Durability::flush);
    if (is_late_) {
        if (is_map_open || !is_confirmed()) wanted->outcome = std::unexpected(disk_is_silent());
        return;
    }
    if (is_map_open) {
        ++wanted->open;
        (is_map_queued ? wanting_ : writing_for_).push_back(wanted);
    }
    if (!is_confirmed()) {
        ++wanted->open;
        has_refused_ = true;
        write_batch({{}, Durability::flush}, wanted);
    }
}

void Writes::when_written(Reply done) {
    const auto wanted = std::exchange(change_, nullptr);
    if (!wanted) return done({});
    if (!wanted->has_writes) await_earlier_writes(wanted);
    if (wanted->open == 0) return done(wanted->outcome);
    if (is_late_) return done(std::unexpected(disk_is_silent()));
    wanted->done = std::move(done);
    std::erase_if(waiting_, [](const auto& waiting) { return waiting.expired(); });
    waiting_.push_back(wanted);
}

void Writes::await_disk(Reply done) {
    if (driver_.now() < flushed_at_ + kDiskProof) return done({});
    // The store flushes only what has changed, so a row is written, and deleted again.
    const std::string bucket = bucket_of(overlay_);
    collect([&] {
        write({{{bucket, "probe", Bytes(1)}, {bucket, "probe", std::nullopt}}, Durability::flush});
    });
    when_written(std::move(done));
}

bool Writes::has_waiting_replies() const {
    return std::ranges::any_of(waiting_, [](const auto& waiting) {
        const auto wanted = waiting.lock();
        return wanted && wanted->done;
    });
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
    driver_.released();
}

/// The disk does not answer.
void Writes::give_up() {
    is_late_ = true;
    if (!std::exchange(failure_, disk_is_silent())) driver_.report(failure_);
    refuse_waiting(disk_is_silent());
    has_begun_ = has_begun_ || may_first_fail_;
    if (has_begun_) release();
}

// -- Time --

void Writes::set_deadline(Instant& deadline, Instant at) {
    deadline = at;
    driver_.wake_at(std::min(give_up_at_, write_at_));
}

void Writes::advance() {
    const Instant now = driver_.now();
    const auto take_if_due = [&](Instant& deadline) {
        const bool is_due = deadline <= now;
        set_deadline(deadline, is_due ? kNever : deadline);
        return is_due;
    };
    if (take_if_due(give_up_at_)) give_up();
    if (!take_if_due(write_at_)) return;
    if (has_refused_ && has_begun_) write_batch({{}, Durability::flush}, nullptr);
    write_map();
}

void Writes::check_invariants() const {
    assert(flushing_ <= open_ && held_.size() <= kHeldDatagramsMax);
    assert((give_up_at_ == kNever) == (open_ == 0 || is_late_));
    assert(writing_ || writing_for_.empty());
    assert(wanting_.empty() || changes_.durability == Durability::flush);
    // Something will write the collected changes.
    assert(changes_.is_empty() || writing_ || write_at_ != kNever);
}

}  // namespace grapevine::storage
