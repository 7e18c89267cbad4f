#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "daemon/settings/config_keys.hpp"

namespace grapevine::daemon {

/// A value for a key, and where it was given: the common form of all sources.
struct Assignment {
    const Key* key = nullptr;
    std::string overlay;  ///< Its name, for keys of overlays.
    std::string place;    ///< "FILE:LINE:COLUMN", "--http-bind", "GRAPEVINE_HTTP_BIND".
    /// As written. One text, but for lists (any number) and labels ("key=value" each).
    std::vector<std::string> texts;
    /// Relative paths count from this folder; empty: from the working directory.
    std::string folder;
};

/// The content of a configuration file, in its order. Only names and TOML types have been checked.
struct FileContent {
    std::vector<Assignment> assignments;
    /// Every [overlay.NAME] with its place, even without keys.
    std::vector<std::pair<std::string, std::string>> overlays;
    std::vector<Refusal> refusals;
    bool has_content = false;  ///< More than blanks and comments.
};

/// Reads the TOML `text`. `place` names the file. Refusals of unknown names suggest the nearest
/// known one. The caller limits the length of the text, and so work and memory.
FileContent read_config_text(std::string_view text, std::string_view place);

}  // namespace grapevine::daemon
