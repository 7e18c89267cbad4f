#include "daemon/gossiperl/old_rest.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "api/limits.hpp"
#include "base/error.hpp"
#include "daemon/http_adapter.hpp"
#include "runtime/clock.hpp"
#include "runtime/files/tls_files.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

/// A request may have 8 MiB before the login is checked: this many have 256 MiB. Scripts use one
/// connection at a time.
constexpr std::uint32_t kConnectionsMax = 32;

Bytes random_bytes(std::size_t count) {
    Bytes bytes(count);
    runtime::os_random(bytes);
    return bytes;
}

}  // namespace

Outcome<std::unique_ptr<OldRest>> OldRest::open(runtime::Loop& loop, control::Control& control,
                                                const GossiperlConfig& config,
                                                std::uint32_t connections_max) {
    std::unique_ptr<OldRest> rest(new OldRest(loop, config));
    auto found = GV_TRY(read_configured_settings(config.settings_file));
    if (!found) {
        runtime::log::warn("gossiperl",
                           "neither {} nor {} has settings: the old REST API has no logins, and "
                           "answers 412; name the file with --gossiperl-settings",
                           kDefaultSettingsJson, kOldPackageFolder);
    } else {
        runtime::log::info("gossiperl", "the settings are those of {}", found->file);
    }
    rest->settings_ = std::move(found).value_or(SettingsJson{});
    for (const std::string& warning : rest->settings_.warnings) {
        runtime::log::warn("gossiperl", "{}", warning);
    }
    api::gossiperl::Api::Environment environment;
    environment.credentials = rest->settings_.credentials;
    environment.random = random_bytes;
    environment.audit = [](std::string_view line) { runtime::log::info("audit", "{}", line); };
    environment.reread = [raw =
                              rest.get()]() -> Outcome<std::optional<api::gossiperl::Credentials>> {
        const auto settings = GV_TRY(read_configured_settings(raw->config_.settings_file));
        if (!settings) return std::nullopt;
        return settings->credentials;
    };
    rest->api_ = std::make_unique<api::gossiperl::Api>(control, std::move(environment));

    runtime::HttpServerOptions options;
    options.bind = Endpoint::parse(config.rest_bind).value_or(rest->settings_.rest_bind);
    options.connections_max = std::min(connections_max, kConnectionsMax);
    options.body_bytes_max = kOldRequestBodyBytesMax;
    if (rest->settings_.rest_tls) {
        options.tls = runtime::HttpTls{rest->settings_.rest_tls->certificate_file,
                                       rest->settings_.rest_tls->key_file,
                                       rest->settings_.rest_tls->authorities_file};
    }
    rest->server_.emplace(GV_TRY(runtime::HttpServer::listen(
        loop, options,
        [raw = rest.get()](runtime::HttpRequest request,
                           std::shared_ptr<runtime::Responder> responder) {
            raw->api_->handle(runtime::wall_now(), to_api(std::move(request)),
                              to_exchange(raw->loop_, std::move(responder)));
        })));
    runtime::log::info("gossiperl", "the old REST API is on {}://{}",
                       rest->is_tls() ? "https" : "http", to_string(rest->bound()));
    if (!rest->is_tls() && !rest->bound().is_loopback()) {
        runtime::log::warn("gossiperl",
                           "the old REST API is open to the network without TLS: passwords and "
                           "keys are sent unencrypted; set rest_ssl in settings.json");
    }
    return rest;
}

Outcome<SettingsJson> OldRest::read_again() const {
    // A pipe can be read only once.
    if (std::error_code unknown; std::filesystem::is_fifo(config_.settings_file, unknown))
        return settings_;
    auto found = GV_TRY(read_configured_settings(config_.settings_file));
    if (!found && !settings_.file.empty()) {
        return refuse(Refusal::Code::not_found, settings_.file + " is gone",
                      "restore the file, or restart the daemon", "gossiperl.settings");
    }
    SettingsJson next = std::move(found).value_or(SettingsJson{});
    if (const auto& tls = next.rest_tls) {
        GV_TRY_VOID(
            runtime::check_tls_files(tls->certificate_file, tls->key_file, tls->authorities_file));
    }
    return next;
}

bool OldRest::needs_restart_for(const SettingsJson& next) const {
    return next.rest_tls != settings_.rest_tls || next.influx != settings_.influx ||
           (config_.rest_bind.empty() && next.rest_bind != settings_.rest_bind);
}

Outcome<void> OldRest::apply(const SettingsJson& next) {
    api_->set_credentials(next.credentials);
    return next.rest_tls == settings_.rest_tls ? server_->reload_tls() : Outcome<void>();
}

void OldRest::stop_accepting() {
    server_->stop_accepting();
}

}  // namespace grapevine::daemon
