#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "control/groups.hpp"
#include "protocol/node.hpp"

// What users see of single jobs. It comes from the memory of this host.
namespace grapevine::overlay {

/// The start of a payload that a list shows.
inline constexpr std::size_t kJobPreviewBytes = 256;

[[nodiscard]] control::EventId job_id_of(const protocol::EventKey& job);
/// The parked jobs first, then the running and the waiting ones, each from the oldest.
[[nodiscard]] control::JobList list_jobs(const protocol::Node& node, Instant now,
                                         const std::vector<wire::GroupId>& groups,
                                         const control::JobFilter& filter);
/// Whether this host has the row or a copy of that unfinished job.
[[nodiscard]] bool knows_job(const protocol::Group& group, const protocol::EventKey& job);
/// With the whole payload. The host knows the job.
[[nodiscard]] control::JobView view_of_job(const protocol::Node& node, Instant now,
                                           const protocol::Group& group,
                                           const protocol::EventKey& job);

}  // namespace grapevine::overlay
