#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/lifetime.hpp"
#include "sim/world.hpp"
#include "storage/writes.hpp"

namespace grapevine::sim {

/// Runs the `storage::Writes` of one life of a host. Like the daemon's store, it performs one write
/// at a time, and those of the shared map last. Writes that still wait are lost when it ends.
class WriteDriver final : private storage::Writes::Driver {
public:
    WriteDriver(World& world, HostIndex host, std::string overlay,
                std::function<void()> on_released)
        : world_(world),
          host_(host),
          on_released_(std::move(on_released)),
          writes_(*this, std::move(overlay)) {}

    [[nodiscard]] storage::Writes& writes() { return writes_; }

private:
    using Reply = storage::Writes::Reply;
    struct Job {
        storage::Batch batch;
        Reply done;
    };

    [[nodiscard]] Instant now() const override { return world_.clock(host_); }
    void wake_at(Instant at) override;
    void persist(storage::Batch batch, Reply done) override;
    void persist_map(std::shared_ptr<const storage::BucketChanges> changes, Reply done) override;
    void released() override { on_released_(); }
    void begin_next();
    void finish(const Job& job);

    World& world_;
    HostIndex host_;
    std::function<void()> on_released_;
    std::deque<Job> urgent_;
    std::deque<Job> bulk_;
    bool is_busy_ = false;
    std::uint64_t timer_ = 0;  ///< The number of the latest `wake_at`.
    Lifetime lifetime_;
    storage::Writes writes_;  ///< Last, because it uses the others when it ends.
};

}  // namespace grapevine::sim
