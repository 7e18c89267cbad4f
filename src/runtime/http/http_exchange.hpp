#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/http/http_client.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/handshake.hpp"

// The HTTP client behind `HttpClient` and the probes. Outside of `runtime`, use it only for
// requests that must not block a loop.
namespace grapevine::runtime {

class Transport;

/// One request on a connection of its own.
///
/// As curl does, it sends Host (without the default port), User-Agent, Accept, and for a URL with a
/// password Authorization, unless `headers` has them. No refusal quotes the URL or a header.
struct HttpExchange {
    enum class Kind : std::uint8_t {
        /// The timeout holds for connecting, for sending, and for the answer, each. A body above
        /// the limit is refused.
        request,
        /// The timeout holds for all together. The body is read up to the limit.
        probe,
        /// Only connects. The answer is empty.
        connection,
        /// Connects, offers h2 in the handshake of TLS, and calls `on_open`. The answer is empty.
        http2
    };

    Kind kind = Kind::request;
    HttpUrl url{};
    std::vector<Endpoint> to{};  ///< The addresses of its host; none if the options have a socket.
    std::string method{};
    HttpHeaders headers{};    ///< Their names may have capitals.
    std::string_view body{};  ///< Copied at the start.
    HttpClientOptions options{};
    /// Gets the body of a 2xx answer as it grows, and removes what it has used. False: enough.
    std::function<bool(std::string&)> on_body{};
    std::string server_name{};  ///< For SNI and the certificate. Empty: the host of the URL.
    std::function<void(std::unique_ptr<Transport>)> on_open{};
    Handshake handshake = Handshake::whole;
    bool accepts_url_host = false;    ///< The certificate may have that instead of `server_name`.
    std::function<void()> on_sent{};  ///< Called when the kernel has taken the whole request.
};

/// Calls `done` once, never from within the call, and not at all if the loop ends before. Returns a
/// function for the loop's thread that ends the exchange as its timeout would.
std::function<void()> start_exchange(Loop& loop, HttpExchange exchange,
                                     std::function<void(Outcome<HttpResponse>)> done);

}  // namespace grapevine::runtime
