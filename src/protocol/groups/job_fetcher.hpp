#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "protocol/groups/job_stream.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// The answer to a request: about kFetchedBytesMax, from the start of its range on. It has a last
/// part even if we have none of these jobs.
[[nodiscard]] std::vector<wire::JobPart> answer_request(const JobStream& stream,
                                                        const wire::JobRequest& request);

/// Fills the holes of one stream, from the oldest on. The end of each answer causes the next
/// request, so the line sets the pace, and at most one answer is under way.
class JobFetcher {
public:
    /// The search for the next hole begins here.
    [[nodiscard]] std::uint64_t position() const { return position_; }
    void seek(std::uint64_t sequence) { position_ = sequence; }
    /// The request for that hole, up to `last`, without group and stream. Nothing after the last
    /// hole; the search then begins with the first one again.
    [[nodiscard]] std::optional<wire::JobRequest> request(std::optional<JobStream::Range> hole,
                                                          std::uint64_t last);
    /// Calls `add` if the part has completed a job.
    void take(JobStream& stream, const wire::JobPart& part,
              const std::function<void(const BatchEntry&)>& add);
    [[nodiscard]] bool ends_answer(const wire::JobPart& part) const {
        return part.topic.empty() && part.request == number_;
    }

private:
    /// A job of which some parts are missing.
    struct Partial {
        Bytes head;
        std::map<std::size_t, Bytes> overtakers;  ///< By offset.
    };

    std::uint64_t position_ = 0;
    std::uint64_t hole_end_ = 0;
    std::uint32_t number_ = 0;
    std::map<std::uint64_t, Partial> partials_;  ///< The jobs of the last answers.
};

}  // namespace grapevine::protocol
