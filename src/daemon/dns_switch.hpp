#pragma once

#include <memory>
#include <string>
#include <vector>

#include "daemon/dns_listener.hpp"

namespace grapevine::daemon {

/// The DNS listeners of the daemon: that of `dns.bind`, and that of `grapevine dns enable`. The
/// address of the second is stored, which needs no change of a file that configuration management
/// may write again. The host's resolver asks there, so it is served whatever `dns.bind` says later.
/// The service manager holds the sockets of both, so that questions wait during a restart.
class DnsSwitch {
public:
    /// All of them outlive it.
    DnsSwitch(runtime::Loop& loop, Host& host, StoreGate& store, runtime::SocketStore& sockets,
              const DnsConfig& config)
        : loop_(loop), host_(host), store_(store), sockets_(sockets), config_(config) {}

    /// Refuses a configured address that cannot be bound. A stored one becomes a condition.
    Outcome<void> start();
    /// The daemon has opened its overlays, or has failed to.
    void on_started();
    /// Opens a listener on loopback unless one exists, and stores its address for later starts. A
    /// refusal changes nothing.
    Outcome<void> switch_on();
    Outcome<void> switch_off();
    /// Tries a stored address again that could not be bound. Call it every second.
    void add_conditions(std::vector<control::Condition>& found);
    /// The daemon ends. The service manager keeps the sockets.
    void stop();

    /// The listener to which the resolver of the host sends queries, or null if DNS is off.
    [[nodiscard]] const DnsListener* listener() const {
        return enabled_ ? enabled_.get() : configured_.get();
    }

private:
    /// Opens the stored address, unless it is open.
    Outcome<void> serve_stored();
    Outcome<void> listen_on(const std::string& address);
    Outcome<void> save(const std::string& address);
    void keep_sockets();

    runtime::Loop& loop_;
    Host& host_;
    StoreGate& store_;
    runtime::SocketStore& sockets_;
    const DnsConfig& config_;
    std::string stored_;  ///< Empty: none.
    std::unique_ptr<DnsListener> configured_;
    std::unique_ptr<DnsListener> enabled_;
    bool is_started_ = false;
    bool is_stopped_ = false;
};

}  // namespace grapevine::daemon
