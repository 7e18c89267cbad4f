#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/overlay.hpp"
#include "daemon/pump/admin/zone_thread.hpp"
#include "daemon/pump/pump_context.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

/// Shows and takes the decisions for a whole native overlay: keys, wipes, roll-outs of settings,
/// and the statements that summarise zones. It owns the thread that runs these statements.
class AdminRequests final : public control::OverlayAdmin {
public:
    explicit AdminRequests(const PumpContext& pump) : pump_(pump) {}

    [[nodiscard]] control::KeysView keys() const override;
    Outcome<control::Decided<control::KeysView>> rotate_keys(
        const control::RotateKeys& wanted) override;
    [[nodiscard]] std::vector<control::WipeView> wipes() const override;
    Outcome<control::Decided<control::WipeView>> wipe(const control::Wipe& wanted) override;
    [[nodiscard]] std::vector<control::DecisionView> decisions() const override;
    Outcome<control::Decided<std::vector<control::DecisionView>>> adopt(
        const control::AdoptDecision& wanted) override;
    [[nodiscard]] control::AdmissionView admission() const override;
    Outcome<void> take_invitation(const std::string& ticket) override;
    [[nodiscard]] control::EvictionHolders eviction_holders() const override;
    [[nodiscard]] Outcome<control::Rulings> draft_rulings(
        const control::AdmissionOrder& order) const override;
    Outcome<void> take_rulings(const control::Rulings& signed_rulings) override;
    [[nodiscard]] control::RolloutView rollout() const override;
    Outcome<control::Decided<control::RolloutView>> propose_rollout(
        const control::ProposeRollout& wanted) override;
    Outcome<control::RolloutView> return_rollout() override;
    [[nodiscard]] control::SummaryView summary() const override;
    void set_summary(const control::SetSummary& wanted,
                     control::Reply<control::Decided<control::SummaryView>> reply) override;
    Outcome<control::SummaryView> set_zone_value(const std::string& key,
                                                 const std::optional<std::string>& value) override;

    /// See OverlayPump.
    [[nodiscard]] std::vector<KeyText> ring() const;
    /// See overlay::Settings::summarise_later.
    bool summarise_later(const std::vector<protocol::SummaryStatement>& statements,
                         const ZoneThread::Task& task) {
        return zone_thread_.run(statements, task);
    }

    void log_keys(const overlay::Overlay::KeysChanged& changed) const;
    void log_use(const overlay::Overlay::Sponsored& use) const;
    void log_rulings(const overlay::Overlay::Ruled& ruled) const;
    void log_settings(const overlay::Overlay::ConfigChanged& changed) const;

private:
    Outcome<control::Decided<control::RolloutView>> decide_common_settings(
        const control::ProposeRollout& wanted);
    [[nodiscard]] Outcome<MemberId> find_awaited(const std::string& member) const;
    Outcome<control::Decided<control::SummaryView>> set_checked_summary(
        const control::SetSummary& wanted);

    const PumpContext& pump_;
    overlay::Overlay& overlay_ = pump_.overlay;
    ZoneThread zone_thread_{pump_.loop, [this](const ZoneThread::Task& task, Bytes attributes) {
                                overlay_.summaries().evaluated(task, std::move(attributes));
                            }};
};

}  // namespace grapevine::daemon
