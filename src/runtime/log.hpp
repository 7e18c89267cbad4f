#pragma once

#include <cstdint>
#include <fmt/core.h>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace grapevine::runtime::log {

/// How important a line is.
enum class Level : std::uint8_t {
    debug,  ///< Details for finding a fault.
    info,   ///< The life of the daemon: started, joined, member failed.
    warn,   ///< The daemon continues, but a person should look.
    error,  ///< A requested operation failed.
    off,
};

enum class Format : std::uint8_t {
    text,  ///< "2026-11-21T02:30:00.123Z info  overlay: joined with 4 members"
    json,  ///< One object a line: time, level, area, message.
};

/// "debug", "info", "warn", "error", "off"; empty for any other word.
std::optional<Level> parse_level(std::string_view text);
/// "text", "json"; empty for any other word.
std::optional<Format> parse_format(std::string_view text);

/// Sets the lowest level that is written, and the format. Initially info and text. Any thread.
void configure(Level level, Format format);
/// Safe in a signal handler.
[[nodiscard]] Format configured_format();

/// Passes complete lines, without the line feed, to `sink` instead of stderr. An empty function
/// restores stderr. For tests. `sink` runs under a lock and must not log.
void redirect(std::function<void(std::string_view line)> sink);

/// Waits until all lines are written, but for no longer than a second. Happens at exit() too.
void flush();

/// Lines that could not be written: their reader has gone or stalls, or the disk is full.
[[nodiscard]] std::uint64_t dropped();

[[nodiscard]] bool is_enabled(Level level);

/// Writes one line to stderr. Lines of several threads do not mix. `area` is the part of the
/// daemon: "overlay", "http". Use counters, not log lines, for events that occur per datagram. Line
/// breaks within the message are escaped, so that input from outside cannot forge a line.
void write(Level level, std::string_view area, std::string_view message);

// The text of a disabled level is not formatted.

template <typename... Args>
void format_and_write(Level level, std::string_view area, fmt::format_string<Args...> text,
                      Args&&... args) {
    if (is_enabled(level)) write(level, area, fmt::format(text, std::forward<Args>(args)...));
}

template <typename... Args>
void debug(std::string_view area, fmt::format_string<Args...> text, Args&&... args) {
    format_and_write(Level::debug, area, text, std::forward<Args>(args)...);
}

template <typename... Args>
void info(std::string_view area, fmt::format_string<Args...> text, Args&&... args) {
    format_and_write(Level::info, area, text, std::forward<Args>(args)...);
}

template <typename... Args>
void warn(std::string_view area, fmt::format_string<Args...> text, Args&&... args) {
    format_and_write(Level::warn, area, text, std::forward<Args>(args)...);
}

template <typename... Args>
void error(std::string_view area, fmt::format_string<Args...> text, Args&&... args) {
    format_and_write(Level::error, area, text, std::forward<Args>(args)...);
}

}  // namespace grapevine::runtime::log
