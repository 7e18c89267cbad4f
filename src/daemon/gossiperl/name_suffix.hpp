#pragma once

#include <string>

#include "base/error.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/files/store.hpp"

// The old protocol knows members by their names alone, and two hosts can have one host name. So a
// member name that is only the host name gets a random suffix. It is made with the state folder.
// The members of a folder without a suffix keep their names.
namespace grapevine::daemon {

/// For a store that was just created.
Outcome<void> make_name_suffix(runtime::Store& store);
/// Such as "-3fa85f64"; empty if the state folder has none.
Outcome<std::string> read_name_suffix(StoreGate& store);

}  // namespace grapevine::daemon
