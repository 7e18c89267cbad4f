#include "daemon/settings/drop_in_folder.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fmt/core.h>
#include <string_view>

#include "base/text.hpp"
#include "daemon/limits.hpp"
#include "runtime/files/files.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::daemon {
namespace {

namespace fs = std::filesystem;

/// Editors, patch, dpkg, ucf, rpm, pacman, apk and Puppet make these, and people who set a file
/// aside.
constexpr auto kSetAsideEndings = std::to_array<std::string_view>(
    {".bak",     ".backup",     ".old",      ".orig",    ".rej",     ".save",   ".swp",
     ".swo",     ".tmp",        ".rpmnew",   ".rpmorig", ".rpmsave", ".pacnew", ".pacsave",
     ".apk-new", ".puppet-bak", ".disabled", ".off",     ".example", ".sample", ".md"});

constexpr auto kConfigurationEndings = std::to_array<std::string_view>(
    {"", ".toml", ".tml", ".json", ".hcl", ".yaml", ".yml", ".ini", ".conf", ".cfg", ".txt"});

bool is_set_aside(const fs::path& path) {
    const std::string name = to_lower(path.filename().string());
    const std::string ending = to_lower(path.extension().string());
    return name.starts_with('#') || name.starts_with("readme") || name.ends_with('~') ||
           ending.starts_with(".dpkg-") || ending.starts_with(".ucf-") ||
           std::ranges::count(kSetAsideEndings, ending) > 0;
}

/// Some file systems make all files executable, so web.json is no program.
bool is_program(const fs::path& path, const fs::file_status& status) {
    return (status.permissions() & fs::perms::owner_exec) != fs::perms::none &&
           (!path.has_extension() || !has_configuration_ending(path));
}

}  // namespace

std::vector<Refusal> refusals_of(const std::vector<FileProblem>& problems) {
    std::vector<Refusal> refusals;
    refusals.reserve(problems.size());
    for (const FileProblem& problem : problems) refusals.push_back(problem.why);
    return refusals;
}

bool has_configuration_ending(const std::string& path) {
    const std::string ending = to_lower(fs::path(path).extension().string());
    return std::ranges::count(kConfigurationEndings, ending) > 0;
}

Outcome<DropInFolder> list_drop_in_folder(const std::string& folder) {
    DropInFolder listed{.exists = true};
    std::error_code error;
    std::size_t count = 0;
    for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
        if (++count > kDropInFilesMax) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("{} has more than {} files", folder, kDropInFilesMax),
                          "remove those that are no longer needed");
        }
        const fs::path& path = at->path();
        if (path.filename().string().starts_with('.')) continue;
        if (path.extension() == ".toml") {
            listed.toml_files.push_back(path);
            continue;
        }
        std::error_code dangling;  // Such a link is no regular file.
        const fs::file_status status = at->status(dangling);
        if (!fs::is_regular_file(status) || is_set_aside(path) || is_program(path, status))
            continue;
        listed.other_files.push_back(path);
    }
    if (error == std::errc::no_such_file_or_directory) return DropInFolder{};
    if (error) {
        return std::unexpected(
            runtime::system_refusal(fmt::format("cannot read {}", folder), error.value()));
    }
    std::ranges::sort(listed.toml_files);
    std::ranges::sort(listed.other_files);
    return listed;
}

FileProblem wrong_ending(const std::string& path) {
    return {path,
            {.message = fmt::format("{} is not read, because its name does not end in .toml", path),
             .cure = "write it in TOML and name it NAME.toml, or move it out of this folder"}};
}

Outcome<std::string> read_drop_in_file(const std::string& path, std::size_t bytes_max) {
    std::error_code reported_below;
    if (fs::is_other(path, reported_below)) {
        return refuse(Refusal::Code::invalid, fmt::format("{} is not a regular file", path),
                      "replace it with one");
    }
    const Bytes content = GV_TRY(runtime::read_file(path, bytes_max));
    return std::string(as_text(content));
}

}  // namespace grapevine::daemon
