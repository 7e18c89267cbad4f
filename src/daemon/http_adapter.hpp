#pragma once

#include <memory>
#include <span>

#include "api/api.hpp"
#include "api/gossiperl/api.hpp"
#include "api/pages.hpp"
#include "runtime/http/http_server.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Convert a request and its exchange to the types of the API.
api::Request to_api(runtime::HttpRequest request);
std::shared_ptr<api::Exchange> to_exchange(runtime::Loop& loop,
                                           std::shared_ptr<runtime::Responder> responder);

/// Connects the API to the HTTP server, and calls the API at its deadlines. Lives on `loop`; `api`
/// and `loop` must outlive it.
class HttpAdapter {
public:
    HttpAdapter(runtime::Loop& loop, api::Api& api, std::span<const api::PageAsset> page);

    void handle(runtime::HttpRequest request, std::shared_ptr<runtime::Responder> responder);

    /// From now on requests for its paths go to the old REST API, which must outlive this object.
    void serve_also(api::gossiperl::Api& old) { old_ = &old; }

private:
    void rearm();

    runtime::Loop& loop_;
    api::Api& api_;
    std::span<const api::PageAsset> page_;
    api::gossiperl::Api* old_ = nullptr;
    runtime::Timer timer_;
};

}  // namespace grapevine::daemon
