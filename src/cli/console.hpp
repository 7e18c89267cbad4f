#pragma once

#include <cstddef>
#include <filesystem>
#include <iosfwd>
#include <map>
#include <string>
#include <string_view>

#include "base/text/encoding.hpp"
#include "cli/failure.hpp"
#include "cli/views/text.hpp"

namespace grapevine::cli {

/// The streams and the environment of a command. Tests make their own.
struct Console {
    std::ostream& out;
    std::ostream& err;
    std::istream& in;
    std::map<std::string, std::string> environment;
    bool is_out_terminal = false;
    bool is_err_terminal = false;
    bool is_in_terminal = false;

    /// Empty when it is not set.
    [[nodiscard]] std::string variable(const std::string& name) const {
        const auto found = environment.find(name);
        return found == environment.end() ? std::string() : found->second;
    }
    /// A path from an argument or a variable, as `runtime::expand_path` reads it.
    [[nodiscard]] Attempt<std::string> path(const std::string& written) const;
    /// A value that is the whole output. Files and pipes get its bytes; a terminal gets no control
    /// characters but line feeds and tabs.
    [[nodiscard]] std::string as_output(std::string_view value) const;
    /// In colour only on a terminal, and not if NO_COLOR is set (https://no-color.org).
    [[nodiscard]] Paint out_paint() const { return Paint(is_out_terminal && wants_colour()); }
    [[nodiscard]] Paint err_paint() const { return Paint(is_err_terminal && wants_colour()); }

private:
    [[nodiscard]] bool wants_colour() const {
        return variable("NO_COLOR").empty() && variable("TERM") != "dumb";
    }
};

/// How many lines the terminal of a descriptor has; 0 if it is unknown.
std::size_t terminal_rows(int descriptor);

/// Draws each picture over the last one, on a terminal.
class InPlace {
public:
    /// `picture`: lines that end with a line feed. Long ones are cut at the width of the terminal.
    void show(std::ostream& out, std::string_view picture);

private:
    std::size_t lines_drawn_ = 0;
};

/// The bytes of a file, or of standard input if it is called "-". A file with more than `bytes_max`
/// is refused; of standard input at most one byte more is read.
Attempt<std::string> read_bytes(const std::string& file, std::size_t bytes_max,
                                const Console& console);

/// Like `read_bytes`, but expands the path, and refuses more than `bytes_max` of standard input
/// too.
Attempt<std::string> read_whole(const std::string& file, std::size_t bytes_max,
                                const Console& console);

/// What `decode_text` makes of `read_whole`.
Attempt<std::string> read_text(const std::string& file, std::size_t bytes_max,
                               const Console& console);

/// The argument of a payload or a value, or at most `bytes_max` of standard input if it is "-".
Attempt<std::string> read_argument(const std::string& argument, std::size_t bytes_max,
                                   const Console& console);

/// Like `read_argument`, for a value of one line: standard input loses its last line end.
Attempt<std::string> read_line_argument(const std::string& argument, const Console& console);

/// Replaces a file that everybody may read, such as a picture.
Attempt<void> write_text(const std::string& file, const std::string& text);

/// The absolute path of a program. A name without a slash must be in PATH; a name with one need
/// not exist.
Attempt<std::filesystem::path> find_program(const std::string& named, const Console& console);

/// That of this process.
Console console_of_process();

}  // namespace grapevine::cli
