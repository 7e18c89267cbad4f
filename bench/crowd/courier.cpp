#include "crowd/courier.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>

namespace grapevine::crowd {
namespace {

/// Far fewer than the socket of a daemon holds.
constexpr std::size_t kWindowPackets = 16;
constexpr Duration kRepeatPause = std::chrono::milliseconds(500);
/// A running daemon pings several times a second. One that was stopped must not hold up the other.
constexpr Duration kSilenceMax = std::chrono::seconds(10);
/// These hosts never die. They take turns, because a daemon limits the signatures of one sender.
constexpr std::array<std::size_t, 4> kSenders{0, 1, kGroupSize, kGroupSize + 1};

}  // namespace

void Courier::advance(Instant now) {
    if (is_delivered(now)) window_.clear();
    if (window_.empty()) {
        if (waiting_.empty()) return;
        for (; !waiting_.empty() && window_.size() < kWindowPackets; waiting_.pop_front())
            std::ranges::move(waiting_.front()(), std::back_inserter(window_));
        sequence_ = sequence_.next();
    } else if (now < repeat_at_) {
        return;
    }
    repeat_at_ = now + kRepeatPause;
    // The first host sends the first window, which has the records of the other senders.
    const Host& sender = hosts_[kSenders.at((sequence_.value() - 1) % kSenders.size())];
    for (auto& [address, daemon] : transport_.daemons()) {
        if (daemon.acknowledged == sequence_) continue;
        if (!daemon.record) transport_.say_hello(sender, address);
        for (const Bytes& packet : window_) transport_.send(sender, daemon, packet);
        transport_.send(sender, daemon, wire::Packet{wire::Ping{sequence_, daemon.summary}});
    }
}

bool Courier::is_delivered(Instant now) const {
    bool has_any = false;
    for (const auto& [address, daemon] : transport_.daemons()) {
        if (daemon.acknowledged == sequence_) {
            has_any = true;
        } else if (now - daemon.heard_at < kSilenceMax) {
            return false;
        }
    }
    return has_any;
}

}  // namespace grapevine::crowd
