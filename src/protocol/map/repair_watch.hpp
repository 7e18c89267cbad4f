#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// Notices that comparisons of the map do not end a difference: one after the other gets no answer,
/// or not the first cell that it asks for. That happens on a path that carries pings and drops
/// large datagrams. Which cell is the first, and which answer is too large, changes with writes.
class RepairWatch {
public:
    static constexpr Duration kPatience = std::chrono::seconds(10);
    static constexpr std::uint64_t kAttemptsMin = 5;
    /// After this time without an attempt, the difference has ended in another way.
    static constexpr Duration kMemory = std::chrono::seconds(15);

    /// A comparison asks for its first cell.
    void asked(MemberId peer, std::uint64_t cell) {
        peer_ = peer;
        cell_ = cell;
    }
    /// A comparison has ended without an answer, or before its first cell has come.
    void attempted(Instant now) {
        if (attempts_ == 0 || now - last_ >= kMemory) {
            attempts_ = 0;
            first_ = now;
        }
        ++attempts_;
        last_ = now;
    }
    /// We lack nothing that this peer has. Another peer may be on our side of the faulty path.
    void agreed(MemberId peer) {
        if (peer == peer_ || !cell_) *this = {};
    }
    /// The awaited cell has come, whether the map took it or not. Small cells also pass a faulty
    /// path, so a report ends only with `agreed`.
    void arrived() {
        cell_.reset();
        if (!has_lasted()) attempts_ = 0;
    }

    [[nodiscard]] std::optional<std::uint64_t> awaited() const { return cell_; }
    /// Several comparisons in a row have asked in vain.
    [[nodiscard]] bool is_retrying() const { return attempts_ > 1 && cell_; }
    [[nodiscard]] bool is_stuck(Instant now) const { return has_lasted() && now - last_ < kMemory; }

private:
    [[nodiscard]] bool has_lasted() const {
        return attempts_ >= kAttemptsMin && last_ - first_ >= kPatience;
    }

    std::uint64_t attempts_ = 0;
    Instant first_{};
    Instant last_{};
    MemberId peer_ = kNobody;
    std::optional<std::uint64_t> cell_;
};

}  // namespace grapevine::protocol
