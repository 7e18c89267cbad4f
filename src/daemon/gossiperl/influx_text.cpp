#include "daemon/gossiperl/influx_text.hpp"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cassert>
#include <ctime>
#include <fmt/core.h>
#include <map>
#include <utility>

#include "api/text.hpp"
#include "base/text/percent.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon {
namespace {

namespace json = boost::json;
using Dialect = InfluxSettings::Dialect;

std::string base_url(const InfluxSettings& settings) {
    return fmt::format("{}://{}", settings.is_https ? "https" : "http", influx_place(settings));
}

/// "u=U&p=P", or nothing if the server has no users.
std::string login(const InfluxSettings& settings) {
    if (settings.username.empty()) return "";
    return fmt::format("u={}&p={}", percent_encoded(settings.username),
                       percent_encoded(settings.password));
}

const std::string& database_of(const InfluxSettings& settings, const std::string& overlay) {
    return settings.database.empty() ? overlay : settings.database;
}

/// A name in line protocol, with a backslash before each letter of `special`. Line protocol has no
/// way to write a line break or a backslash at the end.
std::string escape(std::string_view name, std::string_view special) {
    std::string text;
    for (const char letter : api::to_utf8(name)) {
        const auto byte = static_cast<unsigned char>(letter);
        if (byte < 0x20 || byte == 0x7f || letter == '\\') {
            text += '_';
            continue;
        }
        if (special.contains(letter)) text += '\\';
        text += letter;
    }
    return text;
}

/// Line protocol does not escape an equal sign in a measurement.
std::string measurement_of(std::string_view name) {
    std::string text = escape(name, ", ");
    // The server skips such a line as a comment, and keeps a backslash before the sign.
    if (text.starts_with('#')) text.front() = '_';
    return text;
}

std::string lines_of(std::string_view host_name, std::span<const InfluxPoint> points) {
    // Without the host, points of two daemons with the same time would replace each other.
    const std::string tags = fmt::format("host={},overlay={}", escape(host_name, ", ="),
                                         escape(points.front().overlay, ", ="));
    std::string lines;
    for (const InfluxPoint& point : points) {
        lines += fmt::format("{},{} count={}i", measurement_of(point.series.name), tags,
                             point.series.packets);
        if (point.series.bytes) lines += fmt::format(",size={}i", *point.series.bytes);
        lines += fmt::format(" {}\n", point.at.unix_ms);
    }
    return lines;
}

std::string series_of(std::span<const InfluxPoint> points) {
    // By name and whether there are sizes, because the columns differ.
    std::map<std::pair<std::string, bool>, json::array> rows;
    for (const InfluxPoint& point : points) {
        json::array row;
        row.emplace_back(point.series.packets);
        if (point.series.bytes) row.emplace_back(*point.series.bytes);
        const bool has_size = point.series.bytes.has_value();
        rows[{api::to_utf8(point.series.name), has_size}].emplace_back(std::move(row));
    }
    json::array all;
    for (auto& [key, points_of_series] : rows) {
        json::object series;
        series["points"] = std::move(points_of_series);
        series["name"] = key.first;
        series["columns"] = key.second ? json::array{"count", "size"} : json::array{"count"};
        all.emplace_back(std::move(series));
    }
    return json::serialize(all);
}

}  // namespace

std::string influx_place(const InfluxSettings& settings) {
    const bool is_v6 = settings.host.find(':') != std::string::npos;
    return fmt::format(fmt::runtime(is_v6 ? "[{}]:{}" : "{}:{}"), settings.host, settings.port);
}

InfluxRequest influx_creation(const InfluxSettings& settings, std::string_view overlay) {
    InfluxRequest request;
    const std::string name(overlay);
    switch (settings.dialect) {
        case Dialect::v08: {
            json::object body;
            body["name"] = name;
            request.url = fmt::format("{}/db?{}", base_url(settings), login(settings));
            request.body = json::serialize(body);
            break;
        }
        case Dialect::v1: {
            std::string quoted;
            for (const char letter : database_of(settings, name)) {
                if (letter == '"' || letter == '\\') quoted += '\\';
                quoted += letter;
            }
            request.url = fmt::format("{}/query?{}&q={}", base_url(settings), login(settings),
                                      percent_encoded("CREATE DATABASE \"" + quoted + "\""));
            break;
        }
        case Dialect::v2:
            break;
    }
    return request;
}

InfluxRequest influx_write(const InfluxSettings& settings, std::string_view host_name,
                           std::span<const InfluxPoint> points) {
    assert(!points.empty());
    const std::string& overlay = points.front().overlay;
    InfluxRequest request;
    switch (settings.dialect) {
        case Dialect::v08:
            request.url = fmt::format("{}/db/{}/series?{}", base_url(settings),
                                      percent_encoded(overlay), login(settings));
            request.body = series_of(points);
            break;
        case Dialect::v1:
            request.url =
                fmt::format("{}/write?db={}&precision=ms&{}", base_url(settings),
                            percent_encoded(database_of(settings, overlay)), login(settings));
            request.body = lines_of(host_name, points);
            break;
        case Dialect::v2:
            request.url =
                fmt::format("{}/api/v2/write?org={}&bucket={}&precision=ms", base_url(settings),
                            percent_encoded(settings.org), percent_encoded(settings.bucket));
            request.authorization = "Token " + settings.token;
            request.body = lines_of(host_name, points);
            break;
    }
    return request;
}

Duration influx_retry_after(std::string_view text, WallTime now) {
    constexpr std::uint64_t kSecondsMax = kInfluxPauseSecondsMax;
    if (const auto seconds = api::parse_whole(text))
        return std::chrono::seconds(static_cast<std::int64_t>(std::min(*seconds, kSecondsMax)));
    std::tm date{};
    const std::string terminated(text);
    if (::strptime(terminated.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &date) == nullptr) return {};
    const std::int64_t seconds = ::timegm(&date) - now.unix_ms / 1000;
    return std::chrono::seconds(std::clamp<std::int64_t>(seconds, 0, kSecondsMax));
}

}  // namespace grapevine::daemon
