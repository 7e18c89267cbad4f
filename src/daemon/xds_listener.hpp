#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "daemon/host/host.hpp"
#include "runtime/grpc/grpc_server.hpp"
#include "xds/server.hpp"

namespace grapevine::daemon {

/// Connects the xDS server to its sockets. On the thread of the API; `loop` and `host` must outlive
/// it.
class XdsListener {
public:
    /// `config` is checked and has an address for xDS. Refuses one that cannot be bound.
    static Outcome<std::unique_ptr<XdsListener>> open(runtime::Loop& loop, Host& host,
                                                      const Config& config,
                                                      std::size_t connections_max);

    /// The first address.
    [[nodiscard]] const Endpoint& bound() const { return sockets_->bound(); }
    void add_counters(Host::Counters& counters) const;
    void add_conditions(std::vector<control::Condition>& found) const;

private:
    XdsListener(runtime::Loop& loop, Host& host, const Config& config);
    Outcome<void> listen(const XdsConfig& config, std::size_t connections_max);
    /// Inputs come from within the sockets and the services, so they end in the next turn.
    void advance_soon();
    void advance();

    runtime::Loop& loop_;
    runtime::Timer timer_{loop_, [this] { advance(); }};
    bool is_due_ = false;
    xds::Server server_;
    std::optional<runtime::GrpcServer> sockets_;
};

}  // namespace grapevine::daemon
