#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "control/clients.hpp"

namespace grapevine::api {

/// A client at the moment when the daemon has disconnected it, because it did not read.
struct GivenUpClient {
    control::ClientView view;
    /// The subscriptions that its library will put again. While they exist, the log counts their
    /// losses, and warns.
    std::vector<std::shared_ptr<const control::Backlog>> backlogs{};
};

/// The clients that were disconnected because they did not read. Each is listed for kGivenUpTime.
/// One with a library that reports progress stays, with its warnings, while its process is frozen:
/// until that process opens a new session, or ends.
///
/// Memory: kGivenUpClientsMax clients.
class GivenUpClients {
public:
    void add(Instant now, std::string overlay, GivenUpClient client);
    /// This process has opened a session. Its earlier one stays listed only if it has lost events.
    void note_return(const std::string& overlay, std::int32_t pid);
    void advance(Instant now, const std::function<bool(std::int32_t pid)>& is_running);
    /// Whether `advance` has to be called now and then, because a process may end.
    [[nodiscard]] bool awaits_process() const;

    [[nodiscard]] std::vector<control::ClientView> list(Instant now,
                                                        const std::string& overlay) const;

private:
    struct Entry {
        std::string overlay;
        GivenUpClient client;
        Instant at;

        [[nodiscard]] control::ClientView view() const;
        /// Nothing waits for this client any more.
        void close();
    };

    std::vector<Entry> entries_;  ///< The oldest first.
};

}  // namespace grapevine::api
