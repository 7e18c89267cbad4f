#include "daemon/pump/job_requests.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "daemon/pump/event_ids.hpp"
#include "overlay/job_views.hpp"
#include "protocol/groups/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

Outcome<std::vector<wire::GroupId>> JobRequests::groups_named(const std::string& name) const {
    std::vector<wire::GroupId> ids;
    for (const auto& [id, group] : node().groups().all()) {
        if (group->terms().name == name) ids.push_back(id);
    }
    if (!ids.empty()) return ids;
    return refuse(Refusal::Code::not_found, fmt::format("there is no group '{}'", name),
                  "list the groups with: grapevine groups", "group");
}

Outcome<std::vector<std::string>> JobRequests::patterns_of(const std::string& name) const {
    std::vector<std::string> patterns;
    for (const wire::GroupId id : GV_TRY(groups_named(name)))
        patterns.push_back(node().groups().all().at(id)->terms().pattern);
    return patterns;
}

Outcome<std::vector<wire::GroupId>> JobRequests::look_at(const std::string& name) {
    auto ids = GV_TRY(groups_named(name));
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    for (const wire::GroupId id : ids)
        pump_.overlay.node(now)->groups(now)->at(id).copies().note_listing(now);
    pump_.drain();
    return ids;
}

Outcome<control::JobList> JobRequests::list_jobs(const std::string& name,
                                                 const control::JobFilter& filter) {
    const auto ids = GV_TRY(look_at(name));
    return overlay::list_jobs(node(), pump_.loop.now(), ids, filter);
}

Outcome<std::vector<JobRequests::Target>> JobRequests::select(const std::string& name,
                                                              const control::JobSelection& jobs) {
    const auto ids = GV_TRY(look_at(name));
    const auto& groups = node().groups().all();
    std::vector<Target> targets;
    for (const control::EventId& wanted : jobs.ids) {
        const protocol::EventKey job = GV_TRY(event_key_of(wanted));
        const auto group = std::ranges::find_if(
            ids, [&](wire::GroupId id) { return overlay::knows_job(*groups.at(id), job); });
        if (group == ids.end()) {
            return refuse(Refusal::Code::not_found,
                          fmt::format("the group '{}' has no unfinished job {} on this host", name,
                                      control::format_event_id(wanted)),
                          "it may be done; see: grapevine jobs " + name, "job");
        }
        targets.emplace_back(*group, job);
    }
    for (const wire::GroupId id : jobs.is_all_parked ? ids : std::vector<wire::GroupId>()) {
        const protocol::Group& group = *groups.at(id);
        for (const wire::StreamId& stream : group.streams().open_ids()) {
            for (const auto& [sequence, row] : group.streams().at(stream).state.rows()) {
                if (protocol::is_parked(row) && !group.is_running(row))
                    targets.push_back({id, {stream, EventSequence(sequence)}});
            }
        }
    }
    std::ranges::sort(targets);
    targets.erase(std::ranges::unique(targets).begin(), targets.end());
    if (!jobs.count_max || targets.size() <= *jobs.count_max) return targets;
    return refuse(Refusal::Code::conflict,
                  fmt::format("these are now {} jobs, not {}", targets.size(), *jobs.count_max),
                  "look at the jobs again, and repeat the request", "count_max");
}

Outcome<control::JobView> JobRequests::show_job(const std::string& name,
                                                const control::EventId& id) {
    const auto [group, job] = GV_TRY(select(name, {.ids = {id}})).front();
    return overlay::view_of_job(node(), pump_.loop.now(), *node().groups().all().at(group), job);
}

Outcome<std::uint64_t> JobRequests::retry_jobs(const std::string& name,
                                               const control::JobSelection& jobs) {
    GV_TRY_VOID(pump_.overlay.gates().check_may_change());
    const auto targets = GV_TRY(select(name, jobs));
    const Instant now = pump_.loop.now();
    const auto retry_all = [&](const auto& groups) {
        return std::ranges::count_if(targets, [&](const Target& each) {
            return groups->at(each.first).dispatcher().retry_now(now, each.second);
        });
    };
    const auto count = retry_all(pump_.overlay.node(now)->groups(now));
    pump_.drain();
    return static_cast<std::uint64_t>(count);
}

Outcome<std::uint64_t> JobRequests::delete_jobs(const std::string& name,
                                                const control::JobSelection& jobs) {
    constexpr std::size_t kLoggedIds = 20;
    GV_TRY_VOID(pump_.overlay.gates().check_may_change());
    const auto targets = GV_TRY(select(name, jobs));
    std::string logged;
    for (std::size_t index = 0; index < targets.size(); ++index) {
        const auto& [group, job] = targets[index];
        const protocol::JobStream& state =
            node().groups().all().at(group)->streams().at(job.stream).state;
        if (index < kLoggedIds) logged += ' ' + control::format_event_id(id_of(job));
        if (job.sequence.value() <= state.begun() ||
            state.count_ranges_before(job.sequence.value()) <= kRangesBeforeDeletionMax)
            continue;
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the job {} is too far back in the backlog to be deleted",
                                  control::format_event_id(id_of(job))),
                      fmt::format("try again when fewer than {} jobs are before it",
                                  kRangesBeforeDeletionMax),
                      "job");
    }
    const Instant now = pump_.loop.now();
    const auto delete_all = [&](const auto& groups) {
        for (const auto& [group, job] : targets) groups->at(group).dispatcher().finish(now, job);
    };
    delete_all(pump_.overlay.node(now)->groups(now));
    pump_.drain();
    if (!targets.empty()) {
        runtime::log::info("overlay", "'{}': deleted {} of the jobs of group '{}':{}{}",
                           pump_.overlay.settings().name, targets.size(), name, logged,
                           targets.size() > kLoggedIds ? " and more" : "");
    }
    return targets.size();
}

}  // namespace grapevine::daemon
