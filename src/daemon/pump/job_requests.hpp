#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "control/groups.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Lets a person list, retry and delete the jobs of a native overlay.
class JobRequests final : public control::OverlayJobs {
public:
    explicit JobRequests(const PumpContext& pump) : pump_(pump) {}

    [[nodiscard]] Outcome<std::vector<std::string>> patterns_of(
        const std::string& name) const override;
    Outcome<control::JobList> list_jobs(const std::string& name,
                                        const control::JobFilter& filter) override;
    Outcome<control::JobView> show_job(const std::string& name,
                                       const control::EventId& id) override;
    Outcome<std::uint64_t> retry_jobs(const std::string& name,
                                      const control::JobSelection& jobs) override;
    Outcome<std::uint64_t> delete_jobs(const std::string& name,
                                       const control::JobSelection& jobs) override;

private:
    using Target = std::pair<wire::GroupId, protocol::EventKey>;

    [[nodiscard]] const protocol::Node& node() const { return std::as_const(pump_.overlay).node(); }
    [[nodiscard]] Outcome<std::vector<wire::GroupId>> groups_named(const std::string& name) const;
    /// Also makes this host fetch the jobs that it lacks.
    Outcome<std::vector<wire::GroupId>> look_at(const std::string& name);
    Outcome<std::vector<Target>> select(const std::string& name, const control::JobSelection& jobs);

    const PumpContext& pump_;
};

}  // namespace grapevine::daemon
