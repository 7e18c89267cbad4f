#include "daemon/pump/job_requests.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "daemon/pump/event_ids.hpp"
#include "overlay/job_views.hpp"
#include "protocol/groups/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

Refusal catching_up_refusal(const std::string& name) {
    return {Refusal::Code::unavailable,
            fmt::format("this daemon may not know all jobs of '{}' yet", name),
            "try again in a few seconds", "group"};
}

std::unexpected<Refusal> refuse_unsaved_deletion() {
    return refuse(Refusal::Code::unknown_outcome,
                  "the jobs are deleted, but the disk has not stored that",
                  "see grapevine status; after a crash, delete them again if they are listed");
}

}  // namespace

JobRequests::~JobRequests() {
    for (const Deletion& deletion : deletions_) deletion.reply(refuse_unsaved_deletion());
}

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

Refusal JobRequests::why_unknown(const std::string& name, const std::vector<wire::GroupId>& ids,
                                 const protocol::EventKey& job) const {
    const std::string id = control::format_event_id(id_of(job));
    const std::uint64_t sequence = job.sequence.value();
    for (const wire::GroupId each : ids) {
        const protocol::Group& group = *node().groups().all().at(each);
        if (group.is_catching_up(pump_.loop.now())) return catching_up_refusal(name);
        const protocol::GroupStream* const stream = group.streams().find(job.stream);
        const auto hole = stream != nullptr ? stream->state.hole_from(sequence) : std::nullopt;
        if (!hole || hole->first != sequence) continue;
        return {Refusal::Code::conflict,
                fmt::format("this host has only the oldest jobs of '{}' in memory, and not {}",
                            name, id),
                "try again when grapevine jobs finds it", "job"};
    }
    return {Refusal::Code::not_found,
            fmt::format("the group '{}' has no unfinished job {}", name, id),
            "it may be done; see: grapevine jobs " + name, "job"};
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
        if (group == ids.end()) return std::unexpected(why_unknown(name, ids, job));
        targets.emplace_back(*group, job);
    }
    for (const wire::GroupId id : jobs.is_all_parked ? ids : std::vector<wire::GroupId>()) {
        const protocol::Group& group = *groups.at(id);
        if (group.is_catching_up(pump_.loop.now()))
            return std::unexpected(catching_up_refusal(name));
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

Outcome<JobRequests::Deletion> JobRequests::finish_jobs(const std::string& name,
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
    Deletion deletion{.count = targets.size(), .until = now + protocol::JobDisk::kTimeout};
    const auto delete_all = [&](const auto& groups) {
        for (const auto& [id, job] : targets) {
            protocol::Group& group = groups->at(id);
            group.dispatcher().finish(now, job);
            deletion.versions[{id, job.stream}] = group.streams().at(job.stream).state.version();
        }
        for (const auto& [place, version] : deletion.versions)
            groups->at(place.first).writer().save(place.second);
    };
    delete_all(pump_.overlay.node(now)->groups(now));
    pump_.drain();
    if (!targets.empty()) {
        runtime::log::info("overlay", "'{}': deleted {} of the jobs of group '{}':{}{}",
                           pump_.overlay.settings().name, targets.size(), name, logged,
                           targets.size() > kLoggedIds ? " and more" : "");
    }
    return deletion;
}

void JobRequests::delete_jobs(const std::string& name, const control::JobSelection& jobs,
                              control::Reply<std::uint64_t> reply) {
    auto deletion = finish_jobs(name, jobs);
    if (!deletion) return reply(std::unexpected(deletion.error()));
    deletion->reply = std::move(reply);
    deletions_.push_back(*std::move(deletion));
    respond();
}

void JobRequests::respond() {
    const auto is_saved = [this](const auto& entry) {
        const auto& [place, version] = entry;
        const auto* const group = find_value(node().groups().all(), place.first);
        return group == nullptr || (*group)->writer().has_saved(place.second, version);
    };
    deletions_.remove_if([&](const Deletion& deletion) {
        const bool is_stored = std::ranges::all_of(deletion.versions, is_saved);
        if (!is_stored && pump_.loop.now() < deletion.until) return false;
        is_stored ? deletion.reply(deletion.count) : deletion.reply(refuse_unsaved_deletion());
        return true;
    });
}

}  // namespace grapevine::daemon
