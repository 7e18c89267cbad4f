#include "runtime/http/http_types.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "runtime/text.hpp"

namespace grapevine::runtime {

std::string_view find_header(const HttpHeaders& headers, std::string_view name) {
    const auto found = std::ranges::find(headers, name, &HttpHeader::name);
    return found == headers.end() ? std::string_view() : std::string_view(found->value);
}

std::string_view reason_phrase(unsigned status) {
    constexpr std::pair<unsigned, std::string_view> kPhrases[] = {
        {100, "Continue"},
        {101, "Switching Protocols"},
        {200, "OK"},
        {201, "Created"},
        {202, "Accepted"},
        {204, "No Content"},
        {301, "Moved Permanently"},
        {302, "Found"},
        {304, "Not Modified"},
        {307, "Temporary Redirect"},
        {308, "Permanent Redirect"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {406, "Not Acceptable"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {422, "Unprocessable Content"},
        {426, "Upgrade Required"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {507, "Insufficient Storage"},
    };
    const auto* const found =
        std::ranges::find(kPhrases, status, &std::pair<unsigned, std::string_view>::first);
    return found == std::end(kPhrases) ? "Unknown" : found->second;
}

HttpResponse problem(unsigned status, std::string_view detail) {
    return HttpResponse{
        status,
        {{"content-type", "application/problem+json"}},
        fmt::format(R"({{"type":"about:blank","title":{},"status":{},"detail":{}}})",
                    json_string(reason_phrase(status)), status, json_string(detail))};
}

}  // namespace grapevine::runtime
