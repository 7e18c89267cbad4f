#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "control/read_progress.hpp"

// The programs that are attached to this daemon, and what they have not read yet.
namespace grapevine::control {

/// The other end of a stream.
struct ClientProgram {
    std::int32_t pid = 0;                 ///< 0: over TCP, or a process that the daemon cannot see.
    std::optional<std::uint32_t> user{};  ///< Only on the Unix socket.
    std::string token{};                  ///< The name of its token, if it has sent one.
    std::string address{};                ///< With the port; empty on the Unix socket.
    /// A browser may freeze a hidden tab, so the dashboard's losses raise no warning.
    bool is_dashboard = false;
};

/// How far one subscription has read a log, and what it has lost. Its reader moves `offset`, and
/// the log counts. So a loss is known while the program is still stuck.
struct Backlog {
    /// The `offset` while nothing in the log concerns the subscription.
    static constexpr std::uint64_t kIdle = UINT64_MAX;

    ClientProgram program{};
    std::vector<std::string> topics{};
    std::vector<std::string> prefixes{};  ///< The prefixes of the keys that it follows.
    std::uint64_t offset = 0;             ///< The next item that it reads.
    /// Earlier events were in the log when it subscribed. A replay may not reach them in time,
    /// which is no sign of a slow program.
    std::uint64_t counted_from = 0;
    std::uint64_t missed_events = 0;  ///< Events of its topics that left the log unread.
    std::optional<Instant> reported_at{};
    std::optional<ReadProgress> progress{};  ///< Only if its library reports what was read.
};

/// One stream, with all its subscriptions.
struct ClientView {
    enum class Kind : std::uint8_t { session, stream, websocket };
    Kind kind = Kind::session;
    ClientProgram program{};
    std::vector<std::string> topics{};
    std::vector<std::string> prefixes{};
    std::uint64_t offset = UINT64_MAX;  ///< The next item of its slowest subscription.
    std::uint64_t missed_events = 0;
    std::uint64_t behind_items = 0;  ///< Unread items in the log, whatever their topics.
    std::int64_t behind_ms = 0;      ///< The age of the oldest unread item.
    /// Its library says how far the application has read. The next three fields are of the
    /// events that were sent, and are not read yet.
    bool reports_progress = false;
    std::uint64_t waiting_events = 0;
    std::uint64_t waiting_from = UINT64_MAX;  ///< The offset of the oldest.
    Instant moved_at = kNever;                ///< See ReadProgress.
    /// How long ago the daemon has disconnected it, because it did not read.
    std::optional<std::int64_t> ended_ms{};

    void add(const Backlog& backlog) {
        topics.insert(topics.end(), backlog.topics.begin(), backlog.topics.end());
        prefixes.insert(prefixes.end(), backlog.prefixes.begin(), backlog.prefixes.end());
        offset = std::min(offset, backlog.offset);
        missed_events += backlog.missed_events;
        if (!backlog.progress) return;
        reports_progress = true;
        if (const auto from = backlog.progress->waiting_from()) {
            waiting_events += backlog.progress->waiting_count();
            waiting_from = std::min(waiting_from, *from);
            moved_at = std::min(moved_at, backlog.progress->moved_at());
        }
    }
};

/// The warnings about lost events end this long after the last loss. A warning becomes an alert
/// after five minutes (status::kWarningTime), and a single loss should be reported too.
inline constexpr Duration kLossWarningTime = std::chrono::minutes(7);

}  // namespace grapevine::control
