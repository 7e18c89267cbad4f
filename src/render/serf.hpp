#pragma once

#include <array>
#include <list>

#include "render/config.hpp"

// The environment and the input that Serf gives to its event handlers. Labels are its tags.
namespace grapevine::render {

inline constexpr std::array<std::string_view, 5> kSerfMemberEvents = {
    "member-leave", "member-failed", "member-reap", "member-join", "member-update"};

/// One command for each kind of event in `changes` that the handler wants. Members go before others
/// come, because a host that was installed again does both under one name. Scripts know names
/// and not ids, so the end of a member is not reported while another of `members` has its name.
std::list<Command> serf_member_commands(const HandlerSpec& spec, const json::value& self,
                                        const json::array& members, const json::array& changes);

/// Deviation: the Lamport times are milliseconds since 1970.
Command serf_event_command(const HandlerSpec& spec, const json::value& self,
                           const json::value& event);
Command serf_query_command(const HandlerSpec& spec, const json::value& self,
                           const json::value& query, WallTime now);

}  // namespace grapevine::render
