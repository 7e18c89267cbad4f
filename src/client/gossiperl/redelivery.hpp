#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "client/limits.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::client {

struct RedeliveryRules {
    /// A smaller value than kRetryEveryMin counts as kRetryEveryMin.
    Duration retry_every = std::chrono::seconds(5);
    /// Copies after the first. Zero means without end, as in the old protocol: until the subscriber
    /// acknowledges, unsubscribes or is removed. So the owner must report removed subscribers.
    std::uint32_t retry_max = 0;
};

/// The old settings allow zero seconds, but a machine whose deadline is always now would never
/// sleep.
inline constexpr Duration kRetryEveryMin = std::chrono::milliseconds(100);

/// Delivers at least once for each (message id, subscriber): sends copies until the subscriber
/// acknowledges.
///
/// After the last copy one more interval passes before a message is given up, so that its
/// acknowledgement has as much time as any other. A late call of `advance` sends one copy, not one
/// for each missed interval.
/// Deviation: the original never stops when the subscriber is gone. Here `stop_all` stops it, and
/// copies go to the new address of a subscriber that moves.
///
/// A machine (protocol/machine.hpp): only `advance` has outputs, which must be drained before any
/// other input. At most `kRedeliveriesMax` messages wait, with at most `kRedeliveryBytesMax` of
/// envelopes and payloads, counted for each subscriber. Above either limit the oldest is given up
/// and counted.
class Redelivery {
public:
    /// Send this letter to `to` again.
    struct Due {
        Endpoint to;
        wire::gossiperl::Letter letter;
    };
    using Action = Due;

    explicit Redelivery(RedeliveryRules rules);

    /// Call it when the first copy is sent. A second `start` of the same (id, subscriber) does
    /// nothing. `letter` is a message of an application; nothing else is sent twice.
    void start(Instant now, const std::string& subscriber, const Endpoint& to,
               wire::gossiperl::Letter letter);
    [[nodiscard]] bool is_pending(std::string_view subscriber, std::string_view id) const;
    /// True if a message was waiting for it.
    bool acknowledge(std::string_view subscriber, std::string_view id);
    /// The subscriber does not want this type any more.
    void stop(std::string_view subscriber, std::string_view type);
    /// The subscriber was removed.
    void stop_all(std::string_view subscriber);
    /// The subscriber has another address, where further copies go.
    void move(std::string_view subscriber, const Endpoint& to);
    /// For messages that start from now on.
    void set_rules(RedeliveryRules rules);

    void advance(Instant now);
    [[nodiscard]] std::optional<Due> poll();
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::size_t pending() const { return waiting_.size(); }
    /// Subscribers with waiting messages, by name.
    [[nodiscard]] std::vector<std::string> subscribers() const;
    [[nodiscard]] std::size_t pending_bytes() const { return bytes_; }
    /// Messages that were given up because of retry_max or a limit, since the start.
    [[nodiscard]] std::uint64_t given_up() const { return given_up_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// Position in the order of the starts: the lowest is the oldest.
    using Ticket = std::uint64_t;
    struct Waiting {
        std::string subscriber;
        Endpoint to;
        wire::gossiperl::Letter letter;
        RedeliveryRules rules;
        std::uint32_t retries = 0;  ///< Copies sent after the first.
        Instant due_at{};
    };
    using Tickets = std::map<std::string, Ticket, std::less<>>;  ///< By message id.

    [[nodiscard]] const Tickets& tickets_of(std::string_view subscriber) const;
    void forget(Ticket ticket);
    void make_room(std::size_t bytes);

    RedeliveryRules rules_;
    std::map<Ticket, Waiting> waiting_;
    std::map<std::string, Tickets, std::less<>> subscribers_;  ///< None of them empty.
    std::set<std::pair<Instant, Ticket>> due_;
    std::deque<Due> outbox_;
    Ticket next_ticket_ = 0;
    std::size_t bytes_ = 0;
    std::uint64_t given_up_ = 0;
};

}  // namespace grapevine::client
