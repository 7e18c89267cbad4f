#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/endpoint.hpp"
#include "base/lifetime.hpp"
#include "control/services.hpp"
#include "daemon/workers.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"
#include "service/health.hpp"

namespace grapevine::daemon {

/// Runs checks of the types http, tcp and script, on a thread of its own: neither a slow server nor
/// the start of a program holds up the API. How many run at once is bounded by the checks that
/// there are: each runs once at a time.
class Prober {
public:
    using Result = service::Health::Result;
    using Done = std::function<void(Result)>;

    /// Where an instance is.
    struct Target {
        std::string address;  ///< An IP address or a host name.
        std::uint64_t port = 0;
    };

    /// `home`: the loop of the API, which outlives `resolver`.
    Prober(runtime::Loop& home, runtime::Resolver& resolver);
    ~Prober();

    /// Before `run`. Refused if the host has no room for a thread: try again later.
    Outcome<void> start() { return thread_.start(); }

    /// Calls `done` once, on the home loop, soon after the timeout of the check at the latest (a
    /// name is looked up before); not after our end.
    void run(const control::ServiceCheck& check, const Target& target, Done done);

private:
    struct Programs;

    void connect(const control::ServiceCheck& check, const std::string& host_and_port, Done done);
    void run_script(const control::ServiceCheck& check, Done done);

    runtime::Loop& home_;
    runtime::Resolver& resolver_;
    std::shared_ptr<Programs> programs_;  ///< Only touched on the thread.
    SlowThread thread_;
    Lifetime lifetime_;
};

/// "10.0.0.7:80", "[::1]:80", "db.example:80".
[[nodiscard]] std::string join_port(const std::string& address, std::uint64_t port);

}  // namespace grapevine::daemon
