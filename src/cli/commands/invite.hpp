#pragma once

#include <cstdint>
#include <string>

#include "cli/command.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// Empty texts and lists stand for the defaults of `grapevine invite`.
struct InvitationOrder {
    Texts seeds{};
    std::string role{};
    std::string names{};
    std::int64_t life_ms = 0;
    std::uint64_t uses = 1;
    Texts sponsors{};
    std::string key_file{};
    bool needs_admission = false;  ///< The user has given one of the terms.
    /// Prints an earlier invitation of the same order again, if it is still open.
    bool is_repeatable = false;
};

/// The answer of `grapevine invite --json`, with its terms in words as `terms` if it has any.
Attempt<json::object> make_invitation(Remote& remote, const Console& console,
                                      const InvitationOrder& order);

}  // namespace grapevine::cli
