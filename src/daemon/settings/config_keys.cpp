#include "daemon/settings/config_keys.hpp"

#include <algorithm>
#include <array>
#include <concepts>

#include "api/limits.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "control/limits.hpp"
#include "daemon/limits.hpp"
#include "dns/limits.hpp"
#include "runtime/limits.hpp"

// The keys of the configuration that are not stored in an `OverlaySpec`.
namespace grapevine::daemon {
namespace {

using Old = control::gossiperl::Settings;
using Place = OwnKey::Place;
using Spec = control::OverlaySpec;

constexpr auto kAtReload = Key::Change::at_reload;
constexpr auto kNotInFile = Key::Where::not_in_file;
constexpr std::int64_t kSecond = 1000;
constexpr std::int64_t kDay = 86'400 * kSecond;

constexpr std::array<std::string_view, 5> kLevels = {"debug", "info", "warn", "error", "off"};
constexpr std::array<std::string_view, 2> kOnClone = {"new-identity", "stop"};
constexpr std::array<std::string_view, 2> kJobAcks = {"disk", "memory"};
constexpr std::array<std::string_view, 2> kFormats = {"text", "json"};
constexpr std::array<std::string_view, 2> kAnonymous = {"refused", "loopback"};
constexpr std::array<std::string_view, 2> kConsulDatacenters = {"overlay", "zones"};
constexpr std::array<std::string_view, 4> kConsulAnonymous = {"refused", "services", "read",
                                                              "publish"};
constexpr std::array<std::string_view, 2> kSocketAdmins = {"host", "container"};
constexpr std::array<std::string_view, 2> kMetrics = {"open", "token"};

constexpr OwnKey own(std::string_view name, OwnKey::Locate locate, KeyType type,
                     control::Range range, std::string_view description, Key rest = {}) {
    return {control::row(name, {}, type, range, description, rest), locate};
}
constexpr OwnKey own(std::string_view name, OwnKey::Locate locate,
                     std::span<const std::string_view> choices, std::string_view description,
                     Key rest = {}) {
    return {control::row(name, {}, choices, description, rest), locate};
}

Place nowhere(Config&, Spec*) {
    return {};
}

/// The member at the end of `Path`: `at<&Config::http, &HttpConfig::bind>`.
template <auto... Path>
Place at(Config& config, Spec*) {
    return &(config.*....*Path);
}

/// A member of the overlay's settings of the old protocol.
template <auto Member>
Place old(Config&, Spec* spec) {
    if (!spec->gossiperl) spec->gossiperl.emplace();
    return &((*spec->gossiperl).*Member);
}

Place multicast_ttl(Config&, Spec* spec) {
    if (!spec->gossiperl) spec->gossiperl.emplace();
    auto& multicast = spec->gossiperl->multicast;
    if (!multicast) multicast.emplace();
    return &multicast->ttl;
}

const OwnKey kDaemonKeys[] = {
    own("config", nowhere, KeyType::path, {},
        "The file to read. It must exist if it is named here.",
        {.default_words = "/etc/grapevine/grapevine.toml for root, else "
                          "$XDG_CONFIG_HOME/grapevine/grapevine.toml",
         .where = kNotInFile}),
    own("join", at<&Config::join_token>, KeyType::text, {},
        "An invitation (from `grapevine invite`) to accept at start. The daemon stores the "
        "overlay; accepting it again changes nothing. Overlay flags (--bind, --label) then apply "
        "to this overlay, and must be given at every start.",
        {.where = kNotInFile}),
    own("name", at<&Config::name>, KeyType::text, {},
        "The name of this host: its member name in all overlays without member_name. 1 to 64 of "
        "A-Z, a-z, 0-9, '.', '_' and '-'.",
        {.default_words = "the host name", .change = kAtReload}),
    own("state", at<&Config::state_folder>, KeyType::path, {},
        "The folder for data that survives a restart: identities, incarnations, records, tokens, "
        "overlays created at run time. Each daemon needs its own folder.",
        {.default_words = "/var/lib/grapevine for root, else $XDG_STATE_HOME/grapevine"}),
    own("services", at<&Config::services_folder>, KeyType::path, {},
        "The folder with the services of this host: a file NAME.toml for each, or Consul's "
        "definitions in JSON. A folder that does "
        "not exist has none.",
        {.default_words = "services.d beside the default configuration file", .change = kAtReload}),
    own("start_patience", at<&Config::start_patience_seconds>, KeyType::duration, {0, kDay},
        "How long a daemon that cannot start at all waits for a port, an address or room on the "
        "disk, before it ends with an error. Under systemd, or beside an overlay that runs, "
        "overlays wait without a limit.",
        {.default_text = "15s"}),
    own("on_clone", at<&Config::on_clone>, kOnClone,
        "What this daemon does if another one, which started earlier, runs from a copy of the same "
        "state folder: it goes on as a new member, or it stops that overlay and is not ready.",
        {.default_text = "new-identity", .change = kAtReload}),
    own("ephemeral", at<&Config::is_ephemeral>, control::kSwitch,
        "Nobody expects this host to return, as in a group that scales by itself. Its end is no "
        "problem unless a service then lacks instances, and it retires five minutes later.",
        {.default_text = "off", .change = kAtReload, .alone = "on"}),
    own("job_ack", at<&Config::job_ack>, kJobAcks,
        "When the publisher of a job gets its response: when the disk has the job, or at once. "
        "`memory` stores only jobs that stay unfinished, which spares SD cards. A power cut can "
        "then lose the jobs of the last second.",
        {.default_text = "disk"}),
    own("backlog_bytes", at<&Config::backlog_bytes>, KeyType::size,
        {std::int64_t{1} << 20U, std::int64_t{64} << 30U},
        "How many bytes of unfinished jobs this host may publish to one group. The group pages at "
        "half of this.",
        {.default_text = "1GiB"}),
    own("reader_delay", at<&Config::reader_delay_seconds>, KeyType::duration, {0, 100 * kSecond},
        "How long a drain waits for readers that cannot confirm that they have let go: clients of "
        "DNS, pollers and event streams on this host. Give the longest time for "
        "which one of them keeps an answer, in whole seconds. It is at least dns.ttl.",
        {.default_text = "2s", .change = kAtReload}),
    own("reserve_time", at<&Config::reserve_time_seconds>, KeyType::duration, {0, 86'400 * kSecond},
        "How long this host may use an instance after its daemon fell silent, in whole seconds. "
        "With 0s it never connects to such instances, and drops them with their host.",
        {.default_text = "24h", .change = kAtReload}),
    own("slow_probe", at<&Config::has_slow_probe>, control::kSwitch,
        "Probes the TCP ports of the services that programs on this host read, about every 30 "
        "seconds, and reports those that it cannot reach. Switch it off on a DNS forwarder that "
        "may not reach them, or if an intrusion detector objects.",
        {.default_text = "on", .change = kAtReload, .alone = "on"}),
    own("feeds", at<&Config::has_feeds>, control::kSwitch,
        "Whether this host gets and sends busy streams of events over TCP. Without feeds, all its "
        "events travel in datagrams, which takes more processor time.",
        {.default_text = "on", .alone = "on"}),
    own("history_prefixes", at<&Config::history_prefixes>, KeyType::list, {0, kHistoryPrefixesMax},
        "This daemon keeps the last ten values of the keys that begin with one of these texts, for "
        "`grapevine state history`. With [] in the file it keeps none.",
        {.default_text = "flags/"}),
    own("check_networks", at<&Config::check_networks>, KeyType::list, {0, kCheckNetworksMax},
        "Networks in which applications without the scope admin may have addresses checked, such "
        "as "
        "172.17.0.0/16 for containers. They may always have this host checked, and the address "
        "that they ask from.",
        {.default_words = "none", .change = kAtReload}),
    own("workers", at<&Config::workers>, KeyType::integer, {1, 64},
        "The number of threads for overlays. Each overlay uses one.", {.default_text = "1"}),
    own("labels", at<&Config::labels>, KeyType::labels, {},
        "Labels of this host in every overlay, such as rack and dc. Labels of an overlay replace "
        "them. At most 16, together 512 bytes.",
        {.own_flag = "--host-label", .change = kAtReload}),
    own("http.bind", at<&Config::http, &HttpConfig::bind>, KeyType::list, {1, kHttpBindsMax},
        "The address of the HTTP API, or a list of addresses (a flag that is repeated replaces "
        "it). Port 0 selects a free port and writes it to STATE/run.json. For addresses beyond "
        "loopback set TLS too.",
        {.default_text = "127.0.0.1:9470"}),
    own("http.socket", at<&Config::http, &HttpConfig::socket>, KeyType::path, {},
        "The path of a Unix socket for the HTTP API. Only the daemon's user and root can use it, "
        "without a token, and the group below. At most 107 bytes, in a folder that no other user "
        "can write. Empty: no socket.",
        {.default_words =
             "api.sock in the folder that systemd makes for the service, else in STATE "
             "(none if that path is too long)"}),
    own("http.socket_group", at<&Config::http, &HttpConfig::socket_group>, KeyType::text, {},
        "A group of this host whose members can use the socket without a token."),
    own("http.socket_scopes", at<&Config::http, &HttpConfig::socket_scopes>, KeyType::list,
        {0, std::size(kSocketScopes)},
        "What the members of that group may do on all overlays: read, publish, or both. For more "
        "they need a token.",
        {.default_text = "read,publish"}),
    own("http.socket_admins", at<&Config::http, &HttpConfig::has_admins_only_in_container>,
        kSocketAdmins,
        "Where root and the daemon's user are administrators on the socket: anywhere on the host, "
        "or only in the daemon's own container. Outside it they then count as members of that "
        "group.",
        {.default_text = "host"}),
    own("http.host_names", at<&Config::http, &HttpConfig::host_names>, KeyType::list,
        {0, kHttpHostNamesMax},
        "Names that the header Host of a request without a token may have, beside localhost: those "
        "under which a proxy or a container on this host reaches the API."),
    own("http.origins", at<&Config::http, &HttpConfig::origins>, KeyType::list,
        {0, kHttpOriginsMax},
        "Other sites whose pages may use the API in a browser, such as https://app.example.com. "
        "They always need a token."),
    own("http.tls_certificate", at<&Config::http, &HttpConfig::tls_certificate>, KeyType::path, {},
        "PEM file with the certificate chain of the API. Requires http.tls_key."),
    own("http.tls_key", at<&Config::http, &HttpConfig::tls_key>, KeyType::path, {},
        "PEM file with the private key of that certificate."),
    own("http.token_file", at<&Config::http, &HttpConfig::token_file>, KeyType::path, {},
        "The file with the administrator's token, which only its owner can read. Created at the "
        "first start.",
        {.default_words = "STATE/token"}),
    own("http.client_token", at<&Config::http, &HttpConfig::client_token>, KeyType::text, {},
        "A secret of at least 32 characters. As a token it may read and publish on all overlays, "
        "so a container or a CI job can get it before the daemon starts.",
        {.change = kAtReload, .where = Key::Where::not_as_flag}),
    own("http.client_token_file", at<&Config::http, &HttpConfig::client_token_file>, KeyType::path,
        {}, "A file with that secret, instead of http.client_token.", {.change = kAtReload}),
    own("http.anonymous", at<&Config::http, &HttpConfig::is_open_on_loopback>, kAnonymous,
        "Requests without a token: refused, or accepted over loopback (every user of this host, "
        "with all rights).",
        {.default_text = "refused"}),
    own("http.metrics", at<&Config::http, &HttpConfig::needs_metrics_token>, kMetrics,
        "Whether GET /metrics over loopback needs a token.", {.default_text = "open"}),
    own("http.metrics_token_file", at<&Config::http, &HttpConfig::metrics_token_file>,
        KeyType::path, {},
        "A file with a secret of at least 32 characters. As a token it opens only /metrics and the "
        "scrape targets. Give all hosts the same one.",
        {.change = kAtReload}),
    own("http.connections_max", at<&Config::http, &HttpConfig::connections_max>, KeyType::integer,
        {1, 65536},
        "The maximum number of connections, streams included. When all are taken, the one that has "
        "been idle for longest is closed; if none is idle, further clients are asked to try again "
        "later. Health checks and metrics are always answered. The limit of open files can lower "
        "this number.",
        {.default_text = "10000"}),
    own("consul.bind", at<&Config::consul, &ConsulConfig::bind>, KeyType::list, {0, kHttpBindsMax},
        "The address of the HTTP API for clients of Consul, or a list of addresses. They expect "
        "127.0.0.1:8500, which is what the flag means without a value.",
        {.default_words = "off", .alone = "127.0.0.1:8500"}),
    own("consul.overlay", at<&Config::consul, &ConsulConfig::overlay>, KeyType::text, {},
        "The overlay that clients of Consul see as their datacenter.",
        {.default_words = "the first overlay; required if the configuration has several"}),
    own("consul.datacenters", at<&Config::consul, &ConsulConfig::datacenters>, kConsulDatacenters,
        "What clients of Consul see as a datacenter: the whole overlay; or each zone, and then "
        "requests without dc are about the zone of this host.",
        {.default_text = "overlay"}),
    own("consul.anonymous", at<&Config::consul, &ConsulConfig::anonymous>, kConsulAnonymous,
        "What clients of Consul may do over loopback without a token: nothing; read members "
        "and services; also read keys and events; or also register services and write keys.",
        {.default_text = "services"}),
    own("dns.bind", at<&Config::dns, &DnsConfig::bind>, KeyType::list, {0, kDnsBindsMax},
        "The address of the DNS server (UDP and TCP), or a list of addresses; not 0.0.0.0 or [::]. "
        "Without a value the flag means 127.0.0.1:8600.",
        {.default_words = "off", .alone = "127.0.0.1:8600"}),
    own("dns.overlay", at<&Config::dns, &DnsConfig::overlay>, KeyType::text, {},
        "The overlay of DNS names that name none.",
        {.default_words = "the first overlay; required if the configuration has several"}),
    own("dns.domain", at<&Config::dns, &DnsConfig::domain>, KeyType::text, {},
        "The domain of services and members.", {.default_text = "grapevine.internal"}),
    own("dns.second_domain", at<&Config::dns, &DnsConfig::second_domain>, KeyType::text, {},
        "Another domain with the same names, such as consul."),
    own("dns.networks", at<&Config::dns, &DnsConfig::networks>, KeyType::list, {0, kDnsNetworksMax},
        "Networks whose hosts may ask, such as 10.0.0.0/8. Over UDP they are asked to retry "
        "over TCP.",
        {.default_words = "only this host"}),
    own("dns.ttl", at<&Config::dns, &DnsConfig::ttl_seconds>, KeyType::duration,
        {0, 3600 * kSecond}, "How long resolvers may keep an answer, in whole seconds.",
        {.default_text = "0s"}),
    own("dns.addresses_max", at<&Config::dns, &DnsConfig::addresses_max>, KeyType::integer,
        {0, 4000},
        "The most A or AAAA records in an answer, drawn at random; 0: all. Set 8 if programs with "
        "musl (Alpine) ask for large services. SRV answers stay complete.",
        {.default_text = "0"}),
    own("dns.only_passing", at<&Config::dns, &DnsConfig::is_only_passing>, control::kSwitch,
        "Leaves instances with a warning out of DNS answers.",
        {.default_text = "off", .alone = "on"}),
    own("xds.bind", at<&Config::xds, &XdsConfig::bind>, KeyType::list, {0, kDnsBindsMax},
        "The address at which gRPC clients find services by xDS, or a list of addresses; not "
        "0.0.0.0 or [::]. Without a value the flag means 127.0.0.1:8502.",
        {.default_words = "off", .alone = kUsualXdsAddress}),
    own("xds.overlay", at<&Config::xds, &XdsConfig::overlay>, KeyType::text, {},
        "The overlay of xDS names that name none.",
        {.default_words = "the first overlay; required if the configuration has several"}),
    own("xds.networks", at<&Config::xds, &XdsConfig::networks>, KeyType::list, {0, kDnsNetworksMax},
        "Networks whose hosts may connect, such as 172.17.0.0/16 for containers.",
        {.default_words = "only this host"}),
    own("xds.connections_max", at<&Config::xds, &XdsConfig::connections_max>, KeyType::integer,
        {1, 20'000},
        "The maximum number of connections. Most gRPC clients open one for each service that they "
        "call. Further ones are closed.",
        {.default_text = "4096"}),
    own("log.level", at<&Config::log, &LogConfig::level>, kLevels,
        "The lowest severity that is logged. Single datagrams are never logged.",
        {.default_text = "info", .change = kAtReload}),
    own("log.format", at<&Config::log, &LogConfig::format>, kFormats,
        "Text for people or JSON objects for log collectors; on standard error.",
        {.default_text = "text"}),
    own("gossiperl.rest", at<&Config::gossiperl, &GossiperlConfig::is_rest_on>, control::kSwitch,
        "The REST API of gossiperl, for existing scripts. It reads the settings.json of gossiperl, "
        "listens on the address in it, and answers on http.bind too.",
        {.default_text = "off", .own_flag = "--gossiperl", .alone = "on"}),
    own("gossiperl.settings", at<&Config::gossiperl, &GossiperlConfig::settings_file>,
        KeyType::path, {}, "The settings.json to read.",
        {.default_words =
             "/etc/gossiperl/settings.json, else that of the package in /opt/gossiperl"}),
    own("gossiperl.rest_bind", at<&Config::gossiperl, &GossiperlConfig::rest_bind>,
        KeyType::address, {}, "The address of the old REST API.",
        {.default_words = "rest_ip and rest_port of settings.json, else 0.0.0.0:8080"}),
    own("overlay.name", nowhere, KeyType::text, {},
        "The overlay to which the flags and variables below apply. It is created if the file does "
        "not define it. In the file it is the name of the table. 1 to 64 of a-z, 0-9, '.', '_' and "
        "'-'.",
        {.default_words = "the only overlay of the file",
         .own_flag = "--overlay",
         .where = kNotInFile}),
};

Place seeds_command_of(Config& config, Spec* spec) {
    return &config.seeds_commands[spec->name];
}

const OwnKey kSeedsCommandKey =
    own("overlay.seeds_command", seeds_command_of, KeyType::list, {0, kSeedsCommandWordsMax},
        "A program and its arguments that prints further seeds, such as the tool of a cloud. It "
        "runs at the start, at a reload, while this member is alone, and every 10 minutes.",
        {.change = kAtReload, .where = Key::Where::only_in_file});

Place replaced_overlay_of(Config& config, Spec* spec) {
    return &config.replaced_overlays[spec->name];
}

const OwnKey kReplacesKey =
    own("overlay.replaces", replaced_overlay_of, KeyType::text, {1, kOldOverlayNameBytesMax},
        "The name of a gossiperl overlay of this daemon. While both overlays run, their clients "
        "hear each other. It needs `client_key`.",
        {.change = kAtReload, .where = Key::Where::only_in_file});

// Of overlays of the old protocol; the names are its own, where it has some.
const OwnKey kGossiperlKeys[] = {
    own("overlay.symmetric_key", old<&Old::symmetric_key>, KeyType::text, {1, kOldTextBytesMax},
        "The text from which all daemons and clients of the overlay derive their AES key. Required "
        "with the protocol gossiperl.",
        {.change = kAtReload}),
    own("overlay.secret", old<&Old::secret>, KeyType::text, {1, kOldTextBytesMax},
        "Gossiperl only: the secret of its daemons.",
        {.default_words = "default-overlay-secret", .change = kAtReload}),
    own("overlay.rack_name", old<&Old::rack_name>, KeyType::text, {},
        "Gossiperl only: the name of the rack that contains the `seeds`.",
        {.default_words = "default", .change = kAtReload}),
    own("overlay.ip_hint", old<&Old::ip_hint>, KeyType::text, {},
        "Gossiperl only: the address of this host behind NAT, as others see it. The daemon does "
        "not gossip to itself if this address is among the seeds.",
        {.change = kAtReload}),
    own("overlay.multicast_ttl", multicast_ttl, KeyType::integer, {0, 255},
        "Gossiperl only: how many routers a multicast datagram may pass.", {.default_words = "4"}),
    own("overlay.quarantine_after", old<&Old::quarantine_after>, KeyType::duration, {kSecond, kDay},
        "Gossiperl only: a member is in quarantine after this time of silence.",
        {.default_words = "20s", .change = kAtReload}),
    own("overlay.max_quarantined", old<&Old::max_quarantined>, KeyType::duration, {0, kDay},
        "Gossiperl only: a member is unreachable after this time in quarantine.",
        {.default_words = "10s", .change = kAtReload}),
    own("overlay.drop_unreachable_after", old<&Old::drop_unreachable_after>, KeyType::duration,
        {0, kDay}, "Gossiperl only: a member is removed after this time of silence. 0s: never.",
        {.default_words = "180s", .change = kAtReload}),
    own("overlay.redelivery_retry_every", old<&Old::redelivery_retry_every>, KeyType::duration,
        {kSecond, kDay},
        "Gossiperl only: how often a message is sent again until the subscriber acknowledges it.",
        {.default_words = "5s", .change = kAtReload}),
    own("overlay.redelivery_retry_max", old<&Old::redelivery_retry_max>, KeyType::integer,
        {0, 2'147'483'647},
        "Gossiperl only: how many times a message is sent again; 0: until the subscriber "
        "acknowledges it or disconnects.",
        {.default_words = "0", .change = kAtReload}),
    own("overlay.gossip_round_every", old<&Old::gossip_round_every>, KeyType::duration,
        {kSecond, kDay}, "Gossiperl only: how often this daemon gossips.",
        {.default_words = "2s", .change = kAtReload}),
    own("overlay.drop_stale_subscriptions_after", old<&Old::drop_stale_subscriptions_after>,
        KeyType::duration, {kSecond, kDay},
        "Gossiperl only: subscriptions of other daemons are removed if they are not renewed for "
        "this time.",
        {.default_words = "20s", .change = kAtReload}),
    own("overlay.announce_exit", old<&Old::is_exit_announced>, control::kSwitch,
        "Gossiperl only: notify the peers at exit. An original daemon with this host among its "
        "seeds loses its members when it receives that.",
        {.default_words = "off", .change = kAtReload, .alone = "on"}),
};

/// DNS and the old protocol store durations as whole seconds.
std::int64_t unit_of(const Key& key) {
    return key.type == KeyType::duration ? kSecond : 1;
}

}  // namespace

std::span<const OwnKey> daemon_keys() {
    return kDaemonKeys;
}

std::span<const OwnKey> gossiperl_keys() {
    return kGossiperlKeys;
}

const OwnKey& seeds_command_key() {
    return kSeedsCommandKey;
}

const OwnKey& replaces_key() {
    return kReplacesKey;
}

std::span<const Key> config_keys() {
    static const std::vector<Key> all = [] {
        std::vector<Key> keys;
        for (const OwnKey& own : kDaemonKeys) keys.push_back(own.key);
        for (const Key& setting : control::overlay_settings()) {
            keys.push_back(setting);
            if (setting.name == "overlay.seeds") keys.push_back(kSeedsCommandKey.key);
            if (setting.name == "overlay.client_port") keys.push_back(kReplacesKey.key);
        }
        for (const OwnKey& own : kGossiperlKeys) keys.push_back(own.key);
        return keys;
    }();
    return all;
}

const Key* find_key(std::string_view name) {
    const auto found = std::ranges::find(config_keys(), name, &Key::name);
    return found == config_keys().end() ? nullptr : &*found;
}

std::optional<KeyValue> OwnKey::value(Config& config, control::OverlaySpec* spec) const {
    using Value = std::optional<KeyValue>;
    return std::visit(
        Overloaded{
            [](std::monostate) { return Value(); },
            [](const std::optional<std::string>* text) { return *text ? Value(**text) : Value(); },
            [this](const bool* is_on) { return Value(std::string(key.choices[*is_on ? 1 : 0])); },
            [this]<std::integral T>(const T* number) {
                const std::int64_t unit = unit_of(key);
                return Value(static_cast<std::int64_t>(*number) * unit);
            },
            [](const auto* value) { return Value(*value); },
        },
        locate(config, spec));
}

void OwnKey::set(Config& config, control::OverlaySpec* spec, KeyValue value) const {
    std::visit(Overloaded{
                   [](std::monostate) {},
                   [&](bool* is_on) { *is_on = std::get<std::string>(value) == key.choices[1]; },
                   [&]<std::integral T>(T* number) {
                       const std::int64_t unit = unit_of(key);
                       *number = static_cast<T>((std::get<std::int64_t>(value) + unit - 1) / unit);
                   },
                   [&](std::vector<std::string>* list) {
                       *list = std::get<std::vector<std::string>>(value);
                   },
                   [&](control::Labels* labels) { *labels = std::get<control::Labels>(value); },
                   [&](auto* text) { *text = std::get<std::string>(value); },
               },
               locate(config, spec));
}

void set_key(const Key& key, Config& config, control::OverlaySpec* spec, KeyValue value) {
    if (!std::holds_alternative<std::monostate>(key.field)) {
        return control::set_value(key, *spec, std::move(value));
    }
    for (const std::span<const OwnKey> keys :
         {daemon_keys(), gossiperl_keys(), std::span(&kSeedsCommandKey, 1),
          std::span(&kReplacesKey, 1)}) {
        for (const OwnKey& own : keys) {
            if (own.key.name == key.name) own.set(config, spec, value);
        }
    }
}

std::string_view table_of(std::string_view key_name) {
    const std::size_t dot = key_name.find('.');
    return dot == std::string_view::npos ? std::string_view() : key_name.substr(0, dot);
}

std::vector<std::string_view> names_in_table(std::string_view table) {
    std::vector<std::string_view> names;
    for (const Key& key : config_keys()) {
        if (key.where == kNotInFile) continue;
        const std::string_view of = table_of(key.name);
        if (of == table) names.push_back(key.last_name());
        if (table.empty() && !of.empty() && std::ranges::find(names, of) == names.end()) {
            names.push_back(of);
        }
    }
    return names;
}

}  // namespace grapevine::daemon
