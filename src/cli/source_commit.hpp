// Which sources this program was built from. cmake/GrapevineCommit.cmake writes the definition.
#pragma once

#include <string_view>

namespace grapevine::cli {

// The short name of the commit; empty if the sources were not a git clone.
[[nodiscard]] std::string_view source_commit();

}  // namespace grapevine::cli
