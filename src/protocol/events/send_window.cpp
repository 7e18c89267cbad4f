#include "protocol/events/send_window.hpp"

#include <algorithm>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {
namespace {

/// With half of kWindowBytesMax for each answer, this allows 500 MB a second.
constexpr Duration kAskPauseMin = std::chrono::milliseconds(2);
/// Publishers are not even, and a waiting one is woken only every few milliseconds.
constexpr Duration kSmallBurst = std::chrono::milliseconds(10);

}  // namespace

void SendWindow::published(Instant now, std::uint64_t sequence, std::size_t bytes, Size size) {
    expire(now);
    if (now - ask_at_ > limits_.lag) members_.clear();
    if (size == Size::large) large_bytes_ += bytes;
    if (size == Size::small && is_full()) {
        const Duration each = Duration(std::chrono::seconds(1)) / kSmallRateMin;
        small_ready_at_ = std::max(small_ready_at_, now - kSmallBurst) + each;
    }
    if (!is_full()) small_ready_at_ = {};
    // The small events of one input share an entry.
    const bool is_continued = size == Size::small && !sent_.empty() && sent_.back().size == size &&
                              sent_.back().at == now && sent_.back().bytes < kWindowBytesMax / 2;
    if (!is_continued) sent_.push_back({.size = size, .at = now});
    sent_.back().sequence = sequence;
    sent_.back().bytes += static_cast<std::uint32_t>(bytes);
    bytes_ += bytes;
    if (is_half_full()) ask_at_ = std::max(ask_at_, now);
}

void SendWindow::watch(MemberId member, Reason reason) {
    if (members_.size() < kWindowMembersMax)
        members_.try_emplace(member, Receiver{.is_on_trial = reason == Reason::sample});
}

void SendWindow::forget(MemberId member) {
    if (members_.erase(member) > 0) slide();
}

void SendWindow::confirmed(MemberId member, std::uint64_t sequence) {
    Receiver* const receiver = find_value(members_, member);
    if (receiver == nullptr) return;
    // This answer is late, or the member has crashed and fetches all events again.
    if (sequence < receiver->confirmed) return;
    receiver->confirmed = sequence;
    receiver->silence = {};
    if (std::exchange(receiver->is_on_trial, false)) receiver->is_left_behind = true;
    if (sequence >= expected_) receiver->is_left_behind = false;
    slide();
}

std::vector<MemberId> SendWindow::advance(Instant now) {
    expire(now);
    if (now < deadline()) return {};
    // Slow receivers are asked less often.
    const Duration pause =
        std::max(kAskPauseMin, std::min((now - sent_.front().at) / 8, limits_.retry));
    ask_at_ = now + pause;
    expected_ = released_;
    std::vector<MemberId> asked;
    for (auto& [member, receiver] : members_) {
        if (receiver.confirmed >= sent_.back().sequence) continue;
        if (receiver.silence >= kSilence) receiver.is_left_behind = true;
        receiver.silence += pause;
        asked.push_back(member);
    }
    slide();
    return asked;
}

void SendWindow::expire(Instant now) {
    while (!sent_.empty() && now - sent_.front().at >= limits_.lag) {
        for (auto& [member, receiver] : members_) {
            if (is_full() && receiver.confirmed < sent_.front().sequence)
                receiver.is_left_behind = true;
        }
        release_oldest();
        expected_ = released_;
    }
}

void SendWindow::slide() {
    std::uint64_t lowest = UINT64_MAX;
    for (const auto& [member, receiver] : members_) {
        if (!receiver.is_left_behind) lowest = std::min(lowest, receiver.confirmed);
    }
    while (!sent_.empty() && sent_.front().sequence <= lowest) release_oldest();
}

void SendWindow::release_oldest() {
    released_ = sent_.front().sequence;
    bytes_ -= sent_.front().bytes;
    if (sent_.front().size == Size::large) large_bytes_ -= sent_.front().bytes;
    sent_.pop_front();
}

std::optional<Pace::State> SendWindow::state(Instant now) const {
    if (!is_closed(now) || members_.empty()) return std::nullopt;
    const auto slowest = std::ranges::min_element(members_, {}, [](const auto& each) {
        return std::pair(each.second.is_left_behind, each.second.confirmed);
    });
    const auto backlog = static_cast<std::uint32_t>(sent_.back().sequence - released_);
    // Little's law: the events in the window, divided by the time that one spends there.
    const Duration lag = std::max(now - sent_.front().at, kAskPauseMin);
    const auto rate = static_cast<std::uint32_t>(std::chrono::seconds(backlog) / lag);
    const std::uint32_t least = large_bytes_ >= limits_.bytes ? 1 : kSmallRateMin;
    return Pace::State{{slowest->first, backlog, rate}, std::max(rate, least), sent_.front().at};
}

std::size_t SendWindow::left_behind(Instant now) const {
    if (now - ask_at_ > limits_.lag) return 0;
    return static_cast<std::size_t>(std::ranges::count_if(
        members_, [](const auto& each) { return each.second.is_left_behind; }));
}

}  // namespace grapevine::protocol
