#include <algorithm>
#include <deque>
#include <fmt/core.h>
#include <iterator>
#include <utility>
#include <vector>

#include "api/asking.hpp"
#include "api/routes.hpp"
#include "api/sessions/limits.hpp"
#include "api/sessions/session.hpp"
#include "base/query_names.hpp"
#include "client/topic_pattern.hpp"

// Groups of workers: docs/reference/groups.md.
namespace grapevine::api {
namespace {

void add_job_ids(BodyFields& from, std::string_view key, std::vector<control::EventId>& ids,
                 std::string_view about) {
    std::vector<std::string> texts;
    from.add_optional(key, texts, {.about = about, .max = kJobIdsMax});
    for (const std::string& text : texts)
        from.set(ids.emplace_back(), control::parse_event_id(text, key));
}

void add_group_topic(BodyFields& from, std::string& topic) {
    from.add("topic", topic, {.about = "A topic or pattern.", .example = R"("order.*")"});
    from.check(check_topic(topic, "topic"));
    from.check(client::TopicPattern::check(topic));
}

Outcome<void> check_group_name(const std::string& name) {
    if (is_query_name(name)) return {};
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" cannot be the name of a group", name),
                  fmt::format("use 1 to {} letters, digits and -._", kQueryNameBytesMax), "group");
}

struct JobItem {
    std::string_view subscription;
    control::Job job;
};
void add_fields(AnswerFields& to, const JobItem& item) {
    const control::Job& job = item.job;
    to.name("JobItem", "With payload if it is UTF-8, otherwise with payload_base64.");
    to.add_constant("type", "job");
    to.add("subscription", item.subscription);
    to.add("attempt", job.attempt, {"Above 1, the job may have begun before."});
    to.add("id", control::EventIdText(job.id).view());
    to.add("publisher", job.id.publisher);
    to.add("epoch", job.id.epoch);
    to.add("sequence", job.id.sequence);
    to.add("published_at_ms", job.published_at.unix_ms);
    to.add("seen_at_ms", job.seen_at.unix_ms);
    to.add("topic", job.event.front().topic);
    to.add_bytes("payload", as_text(job.event.front().payload));
}

struct GroupList {
    std::vector<control::GroupView> groups;
};
void add_fields(AnswerFields& to, const GroupList& list) {
    to.name("GroupList");
    to.add("groups", list.groups);
}

}  // namespace

void add_fields(BodyFields& from, control::WorkerSpec& spec) {
    constexpr std::int64_t kWeekMs = 604'800'000;
    from.name("WorkerBody");
    add_group_topic(from, spec.topic);
    from.add("group", spec.group, {.example = R"("mailers")", .pattern = "^[A-Za-z0-9._-]+$"});
    from.check(check_group_name(spec.group));
    from.add_optional(
        "slots", spec.slots,
        {.about = "The jobs that it runs at once; 1 when not given.", .max = kWorkerSlotsMax});
    from.add_optional(
        "timeout_ms", spec.timeout_ms,
        {.about = "A job without an answer then counts as failed.", .min = 1, .max = kWeekMs});
    add_job_ids(from, "running", spec.running, "The jobs that it has from an earlier session.");
}

void add_fields(BodyFields& from, control::GroupDeclaration& declaration) {
    from.name("GroupDeclaration");
    add_group_topic(from, declaration.topic);
    from.add_optional("from_now", declaration.is_from_now,
                      {.about = "A new group takes no event that was published before."});
}

void add_fields(BodyFields& from, control::JobAnswers& answers) {
    from.name("JobAnswers");
    add_job_ids(from, "done", answers.done, "The ids of finished jobs.");
    add_job_ids(from, "failed", answers.failed, "The ids of jobs to try again.");
    from.add_optional(
        "errors", answers.errors,
        {.about = "Why they have failed, in the same order. 512 bytes of each are kept.",
         .max = kJobIdsMax});
}

void add_fields(AnswerFields& to, const control::GroupView::Host& host) {
    to.name("GroupHost");
    to.add("id", host.id);
    to.add("name", host.name);
    to.add("workers", host.workers);
    to.add("slots", host.slots);
}

void add_fields(AnswerFields& to, const control::GroupView& group) {
    to.name("Group");
    to.add("name", group.name);
    to.add("topic", group.topic);
    to.add("workers", group.workers);
    to.add("slots", group.slots);
    to.add("hosts", group.hosts, {"The living hosts with workers."});
    to.add("absent_hosts", group.absent_hosts,
           {"The names of hosts that may have workers, and whose daemon is away."});
    to.add("waiting", group.waiting, {"Also jobs that rest after a failure."});
    to.add("running", group.running, {"Also jobs that a host has queued for its workers."});
    to.add("parked", group.parked, {"The part of waiting that has failed at least five times."});
    to.add("overdue", group.overdue, {"Slots on this daemon whose job has passed its timeout."});
    to.add_optional("oldest_age_ms", group.oldest_age_ms,
                    {"The age of the oldest unfinished job."});
    to.add("failing", group.failing, {"Unfinished jobs that have failed at least twice."});
    to.add("failures_max", group.failures_max, {"The most failures of one unfinished job."});
    to.add("bytes", group.bytes);
    to.add("own_bytes", group.own_bytes, {"The part of bytes that this host has published."});
    to.add("bytes_max", group.bytes_max, {"The limit of own_bytes."});
    to.add("done", group.done, {"On this daemon, since its start."});
    to.add("failed", group.failed, {"On this daemon, since its start."});
    to.add("dropped", group.dropped,
           {"Events of this daemon that a full, unattended group did not take."});
    to.add("is_established", group.is_established,
           {"It was declared, or has had workers an hour after its first one."});
    to.add("is_catching_up", group.is_catching_up, {"This daemon may not know all jobs yet."});
}

boost::json::object job_item_schema(Schemas& schemas) {
    return schema_of_answer<JobItem>(schemas);
}

namespace {

/// A worker. Its slots limit the jobs that wait here for the client to read.
class WorkerPart final : public SessionPart {
public:
    WorkerPart(control::Control& control, const Session& session, std::string name)
        : control_(control),
          overlay_(session.overlay()),
          name_(std::move(name)),
          dependent_(session.log()->declare_dependent()) {}
    ~WorkerPart() override { end(control::WorkerEnd::dismissed); }
    WorkerPart(const WorkerPart&) = delete;
    WorkerPart& operator=(const WorkerPart&) = delete;

    void add(std::vector<control::Job> jobs) {
        unanswered_ += jobs.size();
        jobs_.insert(jobs_.end(), std::move_iterator(jobs.begin()), std::move_iterator(jobs.end()));
    }
    void note_claims(std::size_t count) { unanswered_ += count; }
    void note_answers(std::size_t count) { unanswered_ -= std::min(unanswered_, count); }
    [[nodiscard]] bool excuses_reader() const override { return unanswered_ > 0; }
    void read(std::string& items, std::size_t bytes_max) override {
        for (; !jobs_.empty() && items.size() < bytes_max; jobs_.pop_front()) {
            AnswerFields fields(items += "data: {");
            add_fields(fields, JobItem{name_, std::move(jobs_.front())});
            items += "}\n\n";
        }
    }
    [[nodiscard]] bool awaits_log() const override { return false; }
    void on_disconnected() override { end(control::WorkerEnd::lost); }
    void on_erased() override { end(control::WorkerEnd::closed); }
    [[nodiscard]] std::uint64_t number() const { return number_; }

private:
    void end(control::WorkerEnd how) {
        if (std::exchange(has_ended_, true)) return;
        control_.on(
            overlay_,
            [worker = number_, how](control::OverlayGroups& groups, control::Reply<void> reply) {
                groups.end_worker(worker, how);
                reply({});
            },
            [](const Outcome<void>& /*an overlay that has stopped has no workers*/) {});
    }

    control::Control& control_;
    std::uint64_t number_ = control_.next_worker();
    std::string overlay_;
    std::string name_;
    std::shared_ptr<void> dependent_;
    std::deque<control::Job> jobs_;
    std::size_t unanswered_ = 0;
    bool has_ended_ = false;
};

Outcome<void> put_worker(Service& service, const CallPointer& call) {
    auto spec = GV_TRY(decode<control::WorkerSpec>(call->request.body));
    GV_TRY_VOID(call->caller.limits().permit_pattern(spec.topic));
    const auto session = GV_TRY(service.session_of(*call));
    const std::string& name = call->path_value("part");
    GV_TRY_VOID(session->check_room(name));
    auto part = std::dynamic_pointer_cast<WorkerPart>(session->part(name));
    const bool is_new = !part;
    if (is_new) {
        part = std::make_shared<WorkerPart>(service.control(), *session, name);
        part->note_claims(spec.running.size());
        session->put(name, part);
    }
    const auto take = [weak = std::weak_ptr(session),
                       weak_part = std::weak_ptr(part)](Outcome<std::vector<control::Job>> jobs) {
        const auto open = weak.lock();
        const auto worker = weak_part.lock();
        if (!open || !worker) return;
        if (!jobs) return open->end("unavailable");
        worker->add(*std::move(jobs));
        open->waker()();
    };
    service.control().put_worker(
        session->overlay(), part->number(), std::move(spec), take,
        [call, is_new, weak = std::weak_ptr(session), name](Outcome<void> outcome) {
            if (const auto open = weak.lock(); open && is_new && !outcome) open->take_out(name);
            answer(call)(std::move(outcome));
        });
    return {};
}

Outcome<void> answer_jobs(Service& service, const CallPointer& call) {
    auto answers = GV_TRY(decode<control::JobAnswers>(call->request.body));
    const auto session = GV_TRY(service.session_of(*call));
    const auto part =
        std::dynamic_pointer_cast<WorkerPart>(session->part(call->path_value("part")));
    if (!part) {
        return refuse(Refusal::Code::not_found, "the session has no such worker",
                      "put it again, and repeat the answers", "part");
    }
    part->note_answers(answers.done.size() + answers.failed.size());
    service.control().answer_jobs(session->overlay(), part->number(), std::move(answers),
                                  answer(call));
    return {};
}

Outcome<void> declare_group(Service& service, const CallPointer& call) {
    const std::string& name = call->path_value("group");
    GV_TRY_VOID(check_group_name(name));
    auto wanted = GV_TRY(decode<control::GroupDeclaration>(call->request.body));
    GV_TRY_VOID(call->caller.limits().permit_pattern(wanted.topic));
    ask(service, call, [name, wanted = std::move(wanted)](control::OverlayGroups& groups) {
        return groups.declare_group(name, wanted);
    });
    return {};
}

template <auto Begin>
void handle_group_call(Service& service, const CallPointer& call) {
    if (const auto begun = Begin(service, call); !begun) call->refuse(begun.error());
}

void reply_groups(const Call& call, std::vector<control::GroupView>& groups) {
    call.reply(encode(GroupList{std::move(groups)}));
}

void handle_list_groups(Service& service, const CallPointer& call) {
    ask(
        service, call, [](control::OverlayGroups& groups) { return groups.list_groups(); },
        &reply_groups);
}

void handle_retire_group(Service& service, const CallPointer& call) {
    ask(
        service, call,
        [name = call->path_value("group"), topic = call->query_value("topic")](
            control::OverlayGroups& groups) { return groups.retire_groups(name, topic); },
        &reply_groups);
}

}  // namespace

Routes group_routes() {
    return {
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/workers/{part}", "putWorker",
              Access::publish, handle_group_call<put_worker>)
            .about("Work in a group, in a session",
                   "Each event of the topic goes to one worker of the group, as an item `job`. Put "
                   "it again to change its slots. See docs/reference/groups.md.")
            .takes<control::WorkerSpec>(),
        Route("POST /v1/overlays/{overlay}/sessions/{session}/workers/{part}/answers", "answerJobs",
              Access::publish, handle_group_call<answer_jobs>)
            .about("Finish or fail jobs", "A repeated answer does no harm.")
            .takes<control::JobAnswers>(),
        Route("GET /v1/overlays/{overlay}/groups", "listGroups", handle_list_groups)
            .about("List the groups of workers", "With their workers and unfinished jobs.")
            .answers<GroupList>(),
        Route("PUT /v1/overlays/{overlay}/groups/{group}", "declareGroup", Access::publish,
              handle_group_call<declare_group>)
            .about("Declare a group", "It then keeps its jobs, also before its first worker.")
            .takes<control::GroupDeclaration>()
            .answers<control::GroupView>(),
        Route("DELETE /v1/overlays/{overlay}/groups/{group}", "retireGroup", Access::admin,
              handle_retire_group)
            .about("Retire a group, and discard its jobs", "409: it has workers, or may have some.")
            .key("topic", "Only the group of this name with this topic.")
            .answers<GroupList>(),
    };
}

}  // namespace grapevine::api
