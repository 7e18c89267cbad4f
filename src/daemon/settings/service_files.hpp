#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/services.hpp"
#include "daemon/settings/drop_in_folder.hpp"

namespace grapevine::daemon {

/// What a file of the host defines.
struct ServiceFile {
    std::string path;
    std::vector<std::string> overlays;        ///< Empty: none is named, or selected.
    std::vector<control::ServiceSpec> specs;  ///< Complete. Only a file of Consul has several.
    friend bool operator==(const ServiceFile&, const ServiceFile&) = default;

    [[nodiscard]] bool is_for(const std::string& overlay) const;
};

/// Service files, and what is wrong with them or with others of their folder. Problems are by path.
struct ServiceFiles {
    std::vector<ServiceFile> files;
    std::vector<FileProblem> problems;
    bool is_listed = true;  ///< False: the folder could not be read.
    /// By path, what files with a problem have in `overlays`, if that much of them can be read.
    std::map<std::string, std::vector<std::string>> named_by_bad_files{};
};

/// Reads all files of `folder` that end in .toml or .json, each by itself; a folder that does not
/// exist has none. A file in TOML defines one service, with the keys of the API and `overlays`. One
/// in JSON has Consul's definitions, and `overlays` too. Scripts are refused in files that others
/// can change.
ServiceFiles read_service_files(const std::string& folder);

/// The same for the text of one file; `path` says by its ending which kind it is.
Outcome<ServiceFile> parse_service_file(std::string_view text, std::string_view path);

/// The definitions that a daemon with these `overlays` uses, of those that were `read`. A file
/// that names no overlay gets `first`. If the daemon has overlays, but not that one, the file has a
/// problem like one that names an unknown overlay.
///
/// A file that could not be read, takes the id of another, exceeds the limits of all services, or
/// names an unknown overlay has a problem, and keeps the definition that it has in `previous`. Of
/// two files that conflict, the one in `previous` stays. Without a previous definition, a file with
/// an unknown overlay is used for its other overlays.
///
/// A problem concerns the overlays of the file and of its previous definition, or all if the daemon
/// has none of these.
ServiceFiles select_service_files(const ServiceFiles& read, const std::set<std::string>& overlays,
                                  const std::optional<std::string>& first,
                                  const std::vector<ServiceFile>& previous);

}  // namespace grapevine::daemon
