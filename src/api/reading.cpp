#include "api/reading.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <vector>

#include "control/limits.hpp"
#include "control/service_readers.hpp"

namespace grapevine::api {
namespace {

std::string_view header_of(const Request& request, std::string_view name) {
    const auto found = std::ranges::find(request.headers, name, &Headers::value_type::first);
    return found == request.headers.end() ? std::string_view() : found->second;
}

/// A header can have any bytes, and this is cut and then shown on other hosts.
std::string printable(std::string text) {
    text.resize(std::min(text.size(), kServiceTextBytesMax));
    std::ranges::replace_if(
        text, [](unsigned char letter) { return letter < ' ' || letter > '~'; }, '?');
    return text;
}

}  // namespace

std::optional<std::string> reader_of(const Request& request, const TokenEntry* token) {
    const std::string_view agent = header_of(request, "user-agent");
    if (agent == "grapevine/" GRAPEVINE_VERSION ||
        header_of(request, "sec-fetch-site") == "same-origin")
        return std::nullopt;
    std::vector<std::string> parts;
    if (token != nullptr && !token->name.empty()) parts.push_back(token->name);
    if (token == nullptr && request.local_peer)
        parts.push_back(fmt::format("user {}", request.local_peer->uid));
    if (!agent.empty()) parts.emplace_back(agent);
    return printable(fmt::format("{}", fmt::join(parts, ", ")));
}

std::optional<std::string> renderer_of(const Request& request) {
    const std::string_view templates = header_of(request, control::kRendererHeader);
    return templates.empty() ? std::nullopt : std::optional(printable(std::string(templates)));
}

std::string renderer_id_of(const Request& request) {
    return printable(std::string(header_of(request, control::kRendererIdHeader)));
}

}  // namespace grapevine::api
