#include "overlay/path_reporter.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::overlay {
namespace {

std::vector<MemberId> translated_members(const Overlay& overlay) {
    std::vector<MemberId> found;
    overlay.node().membership().for_each([&](const protocol::Member& member) {
        const Peer* const peer = overlay.sessions().find(member.record->member);
        if (member.is_present() && peer != nullptr && peer->is_confirmed &&
            std::ranges::count(member.record->addresses, peer->endpoint.ip, &Endpoint::ip) == 0)
            found.push_back(member.record->member);
    });
    std::ranges::sort(found);
    return found;
}

}  // namespace

std::optional<service::PathReport> PathReporter::look(Instant now, const Overlay& overlay) {
    const protocol::PathWatch& watch = overlay.node().path_watch();
    const std::optional<Instant> last_answer =
        overlay.node().connectivity().last_answer_if_overdue(now);
    bool has_changed = version_ != watch.version() || is_unanswered_ != last_answer.has_value();
    if (now >= visit_at_) {
        visit_at_ = now + std::chrono::seconds(1);
        const auto before = std::exchange(translated_, translated_members(overlay));
        has_changed = has_changed || before != translated_ ||
                      !overlay.node().state().refused_members().empty();
    }
    if (!has_changed) return std::nullopt;
    version_ = watch.version();
    is_unanswered_ = last_answer.has_value();
    service::PathReport report{.translated = translated_};
    if (last_answer)
        report.unanswered_for =
            last_answer == Instant::min() ? Duration::max() : now - *last_answer;
    // A member whose writes are dated ahead answers pings, but the results of its checks do not
    // arrive. So its instances are probed, like those of a member whose answer is overdue.
    const std::vector<MemberId> refused = overlay.node().state().refused_members();
    for (const protocol::PathWatch::Verdict& each : watch.verdicts()) {
        const bool is_overdue =
            each.is_stale || each.is_overdue || std::ranges::count(refused, each.member) > 0;
        report.verdicts.push_back({each.member, each.is_silent, each.round_trip, is_overdue});
    }
    return report;
}

}  // namespace grapevine::overlay
