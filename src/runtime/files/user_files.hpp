#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "base/text/encoding.hpp"

// Paths as users write them, and texts as users save them.
namespace grapevine::runtime {

/// Reads a file with `read_file`, and returns what `decode_text` makes of it.
Outcome<std::string> read_text_file(const std::filesystem::path& path, std::size_t bytes_max);

/// Replaces `~`, `$HOME` or `${HOME}` at the start of a path, as a shell does for an argument but
/// not in a file, a unit of systemd or behind `--flag=`. Refuses `~USER` and other variables.
///
/// Also refuses a path that exists below a folder that is really named `~`, because it may be a
/// state folder with an identity. Relative paths count from `folder`, or if that is empty from the
/// working directory. An empty `home` means that of this process. A relative path stays relative.
Outcome<std::string> expand_path(const std::string& written, const std::filesystem::path& folder,
                                 const std::string& home = {});

}  // namespace grapevine::runtime
