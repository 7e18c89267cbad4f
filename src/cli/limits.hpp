#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine::cli {

/// Instances whose hosts `service show` asks for the output of their checks, all at once. Ten
/// outputs fill a screen.
/// At the limit: the others show the first line of their output, and a note says how to get more.
inline constexpr std::size_t kInstancesAskedMax = 10;
/// Ports that `service show` probes, all at once. Each takes up to four sockets, and an entry in
/// the table of neighbours.
/// At the limit: it says how many it has not tried.
inline constexpr std::size_t kPortsTriedMax = 100;
/// Members, instances or hosts that `status` lists under one problem; nothing special in this
/// value.
/// At the limit: the others are counted.
inline constexpr std::size_t kDetailsShownMax = 5;
/// Publishers' streams in a cursor that `subscribe --json` prints with each item: some 2 kB.
/// At the limit: those that have been idle for longest are left out; with this cursor their events
/// can repeat after a restart of the daemon.
inline constexpr std::size_t kPrintedStreamsMax = 64;
/// Pages of 100 changes that `top` reads for one picture, so that it still draws during a flood.
/// At the limit: the next picture continues there.
inline constexpr std::size_t kTopPagesMax = 20;

}  // namespace grapevine::cli
