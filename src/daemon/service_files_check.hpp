#pragma once

#include <string>
#include <vector>

#include "daemon/settings/config.hpp"
#include "daemon/settings/drop_in_folder.hpp"

namespace grapevine::daemon {

struct ServiceFilesCheck {
    std::vector<Refusal> obstacles;  ///< The daemon would not start, or not be admitted.
    std::vector<FileProblem> problems;
    std::vector<std::string> warnings;  ///< What could not be checked.
};

/// What a start with this configuration would report of its files, for `agent --check`.
///
/// Changes nothing in the state folder, and works while the daemon runs. Root reads the files with
/// the rights of the owner of the state folder, as the daemon will; that affects all threads.
ServiceFilesCheck check_service_files(const Config& config);

}  // namespace grapevine::daemon
