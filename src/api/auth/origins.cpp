#include "api/auth/origins.hpp"

#include <algorithm>
#include <utility>

#include "api/auth/access.hpp"

namespace grapevine::api {
namespace {

class CrossOriginExchange final : public Exchange {
public:
    CrossOriginExchange(std::string origin, std::shared_ptr<Exchange> inner)
        : origin_(std::move(origin)), inner_(std::move(inner)) {}

    void reply(Response response) override { inner_->reply(readable(std::move(response))); }
    std::shared_ptr<StreamSink> start_stream(Response head) override {
        return inner_->start_stream(readable(std::move(head)));
    }
    std::shared_ptr<SocketSink> accept_websocket(std::string_view subprotocol) override {
        return inner_->accept_websocket(subprotocol);
    }

private:
    Response readable(Response response) const {
        response.headers.emplace_back("access-control-allow-origin", origin_);
        response.headers.emplace_back("access-control-expose-headers", "retry-after, etag");
        response.headers.emplace_back("vary", "origin");
        return response;
    }

    std::string origin_;
    std::shared_ptr<Exchange> inner_;
};

}  // namespace

std::optional<std::string> allowed_origin(const Request& request,
                                          const std::vector<std::string>& origins) {
    const auto origin = single_header(request, "origin");
    if (!origin || !*origin || std::ranges::find(origins, **origin) == origins.end()) return {};
    return std::string(**origin);
}

std::shared_ptr<Exchange> readable_by(std::string origin, std::shared_ptr<Exchange> exchange) {
    return std::make_shared<CrossOriginExchange>(std::move(origin), std::move(exchange));
}

Response preflight_response() {
    return {204,
            {{"access-control-allow-methods", "GET, POST, PUT, PATCH, DELETE"},
             {"access-control-allow-headers",
              "authorization, content-type, last-event-id, if-match, if-none-match"},
             // Chromium asks for this before a public page may reach a private address.
             {"access-control-allow-private-network", "true"},
             {"access-control-max-age", "600"}},
            ""};
}

}  // namespace grapevine::api
