#pragma once

#include <string>
#include <sys/types.h>
#include <vector>

#include "runtime/process/process.hpp"

// Finds what a child process has started, through /proc.
namespace grapevine::runtime {

/// From now on, a descendant whose parent ends becomes our child. See `reap_orphans`.
void adopt_orphans();

/// The names of our adopted children that still run in the process group of `program`.
[[nodiscard]] std::vector<std::string> leftovers_of(const ChildProcess& program);

/// Kills `program` with all its descendants, also those in other process groups. Adopted ones are
/// recognised by their environment, which has each NAME=VALUE of `marks`.
void kill_with_descendants(ChildProcess& program, const std::vector<std::string>& marks);

}  // namespace grapevine::runtime
