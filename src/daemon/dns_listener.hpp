#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.hpp"
#include "daemon/host/host.hpp"
#include "dns/responder.hpp"
#include "runtime/net/dns_server.hpp"
#include "runtime/net/resolver.hpp"

namespace grapevine::daemon {

/// Connects the DNS responder to its sockets, and looks up the host names that it asks for. On the
/// thread of the API; `loop` and `host` must outlive it.
///
/// A question that fails only because the daemon starts waits for the lists: a resolver would pass
/// SERVFAIL on to every program that has asked for the name.
class DnsListener {
public:
    /// `config` is checked and has an address. Refuses one that cannot be bound.
    static Outcome<std::unique_ptr<DnsListener>> open(runtime::Loop& loop, Host& host,
                                                      const DnsConfig& config,
                                                      runtime::SocketStore& inherited);

    /// The daemon has opened its overlays, so questions no longer wait for one that is missing.
    void on_started() { is_started_ = true; }

    /// The first address.
    [[nodiscard]] const Endpoint& bound() const { return servers_.front().bound(); }
    [[nodiscard]] const std::vector<std::string>& domains() const { return domains_; }
    void add_counters(Host::Counters& counters) const;
    void add_descriptors(std::vector<int>& sockets) const;

private:
    DnsListener(runtime::Loop& loop, Host& host, const std::string& overlay,
                const dns::Responder::Options& options);
    Outcome<void> listen(const Endpoint& address, runtime::SocketStore& inherited);
    std::optional<Bytes> answer(ByteView question, const Endpoint& from,
                                runtime::DnsServer::Way way, runtime::DnsServer::Wait wait);
    void retry_withheld();
    void start_lookups();
    void on_looked_up(const std::string& name, const Outcome<std::vector<Endpoint>>& found);

    runtime::Loop& loop_;
    dns::Responder responder_;
    std::vector<std::string> domains_;
    std::vector<runtime::DnsServer> servers_;
    /// Its own: other members choose the names, and slow ones must not delay checks and seeds.
    runtime::Resolver resolver_;
    std::uint64_t failed_lookups_ = 0;
    const Instant withhold_until_;
    runtime::Timer retry_timer_{loop_, [this] { retry_withheld(); }};
    bool is_started_ = false;
    bool has_met_settling_ = false;  ///< The present question needs lists that will settle.
    std::uint64_t withheld_ = 0;  ///< Failures that the responder has counted, but no client got.
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
