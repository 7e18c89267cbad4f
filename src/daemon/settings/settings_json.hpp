#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/gossiperl/credentials.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon {

/// The InfluxDB server that receives statistics.
struct InfluxSettings {
    enum class Dialect : std::uint8_t {
        v08,  ///< /db/OVERLAY/series, a database per overlay: the only one the original spoke.
        v1,   ///< /write?db=DATABASE, line protocol: InfluxDB 1.x and compatible servers.
        v2,   ///< /api/v2/write?org=&bucket=, line protocol: InfluxDB 2 and 3.
    };
    Dialect dialect = Dialect::v08;
    bool is_https = false;
    std::string host = "localhost";
    std::uint16_t port = 8086;
    std::string username = "root";               ///< v08 and v1; empty: without.
    std::string password = "root";               ///< v08 and v1.
    std::string database;                        ///< v1; empty: one per overlay, by its name.
    std::string org;                             ///< v2
    std::string bucket;                          ///< v2
    std::string token;                           ///< v2
    Duration timeout = std::chrono::seconds(5);  ///< For connecting, and for an answer.
    friend bool operator==(const InfluxSettings&, const InfluxSettings&) = default;
};

/// The content of the original daemon's settings.json.
struct SettingsJson {
    struct Tls {
        std::string certificate_file;
        std::string key_file;
        std::string authorities_file;  ///< Empty: none.
        friend bool operator==(const Tls&, const Tls&) = default;
    };

    std::string file;
    Endpoint rest_bind = Endpoint::v4(0, 0, 0, 0, 8080);
    std::optional<Tls> rest_tls;  ///< Nothing: plain HTTP.
    api::gossiperl::Credentials credentials;
    std::optional<InfluxSettings> influx;  ///< Nothing: statistics are only kept here.
    /// Unknown keys, and keys without effect, for the log.
    std::vector<std::string> warnings;
};

/// Reads the text of a settings.json. `file` names it. The original counts relative paths from the
/// folder `priv` of its package, wherever the file is. So does this, for the default file; other
/// files count from their own folder. A path that exists in only one of the two is taken there.
///
///     rest_ip              "0.0.0.0"      an IP literal
///     rest_port            8080
///     rest_num_acceptors                  accepted, without effect
///     rest_ssl             plain HTTP     {certfile, keyfile, cacertfile}
///     superuser, rest_user nobody         {username, password}
///     statictics_backend   off            or statistics_backend: {enabled, engine, options}
///
/// The engine is "gossiperl_statistics_influxdb", and its options are the object under the key of
/// that name or of that name and "_configuration" (where the original never found them): host,
/// port, username, password, protocol ("http", "https"), timeout (ms, or "infinite"). Ours, for
/// current servers: api_version ("0.8", "1", "2"), database, org, bucket, token.
///
/// Deviation: keys may have any order, and a value of another type or form is refused; the original
/// continued without TLS, passwords or statistics. The refusal contains the place but never the
/// value. Unknown keys are warnings.
[[nodiscard]] Outcome<SettingsJson> read_settings_text(std::string_view text,
                                                       const std::string& file,
                                                       const std::string& priv = "");

/// Reads the first of these files that exists; nothing if none exists. Refuses a file that cannot
/// be read, or is larger than `kSettingsJsonBytesMax`.
[[nodiscard]] Outcome<std::optional<SettingsJson>> read_settings(
    const std::vector<std::string>& files, const std::string& priv = "");

inline constexpr std::string_view kDefaultSettingsJson = "/etc/gossiperl/settings.json";
inline constexpr std::string_view kOldPackageFolder = "/opt/gossiperl";

/// "PACKAGE/lib/gossiperl-VERSION/priv" of the highest version; empty if it is not installed.
[[nodiscard]] std::string find_priv_folder(std::string_view package);

/// Reads the file of `gossiperl.settings`, which must exist. If that is empty, it reads the default
/// file or else that of the original's package, which need not exist.
[[nodiscard]] Outcome<std::optional<SettingsJson>> read_configured_settings(
    const std::string& named);

}  // namespace grapevine::daemon
