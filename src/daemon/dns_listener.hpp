#pragma once

#include <memory>
#include <string>
#include <vector>

#include "daemon/host/host.hpp"
#include "dns/responder.hpp"
#include "runtime/net/dns_server.hpp"

namespace grapevine::daemon {

/// Connects the DNS responder to its sockets. On the thread of the API; `loop` and `host` must
/// outlive it.
class DnsListener {
public:
    /// `config` is checked and has an address. Refuses one that cannot be bound.
    static Outcome<std::unique_ptr<DnsListener>> open(runtime::Loop& loop, Host& host,
                                                      const DnsConfig& config);

    /// The first address.
    [[nodiscard]] const Endpoint& bound() const { return servers_.front().bound(); }
    [[nodiscard]] const std::vector<std::string>& domains() const { return domains_; }
    void add_counters(Host::Counters& counters) const;

private:
    DnsListener(Host& host, const std::string& overlay, const dns::Responder::Options& options);
    Outcome<void> listen(runtime::Loop& loop, const Endpoint& address);

    dns::Responder responder_;
    std::vector<std::string> domains_;
    std::vector<runtime::DnsServer> servers_;
};

}  // namespace grapevine::daemon
