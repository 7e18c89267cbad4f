#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "service/notes.hpp"

// What the catalogue knows of one host, for those who explain it: the list of problems and history.
namespace grapevine::service {

enum class Presence : std::uint8_t {
    alive,
    suspect,
    dead,
    missing,  ///< It has instances and announced no stop, and went while this daemon was away.
    left,     ///< It announced that it stops.
    forgotten,
};

struct InstanceFacts {
    std::string id;
    std::string service;
    std::uint32_t needs = 0;
    Status status = Status::starting;  ///< As its host published it.
    Instant since{};
    std::optional<InstanceNote> note{};  ///< Only if it explains `status`.
};

struct HostFacts {
    MemberId id;
    std::string name;  ///< Of the member.
    control::Labels labels{};
    Presence presence = Presence::alive;
    /// Its instances are listed as it published them: it is there, or its daemon has just ended.
    bool is_up = true;
    Instant since{};  ///< When it came or went.
    bool is_seen_going = false;
    Bulletin bulletin{};
    std::vector<InstanceFacts> instances{};  ///< By id.
    bool is_replaced = false;                ///< See HostTable::is_replaced.
};

}  // namespace grapevine::service
