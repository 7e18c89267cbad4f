#include "runtime/http/http_client.hpp"

#include <optional>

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

}  // namespace grapevine::runtime
