#include "daemon/consul_listener.hpp"

#include <algorithm>

#include "daemon/http_adapter.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

ConsulListener::ConsulListener(runtime::Loop& loop)
    : loop_(loop), timer_(loop, [this] {
          api_->advance(loop_.now());
          timer_.arm(api_->deadline());
      }) {}

Outcome<std::unique_ptr<ConsulListener>> ConsulListener::open(runtime::Loop& loop, Host& host,
                                                              const api::TokenBook& tokens,
                                                              const Config& config,
                                                              std::size_t connections_max) {
    std::unique_ptr<ConsulListener> listener(new ConsulListener(loop));
    ConsulListener* const self = listener.get();

    api::consul::Options options;
    options.audit = [](std::string_view line) { runtime::log::info("audit", "{}", line); };
    options.overlay = [&host, configured = config.consul.overlay] {
        return host.served_overlay("consul", configured);
    };
    options.on_due = [self] { self->timer_.arm(self->loop_.now()); };
    options.defer = [&loop](std::function<void()> step) { loop.post_yielding(std::move(step)); };
    using api::consul::Anonymous;
    if (config.consul.anonymous == "services") options.anonymous = Anonymous::services;
    if (config.consul.anonymous == "read") options.anonymous = Anonymous::read;
    if (config.consul.anonymous == "publish") options.anonymous = Anonymous::publish;
    options.are_zones_datacenters = config.consul.datacenters == "zones";
    options.allowed_hosts = config.http.host_names;
    // A fifth of the connections is left for registrations and the reports of checks.
    options.waiting_max = std::min(kConsulWaitingMax, connections_max - connections_max / 5);
    options.started = runtime::wall_now();
    options.seed = runtime::os_random_seed();
    self->api_ = std::make_shared<api::consul::Api>(host, tokens, std::move(options));

    runtime::HttpServerOptions http;
    http.bind = *Endpoint::parse(config.consul.bind.front());
    for (const std::string& address : std::span(config.consul.bind).subspan(1)) {
        http.further_binds.push_back(*Endpoint::parse(address));
    }
    http.may_come_later = true;
    http.target_bytes_max = kConsulTargetBytesMax;
    static_assert(kHttpHeaderBytesMax + kConsulTargetBytesMax < UINT16_MAX,
                  "Beast throws on a longer field");
    http.header_bytes_max += kConsulTargetBytesMax;
    http.connections_max = connections_max;
    auto server = runtime::HttpServer::listen(
        loop, http,
        [self](runtime::HttpRequest request, std::shared_ptr<runtime::Responder> responder) {
            self->handle(std::move(request), responder);
        });
    if (!server) {
        server.error().field = "consul.bind";
        return std::unexpected(server.error());
    }
    self->server_.emplace(*std::move(server));
    runtime::log::info("consul", "answering clients of Consul on http://{}",
                       to_string(self->bound()));
    return listener;
}

void ConsulListener::handle(runtime::HttpRequest request,
                            const std::shared_ptr<runtime::Responder>& responder) {
    const auto waiting =
        api_->handle(loop_.now(), to_api(std::move(request)), to_exchange(loop_, responder));
    if (!waiting) return;
    responder->on_abandoned([weak = std::weak_ptr(api_), ticket = *waiting] {
        if (const auto api = weak.lock()) api->abandon(ticket);
    });
    timer_.arm(api_->deadline());
}

void ConsulListener::stop() {
    server_->stop_accepting();
    api_->close();
}

void ConsulListener::add_counters(Host::Counters& counters) const {
    const api::consul::Counters own = api_->counters();
    counters.emplace_back("consul_requests_total", own.requests);
    counters.emplace_back("consul_requests_refused_total", own.refused);
    counters.emplace_back("consul_requests_unsupported_total", own.unsupported);
    counters.emplace_back("consul_requests_waiting", own.waiting);
}

}  // namespace grapevine::daemon
