#include "cli/console.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <iostream>
#include <ranges>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/limits.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/user_files.hpp"

namespace grapevine::cli {

std::size_t terminal_rows(int descriptor) {
    winsize size{};
    return ::ioctl(descriptor, TIOCGWINSZ, &size) == 0 ? size.ws_row : 0;
}

void InPlace::show(std::ostream& out, std::string_view picture) {
    // To the first line of the last picture, then each line over the old one, without flicker.
    // Lines are cut at the width of the terminal, because a wrapped line would be counted as one.
    std::string drawn = "\x1b[?7l";
    if (lines_drawn_ > 0) drawn += fmt::format("\x1b[{}A\r", lines_drawn_);
    for (const char c : picture) {
        if (c == '\n') drawn += "\x1b[K";
        drawn += c;
    }
    drawn += "\x1b[J\x1b[?7h";
    out << drawn << std::flush;
    lines_drawn_ = line_count(picture);
}

Attempt<std::string> read_bytes(const std::string& file, std::size_t bytes_max,
                                const Console& console) {
    if (file != "-") {
        const Bytes content = GV_TRY(attempt(runtime::read_file(file, bytes_max)));
        return std::string(as_text(content));
    }
    if (console.is_in_terminal) {
        console.err << "reading standard input; end it with Ctrl-D\n" << std::flush;
    }
    std::string text(bytes_max + 1, '\0');
    console.in.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (console.in.bad()) return fail(ExitCode::failed, "standard input cannot be read");
    text.resize(static_cast<std::size_t>(console.in.gcount()));
    return text;
}

Attempt<std::string> read_whole(const std::string& file, std::size_t bytes_max,
                                const Console& console) {
    if (file != "-") return read_bytes(GV_TRY(console.path(file)), bytes_max, console);
    std::string bytes = GV_TRY(read_bytes(file, bytes_max, console));
    if (bytes.size() > bytes_max) {
        return fail(ExitCode::failed,
                    fmt::format("standard input is longer than {} bytes", bytes_max),
                    "check that this is the input you meant");
    }
    return bytes;
}

Attempt<std::string> read_text(const std::string& file, std::size_t bytes_max,
                               const Console& console) {
    const std::string bytes = GV_TRY(read_whole(file, bytes_max, console));
    const std::string origin = file == "-" ? "standard input" : file;
    return std::string(GV_TRY(attempt(decode_text(bytes, origin))));
}

Attempt<std::string> read_argument(const std::string& argument, std::size_t bytes_max,
                                   const Console& console) {
    return argument == "-" ? read_whole(argument, bytes_max, console) : argument;
}

Attempt<std::string> read_line_argument(const std::string& argument, const Console& console) {
    if (argument != "-") return argument;
    // The daemon has lower limits for such values, and names them.
    std::string text = GV_TRY(read_text(argument, kStateValueBytesMax, console));
    if (text.ends_with('\n')) text.pop_back();
    if (text.ends_with('\r')) text.pop_back();
    return text;
}

Attempt<void> write_text(const std::string& file, const std::string& text) {
    constexpr unsigned kReadableByAll = 0644;
    return attempt(runtime::write_file_atomic(file, as_bytes(text), kReadableByAll));
}

Attempt<std::string> Console::path(const std::string& written) const {
    return attempt(runtime::expand_path(written, {}, variable("HOME")), ExitCode::usage);
}

std::string Console::as_output(std::string_view value) const {
    if (!is_out_terminal) return std::string(value);
    std::string shown;
    while (!value.empty()) {
        const std::size_t end = std::min(value.find_first_of("\n\t"), value.size());
        shown.append(safe_text(value.substr(0, end))).append(value.substr(end, 1));
        value.remove_prefix(std::min(end + 1, value.size()));
    }
    return shown;
}

Attempt<std::filesystem::path> find_program(const std::string& named, const Console& console) {
    std::error_code error;
    if (named.contains('/')) return std::filesystem::absolute(named, error).lexically_normal();
    const std::string folders = console.variable("PATH");
    for (const auto folder : std::views::split(folders, ':')) {
        auto path = std::filesystem::path(folder.begin(), folder.end()) / named;
        if (path.is_absolute() && ::access(path.c_str(), X_OK) == 0) return path;
    }
    return fail(ExitCode::not_found, fmt::format("the program '{}' is not in PATH", named),
                "install it, or give its whole path");
}

Console console_of_process() {
    return Console{.out = std::cout,
                   .err = std::cerr,
                   .in = std::cin,
                   .environment = daemon::sources_of_process().environment,
                   .is_out_terminal = ::isatty(STDOUT_FILENO) == 1,
                   .is_err_terminal = ::isatty(STDERR_FILENO) == 1,
                   .is_in_terminal = ::isatty(STDIN_FILENO) == 1};
}

}  // namespace grapevine::cli
