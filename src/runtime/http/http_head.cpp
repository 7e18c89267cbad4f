#include "runtime/http/http_head.hpp"

#include <ctime>
#include <fmt/core.h>

#include "runtime/clock.hpp"

namespace grapevine::runtime {

namespace {

/// A server that is full or starting is usually ready a second later.
constexpr std::string_view kRetryAfterSeconds = "1";

std::string http_date() {
    const std::time_t seconds = static_cast<std::time_t>(wall_now().unix_ms / 1000);
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    char text[40];
    const std::size_t count = std::strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", &parts);
    return {text, count};
}

}  // namespace

void append_header(std::string& out, std::string_view name, std::string_view value) {
    out += name;
    out += ": ";
    for (const char letter : value) out += letter == '\r' || letter == '\n' ? ' ' : letter;
    out += "\r\n";
}

void append_head(std::string& out, const HttpResponse& response,
                 std::optional<std::size_t> content_length, HttpEnding ending) {
    out += fmt::format("HTTP/1.1 {} {}\r\n", response.status, reason_phrase(response.status));
    append_header(out, "date", http_date());
    for (const HttpHeader& header : response.headers) {
        append_header(out, header.name, header.value);
    }
    if (response.status == 503 && find_header(response.headers, "retry-after").empty()) {
        append_header(out, "retry-after", kRetryAfterSeconds);
    }
    if (content_length) append_header(out, "content-length", std::to_string(*content_length));
    // RFC 9110, section 7.8: who sends Upgrade must name it in Connection.
    std::string options = find_header(response.headers, "upgrade").empty() ? "" : "Upgrade";
    if (ending != HttpEnding::keep_alive) {
        if (!options.empty()) options += ", ";
        options += ending == HttpEnding::close ? "close" : "keep-alive";
    }
    if (!options.empty()) append_header(out, "connection", options);
}

}  // namespace grapevine::runtime
