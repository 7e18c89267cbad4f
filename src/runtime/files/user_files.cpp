#include "runtime/files/user_files.hpp"

#include <cstdlib>
#include <fmt/core.h>
#include <pwd.h>
#include <unistd.h>
#include <vector>

#include "runtime/files/files.hpp"

namespace grapevine::runtime {
namespace {

bool is_present(const std::filesystem::path& path) {
    std::error_code unusable;  // What we may not look at, we cannot have used.
    return std::filesystem::exists(path, unusable);
}

/// A service of systemd without User= has no HOME. Empty if the user database has none either.
std::string home_of_process() {
    const char* const variable = std::getenv("HOME");
    if (variable != nullptr && *variable != '\0') return variable;
    std::vector<char> room(std::size_t{16} * 1024);  // As sysconf(3) suggests.
    ::passwd entry{};
    ::passwd* found = nullptr;
    ::getpwuid_r(::geteuid(), &entry, room.data(), room.size(), &found);
    return found != nullptr ? found->pw_dir : "";
}

/// Refuses the first part of `rest` that a shell would replace, unless it exists below `base`.
Outcome<void> check_no_variable(const std::filesystem::path& rest, std::filesystem::path base) {
    for (const std::filesystem::path& part : rest) {
        base /= part;
        if (!part.string().starts_with('$') || is_present(base)) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("the variable '{}' is not replaced in a path", part.string()),
                      "write its value; only ~ and $HOME at the start are replaced");
    }
    return {};
}

}  // namespace

Outcome<std::string> read_text_file(const std::filesystem::path& path, std::size_t bytes_max) {
    const Bytes content = GV_TRY(read_file(path, bytes_max));
    return std::string(GV_TRY(decode_text(as_text(content), path.string())));
}

Outcome<std::string> expand_path(const std::string& written, const std::filesystem::path& folder,
                                 const std::string& home) {
    const std::string first = written.substr(0, written.find('/'));
    if (first != "~" && first != "$HOME" && first != "${HOME}") {
        if (first.starts_with('~') && !is_present(folder / first)) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' is not replaced by a home folder", first),
                          fmt::format("write the full path, or ./{} if that is the name", first));
        }
        GV_TRY_VOID(check_no_variable(written, folder));
        return written;
    }
    const std::string own = home.empty() ? home_of_process() : home;
    const std::filesystem::path literal = folder / written;
    const std::filesystem::path expanded = own + written.substr(first.size());
    // A socket exists only while its daemon runs, so its folder decides.
    const bool is_in_use =
        is_present(literal) || (first != written && is_present(literal.parent_path()) &&
                                !is_present(expanded.parent_path()));
    if (is_in_use) {
        std::error_code no_working_directory;  // Then it has not been found.
        const auto full = std::filesystem::absolute(literal, no_working_directory);
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' means {}, but a folder named '{}' is in use here", written,
                                  expanded.string(), first),
                      fmt::format("write {} to keep using it, or stop the daemon and move it to {}",
                                  full.string(), expanded.string()));
    }
    if (!own.starts_with('/')) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' cannot be replaced: this user has no home folder", first),
                      "write the full path");
    }
    GV_TRY_VOID(check_no_variable(expanded, {}));
    return expanded.string();
}

}  // namespace grapevine::runtime
