#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/year/fleet.hpp"
#include "sim/year/scorecard.hpp"
#include "sim/year/sight.hpp"

namespace grapevine::sim::year {

/// Applications that send requests where their daemon points, in turn and without a retry. They
/// keep the scores `harmed` and `misrouted`.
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
    /// The longest time for which the service has now failed all requests of a caller.
    [[nodiscard]] Outage longest_outage(Service service) const;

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
    /// A host that has been listed, and would have served a request.
    struct Alternative {
        HostIndex server = kNoHost;
        bool is_provable = false;  ///< See Sight::has_lost_track_of.
        Moment known_from{};       ///< A daemon that goes before then need not have listed it.
    };

    void step(Pair& pair);
    /// False if the daemon gives no answer.
    bool look_up(Pair& pair);
    void send(Pair& pair, std::uint64_t count);
    void judge_drained(const Pair& pair, HostIndex server, std::uint64_t count);
    void judge_stranger(const Pair& pair, HostIndex server, std::uint64_t count);
    void judge_failure(const Pair& pair, HostIndex server, std::uint64_t count);
    [[nodiscard]] bool can_use(const Pair& pair, HostIndex server) const;
    [[nodiscard]] Moment excused_until(const Pair& pair, HostIndex server) const;
    /// One that is provable, if there is any.
    [[nodiscard]] std::optional<Alternative> alternative(const Pair& pair) const;
    [[nodiscard]] std::string request_of(const Pair& pair) const;

    Fleet& fleet_;
    Scorecard& card_;
    std::vector<Pair> pairs_;
    std::map<HostIndex, Sight> sights_;
    /// By process: when a caller first got it, since its start, its last fault or its last drain.
    std::map<std::int64_t, Moment> listed_at_;
};

}  // namespace grapevine::sim::year
