#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "api/asking.hpp"
#include "api/routes.hpp"
#include "api/sessions/limits.hpp"

// The single jobs of a group: docs/reference/groups.md.
namespace grapevine::api {
namespace {

constexpr std::uint64_t kListedJobsDefault = 100;

struct ChangedJobs {
    std::uint64_t count = 0;
};
void add_fields(AnswerFields& to, const ChangedJobs& changed) {
    to.name("ChangedJobs");
    to.add("count", changed.count);
}

}  // namespace

void add_fields(BodyFields& from, control::JobSelection& jobs) {
    from.name("JobSelection", "With ids or all_parked.");
    std::vector<std::string> ids;
    from.add_optional("ids", ids, {.max = kJobIdsMax});
    for (const std::string& text : ids)
        from.set(jobs.ids.emplace_back(), control::parse_event_id(text, "ids"));
    from.add_optional("all_parked", jobs.is_all_parked);
    from.add_optional("count_max", jobs.count_max,
                      {.about = "409 if these are more jobs, such as more than a person has seen.",
                       .max = UINT32_MAX});
}

void add_fields(AnswerFields& to, const control::JobView::Failure& failure) {
    to.name("JobFailure");
    to.add("error", failure.error, {"Empty if the worker has named none."});
    to.add("host", failure.host);
    to.add("age_ms", failure.age_ms);
}

void add_fields(AnswerFields& to, const control::JobView& job) {
    const bool has_copy = job.age_ms.has_value();
    to.name("Job", "Without age, topic and payload while this host does not have the job.");
    to.add("id", control::EventIdText(job.id).view());
    to.add("state", job.state, {.one_of = control::kJobStateNames});
    to.add("attempts", job.attempts, {"With the one that is running."});
    to.add_optional("host", job.host, {"Where it runs."});
    to.add_optional("failure", job.failure, {"The last one."});
    to.add_optional("age_ms", job.age_ms);
    to.add_if(has_copy, "topic", job.topic);
    to.add_if(has_copy, "payload_bytes", job.payload_bytes, {"A list has only the first 256."});
    to.add_bytes_if(has_copy, "payload", job.payload);
}

void add_fields(AnswerFields& to, const control::JobList& list) {
    to.name("JobList");
    to.add("jobs", list.jobs, {"Parked, running and waiting ones, each from the oldest."});
    to.add("matching", list.matching, {"Also those beyond the limit."});
    to.add("lacking", list.lacking,
           {"Unfinished jobs that were not searched, because this host does not have them in "
            "memory."});
    to.add("is_catching_up", list.is_catching_up, {"This daemon may not know all jobs yet."});
}

namespace {

Outcome<control::JobFilter> job_filter_of(const Call& call) {
    control::JobFilter filter{
        .text = call.query_value("find").value_or(""),
        .limit = to_size(GV_TRY(call.query_number("limit")).value_or(kListedJobsDefault))};
    const auto state = call.query_value("state");
    if (!state) return filter;
    const auto* const name = std::ranges::find(control::kJobStateNames, *state);
    if (name == control::kJobStateNames.end()) {
        return refuse(Refusal::Code::invalid, "this is no state of a job",
                      "use parked, running or waiting", "state");
    }
    filter.state = static_cast<control::JobState>(name - control::kJobStateNames.begin());
    return filter;
}

void handle_list_jobs(Service& service, const CallPointer& call) {
    auto filter = job_filter_of(*call);
    if (!filter) return call->refuse(filter.error());
    ask(service, call,
        [name = call->path_value("group"), filter = *std::move(filter)](
            control::OverlayJobs& jobs) { return jobs.list_jobs(name, filter); });
}

void handle_show_job(Service& service, const CallPointer& call) {
    auto id = control::parse_event_id(call->path_value("job"), "job");
    if (!id) return call->refuse(id.error());
    ask(service, call,
        [name = call->path_value("group"), id = *std::move(id)](control::OverlayJobs& jobs) {
            return jobs.show_job(name, id);
        });
}

enum class JobChange : std::uint8_t { retry, deletion };

Outcome<void> permit_group(const WriteLimits& limits, const control::OverlayJobs& jobs,
                           const std::string& name) {
    for (const std::string& pattern : GV_TRY(jobs.patterns_of(name)))
        GV_TRY_VOID(limits.permit_pattern(pattern));
    return {};
}

template <JobChange Change>
void handle_change_jobs(Service& service, const CallPointer& call) {
    auto selection = decode<control::JobSelection>(call->request.body);
    if (!selection) return call->refuse(selection.error());
    if (selection->ids.empty() != selection->is_all_parked) {
        return call->refuse(Refusal{Refusal::Code::invalid,
                                    "the body needs either ids or all_parked",
                                    R"(send {"ids": [ID]} or {"all_parked": true})", "ids"});
    }
    ask(service, call,
        [name = call->path_value("group"), selection = *std::move(selection),
         limits = call->caller.limits()](control::OverlayJobs& jobs,
                                         control::Reply<ChangedJobs> reply) {
            const auto count = [reply](const Outcome<std::uint64_t>& changed) {
                changed ? reply(ChangedJobs{*changed}) : reply(std::unexpected(changed.error()));
            };
            if (const auto permitted = permit_group(limits, jobs, name); !permitted)
                return reply(std::unexpected(permitted.error()));
            if (Change == JobChange::retry) return count(jobs.retry_jobs(name, selection));
            jobs.delete_jobs(name, selection, count);
        });
}

}  // namespace

Routes job_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/groups/{group}/jobs", "listJobs", handle_list_jobs)
            .about("List the unfinished jobs of a group",
                   "From the memory of this host. If it lacks jobs, it then fetches the oldest.")
            .key("state", "Only parked, running or waiting jobs.")
            .key("find", "Only jobs whose payload or last error contains this text.")
            .number("limit", 1, kListedJobsMax, "100 when not given.")
            .answers<control::JobList>(),
        Route("GET /v1/overlays/{overlay}/groups/{group}/jobs/{job}", "showJob", handle_show_job)
            .about("Show one unfinished job", "With its whole payload.")
            .answers<control::JobView>(),
        Route("POST /v1/overlays/{overlay}/groups/{group}/retries", "retryJobs", Access::publish,
              handle_change_jobs<JobChange::retry>)
            .about("Try failed jobs again now", "It counts those that rested after a failure.")
            .takes<control::JobSelection>()
            .answers<ChangedJobs>(),
        Route("POST /v1/overlays/{overlay}/groups/{group}/deletions", "deleteJobs", Access::publish,
              handle_change_jobs<JobChange::deletion>)
            .about("Delete jobs",
                   "A running job is not stopped, but is not tried again. The response waits for "
                   "the disk.")
            .takes<control::JobSelection>()
            .answers<ChangedJobs>(),
    };
}

}  // namespace grapevine::api
