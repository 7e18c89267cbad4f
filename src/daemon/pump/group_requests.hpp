#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "control/groups.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Connects the workers of this host with the groups of a native overlay.
class GroupRequests final : public control::OverlayGroups {
public:
    explicit GroupRequests(const PumpContext& pump) : pump_(pump) {}
    ~GroupRequests() override { disconnect_workers(); }
    GroupRequests(const GroupRequests&) = delete;
    GroupRequests& operator=(const GroupRequests&) = delete;

    Outcome<void> put_worker(std::uint64_t worker, const control::WorkerSpec& spec,
                             control::JobTaker take) override;
    Outcome<void> answer_jobs(std::uint64_t worker, const control::JobAnswers& answers) override;
    void end_worker(std::uint64_t worker, control::WorkerEnd end) override;
    [[nodiscard]] std::vector<control::GroupView> list_groups() const override;
    Outcome<control::GroupView> declare_group(const std::string& name,
                                              const control::GroupDeclaration& wanted) override;
    Outcome<std::vector<control::GroupView>> retire_groups(
        const std::string& name, const std::optional<std::string>& topic) override;

    /// Keeps the job for `flush`, so that each worker gets the jobs of one input together.
    void on_assigned(protocol::Assignment assignment);
    void flush();
    /// Before a stop. See protocol::Group::hand_over. Returns whether that is complete.
    bool hand_over();
    /// After the last `hand_over` of an ephemeral host: logs the groups whose jobs no other member
    /// is known to have.
    void log_endangered_jobs() const;
    /// See protocol::Groups::close.
    void close();
    /// Whether the state is stored, or the disk has refused it.
    [[nodiscard]] bool has_closed() const;
    void log_unstored_jobs() const;

private:
    void dismiss_workers();
    /// The libraries then connect again, to the next start of the overlay.
    void disconnect_workers();

    const PumpContext& pump_;
    std::map<std::uint64_t, control::JobTaker> takers_;
    std::map<std::uint64_t, std::vector<control::Job>> unsent_;
};

}  // namespace grapevine::daemon
