#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// Notices that comparisons of the map do not end a difference: one after the other asks for the
/// same cell, or gets no answer. That happens on a path that carries pings and drops large
/// datagrams.
class RepairWatch {
public:
    static constexpr Duration kPatience = std::chrono::seconds(10);
    static constexpr std::uint64_t kAttemptsMin = 5;
    /// After this time without an attempt, the difference has ended in another way.
    static constexpr Duration kMemory = std::chrono::seconds(15);

    /// A comparison has ended. `cell`: the first that it asked for; nothing if it got no answer.
    void attempted(Instant now, MemberId peer, std::optional<std::uint64_t> cell) {
        if (attempts_ == 0 || cell != cell_ || now - last_ >= kMemory) {
            attempts_ = 0;
            first_ = now;
        }
        ++attempts_;
        last_ = now;
        peer_ = peer;
        cell_ = cell;
    }
    /// We lack nothing that this peer has. Another peer may be on our side of the faulty path.
    void agreed(MemberId peer) {
        if (peer == peer_ || !cell_) attempts_ = 0;
    }
    /// The awaited cell has come, whether the map took it or not.
    void arrived() { attempts_ = 0; }

    /// The cell that was asked for more than once.
    [[nodiscard]] std::optional<std::uint64_t> awaited() const {
        return attempts_ > 1 ? cell_ : std::nullopt;
    }
    [[nodiscard]] bool is_stuck(Instant now) const {
        return attempts_ >= kAttemptsMin && last_ - first_ >= kPatience && now - last_ < kMemory;
    }

private:
    std::uint64_t attempts_ = 0;
    Instant first_{};
    Instant last_{};
    MemberId peer_ = kNobody;
    std::optional<std::uint64_t> cell_;
};

}  // namespace grapevine::protocol
