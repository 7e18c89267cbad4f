#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/world.hpp"

namespace grapevine::sim::year {

/// The faults of a fleet's network. They overlap, and each ends by itself. The world carries only
/// gossip, so this class also says which requests get through.
class Links {
public:
    struct Fault {
        enum class Kind : std::uint8_t {
            cut,       ///< Nothing passes between `some` and `others`.
            firewall,  ///< Requests pass, and gossip does not.
            one_way,   ///< Only the gossip from `some` to `others` is dropped.
            loss,      ///< `some` lose kLoss of the gossip that they send and receive.
        };
        Kind kind = Kind::cut;
        std::vector<HostIndex> some;
        std::vector<HostIndex> others{};  ///< Empty: all other hosts.
    };
    using Number = std::uint64_t;
    /// Nothing special in this value.
    static constexpr double kLoss = 0.1;

    explicit Links(World& world) : world_(world) {}

    Number add(Fault fault);
    /// Does nothing if that fault has ended.
    void remove(Number number);
    void clear();

    [[nodiscard]] bool is_sound() const { return faults_.empty(); }
    [[nodiscard]] bool carries_requests(HostIndex one, HostIndex other) const;
    /// In both directions.
    [[nodiscard]] bool carries_gossip(HostIndex one, HostIndex other) const;
    /// It has no network at all.
    [[nodiscard]] bool is_unplugged(HostIndex host) const;
    /// Some fault names this host, or separates it from another.
    [[nodiscard]] bool concerns(HostIndex host) const;

private:
    void apply();

    World& world_;
    std::map<Number, Fault> faults_;
    Number last_number_ = 0;
};

}  // namespace grapevine::sim::year
