#pragma once

#include <cstdint>
#include <optional>
#include <set>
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
    missing,  ///< It announced no stop, and went while this daemon was away.
    stopped,  ///< Its daemon has not returned from a stop, and its services or readers need it.
    left,     ///< It has gone, and no service or reader needs it.
    forgotten,
};

/// The ids of some instances of one host, which it may not have any more. Nothing: all of them.
using InstanceScope = std::optional<std::set<std::string>>;

struct InstanceFacts {
    std::string id;
    std::string service;
    std::uint32_t needs = 0;
    Status status = Status::starting;  ///< As its host published it.
    Instant since{};
    std::optional<InstanceNote> note{};  ///< Only if it explains `status`.
    Instant registered{};
    bool is_optional = false;
    std::int64_t maintenance_until_ms = 0;  ///< Of a drain with an end.
    bool is_only_damped = false;            ///< See HostRecord::is_only_damped.
    bool is_external = false;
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
    bool is_ephemeral = false;
    bool has_retirement = false;  ///< Also one that has ended with its return.
    bool is_retired = false;
    bool is_off = false;            ///< See HostRecord::is_off.
    bool is_expected_back = false;  ///< See HostRecord::is_expected_back.
};

}  // namespace grapevine::service
