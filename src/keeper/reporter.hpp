#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/event_batch.hpp"
#include "base/lifetime.hpp"
#include "control/log.hpp"
#include "control/status.hpp"
#include "keeper/driver.hpp"
#include "keeper/readers.hpp"
#include "status/watch.hpp"

namespace grapevine::keeper {

/// What a daemon knows about an overlay apart from its services.
struct Surroundings {
    std::string host_name;
    std::string zone_label{};
    control::Policy policy{};  ///< For services that name none.
    std::int64_t clock_correction_ms = 0;
    std::vector<control::Condition> conditions{};  ///< All of this host.
    Duration reserve_time = service::Catalogue::kRememberedMax;
    bool is_ephemeral = false;
    bool has_slow_probe = true;
};

/// The part of a Keeper that reports problems and the history.
class Reporter final : public control::OverlayStatus {
public:
    /// `advance_all` is Keeper::advance. `stored`: the bucket of the history. `readers` outlives
    /// it.
    Reporter(Driver& driver, std::string overlay, service::Registry& registry, Readers& readers,
             const std::vector<storage::Entry>& stored, Driver::Task advance_all,
             Driver::Task on_change);

    void tick(const Surroundings& surroundings);
    [[nodiscard]] std::vector<std::string> absent() const { return watch_.absent(); }
    void note_expiry(const std::string& service) { watch_.note_expiry(driver_.now(), service); }
    /// Records the announcements of renderers, and ignores other events.
    void note(const control::LogItem::Event& event, const BatchEntry& content);
    void note(const service::Selector::Shift& shift) { watch_.add(driver_.now(), shift); }
    void note(const control::Eviction& eviction) { watch_.add(driver_.now(), eviction); }
    /// After each input of the registry.
    void advance();
    /// The daemon ends.
    void close();

    void add_conditions(std::vector<control::Condition>& found) const {
        watch_.add_conditions(driver_.now(), found);
    }
    [[nodiscard]] const status::History& stored() const { return watch_.history(); }
    [[nodiscard]] const status::Watch& watch() const { return watch_; }
    void check_invariants() const { watch_.check_invariants(); }

    // -- control::OverlayStatus --
    [[nodiscard]] std::int64_t now_ms() const override {
        return registry_.time().ms_of(driver_.now());
    }
    [[nodiscard]] const control::StatusView& view() override;
    [[nodiscard]] control::ServiceDiagnosis diagnose(const std::string& service) override;
    [[nodiscard]] control::HistoryView history(
        const control::HistoryQuestion& question) const override {
        return watch_.history().read(now_ms(), question);
    }
    Outcome<std::vector<std::string>> dismiss(const std::string& problem,
                                              const control::Remit& remit) override;
    void retire(const control::RetireRequest& request,
                std::function<void(Outcome<control::RetiredView>)> reply) override;

private:
    void perform_all();

    Driver& driver_;
    std::string overlay_;
    service::Registry& registry_;
    Readers& readers_;
    Driver::Task advance_all_;
    Driver::Task on_change_;
    status::Watch watch_;
    Lifetime lifetime_;
};

}  // namespace grapevine::keeper
