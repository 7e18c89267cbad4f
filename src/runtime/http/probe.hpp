#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/handshake.hpp"

// Attempts to reach a server, for health checks. They do not block: many run on one loop. `done` is
// called once, at the latest after the timeout, never from within the call, and not at all if the
// loop ends before. `to` has the addresses of the server, at least one: the first that accepts a
// connection is judged. A closed port is refused with `not_found`, and a timeout with `busy`.
namespace grapevine::runtime {

struct HttpProbe {
    HttpUrl url;  ///< Its host is only a name: `to` says where to connect.
    std::string method = "GET";
    HttpHeaders headers{};
    std::string body{};
    Duration timeout{};
    bool is_insecure = false;   ///< Accepts any certificate.
    std::string server_name{};  ///< For SNI and the certificate. Empty: the host of the URL.
    std::size_t body_bytes_max = 4096;
    decltype(HttpClientOptions::check_server) check_server{};  ///< See there.
    bool accepts_url_host = false;  ///< The certificate may have that instead of `server_name`.
};

/// Reads at most `body_bytes_max` of the body, and follows no redirect. An answer with an error
/// status is an answer.
void probe_http(Loop& loop, std::vector<Endpoint> to, HttpProbe probe,
                std::function<void(Outcome<HttpResponse>)> done);

/// Connects and closes the connection.
void probe_tcp(Loop& loop, std::vector<Endpoint> to, Duration timeout, Handshake handshake,
               std::function<void(Outcome<void>)> done);

}  // namespace grapevine::runtime
