#include "daemon/pump/group_requests.hpp"

#include <fmt/core.h>
#include <utility>

#include "daemon/pump/event_ids.hpp"
#include "overlay/group_reports.hpp"
#include "runtime/log.hpp"
#include "wire/limits.hpp"

namespace grapevine::daemon {
namespace {

Outcome<std::vector<protocol::EventKey>> job_keys_of(const std::vector<control::EventId>& ids) {
    std::vector<protocol::EventKey> keys;
    keys.reserve(ids.size());
    for (const control::EventId& id : ids) {
        keys.push_back(GV_TRY(event_key_of(id)));
        if (id.channel == 0 && id.sequence <= kJobSequenceMax) continue;
        return refuse(Refusal::Code::invalid, "there can be no job with this id",
                      "copy it from the item `job`");
    }
    return keys;
}

}  // namespace

Outcome<void> GroupRequests::put_worker(std::uint64_t worker, const control::WorkerSpec& spec,
                                        control::JobTaker take) {
    GV_TRY_VOID(pump_.overlay.gates().check_may_change());
    const auto running = GV_TRY(job_keys_of(spec.running));
    protocol::Workers::Options options{.slots = spec.slots};
    if (spec.timeout_ms) options.timeout = std::chrono::milliseconds(*spec.timeout_ms);
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    auto outcome = pump_.overlay.node(now)->groups(now)->put_worker(
        now, protocol::WorkerId(worker), {spec.group, spec.topic}, options, running);
    if (outcome) takers_[worker] = std::move(take);
    pump_.drain();
    return outcome;
}

Outcome<void> GroupRequests::answer_jobs(std::uint64_t worker, const control::JobAnswers& answers) {
    const auto done = GV_TRY(job_keys_of(answers.done));
    std::vector<protocol::FailedJob> failed;
    for (const protocol::EventKey& job : GV_TRY(job_keys_of(answers.failed)))
        failed.push_back(
            {job, failed.size() < answers.errors.size() ? answers.errors[failed.size()] : ""});
    const Instant now = pump_.loop.now();
    const bool is_known =
        pump_.overlay.node(now)->groups(now)->answer(now, protocol::WorkerId(worker), done, failed);
    pump_.drain();
    if (is_known) return {};
    return refuse(Refusal::Code::not_found, "the worker has ended",
                  "put it again, and repeat the answers", "part");
}

void GroupRequests::end_worker(std::uint64_t worker, control::WorkerEnd end) {
    using enum protocol::Group::Departure;
    takers_.erase(worker);
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->groups(now)->remove_worker(now, protocol::WorkerId(worker),
                                                        end == control::WorkerEnd::closed ? closed
                                                        : end == control::WorkerEnd::lost
                                                            ? lost
                                                            : dismissed);
    pump_.drain();
}

std::vector<control::GroupView> GroupRequests::list_groups() const {
    return overlay::group_views(std::as_const(pump_.overlay).node(), pump_.loop.now());
}

Outcome<control::GroupView> GroupRequests::declare_group(const std::string& name,
                                                         const control::GroupDeclaration& wanted) {
    using enum protocol::GroupDefinitions::Begin;
    GV_TRY_VOID(pump_.overlay.gates().check_may_change());
    const Instant at = pump_.loop.now();
    pump_.sync_wall_clock(at);
    const auto id = pump_.overlay.node(at)->groups(at)->declare(
        at, {name, wanted.topic}, wanted.is_from_now ? now : with_retained);
    pump_.drain_change();
    return overlay::view_of_group(std::as_const(pump_.overlay).node(), at, GV_TRY(id));
}

Outcome<std::vector<control::GroupView>> GroupRequests::retire_groups(
    const std::string& name, const std::optional<std::string>& topic) {
    GV_TRY_VOID(pump_.overlay.gates().check_may_change());
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    const protocol::Node& node = std::as_const(pump_.overlay).node();
    std::vector<wire::GroupId> ids;
    std::vector<control::GroupView> views;
    for (const auto& [id, each] : node.groups().all()) {
        const protocol::GroupTerms& group = each->terms();
        if (group.name != name || topic.value_or(group.pattern) != group.pattern) continue;
        control::GroupView view = overlay::view_of_group(node, now, id);
        if (!view.hosts.empty()) {
            return refuse(
                Refusal::Code::conflict,
                fmt::format("the group '{}' has a worker on {}", name, view.hosts.front().name),
                "stop its workers first", "group");
        }
        if (!view.absent_hosts.empty()) {
            return refuse(Refusal::Code::conflict,
                          fmt::format("the group '{}' may still have a worker on {}, whose daemon "
                                      "is away",
                                      name, view.absent_hosts.front()),
                          "stop its workers, and then start its daemon or retire that host",
                          "group");
        }
        ids.push_back(id);
        views.push_back(std::move(view));
    }
    if (ids.empty()) {
        return refuse(Refusal::Code::not_found, fmt::format("there is no group '{}'", name),
                      "list the groups and their topics with: grapevine groups", "group");
    }
    for (std::size_t index = 0; index < ids.size(); ++index) {
        const auto retired = pump_.overlay.node(now)->groups(now)->retire(now, ids[index]);
        pump_.drain_change();
        GV_TRY_VOID(retired);
        runtime::log::info("overlay", "'{}': group '{}' is retired, with {} unfinished jobs",
                           pump_.overlay.settings().name, name,
                           views[index].waiting + views[index].running);
    }
    return views;
}

void GroupRequests::on_assigned(protocol::Assignment assignment) {
    unsent_[assignment.worker.value()].push_back({id_of(assignment.id), assignment.attempt,
                                                  assignment.job.published_at, runtime::wall_now(),
                                                  std::move(assignment.job.event)});
}

void GroupRequests::flush() {
    for (auto& [worker, jobs] : std::exchange(unsent_, {})) takers_.at(worker)(std::move(jobs));
}

bool GroupRequests::hand_over() {
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->groups(now)->hand_over(now);
    dismiss_workers();
    return std::as_const(pump_.overlay).node().groups().is_handed_over(now);
}

void GroupRequests::close() {
    const Instant now = pump_.loop.now();
    dismiss_workers();
    pump_.overlay.node(now)->groups(now)->close(now);
    pump_.drain();
}

bool GroupRequests::has_closed() const {
    const protocol::Groups& groups = std::as_const(pump_.overlay).node().groups();
    return groups.is_stored() || groups.disk().failure(pump_.loop.now()).has_value();
}

void GroupRequests::log_unstored_jobs() const {
    if (std::as_const(pump_.overlay).node().groups().is_stored()) return;
    runtime::log::warn("overlay",
                       "'{}': the disk has not stored the last state of the jobs, so some may run "
                       "again",
                       pump_.overlay.settings().name);
}

void GroupRequests::dismiss_workers() {
    const Instant now = pump_.loop.now();
    for (const auto& [worker, take] : takers_) {
        pump_.overlay.node(now)->groups(now)->remove_worker(now, protocol::WorkerId(worker),
                                                            protocol::Group::Departure::dismissed);
    }
    pump_.drain();
    disconnect_workers();
}

void GroupRequests::log_endangered_jobs() const {
    const Instant now = pump_.loop.now();
    if (!pump_.overlay.settings().jobs.is_ephemeral) return;
    for (const auto& [id, each] : std::as_const(pump_.overlay).node().groups().all()) {
        const protocol::Group& group = *each;
        const protocol::Group::Status status = group.status(now);
        const bool is_safe = group.hosts().successor() != kNobody && group.is_handed_over(now);
        if (is_safe || status.waiting + status.running == 0) continue;
        runtime::log::warn("overlay",
                           "'{}': no other daemon has confirmed that it has the {} unfinished jobs "
                           "of group '{}', so they may be lost",
                           pump_.overlay.settings().name, status.waiting + status.running,
                           group.terms().name);
    }
}

void GroupRequests::disconnect_workers() {
    for (const auto& [worker, take] : std::exchange(takers_, {}))
        take(refuse(Refusal::Code::unavailable, "the overlay has stopped", ""));
}

}  // namespace grapevine::daemon
