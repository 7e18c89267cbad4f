#pragma once

#include <string>

#include "daemon/store_gate.hpp"
#include "service/stored.hpp"

// Reads and erases what is stored of the services of an overlay. See service/stored.hpp.
namespace grapevine::daemon {

/// With the boot and the uptime of this machine; `now` is the present instant.
[[nodiscard]] service::ServiceStore service_store_of(const std::string& overlay, Instant now);

[[nodiscard]] Outcome<service::StoredServices> load_services(StoreGate& store,
                                                             const service::ServiceStore& layout,
                                                             service::Moment moment);

Outcome<void> erase_services(StoreGate& store, const std::string& overlay);

}  // namespace grapevine::daemon
