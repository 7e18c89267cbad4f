#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "api/consul/api.hpp"
#include "daemon/host/host.hpp"
#include "runtime/http/http_server.hpp"

namespace grapevine::daemon {

/// Connects Consul's API to an HTTP server of its own, and calls it at its deadlines. On the thread
/// of the API; `loop`, `host` and `tokens` must outlive it.
class ConsulListener {
public:
    /// `config` is checked and has an address for it. Refuses one that cannot be bound.
    static Outcome<std::unique_ptr<ConsulListener>> open(runtime::Loop& loop, Host& host,
                                                         const api::TokenBook& tokens,
                                                         const Config& config,
                                                         std::size_t connections_max);

    /// The first address.
    [[nodiscard]] const Endpoint& bound() const { return server_->bound(); }
    void add_counters(Host::Counters& counters) const;
    /// Refuses the waiting requests whose token is no longer valid.
    void check_tokens() { api_->check_tokens(); }
    /// Accepts no more connections, and refuses the requests that wait.
    void stop();

private:
    explicit ConsulListener(runtime::Loop& loop);
    void handle(runtime::HttpRequest request, const std::shared_ptr<runtime::Responder>& responder);

    runtime::Loop& loop_;
    runtime::Timer timer_;
    std::shared_ptr<api::consul::Api> api_;
    std::optional<runtime::HttpServer> server_;
};

}  // namespace grapevine::daemon
