#pragma once

#include <cassert>
#include <cstdint>
#include <optional>

#include "protocol/detection/swim.hpp"

namespace grapevine::protocol {

/// The common part of detectors that probe nobody through others. All members of a group must
/// answer pings, ping for others and give last chances. For these detectors, a `Swim` without
/// rounds does so.
class CourteousDetector : public Detector {
public:
    /// This affects only pings for others: these detectors do not use it for their verdicts.
    void unreachable(Instant now, MemberId member) override {
        now_ = now;
        courtesies_.unreachable(now, member);
    }
    void confirm(Instant now, MemberId member) override {
        now_ = now;
        courtesies_.confirm(now, member);
    }
    /// Does nothing: these detectors have no timeouts that depend on our local health.
    void self_refuted(Instant) override {}
    [[nodiscard]] std::optional<Action> poll() override {
        if (!outbox_.is_empty()) return outbox_.pop();
        return courtesies_.poll();
    }
    [[nodiscard]] std::uint32_t local_health() const override { return 0; }

protected:
    CourteousDetector(MemberId self, const ProtocolConfig& config, std::uint64_t seed)
        : self_(self),
          config_(config),
          random_(seed),
          courtesies_(self, config, random_.next(), Swim::Rounds::off) {
        assert(self != kNobody);
    }

    const MemberId self_;
    ProtocolConfig config_;
    Random random_;
    Swim courtesies_;
    Instant now_{};  ///< Of the last input that had a time.
};

}  // namespace grapevine::protocol
