#pragma once

#include <memory>
#include <string>
#include <vector>

#include "daemon/pump/pump_context.hpp"
#include "status/key_history.hpp"

namespace grapevine::daemon {

/// Drives the status::KeyHistory of a native overlay: shows it the shared map and the wipes, and
/// writes it to the disk about once a second and at its end.
class KeyRecorder {
public:
    explicit KeyRecorder(const PumpContext& pump) : pump_(pump) {}
    ~KeyRecorder();
    KeyRecorder(const KeyRecorder&) = delete;
    KeyRecorder& operator=(const KeyRecorder&) = delete;

    /// Call it when the stored map is restored. Until then, no key is recorded.
    void start(status::KeyHistory history);
    /// The entry of this key may have changed.
    void observe(const std::string& key);
    /// Compares all covered keys, in steps.
    void observe_all();
    /// Call it often. It works once a second.
    void tick();

    /// See control::OverlayMap.
    [[nodiscard]] Outcome<control::KeyHistoryView> history_of(const std::string& key);
    [[nodiscard]] std::vector<control::HistoryEntry> changes(
        const control::HistoryQuestion& question);

private:
    [[nodiscard]] std::int64_t now_ms() const;
    [[nodiscard]] control::KeyVersion present_version(const std::string& key) const;
    /// A member can be unknown when its value arrives, as just after a start.
    [[nodiscard]] control::KeyVersion with_host(control::KeyVersion version) const;
    void observe_new_keys(const std::string& prefix);
    void follow_wipes();
    void save();

    const PumpContext& pump_;
    status::KeyHistory history_{"", {}, {}};
    Instant tick_at_{};
    std::int64_t started_ms_ = 0;
};

}  // namespace grapevine::daemon
