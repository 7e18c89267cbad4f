#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/http/probe.hpp"

namespace grapevine::runtime {

struct GrpcProbe {
    /// Host, port, and whether it has TLS. The host is only a name: `to` says where to connect.
    HttpUrl server;
    std::string service{};  ///< Empty: the whole server.
    Duration timeout{};
    bool is_insecure = false;   ///< Accepts any certificate.
    std::string server_name{};  ///< For SNI, the certificate and `:authority`. Empty: the host.
    decltype(HttpClientOptions::check_server) check_server{};  ///< See there.
    bool accepts_url_host = false;  ///< The certificate may have that instead of `server_name`.
};

/// Asks the standard health service of gRPC, and succeeds if that says SERVING. `to` and `done` are
/// as for `probe_http`. Reads at most kGrpcAnswerBytesMax.
void probe_grpc(Loop& loop, std::vector<Endpoint> to, GrpcProbe probe,
                std::function<void(Outcome<void>)> done);

}  // namespace grapevine::runtime
