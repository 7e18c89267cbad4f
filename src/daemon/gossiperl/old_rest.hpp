#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/gossiperl/api.hpp"
#include "control/control.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/settings_json.hpp"
#include "runtime/http/http_server.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// The REST API of the original: reads settings.json, checks its logins, and runs an HTTP server on
/// the address in it. Lives on `loop`; `control` must outlive it.
class OldRest {
public:
    /// Reads the settings and listens. Fails if either fails.
    static Outcome<std::unique_ptr<OldRest>> open(runtime::Loop& loop, control::Control& control,
                                                  const GossiperlConfig& config,
                                                  std::uint32_t connections_max);

    /// For requests to the daemon's main server; see `api::gossiperl::Api::owns`.
    [[nodiscard]] api::gossiperl::Api& api() { return *api_; }
    [[nodiscard]] const Endpoint& bound() const { return server_->bound(); }
    [[nodiscard]] bool is_tls() const { return settings_.rest_tls.has_value(); }
    /// The server for statistics, if settings.json has one.
    [[nodiscard]] const std::optional<InfluxSettings>& influx() const { return settings_.influx; }
    void stop_accepting();

    /// Reads settings.json and the files of its certificate again, and changes nothing.
    [[nodiscard]] Outcome<SettingsJson> read_again() const;
    /// Whether `next` differs in more than `apply` changes.
    [[nodiscard]] bool needs_restart_for(const SettingsJson& next) const;
    /// Uses the logins of `next`, and the present content of the certificate's files.
    Outcome<void> apply(const SettingsJson& next);

private:
    OldRest(runtime::Loop& loop, GossiperlConfig config)
        : loop_(loop), config_(std::move(config)) {}

    runtime::Loop& loop_;
    GossiperlConfig config_;
    SettingsJson settings_;
    std::unique_ptr<api::gossiperl::Api> api_;
    std::optional<runtime::HttpServer> server_;
};

}  // namespace grapevine::daemon
