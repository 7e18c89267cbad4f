#include "overlay/group_reports.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "base/text/shorten.hpp"
#include "control/clients.hpp"
#include "control/members.hpp"
#include "overlay/admission/entries.hpp"
#include "overlay/job_views.hpp"

namespace grapevine::overlay {
namespace {

std::string job_id_text(const protocol::EventKey& job) {
    return control::format_event_id(job_id_of(job));
}

/// `unmet_hosts` count as absent from every group, because only their records say otherwise.
control::GroupView view_of(const protocol::Node& node, Instant now, wire::GroupId id,
                           const std::vector<std::string>& unmet_hosts) {
    const protocol::Group& group = *node.groups().all().at(id);
    const protocol::Group::Status status = group.status(now);
    control::GroupView view{.name = group.terms().name,
                            .topic = group.terms().pattern,
                            .absent_hosts = unmet_hosts,
                            .waiting = status.waiting,
                            .running = status.running,
                            .parked = status.parked,
                            .overdue = group.workers().overdue().size(),
                            .failing = status.failing,
                            .failures_max = status.failures_max,
                            .bytes = status.bytes,
                            .own_bytes = group.limit().own_bytes(),
                            .bytes_max = group.limit().bytes_max(now),
                            .done = status.counters.done,
                            .failed = status.counters.failed,
                            .dropped = status.dropped,
                            .is_established = group.terms().is_established,
                            .is_catching_up = status.is_catching_up};
    if (status.oldest) {
        const auto now_ms = static_cast<std::int64_t>(node.moment(now).unix_ms);
        view.oldest_age_ms = now_ms - std::clamp<std::int64_t>(status.oldest->unix_ms, 0, now_ms);
    }
    const auto add = [&](MemberId host, std::uint64_t workers, std::uint64_t slots) {
        view.hosts.push_back({host, node.membership().find(host)->record->name, workers, slots});
        view.workers += workers;
        view.slots += slots;
    };
    if (group.workers().count() > 0)
        add(node.membership().self(), group.workers().count(), group.workers().slots());
    for (const auto& [host, presence] : group.hosts().presence()) {
        if (group.hosts().is_peer(host)) add(host, presence.workers, presence.slots);
    }
    std::ranges::stable_sort(view.hosts, {}, &control::GroupView::Host::name);
    for (const MemberId host : node.groups().hosts_with_workers(id)) {
        const protocol::Member* const member = node.membership().find(host);
        if (member != nullptr &&
            std::ranges::count(view.hosts, host, &control::GroupView::Host::id) == 0)
            view.absent_hosts.push_back(member->record->name);
    }
    std::ranges::sort(view.absent_hosts);
    return view;
}

/// The text continues "group 'NAME'".
std::optional<std::string> find_slow_job(Instant now, const protocol::Workers& workers) {
    for (const auto& [job, copy] : workers.overdue()) {
        if (now >= copy.since + GroupWatch::kOverdueTime)
            return "has a job that still takes a slot after its timeout: " + job_id_text(job);
    }
    for (const auto& [job, lease] : workers.leases()) {
        if (now >= lease.since + GroupWatch::kSlowJobTime)
            return "has a job that has run for over an hour: " + job_id_text(job);
    }
    return std::nullopt;
}

/// The message continues "group 'NAME'".
std::optional<Refusal> find_impairment(const Overlay& overlay, Instant now,
                                       const protocol::Group& group,
                                       const protocol::Group::Status& status) {
    const protocol::Node& node = overlay.node();
    const auto found = [](std::string message, std::string cure) {
        return Refusal{Refusal::Code::unavailable, std::move(message), std::move(cure), ""};
    };
    if (const auto overlap = node.groups().find_obstacle(group.terms().pattern))
        return found("can miss jobs: " + overlap->message, overlap->cure);
    if (const auto failure = node.groups().disk().failure(now))
        return found("cannot store jobs on this host: " + failure->message, failure->cure);
    if (status.has_unreadable) {
        return found(
            "has jobs that this host cannot read from its disk",
            "check the disk, and restart the daemon, which then fetches them from other hosts");
    }
    if (overlay.settings().jobs.is_ephemeral && group.limit().own_bytes() > 0 &&
        protocol::Standbys(node.membership(), node.records()).first_alive() == kNobody) {
        return found("has jobs that would end with this ephemeral host, as no other can store them",
                     "start a host with a lasting disk, or free space there");
    }
    return std::nullopt;
}

}  // namespace

control::GroupView view_of_group(const protocol::Node& node, Instant now, wire::GroupId id) {
    return view_of(node, now, id, names_of_unmet_hosts(node, now));
}

std::vector<control::GroupView> group_views(const protocol::Node& node, Instant now) {
    if (node.groups().all().empty()) return {};
    const std::vector<std::string> unmet_hosts = names_of_unmet_hosts(node, now);
    std::vector<control::GroupView> views;
    for (const auto& [id, entry] : node.groups().all())
        views.push_back(view_of(node, now, id, unmet_hosts));
    std::ranges::sort(views, {}, [](const auto& view) { return std::tie(view.name, view.topic); });
    return views;
}

std::optional<GroupWatch::Failing> GroupWatch::find_failing(Instant now,
                                                            const protocol::Group& group,
                                                            const protocol::Group::Status& status,
                                                            const Failing* earlier) {
    using enum Failing::Extent;
    const protocol::FailureStreak& streak = group.streak();
    const bool is_failing = streak.length(now) >= kFailingWarningTime;
    if (!is_failing && status.failures_max < protocol::kParkingFailures) return std::nullopt;
    const bool do_all_fail = is_failing && streak.jobs() >= kFailingJobsOfPage;
    const Failing::Extent extent = status.is_parking_full ? parking_full
                                   : do_all_fail          ? all_jobs
                                   : status.failing > 1   ? some_jobs
                                                          : one_job;
    const wire::JobFailure* latest = nullptr;
    for (const wire::StreamId& id : group.streams().open_ids()) {
        const protocol::GroupStream& stream = group.streams().at(id);
        if (!group.failures().follows(now, stream)) continue;
        if (earlier != nullptr && earlier->extent == extent && earlier->example.stream == id &&
            stream.state.row(earlier->example.sequence) != nullptr)
            return *earlier;
        for (const auto& [sequence, failure] : stream.failures.all()) {
            if (!is_failing && failure.failures < protocol::kParkingFailures) continue;
            if (latest == nullptr || failure.failed_at > latest->failed_at) latest = &failure;
        }
    }
    return latest != nullptr ? std::optional(Failing{extent, *latest}) : std::nullopt;
}

std::string GroupWatch::text_of(const Failing& failing) {
    constexpr std::size_t kErrorBytes = 120;
    constexpr std::array kWhat = {"has a job that keeps failing",
                                  "has jobs that keep failing, for example", "fails all its jobs",
                                  "can park no more jobs, so later ones wait"};
    std::string error = failing.example.error;
    shorten(error, kErrorBytes);
    return fmt::format("{}: {}", kWhat.at(static_cast<std::size_t>(failing.extent)),
                       error.empty() ? "its worker names no error" : error);
}

void GroupWatch::add_conditions(Instant now, const Overlay& overlay,
                                std::vector<control::Condition>& present) {
    using enum control::ConditionKind;
    const protocol::Groups& groups = overlay.node().groups();
    const std::set<wire::GroupId> had_backlog = std::exchange(with_backlog_, {});
    const std::map<wire::GroupId, Failing> had_failing = std::exchange(failing_, {});
    for (const auto& [id, each] : groups.all()) {
        const protocol::GroupTerms& group = each->terms();
        const protocol::BacklogLimit& limit = each->limit();
        const protocol::Group::Status status = each->status(now);
        const auto add = [&](control::ConditionKind kind, std::string_view what, std::string cure) {
            present.emplace_back(kind, control::ConditionPlace{overlay.settings().name, group.name},
                                 fmt::format("group '{}' {}", group.name, what), std::move(cure));
            if (!group.is_established && kind != group_backlog)
                present.back().severity = control::Severity::warning;
        };
        const std::string retire = "grapevine retire --group " + group.name;
        if (status.waiting > status.parked &&
            now >= each->hosts().had_workers_at() + kWorkersAwayMax) {
            add(group_without_workers, "has waiting jobs, and no worker",
                "start a worker, or discard its jobs with: " + retire);
        }
        const bool refuses =
            now < status.refused_at + control::kLossWarningTime && limit.obstacle(now);
        if (refuses ||
            limit.own_bytes() > limit.bytes_max(now) / (had_backlog.contains(id) ? 3 : 2)) {
            with_backlog_.insert(id);
            add(group_backlog,
                "has used half or all of its room on this host; a full group takes no more jobs",
                "start more workers, free disk space or raise backlog_bytes, or discard its jobs "
                "with: " +
                    retire);
        }
        if (now < status.dropped_at + control::kLossWarningTime) {
            add(group_dropping, "is full and has no worker, so it takes no more jobs",
                "start a worker, or discard its jobs with: " + retire);
        }
        if (auto failing = find_failing(now, *each, status, find_value(had_failing, id))) {
            add(group_job_failing, text_of(*failing),
                fmt::format(
                    "repair the cause and retry the jobs, or delete them; see: grapevine jobs {}",
                    group.name));
            const bool pages = failing->extent == Failing::Extent::parking_full ||
                               (failing->extent == Failing::Extent::all_jobs &&
                                each->streak().length(now) >= kFailingPageTime);
            if (!pages) present.back().severity = control::Severity::warning;
            failing_.emplace(id, *std::move(failing));
        }
        if (const auto slow = find_slow_job(now, each->workers()))
            add(group_job_slow, *slow,
                "if the worker hangs, restart it; with a timeout, another worker gets the job");
        if (auto impairment = find_impairment(overlay, now, *each, status))
            add(group_impaired, impairment->message, std::move(impairment->cure));
    }
}

}  // namespace grapevine::overlay
