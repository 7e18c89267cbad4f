#include "daemon/pump/job_storage.hpp"

#include <utility>

#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

std::unexpected<Refusal> refuse_unstored(const std::string& cause) {
    return refuse(Refusal::Code::unknown_outcome,
                  "the event was published, but its job may not be stored: " + cause,
                  "publish it again if a second job does less harm than a lost one");
}

}  // namespace

JobStorage::~JobStorage() {
    for (const Waiting& waiting : waiting_) waiting.reply(refuse_unstored("the overlay has ended"));
}

Outcome<bool> JobStorage::admit(std::string_view topic) {
    const Instant now = pump_.loop.now();
    auto is_job = groups_.check_room(now, topic);
    if (is_job) return is_job;
    pump_.overlay.node(now)->groups(now)->note_refusal(now, topic);
    pump_.drain();
    return is_job;
}

Outcome<bool> JobStorage::admit(const control::Publication& wanted) {
    if (groups_.all().empty()) return false;
    if (const auto* const event = std::get_if<control::Publish>(&wanted))
        return admit(std::string_view(event->topic));
    bool has_job = false;
    std::string_view admitted;
    for (ByteView rest = std::get<control::PublishBatch>(wanted).entries; !rest.empty();) {
        const std::string_view topic = pop_entry(rest).topic;
        if (std::exchange(admitted, topic) != topic) has_job |= GV_TRY(admit(topic));
    }
    return has_job;
}

void JobStorage::await(control::PublishReceipt receipt, Reply reply) {
    std::uint64_t last = receipt.sequence;
    for (const auto& run : receipt.runs) {
        if (run.channel == 0) last = run.sequence + run.count - 1;
    }
    const wire::StreamId stream{pump_.overlay.node().membership().self(), Epoch(receipt.epoch)};
    waiting_.push_back({{stream, EventSequence(last)},
                        std::move(receipt),
                        std::move(reply),
                        pump_.loop.now() + protocol::JobDisk::kTimeout});
    respond();
}

void JobStorage::respond() {
    while (!waiting_.empty()) {
        const bool is_accepted = groups_.has_accepted(waiting_.front().last);
        if (!is_accepted && pump_.loop.now() < waiting_.front().until) return;
        Waiting next = std::move(waiting_.front());
        waiting_.pop_front();
        if (is_accepted) {
            next.reply(std::move(next.receipt));
            continue;
        }
        const auto failure = groups_.disk().failure(pump_.loop.now());
        next.reply(
            refuse_unstored(failure ? failure->message : "no disk has confirmed it in time"));
    }
}

void JobStorage::perform(protocol::CommitJobs commit) {
    sinks_.commit_jobs(std::move(commit),
                       lifetime_.guard([this](const Outcome<protocol::DiskSpace>& outcome) {
                           log_change(outcome ? std::nullopt : std::optional(outcome.error()));
                           const Instant now = pump_.loop.now();
                           pump_.overlay.node(now)->groups(now)->committed(now, outcome);
                           pump_.drain();
                       }));
}

void JobStorage::perform(protocol::ReadJobs read) {
    const protocol::KeyRange keys = read.keys;
    sinks_.read_jobs(
        keys, lifetime_.guard([this, read = std::move(read)](
                                  const Outcome<std::vector<protocol::StoreRow>>& rows) {
            if (!rows) log_change(rows.error());
            const std::vector<protocol::StoreRow> none;
            const Instant now = pump_.loop.now();
            pump_.overlay.node(now)->groups(now)->loaded(now, read, rows ? *rows : none);
            pump_.drain();
        }));
}

void JobStorage::log_change(const std::optional<Refusal>& failure) {
    if (std::exchange(is_failing_, failure.has_value()) == failure.has_value()) return;
    const std::string& name = pump_.overlay.settings().name;
    if (failure) return runtime::log::error("store", "{}: jobs: {}", name, describe(*failure));
    runtime::log::info("store", "{}: jobs are stored again", name);
}

}  // namespace grapevine::daemon
