#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "control/control.hpp"
#include "runtime/net/interfaces.hpp"

namespace grapevine::daemon {

/// The sources of a configuration, strongest first: flags, environment, file, defaults. Contains
/// everything that loading depends on, so that a reload (SIGHUP) and tests do not need the process.
struct ConfigSources {
    /// By key name ("http.bind", "overlay.seeds"), in the order given. A list may be given several
    /// times. Overlay keys concern the overlay that "overlay.name" names.
    std::vector<std::pair<std::string, std::string>> flags;
    /// The whole environment. An unknown name that begins with GRAPEVINE_ is a warning and not an
    /// error, because container platforms define such names (GRAPEVINE_SERVICE_HOST for a service
    /// named grapevine).
    std::map<std::string, std::string> environment;
    /// From --config. Must exist then; the default path need not.
    std::optional<std::string> config_file;
    bool is_root = false;
    std::string host_name;  ///< The default of `name`.
    /// Whether a daemon may have used this state folder before; absent: none has.
    bool (*may_have_state)(const std::string& folder) = nullptr;
    /// For the default of `bind`. They are those of the start, so that a reload moves no overlay.
    std::vector<runtime::Interface> interfaces{};
};

/// The environment, identity and host name of this process.
ConfigSources sources_of_process();

struct HttpConfig {
    std::vector<std::string> bind;              ///< "ip:port", at least one; port 0: a free one.
    std::vector<std::string> host_names;        ///< Allowed in the Host header; in lower case.
    std::vector<std::string> origins;           ///< Other sites whose pages may use the API.
    std::string socket;                         ///< A Unix socket; empty: none.
    std::string socket_group;                   ///< May use it too; empty: none.
    std::vector<std::string> socket_scopes;     ///< Of the members of that group.
    bool has_admins_only_in_container = false;  ///< Among the users of the socket.
    /// The configuration asks for the socket. The daemon starts without one that is only a default,
    /// for instance if the file system of the state folder has no sockets.
    bool is_socket_required = false;
    std::string tls_certificate;  ///< PEM file; empty with `tls_key`: plain HTTP.
    std::string tls_key;
    std::string token_file;          ///< The administrator's token; created at the first start.
    std::string client_token;        ///< A secret for applications; empty: there is none.
    std::string client_token_file;   ///< The same secret in a file. At most one of the two is set.
    std::string metrics_token_file;  ///< Empty: there is no such token.
    std::uint32_t connections_max = 0;
    bool is_open_on_loopback = false;  ///< Requests over loopback need no token.
    bool needs_metrics_token = false;  ///< GET /metrics over loopback needs one.
};

/// Serves scripts and clients of gossiperl.
struct GossiperlConfig {
    bool is_rest_on = false;    ///< The old REST API, as settings.json configures it.
    std::string settings_file;  ///< Empty: where the original looks for it.
    std::string rest_bind;      ///< "ip:port"; empty: the one in settings.json.
};

/// Serves clients of Consul.
struct ConsulConfig {
    std::vector<std::string> bind;  ///< "ip:port"; none: off.
    std::string overlay;            ///< Empty: the only one.
    std::string anonymous;          ///< refused, services, read, publish
    std::string datacenters;        ///< overlay, zones
};

struct DnsConfig {
    std::vector<std::string> bind;  ///< "ip:port", no wildcard; none: off.
    std::string overlay;            ///< Of names without an overlay. Empty: the only one.
    std::string domain;
    std::string second_domain;          ///< Empty: none.
    std::vector<std::string> networks;  ///< "10.0.0.0/8": allowed clients, beside this host.
    std::uint32_t ttl_seconds = 0;
    std::uint32_t addresses_max = 0;  ///< In one answer. 0: all.
    bool is_only_passing = false;
};

/// The port of Consul's xDS, like those of its API and its DNS.
inline constexpr std::string_view kUsualXdsAddress = "127.0.0.1:8502";

struct XdsConfig {
    std::vector<std::string> bind;  ///< These three as in DnsConfig.
    std::string overlay;
    std::vector<std::string> networks;
    std::uint32_t connections_max = 0;
};

struct LogConfig {
    std::string level;   ///< debug, info, warn, error, off
    std::string format;  ///< text, json
};

/// The checked configuration of a daemon: paths are absolute, names and keys are valid, and no two
/// overlays use the same port. Errors of the operating system (port in use, folder not writable)
/// show at start.
struct Config {
    std::string name;          ///< Of this host; the default member name of its overlays.
    std::string state_folder;  ///< Identity, tokens, overlays made at run time.
    std::int64_t start_patience_seconds = 0;
    std::string on_clone;  ///< new-identity, stop
    std::int64_t reader_delay_seconds = 0;
    std::int64_t reserve_time_seconds = 0;
    bool is_ephemeral = false;
    std::string job_ack;  ///< disk, memory
    std::int64_t backlog_bytes = 0;
    bool has_slow_probe = true;
    bool has_feeds = true;
    std::vector<std::string> history_prefixes;  ///< The keys whose old values are kept.
    std::vector<std::string> check_networks;
    std::uint32_t workers = 1;
    HttpConfig http;
    ConsulConfig consul;
    DnsConfig dns;
    XdsConfig xds;
    LogConfig log;
    GossiperlConfig gossiperl;
    std::string services_folder;  ///< See service_files.hpp; its files are not read here.
    control::Labels labels;  ///< Of every overlay, except for keys that the overlay's labels have.

    /// By name. `bind`, `profile`, `cipher`, `member_name`, `labels` (merged), `retention_*` are
    /// always set. Without `keys`, the daemon uses those of a rotation, or makes a key at the first
    /// start and keeps it. `advertise` may be absent: the addresses of `bind`.
    std::vector<control::OverlaySpec> overlays;
    /// Those of `overlays` that are native and have no `keys`, without defaults and without the
    /// labels of the host. Each adds to a stored overlay of its name.
    std::map<std::string, control::OverlaySpec> additions;
    /// By overlay without `keys`: why it is refused unless the state folder has its definition, or
    /// the keys of a rotation. Only the daemon that has locked the folder can read it.
    std::map<std::string, Refusal> refused_without_ring;
    /// By overlay: a program and its arguments. None is empty.
    std::map<std::string, std::vector<std::string>> seeds_commands;
    /// By native overlay: the overlay of the old protocol that it replaces, which need not exist.
    std::map<std::string, std::string> replaced_overlays;

    std::optional<std::string> join_token;  ///< From --join; checked by `parse_invitation`.

    std::string config_file;            ///< As read; empty when there is none.
    bool has_file_content = false;      ///< The file has a key or a table.
    std::vector<std::string> warnings;  ///< One line each: legal, but probably not meant.
    ConfigSources sources;              ///< For loading it again.
};

/// Reads, merges and checks. Returns all problems at once, in the order of the sources.
/// `Refusal::message` begins with the place
/// ("/etc/grapevine/grapevine.toml:4:8", "--http-bind", "GRAPEVINE_HTTP_BIND"), `field` is the key.
std::expected<Config, std::vector<Refusal>> load_config(const ConfigSources& sources);

/// The same for a text in place of the file; `place` names it in refusals. For tests and fuzzing.
std::expected<Config, std::vector<Refusal>> load_config_text(const ConfigSources& sources,
                                                             std::string_view text,
                                                             std::string_view place);

/// The keys of the daemon that differ and take effect only at its restart. For the keys of overlays
/// see overlay_change.hpp.
std::vector<std::string> keys_needing_restart(Config running, Config next);

/// The effective configuration in the syntax of the file, without secrets; for `agent --check`.
std::string describe_config(Config config);

/// /etc/grapevine/grapevine.toml for root, else $XDG_CONFIG_HOME/grapevine/grapevine.toml.
std::string default_config_file(const ConfigSources& sources);

/// /var/lib/grapevine for root, else $XDG_STATE_HOME/grapevine.
std::string default_state_folder(const ConfigSources& sources);

/// The administrator's token of a daemon with this state folder, unless `http.token_file` says
/// otherwise: "STATE/token".
std::string default_token_file(std::string_view state_folder);

}  // namespace grapevine::daemon
