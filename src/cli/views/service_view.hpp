#pragma once

#include <string>
#include <vector>

#include "cli/json.hpp"

// Services and their instances, for people. All texts are safe to print.
namespace grapevine::cli {

/// In its colour.
std::string show_instance_status(const json::value& status, const Paint& paint);
/// "192.0.2.1:80"
std::string show_address(const json::value& instance, const Paint& paint);

/// Of GET .../services and GET .../status. `status` is null if the daemon has none.
std::string services_table(const json::value& answer, const json::value& status,
                           const Paint& paint);

/// The instances of GET .../services/S. `state`: GET .../status/services/S, or null. It adds the
/// reasons of drains and failures, and the instances that have crashed and are listed no more.
/// Those have "is_unlisted". The "note" of a row is safe to print.
json::array instance_rows(const json::value& answer, const json::value& state);
/// Replaces the note of a row by the whole output of the checks that do not pass. `local`: GET
/// .../local-services/ID of its host.
void add_check_outputs(json::value& row, const json::value& local);
/// Adds a line, which is made safe, to the note of a row.
void add_note(json::value& row, const std::string& line);
std::string instances_table(const json::array& rows, const Paint& paint);

/// Of GET .../local-services/ID.
std::string local_service_page(const json::value& service, const Paint& paint);
/// Of GET .../local-services.
std::string local_services_table(const json::value& answer, const Paint& paint);

}  // namespace grapevine::cli
