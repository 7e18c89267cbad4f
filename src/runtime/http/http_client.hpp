#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/http/http_types.hpp"
#include "runtime/http/http_url.hpp"

namespace grapevine::runtime {

struct HttpClientOptions {
    /// For connecting, and then for the complete answer (of a stream: for its header).
    Duration timeout = std::chrono::seconds(10);
    /// The longest time without data in a stream.
    Duration stream_timeout = Duration::max();
    /// The trusted authorities for https, PEM; empty: those of the system.
    std::filesystem::path ca_file{};
    /// Accepts any certificate. Only for first tests, never in a script.
    bool is_insecure = false;
    /// Connects to this Unix socket, whatever host and port the URL names; empty: over TCP. Only
    /// for http.
    std::filesystem::path socket{};
    std::size_t body_bytes_max = std::size_t{64} * 1024 * 1024;
    /// The cure in the refusal when no program listens there.
    std::string cure_when_absent = "is the daemon running? start it with: grapevine agent";
    /// Called for each server as soon as there is a connection to it; `client` is our end. If it
    /// refuses, nothing is sent to that server, and the request ends with this refusal. Absent: all
    /// servers are accepted. Not called for a Unix socket.
    std::function<Outcome<void>(const Endpoint& server, const Endpoint& client)> check_server{};
};

/// Sends one HTTP request at a time and waits for its answer. For command-line tools and tests.
///
/// http and https (TLS 1.2 or later), with names, IPv4, and IPv6 in brackets. Tries every address
/// of a name. One connection per request. Follows no redirects. An answer with an error
/// status is an answer. A refusal means that there is none: no listener, no such host, bad
/// certificate, too late, too long. It runs the exchange of http_exchange.hpp, as the checks do.
class HttpClient {
public:
    explicit HttpClient(HttpClientOptions options = {}) : options_(std::move(options)) {}

    /// Gets a line of a body without its end. Returns false to stop.
    using OnLine = std::move_only_function<bool(std::string_view)>;

    /// With `on_line`, the lines of a 2xx answer are passed to it as they arrive, until it returns
    /// false or the body ends. Other answers are returned with their body.
    Outcome<HttpResponse> request(std::string_view method, std::string_view url,
                                  const HttpHeaders& headers = {}, std::string_view body = {},
                                  OnLine on_line = {});

    Outcome<HttpResponse> stream(std::string_view url, const HttpHeaders& headers, OnLine on_line) {
        return request("GET", url, headers, {}, std::move(on_line));
    }
    Outcome<HttpResponse> post_stream(std::string_view url, const HttpHeaders& headers,
                                      std::string_view body, OnLine on_line) {
        return request("POST", url, headers, body, std::move(on_line));
    }

    /// Whether the last request was written whole. If not, the server cannot have acted on it.
    [[nodiscard]] bool was_sent() const { return was_sent_; }

private:
    HttpClientOptions options_;
    bool was_sent_ = false;
};

/// From now on, the requests of this thread end with a refusal as soon as `stop` is requested. So
/// another thread can end a stream. The lookup of a name is not interrupted.
void interrupt_requests_at(std::stop_token stop);

}  // namespace grapevine::runtime
