#include "protocol/groups/failure_exchange.hpp"

#include <algorithm>
#include <utility>

#include "base/text/shorten.hpp"
#include "protocol/groups/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

/// Eight rounds of reports.
constexpr Duration kOverdueLifetime = std::chrono::seconds(2);
/// A host catches up on 1,600 failures of a stream in a second.
constexpr std::size_t kRequestsOfRound = 4;

/// One line of at most kJobErrorBytesMax.
std::string error_line(std::string_view error) {
    std::string line(error);
    shorten(line, kJobErrorBytesMax);
    std::ranges::replace_if(line, [](char letter) { return !is_plain({&letter, 1}); }, ' ');
    return line;
}

}  // namespace

void FailureExchange::record(Instant now, const EventKey& job, std::uint32_t failures,
                             const Cause& cause) {
    GroupStream& stream = streams_.at(job.stream);
    const wire::JobFailure* const earlier = stream.failures.find(job.sequence.value());
    const wire::JobFailure failure{
        .group = terms_.id,
        .stream = job.stream,
        .sequence = job.sequence.value(),
        .failures = failures,
        .lost_workers =
            (earlier != nullptr ? earlier->lost_workers : 0) + (cause.is_worker_lost ? 1 : 0),
        .host = cause.host,
        .failed_at = {static_cast<std::int64_t>(context_.clock.moment(now).unix_ms)},
        .error = error_line(cause.error)};
    stream.failures.merge(failure);
    const MemberId owner = ownership_.acting_owner(now, stream);
    if (context_.standbys.stores_jobs(owner)) context_.packer.add(owner, failure);
}

void FailureExchange::handle(const wire::JobFailure& failure) {
    GroupStream* const stream = streams_.find(failure.stream);
    if (stream != nullptr && stream->state.row(failure.sequence) != nullptr)
        stream->failures.merge(failure);
}

void FailureExchange::handle(MemberId from, const wire::JobFailureRequest& request) {
    const GroupStream* const stream = streams_.find(request.stream);
    if (stream == nullptr || !context_.standbys.stores_jobs(from)) return;
    std::size_t bytes = 0;
    for (const std::uint64_t sequence : request.sequences) {
        const wire::JobFailure* const failure = stream->failures.find(sequence);
        if (failure == nullptr) continue;
        bytes += failure->error.size();
        if (bytes > kFetchedBytesMax / kRequestsOfRound) break;
        context_.packer.add(from, *failure);
    }
}

void FailureExchange::handle(Instant now, MemberId from, const wire::JobOverdue& report) {
    const GroupStream* const stream = streams_.find(report.stream);
    if (stream == nullptr || !hosts_.is_peer(from)) return;
    for (const std::uint64_t sequence : report.sequences) {
        if (stream->state.row(sequence) == nullptr) continue;
        overdue_[{{report.stream, EventSequence(sequence)}, from}] = {
            static_cast<std::size_t>(std::ranges::count(report.sequences, sequence)), now};
    }
}

/// The search begins at a random job, because nobody may have the failures of the first ones.
void FailureExchange::request_lacking(Instant now, const GroupStream& stream) {
    std::vector<std::uint64_t> lacking;
    for (const auto& [sequence, row] : stream.state.rows()) {
        if (row.failures == 0) continue;
        const wire::JobFailure* const known = stream.failures.find(sequence);
        if (known == nullptr || known->failures < row.failures) lacking.push_back(sequence);
    }
    if (lacking.empty()) return;
    std::vector<MemberId> sources = context_.standbys.of(stream.id.publisher);
    for (const auto& [host, presence] : hosts_.presence()) sources.push_back(host);
    // The owner gets each failure first, so half of the requests go there.
    sources.insert(sources.end(), sources.size() + 1, ownership_.acting_owner(now, stream));
    std::erase_if(sources, [&](MemberId host) { return !context_.standbys.stores_jobs(host); });
    if (sources.empty()) return;
    const MemberId source = sources[random_.below(sources.size())];
    const std::size_t first = random_.below(lacking.size());
    const std::size_t count = std::min(lacking.size(), kRequestsOfRound * kNamedJobsMax);
    wire::JobFailureRequest request{terms_.id, stream.id};
    for (std::size_t index = 0; index < count; ++index) {
        request.sequences.push_back(lacking[(first + index) % lacking.size()]);
        if (request.sequences.size() < kNamedJobsMax && index + 1 < count) continue;
        context_.packer.add(source, request);
        request.sequences.clear();
    }
}

void FailureExchange::report_overdue(Instant now) {
    std::vector<wire::JobOverdue> reports;
    for (const auto& [job, copy] : workers_.overdue()) {
        if (reports.empty() || reports.back().stream != job.stream ||
            reports.back().sequences.size() == kNamedJobsMax)
            reports.push_back({terms_.id, job.stream});
        reports.back().sequences.push_back(job.sequence.value());
    }
    for (wire::JobOverdue& report : reports) {
        if (!streams_.open_ids().contains(report.stream)) continue;
        const MemberId owner = ownership_.acting_owner(now, streams_.at(report.stream));
        if (context_.standbys.stores_jobs(owner)) context_.packer.add(owner, std::move(report));
    }
}

void FailureExchange::advance(Instant now) {
    std::erase_if(overdue_, [&](const auto& each) {
        return each.second.reported_at + kOverdueLifetime <= now;
    });
    report_overdue(now);
    for (const wire::StreamId& id : streams_.open_ids()) {
        if (follows(now, streams_.at(id))) request_lacking(now, streams_.at(id));
    }
}

std::vector<MemberId> FailureExchange::overdue_hosts(const EventKey& job) const {
    std::vector<MemberId> hosts(workers_.overdue().count(job), context_.membership.self());
    for (auto each = overdue_.lower_bound({job, kNobody});
         each != overdue_.end() && each->first.first == job; ++each)
        hosts.insert(hosts.end(), each->second.copies, each->first.second);
    return hosts;
}

}  // namespace grapevine::protocol
