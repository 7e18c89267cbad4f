#include "protocol/groups/job_failures.hpp"

namespace grapevine::protocol {

void JobFailures::merge(const wire::JobFailure& failure) {
    const auto [held, is_new] = all_.try_emplace(failure.sequence, failure);
    if (!is_new && failure.failures > held->second.failures) held->second = failure;
}

void JobFailures::prune(const JobStream& state) {
    std::erase_if(all_,
                  [&](const auto& each) { return state.finished_at(each.first).has_value(); });
}

std::vector<wire::JobFailure> JobFailures::unstored(std::size_t count_max) const {
    std::vector<wire::JobFailure> found;
    for (const auto& [sequence, failure] : all_) {
        if (found.size() == count_max) break;
        if (failure.failures < kParkingFailures) continue;
        const std::uint32_t* const stored = find_value(stored_, sequence);
        if (stored == nullptr || *stored != failure.failures) found.push_back(failure);
    }
    return found;
}

std::vector<JobStream::Range> JobFailures::obsolete(const JobStream& state) const {
    std::vector<JobStream::Range> ranges;
    bool continues = false;
    for (const auto& [sequence, failures] : stored_) {
        const bool is_finished = state.finished_at(sequence).has_value();
        if (is_finished && !continues) ranges.push_back({sequence, sequence});
        if (is_finished) ranges.back().last = sequence;
        continues = is_finished;
    }
    return ranges;
}

}  // namespace grapevine::protocol
