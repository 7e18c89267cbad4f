#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "runtime/limits.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// The addresses of "host:port" in the order of preference of the system (RFC 6724), each once.
/// Numeric addresses ("10.0.0.1:9471", "[::1]:9471") need no lookup. Waits for DNS up to half a
/// minute: for tools. A daemon uses `Resolver`. The code `not_found` means only that the name has
/// no address, never that the lookup has failed.
Outcome<std::vector<Endpoint>> resolve_now(std::string_view host_and_port);

/// Looks up names on other threads, because getaddrinfo blocks.
///
/// Up to `kResolverThreadsMax` at once, so that a name without an answer delays no other. Up to
/// `kResolverQueueMax` wait; above that the newest is refused. A thread ends when no name waits.
/// The destructor does not wait: a running lookup ends alone, and its callback and those of waiting
/// names are never called.
class Resolver {
public:
    using Callback = std::move_only_function<void(Outcome<std::vector<Endpoint>>)>;

    Resolver();
    ~Resolver() { end(); }
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    /// Posts the answer to `loop`, which must exist until `end`. May be called from any thread.
    void resolve(std::string host_and_port, Loop& loop, Callback callback);

    struct Counters {
        std::size_t waiting = 0;
        std::uint64_t refused = 0;  ///< Because too many waited.
    };
    [[nodiscard]] Counters counters() const;

    /// Stops all lookups and callbacks. Call it before the loops end.
    void end();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace grapevine::runtime
