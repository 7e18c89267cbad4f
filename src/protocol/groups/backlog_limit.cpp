#include "protocol/groups/backlog_limit.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {

void BacklogLimit::advance(Instant now) {
    own_bytes_ = all_bytes_ = 0;
    for (const wire::StreamId& id : streams_.open_ids()) {
        const GroupStream& stream = streams_.at(id);
        const std::uint64_t bytes = stream.stored.backlog(stream.state).bytes;
        all_bytes_ += bytes;
        if (id.publisher == context_.membership.self()) own_bytes_ += bytes;
    }
    if (std::exchange(finished_, streams_.totals().finished) != streams_.totals().finished)
        progress_at_ = now;
}

bool BacklogLimit::is_unattended(Instant now) const {
    return !terms_.is_established && workers_.count() == 0 && hosts_.presence().empty() &&
           now >= context_.start.settled_at;
}

std::uint64_t BacklogLimit::bytes_max(Instant now) const {
    const std::uint64_t limit = context_.disk.settings().backlog_bytes;
    const std::uint64_t room = own_bytes_ + std::min(context_.disk.spare(), 2 * limit);
    // A forgotten group must leave half of a small disk to the others.
    return std::min(limit, is_unattended(now) ? room / 2 : room);
}

bool BacklogLimit::has_room_for_others(Instant now) const {
    const std::uint64_t limit = context_.disk.settings().backlog_bytes;
    return context_.disk.can_stand_by(now) &&
           (!is_unattended(now) || all_bytes_ < std::min(limit, context_.disk.spare()));
}

/// A job may take long, so one in its first attempt counts too. So do workers that have none yet.
bool BacklogLimit::has_progress(Instant now) const {
    if (now < progress_at_ + GroupHosts::kSilence || now < context_.start.settled_at) return true;
    if (workers_.count() == 0 && hosts_.offers().empty()) return false;
    bool has_failures = false;
    for (const wire::StreamId& id : streams_.open_ids()) {
        for (const auto& [sequence, row] : streams_.at(id).state.rows()) {
            if (row.failures == 0) return true;
            has_failures = true;
        }
    }
    return !has_failures;
}

std::optional<Refusal> BacklogLimit::obstacle(Instant now) const {
    if (const auto failure = context_.disk.failure(now)) {
        return Refusal{
            Refusal::Code::unavailable,
            fmt::format("group '{}' cannot store jobs: {}", terms_.name, failure->message),
            failure->cure, ""};
    }
    if (own_bytes_ >= bytes_max(now)) {
        const bool is_disk_full = bytes_max(now) < context_.disk.settings().backlog_bytes;
        const bool is_temporary = has_progress(now);
        return Refusal{
            is_temporary ? Refusal::Code::busy : Refusal::Code::over_limit,
            fmt::format("group '{}' is full: {}", terms_.name,
                        is_disk_full ? "the disk of this host has no room for its jobs"
                                     : "the jobs of this host have reached backlog_bytes"),
            fmt::format("start more workers, {}, or discard its jobs with: grapevine retire "
                        "--group {}",
                        is_disk_full ? "free disk space" : "raise that setting", terms_.name),
            "", is_temporary ? 1U : 0U};
    }
    const GroupStream* const own =
        streams_.find({context_.membership.self(), context_.bus.epoch()});
    if (own == nullptr || own->state.unstored_bytes() < kUnstoredJobBytesMax) return std::nullopt;
    return Refusal{
        Refusal::Code::busy,
        fmt::format("group '{}' gets jobs faster than the disk stores them", terms_.name),
        "try again in 1 s, or publish less", "", 1};
}

}  // namespace grapevine::protocol
