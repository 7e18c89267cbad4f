#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/gossiperl/sessions.hpp"
#include "daemon/gossiperl/passed_events.hpp"
#include "storage/batch.hpp"

// The sessions of old clients as they stand in the store: one entry each, as JSON whose texts are
// base64, because the old protocol lets names and secrets be any bytes.
namespace grapevine::daemon {

/// The bucket of one overlay: "clients/NAME".
std::string sessions_bucket_of(const std::string& overlay);

/// Keeps or (without a session) forgets the client of this name.
storage::Batch save_session(const std::string& overlay, const std::string& client,
                            const std::optional<client::SavedSession>& session);
/// Keeps or (if null) forgets them, as one more entry of that bucket.
storage::Batch save_passed(const std::string& overlay, const PassedEvents* passed);

struct LoadedSessions {
    std::vector<client::SavedSession> sessions;
    std::optional<PassedEvents> passed;  ///< Only after a clean stop.
    std::uint32_t damaged_entries = 0;   ///< Left out.
};
/// Sessions of an earlier boot of the host are loaded without their types.
LoadedSessions load_sessions(const std::vector<storage::Entry>& entries);

}  // namespace grapevine::daemon
