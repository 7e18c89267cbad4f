#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "control/status.hpp"
#include "service/expectations.hpp"
#include "status/picture.hpp"

// How each service stands: its instances, compared with what is expected of it.
namespace grapevine::status {

/// For this long an instance that starts or is drained counts as present.
inline constexpr std::int64_t kDeployMs = 120'000;

struct Overview {
    MemberId self;
    std::vector<HostView> hosts;  ///< By id, after `apply_dismissals`.
    service::ExpectedServices expected{};
    std::int64_t now_ms = 0;
};

using Tallies = std::map<std::string, control::ServiceTally>;

/// Of all services that have instances or are expected.
[[nodiscard]] Tallies tally_services(const Overview& overview);
[[nodiscard]] control::ServiceDiagnosis diagnose(const Overview& overview,
                                                 const std::string& service);
[[nodiscard]] control::ProblemDetail detail_of(const HostView& host, const InstanceView& instance);

}  // namespace grapevine::status
