#pragma once

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include "runtime/http/http_peers.hpp"

namespace grapevine::runtime {

using UpgradeRequest = boost::beast::http::request<boost::beast::http::string_body>;

/// Takes over a connection after its upgrade request, and answers that. `unread` is the input after
/// the request. For the sources of this folder only.
std::shared_ptr<WebSocket> start_websocket(std::shared_ptr<HttpServerShared> server,
                                           std::unique_ptr<Transport> transport,
                                           UpgradeRequest request, std::string unread,
                                           std::string subprotocol, std::optional<uid_t> user);

}  // namespace grapevine::runtime
