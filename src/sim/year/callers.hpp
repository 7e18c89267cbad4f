#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/year/fleet.hpp"
#include "sim/year/scorecard.hpp"

namespace grapevine::sim::year {

/// Applications that send requests where their daemon points, in turn and without a retry. They
/// keep the score `harmed`.
///
/// A host has two callers for each service. One asks for each request, as by DNS. The other has a
/// session, as a library or proxy does, and keeps its last list while the daemon gives no answer.
class Callers {
public:
    /// One beside each kind of program, one alone, and one on a temporary host.
    static constexpr std::array<HostIndex, 5> kHosts = {0, 1, 2, 3, Fleet::kHostsMax};

    Callers(Fleet& fleet, Scorecard& card);

    /// Each caller sends one request.
    void step();

    struct Outage {
        Duration length{};
        std::string text;
    };
    /// The longest time for which a service has now failed all requests of a caller.
    [[nodiscard]] Outage longest_outage() const;

private:
    struct Pair {
        HostIndex host = 0;
        Service service = Service::web;
        std::uint32_t daemon_start = 0;  ///< The run of the daemon that has the session.
        control::ServiceReaders::Attachment session{};
        std::optional<std::vector<HostIndex>> list{};
        Moment away_at{};  ///< When its daemon last gave no answer.
        /// When its daemon had last answered for kFaultAllowance, its time to learn of a fault.
        Moment informed_at{};
        std::size_t turn = 0;
        Duration failing_for{};
    };

    /// False if the daemon gives no answer.
    bool look_up(Pair& pair);
    void send(Pair& pair, std::uint64_t count);
    [[nodiscard]] bool can_use(const Pair& pair, HostIndex server) const;
    [[nodiscard]] bool is_excused(const Pair& pair, HostIndex server) const;
    [[nodiscard]] bool has_broken_since_answer(const Pair& pair, HostIndex server) const;
    /// A host that has been listed, and would have served the request.
    [[nodiscard]] std::optional<HostIndex> alternative(const Pair& pair) const;

    Fleet& fleet_;
    Scorecard& card_;
    std::vector<Pair> pairs_;
    /// By process: when a caller first got it, since its start or its last drain.
    std::map<std::int64_t, Moment> listed_at_;
};

}  // namespace grapevine::sim::year
