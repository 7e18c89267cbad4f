#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/time.hpp"

namespace grapevine::api::consul {

/// An index for each key and prefix of the shared map, which rises when this daemon sees a change.
///
/// The versions of the map cannot serve: an older write to one key can arrive after a newer write
/// to its neighbour, and a deleted key has none. Indexes begin with civil time in microseconds, so
/// they also rise over a restart. At most kConsulChangedKeysMax keys are remembered.
class KeyIndexes {
public:
    explicit KeyIndexes(WallTime started);

    /// False if there was no room: all keys then count as changed.
    [[nodiscard]] bool change(const std::string& key);
    void change_all();

    [[nodiscard]] std::uint64_t of_key(const std::string& key) const;
    [[nodiscard]] std::uint64_t of_prefix(const std::string& prefix) const;
    /// For a prefix without keys. As in Consul it rises with every write: clients that watch
    /// several prefixes in turn rely on that. Only these indexes are odd, so a request shows which
    /// kind its client has, and the map need not be asked before it waits.
    [[nodiscard]] std::uint64_t of_empty_prefix() const { return last_ + 1; }
    [[nodiscard]] static bool is_of_empty_prefix(std::uint64_t index) { return index % 2 == 1; }

private:
    std::uint64_t last_;
    std::uint64_t of_others_;
    std::map<std::string, std::uint64_t> changed_;
};

}  // namespace grapevine::api::consul
