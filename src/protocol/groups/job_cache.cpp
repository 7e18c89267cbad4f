#include "protocol/groups/job_cache.hpp"

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/mutant.hpp"

namespace grapevine::protocol {
namespace {

/// A little more is freed than is needed, so that not each new job causes a search.
std::size_t with_slack(std::size_t bytes) {
    return bytes - bytes / 16;
}

void shrink_stream(GroupStream& stream, std::size_t bytes) {
    JobStream& state = stream.state;
    stream.cache_end = std::min(stream.cache_end, state.known().last + 1);
    auto after = state.jobs().end();
    while (after != state.jobs().begin() && stream.cached_bytes() > bytes) {
        const auto& [sequence, job] = *std::prev(after);
        const bool is_pending = stream.is_writer && !job.is_stored && !GV_MUTANT(free_unstored_job);
        if (is_pending || state.row(sequence) != nullptr) {
            --after;
            continue;
        }
        stream.cache_end = std::min(stream.cache_end, sequence);
        state.forget(sequence);
    }
}

}  // namespace

void fit_into_cache(JobCache& cache, std::vector<GroupStream*>& streams) {
    cache.bytes = cache.pending = 0;
    for (const GroupStream* const stream : streams) {
        cache.bytes += stream->cached_bytes();
        cache.pending += stream->pending_bytes();
    }
    if (cache.bytes <= cache.budget) return;
    std::ranges::stable_sort(streams, std::greater(), &GroupStream::cached_bytes);
    for (GroupStream* const stream : streams) {
        const std::size_t had = stream->cached_bytes();
        if (cache.bytes <= with_slack(cache.budget) || had <= with_slack(cache.share())) break;
        const std::size_t excess = std::min(had, cache.bytes - with_slack(cache.budget));
        shrink_stream(*stream, std::max(had - excess, with_slack(cache.share())));
        cache.bytes -= had - stream->cached_bytes();
    }
}

}  // namespace grapevine::protocol
