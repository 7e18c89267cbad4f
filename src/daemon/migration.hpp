#pragma once

#include <optional>
#include <string>

#include "base/error.hpp"
#include "runtime/files/store.hpp"
#include "service/stored.hpp"
#include "storage/batch.hpp"

// Brings the store of an earlier release up to date, so that no other code knows its forms.
// Schema 1 is that of the state folders 1 to 14 (docs/internals/releases.md).
namespace grapevine::daemon {

/// Does nothing with a store of the present schema. After a refusal or a crash the store is as it
/// was, and the next start tries again. Memory: the rows of all services and histories of keys.
Outcome<void> migrate(runtime::Store& store);

/// A row of 0.2.0, which is JSON. Nothing if it is damaged. `boot`: the present one of the machine.
[[nodiscard]] std::optional<service::StoredInstance> parse_old_service(const storage::Entry& entry,
                                                                       const std::string& boot);

}  // namespace grapevine::daemon
