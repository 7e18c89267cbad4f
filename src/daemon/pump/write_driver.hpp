#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "daemon/pump/overlay_pump.hpp"
#include "runtime/loop.hpp"
#include "storage/writes.hpp"

namespace grapevine::daemon {

/// Gives the `storage::Writes` of one overlay the clock, the store and the log.
class WriteDriver final : private storage::Writes::Driver {
public:
    /// `loop` and `sinks` outlive it.
    WriteDriver(runtime::Loop& loop, std::string overlay, const OverlayPump::Sinks& sinks,
                std::function<void()> on_released);

    [[nodiscard]] storage::Writes& writes() { return writes_; }

private:
    using Reply = storage::Writes::Reply;

    [[nodiscard]] Instant now() const override { return loop_.now(); }
    void wake_at(Instant at) override { timer_.arm(at); }
    void persist(storage::Batch batch, Reply done) override {
        sinks_.persist(std::move(batch), std::move(done));
    }
    void persist_map(std::shared_ptr<const storage::BucketChanges> changes, Reply done) override {
        sinks_.persist_map(std::move(changes), std::move(done));
    }
    void released() override { on_released_(); }
    void report(const std::optional<Refusal>& failure) override;
    void discard(std::shared_ptr<storage::BucketChanges> changes) override;

    runtime::Loop& loop_;
    std::string overlay_;
    const OverlayPump::Sinks& sinks_;
    std::function<void()> on_released_;
    runtime::Timer timer_;
    storage::Writes writes_;  ///< Last, because it uses the others when it ends.
};

}  // namespace grapevine::daemon
