#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "sim/year/fleet.hpp"
#include "sim/year/scorecard.hpp"

namespace grapevine::sim::year {

/// People and programs that remember what was acknowledged to them: keys, drains, rotations and
/// wipes. They keep the score `lost`.
class Writers {
public:
    static constexpr std::size_t kLivingKeys = 100;

    Writers(Fleet& fleet, Scorecard& card)
        : fleet_(fleet), card_(card), random_(fleet.world().random().fork()) {}

    /// Writes a key on any host that answers, and deletes the oldest beyond kLivingKeys.
    void write();
    /// Registers and drains an instance on some hosts, where none is yet.
    void drain();
    void rotate();
    void wipe();
    /// Forgets what only the disk of this host had. All other hosts answer.
    void scrapped(HostIndex host);
    /// Asks each host for everything. No fault is left, and the last write has had time to spread.
    void audit();

private:
    [[nodiscard]] bool has(HostIndex host, const std::string& key) const;
    void audit(HostIndex host);

    Fleet& fleet_;
    Scorecard& card_;
    Random random_;
    std::uint64_t last_key_ = 0;
    std::deque<std::string> keys_;                ///< Each is its own value.
    std::map<std::string, HostIndex> unaudited_;  ///< Where the newest keys were written.
    std::set<std::string> wiped_;
    std::set<KeyId> removed_keys_;
    std::set<HostIndex> drained_;
};

}  // namespace grapevine::sim::year
