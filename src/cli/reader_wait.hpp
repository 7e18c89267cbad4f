#pragma once

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "cli/json.hpp"
#include "cli/remote.hpp"

// Waiting until the readers of services have a list.
namespace grapevine::cli {

/// Repeats a request while its daemon is away, until `end` at the latest.
Attempt<json::value> over_a_restart(Instant end, const std::stop_token& stop,
                                    const std::function<Attempt<json::value>()>& request);

/// Which instances count. By default all do.
struct ReaderWait {
    bool is_drain = false;  ///< Those of the daemon's own host.
    std::string evicted{};  ///< An id: the readers must have dropped that host.
};

/// Waits until the readers of a service have its list, and returns them. For a drain, `name` can
/// be the id of an instance.
Attempt<json::value> await_readers(Connection connection, const Console& console,
                                   const std::string& name, const ReaderWait& purpose,
                                   std::int64_t wait_ms, const std::stop_token& stop = {});
/// The readers in such an answer that have not confirmed, with their reasons.
[[nodiscard]] std::vector<std::string> unconfirmed_readers(const json::value& answer);
/// Names the readers of such an answer that do not have the list. Warns of the hosts whose
/// readers are not known, and for which the daemon has not waited.
Attempt<void> check_confirmed(const Attempt<json::value>& tried, const Console& console);

/// For a stop, after its instance is out: whether the service has no instance left in any tier,
/// zone or reserve, so that a wait for its readers would only prolong the outage. False if the
/// daemon does not answer that at once.
[[nodiscard]] bool has_no_usable_instance(Connection connection, const Console& console,
                                          const std::string& name);

struct AwaitedList {
    Connection connection;
    std::string name;
    ReaderWait purpose;
    Attempt<json::value> answer{};
};
enum class Progress : std::uint8_t { shown, hidden };

/// Fills in each answer. It asks several at once, because each may wait for readers that cannot
/// confirm. Late lists of an eviction that has already failed are not asked for; their answer is
/// null.
void await_all_readers(std::vector<AwaitedList>& lists, const Console& console,
                       std::int64_t wait_ms, Progress progress);

}  // namespace grapevine::cli
