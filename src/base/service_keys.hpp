#pragma once

#include <string_view>

namespace grapevine {

/// The keys of the shared map under which hosts publish their services (service/publication.hpp).
/// The map knows them because wipes and limits differ. Short, because it travels with each change.
inline constexpr std::string_view kServiceKeyPrefix = ".grapevine/s/";

}  // namespace grapevine
