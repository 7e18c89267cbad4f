#include "daemon/dns_listener.hpp"

#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

DnsListener::DnsListener(Host& host, const std::string& overlay,
                         const dns::Responder::Options& options)
    : responder_(
          options,
          [&host,
           overlay](const std::string& named) -> Outcome<std::shared_ptr<control::Services>> {
              if (!named.empty()) return host.services(named);
              return host.services(GV_TRY(host.served_overlay("dns", overlay)));
          },
          runtime::os_random_seed()) {
    for (const dns::Name& domain : options.domains) domains_.push_back(dns::to_text(domain));
}

Outcome<std::unique_ptr<DnsListener>> DnsListener::open(runtime::Loop& loop, Host& host,
                                                        const DnsConfig& config) {
    dns::Responder::Options options;
    for (const std::string& domain : {config.domain, config.second_domain}) {
        if (!domain.empty()) options.domains.push_back(*dns::parse_name(domain));
    }
    for (const auto& text : config.bind) options.own_addresses.push_back(*Endpoint::parse(text));
    for (const auto& text : config.networks) options.networks.push_back(*Subnet::parse(text));
    options.ttl_seconds = config.ttl_seconds;
    std::unique_ptr<DnsListener> listener(new DnsListener(host, config.overlay, options));
    for (const Endpoint& address : options.own_addresses)
        GV_TRY_VOID(listener->listen(loop, address));
    return listener;
}

Outcome<void> DnsListener::listen(runtime::Loop& loop, const Endpoint& address) {
    using runtime::DnsServer;
    DnsServer::Options options;
    options.bind = address;
    options.answer = [this](ByteView question, const Endpoint& from, DnsServer::Way way) {
        using Way = dns::Responder::Way;
        return responder_.answer(question, from, way == DnsServer::Way::udp ? Way::udp : Way::tcp);
    };
    options.may_connect = [this](const Endpoint& from) { return responder_.may_ask(from); };
    auto server = DnsServer::listen(loop, std::move(options));
    if (!server) {
        server.error().field = "dns.bind";
        // The usual cure suggests a wildcard address, which `dns.bind` does not accept.
        if (server.error().code == Refusal::Code::invalid)
            server.error().cure = "bind to one that `ip address` shows, or to 127.0.0.1";
        return std::unexpected(server.error());
    }
    runtime::log::info("dns", "answering for {} on {}", domains_.front(),
                       to_string(server->bound()));
    servers_.push_back(*std::move(server));
    return {};
}

void DnsListener::add_counters(Host::Counters& counters) const {
    const dns::Responder::Counters& own = responder_.counters();
    counters.emplace_back("dns_questions_total", own.questions);
    counters.emplace_back("dns_malformed_total", own.malformed);
    counters.emplace_back("dns_refused_total", own.refused);
    counters.emplace_back("dns_failed_total", own.failed);
    counters.emplace_back("dns_truncated_total", own.truncated);
}

}  // namespace grapevine::daemon
