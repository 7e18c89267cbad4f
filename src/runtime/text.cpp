#include "runtime/text.hpp"

#include <fmt/core.h>

namespace grapevine::runtime {

std::string json_string(std::string_view text) {
    constexpr std::string_view kEscaped = "\"\\\n\r\t";
    constexpr std::string_view kLetters = "\"\\nrt";
    std::string quoted = "\"";
    for (const char letter : text) {
        if (const std::size_t index = kEscaped.find(letter); index != std::string_view::npos) {
            quoted += '\\';
            quoted += kLetters[index];
        } else if (static_cast<unsigned char>(letter) < 0x20) {
            quoted += fmt::format("\\u{:04x}", static_cast<unsigned>(letter));
        } else {
            quoted += letter;
        }
    }
    return quoted + '"';
}

}  // namespace grapevine::runtime
