#pragma once

#include <functional>

#include "cli/json.hpp"
#include "cli/remote.hpp"

// The API lists only the first elements of a large set of the key-value store.
namespace grapevine::cli {

bool is_cut_set(const json::value& entry);

/// Calls `each` with an entry, and with each further page of its set. Fails as "not found" if the
/// set is deleted meanwhile.
Attempt<void> for_each_page(Remote& remote, json::value entry,
                            const std::function<void(const json::value&)>& each);
/// Fails in the same way.
Attempt<json::value> with_all_elements(Remote& remote, json::value entry);

}  // namespace grapevine::cli
