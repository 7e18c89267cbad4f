#include "overlay/job_views.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <tuple>

#include "base/text/encoding.hpp"
#include "control/members.hpp"

namespace grapevine::overlay {
namespace {

/// What a host has of one job. Each part can be missing.
struct KnownJob {
    protocol::EventKey key;
    const protocol::JobStream::Job* copy = nullptr;
    const wire::JobRow* row = nullptr;
    const wire::JobFailure* failure = nullptr;
    control::JobState state = control::JobState::waiting;

    [[nodiscard]] std::string_view payload() const {
        return copy != nullptr ? as_text(copy->event.front().payload) : "";
    }
    [[nodiscard]] auto rank() const {
        return std::tuple(state, copy != nullptr ? copy->published_at : WallTime(), key);
    }
};

KnownJob known_job(const protocol::Group& group, const protocol::GroupStream& stream,
                   std::uint64_t sequence, const protocol::JobStream::Job* copy) {
    const wire::JobRow* const row = stream.state.row(sequence);
    KnownJob job{{stream.id, EventSequence(sequence)}, copy, row};
    if (row == nullptr) return job;
    job.failure = stream.failures.find(sequence);
    job.state = group.is_running(*row)      ? control::JobState::running
                : protocol::is_parked(*row) ? control::JobState::parked
                                            : control::JobState::waiting;
    return job;
}

bool has_text(std::string_view in, std::string_view text) {
    return ::memmem(in.data(), in.size(), text.data(), text.size()) != nullptr;
}

bool is_listed(const KnownJob& job, const control::JobFilter& filter) {
    return filter.state.value_or(job.state) == job.state &&
           (filter.text.empty() || has_text(job.payload(), filter.text) ||
            (job.failure != nullptr && has_text(job.failure->error, filter.text)));
}

/// A text is not cut inside a character.
std::string_view start_of_payload(std::string_view payload) {
    constexpr std::size_t kCharacterBytesMax = 4;
    if (payload.size() <= kJobPreviewBytes) return payload;
    const std::size_t valid = utf8_prefix_bytes(payload.substr(0, kJobPreviewBytes));
    return payload.substr(0,
                          valid + kCharacterBytesMax > kJobPreviewBytes ? valid : kJobPreviewBytes);
}

control::JobView view_of_known(const protocol::Node& node, Instant now, const KnownJob& job,
                               std::string_view payload) {
    const auto age_of = [now_ms =
                             static_cast<std::int64_t>(node.moment(now).unix_ms)](WallTime at) {
        return now_ms - std::clamp<std::int64_t>(at.unix_ms, 0, now_ms);
    };
    const auto name_of = [&](MemberId host) {
        const protocol::Member* const member = node.membership().find(host);
        return member != nullptr ? member->record->name : control::id_text(host);
    };
    control::JobView view{.id = job_id_of(job.key), .state = job.state};
    if (job.row != nullptr) view.attempts = job.row->failures;
    if (job.row != nullptr && job.state == control::JobState::running) {
        ++view.attempts;
        view.host = name_of(job.row->holder);
    }
    if (job.failure != nullptr)
        view.failure = {job.failure->error, name_of(job.failure->host),
                        age_of(job.failure->failed_at)};
    if (job.copy == nullptr) return view;
    view.age_ms = age_of(job.copy->published_at);
    view.topic = job.copy->event.front().topic;
    view.payload = payload;
    view.payload_bytes = job.payload().size();
    return view;
}

}  // namespace

control::EventId job_id_of(const protocol::EventKey& job) {
    return {control::id_text(job.stream.publisher), job.stream.epoch.value(), job.sequence.value()};
}

control::JobList list_jobs(const protocol::Node& node, Instant now,
                           const std::vector<wire::GroupId>& groups,
                           const control::JobFilter& filter) {
    control::JobList list;
    std::vector<KnownJob> found;
    for (const wire::GroupId id : groups) {
        const protocol::Group& group = *node.groups().all().at(id);
        list.is_catching_up |= group.is_catching_up(now);
        for (const wire::StreamId& stream_id : group.streams().open_ids()) {
            const protocol::GroupStream& stream = group.streams().at(stream_id);
            const auto& copies = stream.state.jobs();
            std::array<std::size_t, control::kJobStateNames.size()> counts{};
            const auto consider = [&](std::uint64_t sequence,
                                      const protocol::JobStream::Job* copy) {
                const KnownJob job = known_job(group, stream, sequence, copy);
                if (!is_listed(job, filter)) return;
                ++list.matching;
                if (++counts.at(static_cast<std::size_t>(job.state)) <= filter.limit)
                    found.push_back(job);
            };
            std::uint64_t rows_without_copy = 0;
            for (const auto& [sequence, row] : stream.state.rows()) {
                if (copies.contains(sequence)) continue;
                ++rows_without_copy;
                consider(sequence, nullptr);
            }
            for (const auto& [sequence, copy] : copies) consider(sequence, &copy);
            list.lacking +=
                std::max(group.copies().backlog(stream).jobs, copies.size() + rows_without_copy) -
                copies.size();
        }
    }
    std::ranges::sort(found, {}, &KnownJob::rank);
    found.resize(std::min(found.size(), filter.limit));
    for (const KnownJob& job : found)
        list.jobs.push_back(view_of_known(node, now, job, start_of_payload(job.payload())));
    return list;
}

bool knows_job(const protocol::Group& group, const protocol::EventKey& job) {
    const protocol::GroupStream* const stream = group.streams().find(job.stream);
    const std::uint64_t sequence = job.sequence.value();
    return stream != nullptr &&
           (stream->state.row(sequence) != nullptr || stream->state.jobs().contains(sequence));
}

control::JobView view_of_job(const protocol::Node& node, Instant now, const protocol::Group& group,
                             const protocol::EventKey& job) {
    const protocol::GroupStream& stream = group.streams().at(job.stream);
    const std::uint64_t sequence = job.sequence.value();
    const KnownJob known =
        known_job(group, stream, sequence, find_value(stream.state.jobs(), sequence));
    return view_of_known(node, now, known, known.payload());
}

}  // namespace grapevine::overlay
