#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include "base/endpoint.hpp"

namespace grapevine::runtime {

/// One field of a header. Names are in lower case.
struct HttpHeader {
    std::string name;
    std::string value;
};

/// In the order of the message; a name may occur more than once.
using HttpHeaders = std::vector<HttpHeader>;

/// The first value under a lower-case name; empty when there is none.
std::string_view find_header(const HttpHeaders& headers, std::string_view name);

/// The process that connected over a Unix socket, as the kernel names it (SO_PEERCRED).
struct LocalPeer {
    pid_t pid = 0;  ///< 0 if it is in a namespace that this process cannot see.
    uid_t uid = 0;
    gid_t gid = 0;
};

/// A request as it arrived, including its body. Nothing is percent-decoded: the router does that
/// after splitting at the slashes.
struct HttpRequest {
    std::string method;  ///< "GET", upper case as sent.
    std::string path;    ///< "/v1/overlays/a%20b": the target before the '?'.
    std::string query;   ///< "limit=3": the target after the '?'.
    HttpHeaders headers;
    std::string body;
    Endpoint peer;                          ///< Unspecified over a Unix socket.
    std::optional<LocalPeer> local_peer{};  ///< Only over a Unix socket.
    bool is_tls = false;
    bool is_websocket_upgrade = false;  ///< `Responder::accept_websocket` is possible.
};

struct HttpResponse {
    unsigned status = 200;
    HttpHeaders headers;
    std::string body;
    /// In the place of `body`, for an answer that many connections send. It is not copied.
    std::shared_ptr<const std::string> shared_body{};
};

/// "Not Found" for 404.
std::string_view reason_phrase(unsigned status);

/// An error in the format of RFC 9457: application/problem+json with type, title, status and
/// detail.
HttpResponse problem(unsigned status, std::string_view detail);

}  // namespace grapevine::runtime
