#include "daemon/xds_listener.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "base/subnet.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

xds::Server::Options xds_options(Host& host, const Config& config, std::function<void()> wake) {
    xds::Server::Options options;
    options.source = [&host, overlay = config.xds.overlay](
                         const std::string& named) -> Outcome<std::shared_ptr<control::Services>> {
        if (!named.empty()) return host.services(named);
        return host.services(GV_TRY(host.served_overlay("xds", overlay)));
    };
    for (const std::string& domain : {config.dns.domain, config.dns.second_domain}) {
        if (!domain.empty()) options.domains.push_back(*dns::parse_name(domain));
    }
    options.wake = std::move(wake);
    return options;
}

}  // namespace

XdsListener::XdsListener(runtime::Loop& loop, Host& host, const Config& config)
    : loop_(loop), server_(xds_options(host, config, [this] { advance_soon(); })) {}

Outcome<std::unique_ptr<XdsListener>> XdsListener::open(runtime::Loop& loop, Host& host,
                                                        const Config& config,
                                                        std::size_t connections_max) {
    std::unique_ptr<XdsListener> listener(new XdsListener(loop, host, config));
    GV_TRY_VOID(listener->listen(config.xds, connections_max));
    return listener;
}

Outcome<void> XdsListener::listen(const XdsConfig& config, std::size_t connections_max) {
    using Call = runtime::GrpcServer::Call;
    runtime::GrpcServer::Options options{.path = xds::kPath, .connections_max = connections_max};
    std::vector<Subnet> allowed;
    allowed.reserve(config.networks.size() + config.bind.size());
    for (const auto& text : config.networks) allowed.push_back(*Subnet::parse(text));
    for (const auto& text : config.bind)
        allowed.push_back({options.bind.emplace_back(*Endpoint::parse(text))});
    options.may_connect = [allowed](const Endpoint& from) {
        const auto has_it = [&](const Subnet& network) { return network.contains(from); };
        return from.is_loopback() || std::ranges::any_of(allowed, has_it);
    };
    options.on_open = [this](Call call, const Endpoint& from) { server_.open(call, from); };
    options.on_message = [this](Call call, std::string_view message) {
        server_.receive(loop_.now(), call, message);
        advance_soon();
    };
    options.on_close = [this](Call call) { server_.close(call); };
    auto sockets = runtime::GrpcServer::listen(loop_, std::move(options));
    if (!sockets) {
        sockets.error().field = "xds.bind";
        return std::unexpected(sockets.error());
    }
    sockets_.emplace(*std::move(sockets));
    runtime::log::info("xds", "answering gRPC clients on {}", to_string(bound()));
    return {};
}

void XdsListener::advance_soon() {
    if (!std::exchange(is_due_, true)) timer_.arm(loop_.now());
}

void XdsListener::advance() {
    is_due_ = false;
    server_.advance(loop_.now());
    while (const auto action = server_.poll()) {
        std::visit(
            Overloaded{
                [&](const xds::Server::Send& send) { sockets_->send(send.stream, send.message); },
                [&](const xds::Server::Refuse& refused) {
                    sockets_->end(refused.stream, runtime::GrpcStatus::invalid_argument,
                                  "the message is no DiscoveryRequest of xDS v3");
                },
            },
            *action);
    }
    if (!is_due_) timer_.arm(server_.deadline());
}

void XdsListener::add_counters(Host::Counters& counters) const {
    const xds::Server::Counters& own = server_.counters();
    counters.emplace_back("xds_connections", sockets_->connections());
    counters.emplace_back("xds_streams", server_.streams());
    counters.emplace_back("xds_names", server_.targets());
    counters.emplace_back("xds_responses_total", own.responses);
    counters.emplace_back("xds_rejected_total", own.rejections);
    counters.emplace_back("xds_refused_total", own.malformed + sockets_->refused());
}

void XdsListener::add_conditions(std::vector<control::Condition>& found) const {
    server_.add_conditions(found);
    if (sockets_->has_most_calls()) {
        found.push_back({control::ConditionKind::xds_limit_reached,
                         {.item = "streams"},
                         "gRPC clients have opened the most streams, so further names fail",
                         fmt::format("use at most {} names in one process, and {} in all together",
                                     runtime::kGrpcCallsMax, runtime::kGrpcAllCallsMax)});
    }
    if (!sockets_->is_full()) return;
    found.push_back({control::ConditionKind::xds_limit_reached,
                     {.item = "connections"},
                     fmt::format("all {} connections of xDS are taken, so further clients fail",
                                 sockets_->connections()),
                     "raise xds.connections_max and the limit of open files, and restart the "
                     "daemon"});
}

}  // namespace grapevine::daemon
