#pragma once

namespace grapevine::protocol {

/// Estimates how many pings or their acks are lost: the share of first pings to *living* members
/// whose ack did not arrive in time. Pings to dead members do not count, because they say nothing
/// about the network.
///
/// With a share p of datagrams lost it tends to 1 - (1 - p)^2: 5% lost give .10, 10% give .19, 20%
/// give .36, 30% give .51. An exponential average over 64 pings, ten seconds of `fast`: at 5% it is
/// within .10 +- .03 most of the time.
class LossEstimate {
public:
    void answered() { value_ -= value_ * kWeight; }
    void lost() { value_ += (1 - value_) * kWeight; }

    /// 0 .. 1.
    [[nodiscard]] double value() const { return value_; }

private:
    static constexpr double kWeight = 1.0 / 64;

    double value_ = 0;
};

}  // namespace grapevine::protocol
