#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/event_log.hpp"
#include "control/control.hpp"
#include "daemon/services/prober.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/store_gate.hpp"
#include "keeper/keeper.hpp"

// The daemon's keeper::Driver. On the thread of the API.
namespace grapevine::daemon {

/// All of these outlive the keeper.
struct KeeperContext {
    runtime::Loop& loop;
    control::Control& control;
    StoreGate& store;
    Prober& prober;
    const Config& config;
};

/// The keeper of an overlay, with its driver. Refused if the disk cannot be read.
[[nodiscard]] Outcome<std::shared_ptr<keeper::Keeper>> open_keeper(
    const KeeperContext& host, const std::string& overlay, std::shared_ptr<client::EventLog> log);

/// With the name and the interfaces of this host.
[[nodiscard]] keeper::CheckScope check_scope_of(std::vector<std::string> networks);

}  // namespace grapevine::daemon
