#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "control/services.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/process/process_watch.hpp"
#include "service/publication.hpp"
#include "storage/batch.hpp"

// The services that applications have registered at this daemon, as they are stored.
namespace grapevine::daemon {

struct SavedService {
    control::ServiceSpec spec;
    std::uint32_t number = 0;
    service::Status status = service::Status::starting;
    /// The boot of the machine during which it had this status.
    std::string boot;
    std::optional<runtime::ProcessIdentity> process{};
    std::optional<std::string> maintenance{};
};

std::string services_bucket_of(const std::string& overlay);
/// Nothing: it is removed.
storage::Write save_service(const std::string& overlay, const std::string& id,
                            const std::optional<SavedService>& service);
/// Nothing for a damaged entry.
std::optional<SavedService> parse_saved_service(const storage::Entry& entry);

/// Why all services of this host are taken out, if they are.
storage::Write save_maintenance(const std::string& overlay,
                                const std::optional<std::string>& reason);
std::optional<std::string> load_maintenance(StoreGate& store, const std::string& overlay);

/// All that is stored of the services of an overlay.
Outcome<void> erase_services(StoreGate& store, const std::string& overlay);

}  // namespace grapevine::daemon
