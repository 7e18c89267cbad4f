#include "daemon/dns_listener.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

DnsListener::DnsListener(runtime::Loop& loop, Host& host, const std::string& overlay,
                         const dns::Responder::Options& options)
    : loop_(loop),
      responder_(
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
    options.addresses_max = config.addresses_max;
    options.is_only_passing = config.is_only_passing;
    options.overlays = [&host] {
        std::vector<std::string> names;
        for (const auto& [name, bound] : host.bound()) names.push_back(name);
        return names;
    };
    options.default_overlay = [&host, overlay = config.overlay] {
        return host.served_overlay("dns", overlay).value_or("");
    };
    options.on_clash = [](const std::vector<std::string>& names) {
        runtime::log::warn("dns",
                           "the services {} have similar names: DNS finds each only by its exact "
                           "spelling, which can have no dots and no capitals; rename all but one",
                           fmt::join(names, ", "));
    };
    std::unique_ptr<DnsListener> listener(new DnsListener(loop, host, config.overlay, options));
    for (const Endpoint& address : options.own_addresses) GV_TRY_VOID(listener->listen(address));
    return listener;
}

Outcome<void> DnsListener::listen(const Endpoint& address) {
    using runtime::DnsServer;
    DnsServer::Options options;
    options.bind = address;
    options.patience = dns::HostAddresses::kPatience;
    options.answer = [this](ByteView question, const Endpoint& from, DnsServer::Way way,
                            DnsServer::Wait wait) {
        using Way = dns::Responder::Way;
        using Wait = dns::Responder::Wait;
        auto answer = responder_.answer(
            loop_.now(), question, from, way == DnsServer::Way::udp ? Way::udp : Way::tcp,
            wait == DnsServer::Wait::possible ? Wait::possible : Wait::impossible);
        start_lookups();
        return answer;
    };
    options.may_connect = [this](const Endpoint& from) { return responder_.may_ask(from); };
    auto server = DnsServer::listen(loop_, std::move(options));
    if (!server) {
        server.error().field = "dns.bind";
        return std::unexpected(server.error());
    }
    runtime::log::info("dns", "answering for {} on {}", domains_.front(),
                       to_string(server->bound()));
    servers_.push_back(*std::move(server));
    return {};
}

void DnsListener::start_lookups() {
    while (const auto name = responder_.host_addresses().poll()) {
        resolver_.resolve(
            *name + ":0", loop_,
            lifetime_.guard([this, name](const Outcome<std::vector<Endpoint>>& found) {
                on_looked_up(*name, found);
            }));
    }
}

void DnsListener::on_looked_up(const std::string& name,
                               const Outcome<std::vector<Endpoint>>& found) {
    std::optional<std::vector<std::string>> addresses;
    if (found || found.error().code == Refusal::Code::not_found) addresses.emplace();
    if (found) {
        for (const Endpoint& address : *found) {
            if (auto bytes = dns::address_bytes(address)) addresses->push_back(*std::move(bytes));
        }
    } else {
        ++failed_lookups_;
    }
    if (responder_.host_addresses().finish(loop_.now(), name, std::move(addresses))) {
        runtime::log::warn("dns", "cannot find the address of an instance: {}",
                           found ? name + " has link-local addresses only; give another address"
                                 : describe(found.error()));
    }
    start_lookups();
    for (runtime::DnsServer& server : servers_) server.ask_again();
}

void DnsListener::add_counters(Host::Counters& counters) const {
    const dns::Responder::Counters& own = responder_.counters();
    counters.emplace_back("dns_questions_total", own.questions);
    counters.emplace_back("dns_malformed_total", own.malformed);
    counters.emplace_back("dns_refused_total", own.refused);
    counters.emplace_back("dns_failed_total", own.failed);
    counters.emplace_back("dns_truncated_total", own.truncated);
    counters.emplace_back("dns_ambiguous_total", own.ambiguous);
    counters.emplace_back("dns_lookups_failed_total", failed_lookups_);
}

}  // namespace grapevine::daemon
