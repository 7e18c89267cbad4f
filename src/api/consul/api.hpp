#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/audit/audit_log.hpp"
#include "api/auth/token_book.hpp"
#include "api/consul/limits.hpp"
#include "api/http.hpp"
#include "base/time.hpp"
#include "control/control.hpp"

namespace grapevine::api::consul {

/// What programs of this host may do without a token. Each includes those before it.
enum class Anonymous : std::uint8_t {
    refused,
    services,  ///< Read members and services.
    read,      ///< Read keys and events.
    publish,
};

struct Options {
    /// The overlay that clients see as their datacenter.
    std::function<Outcome<std::string>()> overlay;
    /// A change has moved `deadline()` to now. Must not call the API.
    std::function<void()> on_due;
    Anonymous anonymous = Anonymous::refused;
    std::vector<std::string> allowed_hosts;  ///< As in api::Options.
    bool are_zones_datacenters = false;
    std::size_t waiting_max = kConsulWaitingMax;
    WallTime started;
    std::uint64_t seed = 0;
    AuditLog::Sink audit{};
    /// Runs a step of a long answer in a later turn of the thread.
    std::function<void(std::function<void()>)> defer = [](const auto& step) { step(); };
};

struct Counters {
    std::uint64_t requests = 0;
    std::uint64_t refused = 0;      ///< Invalid, not allowed, or not possible now.
    std::uint64_t unsupported = 0;  ///< Answered with 501.
    std::uint64_t waiting = 0;      ///< Now.
};

/// The part of Consul's HTTP API that registers and finds services, reads and writes keys, and
/// carries events. It refuses the rest with 501 and the reason. docs/guide/consul.md lists the
/// differences.
///
/// A read whose `index` is the present one waits for a change of what it reads, at most for `wait`
/// and a random sixteenth more. It costs no work meanwhile. Any other index is answered at once: it
/// is old, or that of another daemon. Reads also wait until the daemon has settled after its start.
/// Rights are checked again before the answer.
///
/// An answer about all hosts is made in steps. Blocking queries of its route wait until it is made,
/// and then for ten times as long as it has taken, at most for a second.
///
/// One thread; no sockets and no clock. `control` and `tokens` must outlive it.
class Api {
public:
    using Ticket = std::uint64_t;

    Api(control::Control& control, const TokenBook& tokens, Options options);
    ~Api();

    /// Answers once, now or later. Returns a ticket if the request waits; `deadline()` may then be
    /// another one.
    std::optional<Ticket> handle(Instant now, Request request, std::shared_ptr<Exchange> exchange);
    /// The client has gone: forgets its request, if that still waits.
    void abandon(Ticket ticket);

    /// Answers the requests whose subject has changed, or whose time is over.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    /// Lets the next `advance` refuse the waiting requests whose token is no longer valid.
    void check_tokens();
    /// Refuses all requests that wait.
    void close();

    [[nodiscard]] Counters counters() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace grapevine::api::consul
