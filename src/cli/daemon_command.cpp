#include "cli/daemon_command.hpp"

#include <CLI/App.hpp>

namespace grapevine::cli {

namespace {

constexpr const char* kGroup = "Connection";

template <typename T>
CLI::Option* add_shared(CLI::App& app, const std::string& names, const std::string& value_name,
                        T& value, const std::string& help) {
    return app.add_option(names, value, help)->type_name(value_name)->group(kGroup);
}

}  // namespace

DaemonCommand::DaemonCommand(const Place& place, Connection defaults)
    : JsonCommand(place), connection(std::move(defaults)) {
    add_shared(app, "--url", "URL", connection.url,
               "The daemon's HTTP API, or unix:PATH for its socket; else $GRAPEVINE_URL or "
               "where the daemon of this host listens.");
    add_shared(app, "--token", "TOKEN", connection.token, "Access token; else $GRAPEVINE_TOKEN.");
    add_shared(app, "--token-file", "FILE", connection.token_file,
               "File with the access token; else $GRAPEVINE_TOKEN_FILE or the one in the daemon's "
               "state folder.");
    add_shared(app, "--ca", "FILE", connection.ca_file,
               "PEM file of trusted certificate authorities for https; else $GRAPEVINE_CA.");
    app.add_flag("--insecure", connection.is_insecure, "Accept any certificate; for tests only.")
        ->group(kGroup);
    const DurationRules timeout{.preset = fmt::format("{}s", connection.timeout_seconds),
                                .min = "100ms",
                                .max = "1h",
                                .takes_plain_seconds = true};
    add_duration_flag(*this, "--timeout", "How long to wait for an answer.", timeout,
                      [this](Duration given) { connection.timeout_seconds = seconds_of(given); })
        .group(kGroup);
    add_duration_flag(*this, "--retry", "How long to wait for a daemon that is still starting.",
                      {.preset = "0s", .min = "0s", .max = "1h", .takes_plain_seconds = true},
                      [this](Duration given) { connection.retry_seconds = seconds_of(given); })
        .group(kGroup);
}

OverlayCommand::OverlayCommand(const Place& place, Connection defaults)
    : DaemonCommand(place, std::move(defaults)) {
    add_shared(app, "-o,--overlay", "NAME", connection.overlay,
               "The overlay; else $GRAPEVINE_OVERLAY or the daemon's only one.");
}

Attempt<void> OverlayCommand::check_environment() const {
    if (!writes() || console.variable("GRAPEVINE_NAMESPACE").empty()) return {};
    return fail(ExitCode::usage,
                "GRAPEVINE_NAMESPACE is set, but only overlays keep environments apart",
                "follow the changelog's upgrade step \"Environments\"; setting GRAPEVINE_OVERLAY "
                "in its place is not enough");
}

}  // namespace grapevine::cli
