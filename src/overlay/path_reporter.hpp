#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "overlay/overlay.hpp"
#include "service/offer/path_report.hpp"

namespace grapevine::overlay {

/// Finds what the choice of instances must know of one run of an overlay.
class PathReporter {
public:
    /// Nothing unless it differs from the last report. Cheap enough to call after each input: it
    /// visits all members at most once a second.
    [[nodiscard]] std::optional<service::PathReport> look(Instant now, const Overlay& overlay);

private:
    std::uint64_t version_ = 0;  ///< Of protocol::PathWatch.
    bool is_unanswered_ = false;
    std::vector<MemberId> translated_;
    Instant visit_at_{};
};

}  // namespace grapevine::overlay
