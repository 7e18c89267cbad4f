#include "base/subnet.hpp"

#include <fmt/core.h>

#include "base/text.hpp"

namespace grapevine {

std::optional<Endpoint> parse_address(std::string_view text) {
    const auto parsed = Endpoint::parse(text.contains(':') ? fmt::format("[{}]:0", text)
                                                           : fmt::format("{}:0", text));
    return parsed ? std::optional(*parsed) : std::nullopt;
}

std::optional<Subnet> Subnet::parse(std::string_view text) {
    if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
    const std::size_t slash = text.find('/');
    const auto first = parse_address(text.substr(0, slash));
    if (!first || slash == std::string_view::npos) return std::nullopt;
    const auto length = parse_number<std::uint8_t>(text.substr(slash + 1));
    if (!length) return std::nullopt;
    const Subnet subnet{*first, *length + (first->is_v4() ? kMappedBits : 0U)};
    if (subnet.bits > 128) return std::nullopt;
    return subnet;
}

}  // namespace grapevine
