#pragma once

#include <cstdint>
#include <unordered_map>

#include "base/ids.hpp"
#include "overlay/limits.hpp"
#include "overlay/peers/bounded_map.hpp"
#include "overlay/peers/sessions.hpp"

namespace grapevine::overlay {

/// The newest accepted announcement of each life of each member, so that none is accepted twice: a
/// replayed one is not newer. Holds kAnnouncersMax lives, and displaces the one that was added
/// first, which costs one hello (FORMAT.md, section 9).
class SeenAnnouncements {
public:
    [[nodiscard]] bool is_new(MemberId member, Boot boot, std::uint64_t told_at_ms) {
        const std::uint64_t* newest = newest_.find(life_of(member, boot));
        return newest == nullptr || told_at_ms > *newest;
    }

    /// Call it after `is_new` returned true and the member's signature was verified.
    void remember(MemberId member, Boot boot, std::uint64_t told_at_ms) {
        newest_.put(life_of(member, boot), told_at_ms);
    }

    [[nodiscard]] std::size_t size() const { return newest_.size(); }

private:
    BoundedMap<std::unordered_map<std::uint64_t, std::uint64_t>, kAnnouncersMax> newest_;
};

}  // namespace grapevine::overlay
