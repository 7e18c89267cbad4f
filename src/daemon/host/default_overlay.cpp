#include "daemon/host/default_overlay.hpp"

#include <fmt/core.h>

#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kChoiceBucket = "default-overlay";
constexpr const char* kChoiceKey = "name";

void log_choice_failure(const Refusal& refusal) {
    runtime::log::error("store", "the default overlay for DNS and Consul's API is not kept: {}",
                        describe(refusal));
}

}  // namespace

DefaultOverlay::DefaultOverlay(StoreGate& store, const OverlayTable& overlays)
    : store_(store), overlays_(overlays) {
    const auto entries = store.list(kChoiceBucket);
    if (!entries) log_choice_failure(entries.error());
    if (entries && !entries->empty()) chosen_ = as_text(entries->front().value);
}

void DefaultOverlay::follow() {
    if (overlays_.size() != 1 || overlays_.begin()->first == chosen_) return;
    // A start adds the overlays of the configuration one by one, and opens them afterwards.
    if (overlays_.begin()->second.state != OverlayState::running) return;
    chosen_ = overlays_.begin()->first;
    // The definition of a second overlay is flushed, and this write with it.
    store_.write({{{kChoiceBucket, kChoiceKey, Bytes(chosen_.begin(), chosen_.end())}}},
                 [](const Outcome<void>& written) {
                     if (!written) log_choice_failure(written.error());
                 });
}

Outcome<std::string> DefaultOverlay::name(std::string_view table) const {
    if (overlays_.size() == 1) return overlays_.begin()->first;
    if (overlays_.contains(chosen_)) return chosen_;
    if (overlays_.size() == 0) {
        return refuse(Refusal::Code::unavailable, "no overlay is running",
                      "wait until the daemon has started, or join an overlay");
    }
    return refuse(Refusal::Code::unavailable, "this daemon has several overlays",
                  fmt::format("name one in {}.overlay, and restart the daemon", table));
}

}  // namespace grapevine::daemon
