#include "runtime/log.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <mutex>
#include <unistd.h>

#include "base/text/controls.hpp"
#include "runtime/clock.hpp"
#include "runtime/process/line_queue.hpp"
#include "runtime/text.hpp"

namespace grapevine::runtime::log {
namespace {

constexpr std::array<std::string_view, 5> kLevelNames = {"debug", "info", "warn", "error", "off"};

std::string utc(WallTime time) {
    const std::time_t seconds = static_cast<std::time_t>(time.unix_ms / 1000);
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    char text[32];
    const std::size_t count = std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
    return fmt::format("{}.{:03}Z", std::string_view(text, count), time.unix_ms % 1000);
}

std::string without_line_breaks(std::string_view message) {
    std::string line;
    for (const char letter : message) {
        if (letter == '\n') {
            line += "\\n";
        } else if (static_cast<unsigned char>(letter) < 0x20 && letter != '\t') {
            line += fmt::format("\\x{:02x}", static_cast<unsigned>(letter));
        } else {
            line += letter;
        }
    }
    return line;
}

std::string line_of(Format format, Level level, std::string_view area, std::string_view message) {
    const std::string time = utc(wall_now());
    const std::string_view name = kLevelNames[static_cast<std::size_t>(level)];
    if (format == Format::json) {
        return fmt::format(R"({{"time":"{}","level":"{}","area":{},"message":{}}})", time, name,
                           json_string(area), json_string(message));
    }
    return fmt::format("{} {:<5} {}: {}", time, name, area, without_line_breaks(message));
}

struct Output {
    std::mutex mutex;
    std::function<void(std::string_view)> sink;  ///< Empty: standard error.
};

// Never destroyed: threads and destructors may log until the very end of the process.
Output& output() {
    static Output& instance = *new Output;
    return instance;
}

// Never destroyed, for the same reason. What waits at the end of the process is written then.
LineQueue& standard_error() {
    static LineQueue& instance = []() -> LineQueue& {
        std::atexit(flush);
        return *new LineQueue(STDERR_FILENO);
    }();
    return instance;
}

std::atomic<Level> g_level = Level::info;
std::atomic<Format> g_format = Format::text;

}  // namespace

std::optional<Level> parse_level(std::string_view text) {
    const auto* const found = std::ranges::find(kLevelNames, text);
    if (found == kLevelNames.end()) return std::nullopt;
    return static_cast<Level>(found - kLevelNames.begin());
}

std::optional<Format> parse_format(std::string_view text) {
    if (text == "text") return Format::text;
    if (text == "json") return Format::json;
    return std::nullopt;
}

void configure(Level level, Format format) {
    g_level = level;
    g_format = format;
}

Format configured_format() {
    return g_format;
}

void redirect(std::function<void(std::string_view)> sink) {
    const std::scoped_lock lock(output().mutex);
    output().sink = std::move(sink);
}

void flush() {
    (void)standard_error().flush(std::chrono::seconds(1));
}

std::uint64_t dropped() {
    return standard_error().dropped();
}

bool is_enabled(Level level) {
    return level >= g_level && level != Level::off;
}

void write(Level level, std::string_view area, std::string_view message) {
    if (!is_enabled(level)) return;
    Output& out = output();
    const std::scoped_lock lock(out.mutex);
    std::string line = with_visible_controls(line_of(g_format, level, area, message));
    if (out.sink) return out.sink(line);
    line += '\n';
    standard_error().push(std::move(line));
}

}  // namespace grapevine::runtime::log
