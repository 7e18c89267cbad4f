#include "daemon/settings/service_files.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <fmt/core.h>
#include <map>
#include <sstream>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <unistd.h>

#include "api/json/decode.hpp"
#include "daemon/limits.hpp"
#include "runtime/files/files.hpp"

namespace grapevine::daemon {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr std::size_t kFileBytesMax = std::size_t{64} * 1024;

std::unexpected<Refusal> refuse_file(std::string_view path, const std::string& field,
                                     const std::string& message, std::string cure) {
    return refuse(Refusal::Code::invalid,
                  fmt::format("{}: {}{}{}", path, field, field.empty() ? "" : ": ", message),
                  std::move(cure), "services");
}

/// The overlays that the file names; the key goes, because the rest is a service as in the API.
Outcome<std::vector<std::string>> take_overlays(toml::table& root, std::string_view path) {
    std::vector<std::string> overlays;
    const auto* const named = root.get("overlays");
    if (named == nullptr) return overlays;
    const auto* const list = named->as_array();
    const bool is_right = list != nullptr && std::ranges::all_of(*list, [](const auto& each) {
                              return each.is_string();
                          });
    if (!is_right) {
        return refuse_file(path, "overlays", "is not a list of names",
                           "write overlays = [\"prod\"]");
    }
    for (const toml::node& name : *list) overlays.push_back(*name.value<std::string>());
    root.erase("overlays");
    return overlays;
}

bool has_script(const control::ServiceSpec& spec) {
    return std::ranges::any_of(spec.checks,
                               [](const auto& check) { return check.type == "script"; });
}

/// Root or the daemon's user, and nobody else, can change the file.
bool is_safe(const std::string& path) {
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0) return false;
    const bool is_ours = file.st_uid == 0 || file.st_uid == ::geteuid();
    return is_ours && (file.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

Outcome<ServiceFile> read_one(const std::string& path) {
    const auto text = GV_TRY(runtime::read_file(path, kFileBytesMax));
    ServiceFile file = GV_TRY(parse_service_file(as_text(text), path));
    if (!has_script(file.spec) || is_safe(path)) return file;
    return refuse_file(path, "checks",
                       "other users can change this file, so its program is not run",
                       fmt::format("chown root {} && chmod go-w {}", path, path));
}

}  // namespace

Outcome<ServiceFile> parse_service_file(std::string_view text, std::string_view path) {
    toml::table root;
    try {
        root = toml::parse(text, path);
    } catch (const toml::parse_error& error) {
        return refuse_file(path, fmt::format("line {}", error.source().begin.line),
                           std::string(error.description()),
                           "write strings in quotes: name = \"web\"; see https://toml.io");
    }
    ServiceFile file{std::string(path), GV_TRY(take_overlays(root, path)), {}};
    std::ostringstream as_json;
    as_json << toml::json_formatter(root);
    auto decoded = api::decode<control::ServiceSpec>(as_json.str());
    if (decoded) decoded = control::completed(*std::move(decoded));
    if (!decoded) {
        const Refusal& refusal = decoded.error();
        return refuse_file(path, refusal.field, refusal.message, refusal.cure);
    }
    file.spec = *std::move(decoded);
    return file;
}

std::vector<ServiceFile> read_service_files(const std::string& folder,
                                            std::vector<Refusal>& refusals) {
    std::vector<std::string> paths;
    std::error_code error;
    for (const auto& entry : fs::directory_iterator(folder, error)) {
        const fs::path& path = entry.path();
        const bool is_hidden = path.filename().string().starts_with('.');
        if (path.extension() == ".toml" && !is_hidden) paths.push_back(path.string());
    }
    if (error && error != std::errc::no_such_file_or_directory) {
        refusals.push_back({Refusal::Code::invalid,
                            fmt::format("{} cannot be read: {}", folder, error.message()),
                            "let the daemon's user read it", "services"});
    }
    std::ranges::sort(paths);
    std::vector<ServiceFile> files;
    std::map<std::string, std::string> ids;
    for (const std::string& path : paths) {
        auto file = read_one(path);
        if (!file) {
            refusals.push_back(file.error());
            continue;
        }
        const auto [first, is_new] = ids.emplace(file->spec.id, path);
        if (is_new) {
            files.push_back(*std::move(file));
            continue;
        }
        refusals.push_back(
            {Refusal::Code::conflict,
             fmt::format("{} and {} both define '{}'", first->second, path, file->spec.id),
             "give one of them an id of its own", "services"});
    }
    return files;
}

}  // namespace grapevine::daemon
