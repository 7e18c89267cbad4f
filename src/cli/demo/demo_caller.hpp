#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "runtime/clock.hpp"

namespace grapevine::cli {

inline constexpr std::string_view kDemoServiceName = "web.service.grapevine.internal";
inline constexpr int kDemoRequestsPerSecond = 50;

/// What the caller has seen so far.
struct CallerState {
    std::uint64_t begun = 0;
    std::uint64_t ended = 0;  ///< Requests are counted in the order in which they began.
    std::uint64_t failed = 0;
    std::vector<std::uint16_t> listed;           ///< The ports in the last answer of DNS.
    Instant listed_at{};                         ///< When that answer arrived.
    std::map<std::uint16_t, std::string> pages;  ///< The last one of each port.
};

/// A client that uses only DNS and HTTP. For each request it asks DNS for the SRV records of the
/// service, and calls the first one on loopback. It repeats no request, and a slow request does not
/// delay the next one. A request without a record counts as failed.
class DemoCaller {
public:
    /// Calls until it is destroyed.
    DemoCaller(const Endpoint& dns, runtime::SteadyClock clock);

    [[nodiscard]] CallerState state() const;

private:
    void call_until(const std::stop_token& stop);
    bool call_once();

    const Endpoint dns_;
    const runtime::SteadyClock clock_;
    mutable std::mutex mutex_;
    CallerState state_;
    std::jthread thread_;
};

}  // namespace grapevine::cli
