#include "render/formats/block.hpp"

#include <algorithm>
#include <fmt/core.h>

namespace grapevine::render {
namespace {

std::string marker(std::string_view word, std::string_view name) {
    return fmt::format("# {} grapevine {} #", word, name);
}

/// The part of `file` that is the block, with its markers; without one, the empty end of `file`.
Outcome<std::string_view> find_block(std::string_view file, std::string_view name) {
    const std::size_t begin = file.find(marker("BEGIN", name));
    const std::size_t end = file.find(marker("END", name));
    if (begin == std::string_view::npos && end == std::string_view::npos)
        return file.substr(file.size());
    if (end == std::string_view::npos || begin > end) {
        return refuse(Refusal::Code::invalid, "a marker of the block is missing",
                      fmt::format("put the block between the lines '{}' and '{}'",
                                  marker("BEGIN", name), marker("END", name)));
    }
    return file.substr(begin, std::min(file.find('\n', end), file.size()) + 1 - begin);
}

}  // namespace

Outcome<std::string> with_block_of(std::string_view file, std::string_view name,
                                   std::string_view earlier) {
    const std::string_view block = GV_TRY(find_block(earlier, name));
    const std::string_view place = GV_TRY(find_block(file, name));
    std::string text(file.begin(), place.begin());
    if (place.empty() && !block.empty() && !text.empty() && !text.ends_with('\n')) text += '\n';
    return text.append(block).append(place.end(), file.end());
}

Outcome<Frame> frame_of(std::string_view file, std::string_view name) {
    const std::string_view place = GV_TRY(find_block(file, name));
    Frame frame{.before = std::string(file.begin(), place.begin())};
    if (place.empty() && !frame.before.empty() && !frame.before.ends_with('\n'))
        frame.before += '\n';
    frame.before += marker("BEGIN", name) + '\n';
    frame.after = (marker("END", name) + '\n').append(place.end(), file.end());
    return frame;
}

Outcome<std::string> with_block(std::string_view file, std::string_view name, std::string text) {
    if (text.contains(marker("END", name))) {
        return refuse(Refusal::Code::invalid, "the block contains its own end marker",
                      "correct the value that has it");
    }
    if (!text.empty() && !text.ends_with('\n')) text += '\n';
    const Frame frame = GV_TRY(frame_of(file, name));
    return frame.before + text + frame.after;
}

}  // namespace grapevine::render
