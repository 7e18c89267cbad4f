#include "daemon/dns_listener.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "control/services_lookup.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"
#include "service/settling.hpp"

namespace grapevine::daemon {
namespace {

/// From the opening of the listener. The overlays get as long to open as their lists to settle.
constexpr Duration kDnsWithholdMax = 2 * service::Settling::kWaitMax;
/// Short beside a restart. Nothing special in this value.
constexpr Duration kDnsWithheldRetry = std::chrono::milliseconds(20);

}  // namespace

DnsListener::DnsListener(runtime::Loop& loop, Host& host, const std::string& overlay,
                         const dns::Responder::Options& options)
    : loop_(loop),
      responder_(
          options,
          [this, &host,
           overlay](const std::string& named) -> Outcome<std::shared_ptr<control::Services>> {
              std::string name = named;
              if (name.empty()) name = GV_TRY(host.served_overlay("dns", overlay));
              auto services = GV_TRY(host.services(name));
              const control::ServiceLookup& lookup = services->lookup();
              if (!lookup.is_settled() && !lookup.obstacle()) has_met_settling_ = true;
              return services;
          },
          runtime::os_random_seed()),
      withhold_until_(loop.now() + kDnsWithholdMax) {
    for (const dns::Name& domain : options.domains) domains_.push_back(dns::to_text(domain));
}

Outcome<std::unique_ptr<DnsListener>> DnsListener::open(runtime::Loop& loop, Host& host,
                                                        const DnsConfig& config,
                                                        runtime::SocketStore& inherited) {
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
    for (const Endpoint& address : options.own_addresses)
        GV_TRY_VOID(listener->listen(address, inherited));
    return listener;
}

Outcome<void> DnsListener::listen(const Endpoint& address, runtime::SocketStore& inherited) {
    using runtime::DnsServer;
    DnsServer::Options options;
    options.bind = address;
    options.patience = dns::HostAddresses::kPatience;
    options.inherited = &inherited;
    options.answer = std::bind_front(&DnsListener::answer, this);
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

std::optional<Bytes> DnsListener::answer(ByteView question, const Endpoint& from,
                                         runtime::DnsServer::Way way,
                                         runtime::DnsServer::Wait wait) {
    using Way = dns::Responder::Way;
    using Wait = dns::Responder::Wait;
    const Instant now = loop_.now();
    const bool may_wait = wait == runtime::DnsServer::Wait::possible;
    const std::uint64_t failed_before = responder_.counters().failed;
    has_met_settling_ = false;
    auto made = responder_.answer(now, question, from,
                                  way == runtime::DnsServer::Way::udp ? Way::udp : Way::tcp,
                                  may_wait ? Wait::possible : Wait::impossible);
    start_lookups();
    const bool is_early = (!is_started_ || has_met_settling_) && now < withhold_until_;
    if (!may_wait || !is_early || responder_.counters().failed == failed_before) return made;
    ++withheld_;
    if (!retry_timer_.is_armed()) retry_timer_.arm(now + kDnsWithheldRetry);
    return std::nullopt;
}

void DnsListener::retry_withheld() {
    for (runtime::DnsServer& server : servers_) {
        server.renew_patience();
        server.ask_again();
    }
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

void DnsListener::add_descriptors(std::vector<int>& sockets) const {
    for (const runtime::DnsServer& server : servers_) {
        for (const int socket : server.descriptors()) sockets.push_back(socket);
    }
}

void DnsListener::add_counters(Host::Counters& counters) const {
    const dns::Responder::Counters& own = responder_.counters();
    counters.emplace_back("dns_questions_total", own.questions - withheld_);
    counters.emplace_back("dns_malformed_total", own.malformed);
    counters.emplace_back("dns_refused_total", own.refused);
    counters.emplace_back("dns_failed_total", own.failed - withheld_);
    counters.emplace_back("dns_truncated_total", own.truncated);
    counters.emplace_back("dns_ambiguous_total", own.ambiguous);
    counters.emplace_back("dns_lookups_failed_total", failed_lookups_);
}

}  // namespace grapevine::daemon
