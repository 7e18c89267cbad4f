#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/lifetime.hpp"
#include "control/services.hpp"
#include "daemon/workers.hpp"
#include "runtime/http/http_types.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"
#include "service/health.hpp"

namespace grapevine::daemon {

/// Runs checks of the types http, tcp, grpc and script, on a thread of its own: neither a slow
/// server nor the start of a program holds up the API. How many run at once is bounded by the
/// checks that there are: each runs once at a time.
class Prober {
public:
    using Result = service::Health::Result;
    using Done = std::function<void(Result)>;

    /// Where an instance is, and who wants it checked.
    struct Target {
        std::string address;  ///< An IP address or a host name.
        std::uint64_t port = 0;
        std::string overlay;
        std::optional<control::Applicant> registrant;  ///< Nothing: a file.
    };

    /// Some listeners of the daemon trust every connection from this host. So only
    /// the checks of files and of administrators may send them requests; all may ask for the health
    /// and the readiness of the daemon.
    struct Listeners {
        std::vector<Endpoint> bound;
        /// Whether it is one now. Called on the home loop.
        std::function<bool(const control::Applicant&, const std::string& overlay)> is_admin;
    };

    /// `home`: the loop of the API, which outlives `resolver`.
    Prober(runtime::Loop& home, runtime::Resolver& resolver);
    ~Prober();

    /// Before `run`.
    void protect(Listeners listeners) { listeners_ = std::move(listeners); }
    /// Before `run`. Refused if the host has no room for a thread: try again later.
    Outcome<void> start() { return thread_.start(); }

    /// Calls `done` once, on the home loop, soon after the timeout of the check at the latest (the
    /// lookup of a name can take longer); not after our end.
    void run(const control::ServiceCheck& check, const Target& target, Done done);

private:
    struct Programs;
    struct Visit;
    using Addresses = std::vector<Endpoint>;

    /// Calls `then` with the addresses, or `done` with the failure; both on the home loop.
    void look_up(const std::string& host_and_port, const Done& done,
                 std::function<void(const Addresses&)> then);
    void run_tcp(const control::ServiceCheck& check, const std::string& own, const Done& done);
    void run_grpc(const control::ServiceCheck& check, const std::string& own, Addresses closed,
                  const Done& done);
    /// Sends the request of a visit, and judges or follows the answer.
    void ask(Visit visit);
    void follow(Visit visit, const runtime::HttpResponse& answer);
    void run_script(const control::ServiceCheck& check, Done done);

    runtime::Loop& home_;
    runtime::Resolver& resolver_;
    Listeners listeners_;
    std::shared_ptr<Programs> programs_;  ///< Only touched on the thread.
    SlowThread thread_;
    Lifetime lifetime_;
};

/// "10.0.0.7:80", "[::1]:80", "db.example:80".
[[nodiscard]] std::string join_port(const std::string& address, std::uint64_t port);

}  // namespace grapevine::daemon
