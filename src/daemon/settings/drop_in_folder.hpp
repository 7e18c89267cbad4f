#pragma once

#include <string>
#include <vector>

#include "base/error.hpp"

// Folders such as services.d and render.d, in which each file is a part of the configuration.
namespace grapevine::daemon {

/// Why a file, or the folder itself, is not used as it is. The message names the path.
struct FileProblem {
    std::string path;
    Refusal why;
    std::vector<std::string> overlays{};  ///< Those that it concerns. Empty: all.
};

[[nodiscard]] std::vector<Refusal> refusals_of(const std::vector<FileProblem>& problems);

/// Paths, sorted.
struct DropInFolder {
    bool exists = false;
    std::vector<std::string> toml_files;
    /// Files with another ending or none. Not among them: hidden files, backups of editors and
    /// package managers, READMEs, programs and folders.
    std::vector<std::string> other_files;
};

/// Refuses a folder that cannot be read or has more than kDropInFilesMax entries.
Outcome<DropInFolder> list_drop_in_folder(const std::string& folder);

/// The ending is one that people give to a configuration, such as .json, .TOML or none.
[[nodiscard]] bool has_configuration_ending(const std::string& path);

/// For one of `other_files`.
[[nodiscard]] FileProblem wrong_ending(const std::string& path);

/// The bytes of the file. A pipe or a device is refused, because reading it could block for ever.
Outcome<std::string> read_drop_in_file(const std::string& path, std::size_t bytes_max);

}  // namespace grapevine::daemon
