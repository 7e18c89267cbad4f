#pragma once

#include <filesystem>
#include <string>

#include "base/error.hpp"

// STATE/run.json tells commands and libraries where the daemon listens. Between two runs the file
// is kept as run.old, so that the next daemon can use its room if the disk is full.
namespace grapevine::daemon {

Outcome<void> publish_run_file(const std::filesystem::path& folder, const std::string& text);
void withdraw_run_file(const std::filesystem::path& folder);

}  // namespace grapevine::daemon
