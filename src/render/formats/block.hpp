#pragma once

#include <string>
#include <string_view>

#include "render/formats/draft.hpp"

// A block is the part of a file between two marker lines with its name.
namespace grapevine::render {

/// `file` around the inside of the block `name`. The markers are appended if the file does not have
/// them. Refuses a file with only one marker.
Outcome<Frame> frame_of(std::string_view file, std::string_view name);

/// `file` with `text` in that frame. Also refuses a text that has the end marker.
Outcome<std::string> with_block(std::string_view file, std::string_view name, std::string text);

/// `file` with the block `name` as it is in `earlier`, or without it if `earlier` has none.
Outcome<std::string> with_block_of(std::string_view file, std::string_view name,
                                   std::string_view earlier);

}  // namespace grapevine::render
