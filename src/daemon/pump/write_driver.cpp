#include "daemon/pump/write_driver.hpp"

#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

void free_in_turns(runtime::Loop& loop, std::shared_ptr<storage::BucketChanges> changes) {
    constexpr int kAtOnce = 512;
    for (int count = 0; count < kAtOnce; ++count) {
        if (changes->by_key.empty()) return;
        changes->by_key.erase(changes->by_key.begin());
    }
    loop.post([&loop, changes] { free_in_turns(loop, changes); });
}

}  // namespace

WriteDriver::WriteDriver(runtime::Loop& loop, std::string overlay, const OverlayPump::Sinks& sinks,
                         std::function<void()> on_released)
    : loop_(loop),
      overlay_(std::move(overlay)),
      sinks_(sinks),
      on_released_(std::move(on_released)),
      timer_(loop, [this] { writes_.advance(); }),
      writes_(*this, overlay_) {}

void WriteDriver::report(const std::optional<Refusal>& failure) {
    if (failure) return runtime::log::error("store", "{}: {}", overlay_, describe(*failure));
    runtime::log::info("store", "{}: writing works again", overlay_);
}

void WriteDriver::discard(std::shared_ptr<storage::BucketChanges> changes) {
    free_in_turns(loop_, std::move(changes));
}

}  // namespace grapevine::daemon
