#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/lifetime.hpp"
#include "control/log.hpp"
#include "control/status.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/loop.hpp"
#include "status/watch.hpp"

namespace grapevine::daemon {

/// Drives the status::Watch of one overlay. On the thread of the API.
class StatusDesk final : public control::OverlayStatus {
public:
    /// All that it refers to outlives the desk.
    struct Context {
        runtime::Loop& loop;
        StoreGate& store;
        const std::string& overlay;
        service::Registry& registry;
        /// Makes the driver of the registry end an input, which includes `advance`.
        std::function<void()> drain;
        std::function<void()> on_change;
    };

    StatusDesk(Context context, const std::vector<storage::Entry>& stored);

    /// What the daemon knows apart from the registry.
    struct Surroundings {
        std::string host_name;
        std::string zone_label;
        std::int64_t clock_correction_ms = 0;
        std::vector<control::Condition> conditions;  ///< Of `conditions_of_overlay`.
    };
    /// Once a second, and when the overlay starts or fails.
    void tick(Surroundings surroundings);
    /// Records the announcements of renderers, and ignores other events.
    void note(const control::LogItem::Event& event);
    void note(const service::Selector::Shift& shift) { watch_.add(context_.loop.now(), shift); }
    /// After each input of the registry.
    void advance();
    /// The daemon ends.
    void close();

    void add_conditions(std::vector<control::Condition>& found) const {
        watch_.add_conditions(context_.loop.now(), found);
    }
    [[nodiscard]] const status::History& stored() const { return watch_.history(); }

    // -- control::OverlayStatus --
    [[nodiscard]] std::int64_t now_ms() const override {
        return context_.registry.time().ms_of(context_.loop.now());
    }
    [[nodiscard]] const control::StatusView& view() override;
    [[nodiscard]] control::ServiceDiagnosis diagnose(const std::string& service) override {
        return watch_.diagnose(service);
    }
    [[nodiscard]] control::HistoryView history(
        const control::HistoryQuestion& question) const override {
        return watch_.history().read(now_ms(), question);
    }
    Outcome<std::vector<std::string>> dismiss(const std::string& problem) override;

private:
    void perform_all();

    Context context_;
    status::Watch watch_;
    Lifetime lifetime_;
};

/// Those of `all` that are problems of this overlay, without its name in their subjects. Failing
/// and drained instances are left out: the list of problems knows them better.
[[nodiscard]] std::vector<control::Condition> conditions_of_overlay(
    const std::vector<control::Condition>& all, const std::string& overlay);

}  // namespace grapevine::daemon
