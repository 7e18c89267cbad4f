#include "protocol/groups/job_fetcher.hpp"

#include <algorithm>
#include <utility>

#include "protocol/groups/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

std::vector<wire::JobPart> answer_request(const JobStream& stream,
                                          const wire::JobRequest& request) {
    constexpr std::size_t kFrameBytes = 48;  // About what a part has besides topic and payload.
    const auto part_at = [&](std::uint64_t sequence) {
        const auto before = stream.finished_at(sequence - 1);
        return wire::JobPart{request.group, request.stream, sequence,
                             before ? sequence - before->first : 0};
    };
    std::vector<wire::JobPart> parts;
    std::size_t bytes = 0;
    for (auto job = stream.jobs().lower_bound(request.first);
         job != stream.jobs().end() && job->first <= request.last && bytes < kFetchedBytesMax;
         ++job) {
        const BatchEntry event = job->second.event.front();
        std::size_t offset = job->first == request.first ? request.offset : 0;
        if (offset > event.payload.size()) break;
        do {
            const ByteView piece = event.payload.subspan(
                offset, std::min(kJobPartBytesMax, event.payload.size() - offset));
            wire::JobPart& part = parts.emplace_back(part_at(job->first));
            part.published_at = job->second.published_at;
            part.topic = event.topic;
            part.total_bytes = static_cast<std::uint32_t>(event.payload.size());
            part.offset = static_cast<std::uint32_t>(offset);
            part.bytes.assign(piece.begin(), piece.end());
            offset += piece.size();
            bytes += kFrameBytes + event.topic.size() + piece.size();
        } while (offset < event.payload.size() && bytes < kFetchedBytesMax);
    }
    wire::JobPart end = part_at(request.last + 1);
    end.request = request.number;
    end.first_job = parts.empty() ? 0 : parts.front().sequence;
    parts.push_back(std::move(end));
    return parts;
}

std::optional<wire::JobRequest> JobFetcher::request(std::optional<JobStream::Range> hole,
                                                    std::uint64_t last) {
    if (!hole || hole->first > last) {
        position_ = 0;
        partials_.clear();
        return std::nullopt;
    }
    position_ = hole->first;
    hole_end_ = std::min(hole->last, last);
    partials_.erase(partials_.begin(), partials_.lower_bound(position_));
    const Partial* const partial = find_value(partials_, position_);
    return wire::JobRequest{
        .first = position_,
        .last = hole_end_,
        .offset = static_cast<std::uint32_t>(partial != nullptr ? partial->head.size() : 0),
        .number = ++number_};
}

void JobFetcher::take(JobStream& stream, const wire::JobPart& part,
                      const std::function<void(const BatchEntry&)>& add) {
    if (part.skipped > 0) stream.skip({part.sequence - part.skipped, part.sequence - 1});
    // What the source lacks too waits for the next pass, which may have another source.
    if (ends_answer(part))
        position_ = part.first_job == 0 ? hole_end_ + 1 : std::max(position_, part.first_job);
    if (part.topic.empty()) return;
    if (part.bytes.size() == part.total_bytes) return add({part.topic, part.bytes});
    // One answer has no more parts than this, so only a faulty source reaches the limits.
    constexpr std::size_t kPartsMax = 2 * kFetchedBytesMax / kJobPartBytesMax;
    if (partials_.size() > kPartsMax) partials_.erase(std::prev(partials_.end()));
    auto& [head, overtakers] = partials_[part.sequence];
    if (part.offset < head.size() || part.offset > head.size() + 2 * kFetchedBytesMax ||
        part.offset % kJobPartBytesMax != 0)
        return;
    overtakers.emplace(part.offset, part.bytes);
    while (const auto next = overtakers.extract(head.size()))
        head.insert(head.end(), next.mapped().begin(), next.mapped().end());
    if (head.size() != part.total_bytes) return;
    const auto whole = partials_.extract(part.sequence);
    add({part.topic, whole.mapped().head});
}

}  // namespace grapevine::protocol
