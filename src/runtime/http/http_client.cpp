#include "runtime/http/http_client.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <optional>

#include "base/text.hpp"
#include "base/text/percent.hpp"
#include "runtime/http/http_exchange.hpp"
#include "runtime/net/resolver.hpp"

namespace grapevine::runtime {
namespace {

thread_local std::stop_token requests_stop;

// Removes complete lines from the front. False when the callback needs no more.
bool give_lines(std::string& text, HttpClient::OnLine& on_line) {
    std::size_t start = 0;
    for (;;) {
        const std::size_t end = text.find('\n', start);
        if (end == std::string::npos) break;
        std::string_view line = std::string_view(text).substr(start, end - start);
        if (line.ends_with('\r')) line.remove_suffix(1);
        start = end + 1;
        if (!on_line(line)) return false;
    }
    text.erase(0, start);
    return true;
}

}  // namespace

Outcome<HttpResponse> HttpClient::request(std::string_view method, std::string_view url,
                                          const HttpHeaders& headers, std::string_view body,
                                          OnLine on_line) {
    was_sent_ = false;
    HttpExchange wanted{.url = GV_TRY(HttpUrl::parse(url)),
                        .method = std::string(method),
                        .headers = headers,
                        .body = body,
                        .options = options_,
                        .on_sent = [this] { was_sent_ = true; }};
    if (options_.socket.empty()) wanted.to = GV_TRY(resolve_now(wanted.url.host_and_port()));
    if (on_line) {
        wanted.on_body = [&on_line](std::string& text) { return give_lines(text, on_line); };
    }
    Loop loop;
    std::optional<Outcome<HttpResponse>> answer;
    const auto give_up = start_exchange(loop, std::move(wanted), [&](Outcome<HttpResponse> ended) {
        answer = std::move(ended);
        loop.stop();
    });
    const std::stop_callback on_stop(requests_stop, [&] { loop.post(give_up); });
    loop.run();
    return *std::move(answer);
}

void interrupt_requests_at(std::stop_token stop) {
    requests_stop = std::move(stop);
}

std::string HttpUrl::host_and_port() const {
    return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                               : fmt::format("[{}]:{}", host, port);
}

Outcome<HttpUrl> HttpUrl::parse(std::string_view url) {
    const auto not_a_url = [url] {
        if (url.find_first_of("@?") != std::string_view::npos) {
            return refuse(Refusal::Code::invalid, "this is not an http or https URL",
                          "write it like http://127.0.0.1:9470/v1, and percent-encode blanks and "
                          "the characters / ? # of a password");
        }
        return refuse(Refusal::Code::invalid,
                      fmt::format("\"{}\" is not an http or https URL", url),
                      "write it like http://127.0.0.1:9470/v1");
    };
    if (url.find_first_of(" \r\n\t") != std::string_view::npos) return not_a_url();
    HttpUrl parsed;
    std::string_view rest = url.substr(0, url.find('#'));
    parsed.is_https = rest.starts_with("https://");
    if (!parsed.is_https && !rest.starts_with("http://")) return not_a_url();
    rest.remove_prefix(rest.find("//") + 2);
    std::string_view authority = rest.substr(0, rest.find_first_of("/?"));
    rest.remove_prefix(authority.size());
    parsed.target = fmt::format("{}{}", rest.starts_with('/') ? "" : "/", rest);
    if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) {
        const std::string_view user = authority.substr(0, at);
        if (!user.empty())
            parsed.credentials = percent_decoded(user) + (user.contains(':') ? "" : ":");
        authority.remove_prefix(at + 1);
    }

    const bool is_v6 = authority.starts_with('[');
    const std::size_t host_end = std::min(authority.find(is_v6 ? ']' : ':'), authority.size());
    if (is_v6 && host_end == authority.size()) return not_a_url();
    parsed.host = std::string(authority.substr(0, host_end).substr(is_v6 ? 1 : 0));
    const std::string_view colon_and_port = authority.substr(host_end + (is_v6 ? 1 : 0));
    if (!colon_and_port.empty() && !colon_and_port.starts_with(':')) return not_a_url();
    parsed.port = parsed.is_https ? 443 : 80;
    if (colon_and_port.size() > 1) {
        const auto port = parse_number<std::uint16_t>(colon_and_port.substr(1));
        if (!port) return not_a_url();
        parsed.port = *port;
    }
    if (parsed.host.empty()) return not_a_url();
    return parsed;
}

}  // namespace grapevine::runtime
