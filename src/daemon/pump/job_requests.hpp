#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "control/groups.hpp"
#include "control/overlay.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Lets a person list, retry and delete the jobs of a native overlay.
class JobRequests final : public control::OverlayJobs {
public:
    explicit JobRequests(const PumpContext& pump) : pump_(pump) {}
    ~JobRequests() override;
    JobRequests(const JobRequests&) = delete;
    JobRequests& operator=(const JobRequests&) = delete;

    [[nodiscard]] Outcome<std::vector<std::string>> patterns_of(
        const std::string& name) const override;
    Outcome<control::JobList> list_jobs(const std::string& name,
                                        const control::JobFilter& filter) override;
    Outcome<control::JobView> show_job(const std::string& name,
                                       const control::EventId& id) override;
    Outcome<std::uint64_t> retry_jobs(const std::string& name,
                                      const control::JobSelection& jobs) override;
    void delete_jobs(const std::string& name, const control::JobSelection& jobs,
                     control::Reply<std::uint64_t> reply) override;

    /// Responds to the deletions that the disk has, or has not stored in time. Call it after each
    /// input.
    void respond();

private:
    using Target = std::pair<wire::GroupId, protocol::EventKey>;
    struct Deletion {
        std::map<std::pair<wire::GroupId, wire::StreamId>, std::uint64_t> versions{};
        std::uint64_t count = 0;
        Instant until{};
        control::Reply<std::uint64_t> reply{};
    };

    [[nodiscard]] const protocol::Node& node() const { return std::as_const(pump_.overlay).node(); }
    [[nodiscard]] Outcome<std::vector<wire::GroupId>> groups_named(const std::string& name) const;
    /// Also makes this host fetch the jobs that it lacks.
    Outcome<std::vector<wire::GroupId>> look_at(const std::string& name);
    Outcome<std::vector<Target>> select(const std::string& name, const control::JobSelection& jobs);
    [[nodiscard]] Refusal why_unknown(const std::string& name,
                                      const std::vector<wire::GroupId>& ids,
                                      const protocol::EventKey& job) const;
    Outcome<Deletion> finish_jobs(const std::string& name, const control::JobSelection& jobs);

    const PumpContext& pump_;
    std::list<Deletion> deletions_;  ///< Deletions whose response waits for the disk.
};

}  // namespace grapevine::daemon
