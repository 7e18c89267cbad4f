#pragma once

#include "keeper/keeper.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::daemon {

/// Fills those of the tables services, history and checks that are in `tables`.
void add_service_rows(Instant now, keeper::Keeper& services, sql::TableSet tables,
                      sql::Snapshot& rows);

}  // namespace grapevine::daemon
