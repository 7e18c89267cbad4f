// How this program was built. cmake/GrapevineCommit.cmake writes the definitions.
#pragma once

#include <string_view>

namespace grapevine::cli {

// The short name of the commit; empty if the sources were not a git clone.
[[nodiscard]] std::string_view source_commit();

// The kind of build: release, development, sanitized, or custom for a user's own flags.
[[nodiscard]] std::string_view build_name();

}  // namespace grapevine::cli
