#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "sim/year/fleet.hpp"
#include "sim/year/scorecard.hpp"
#include "sim/year/sight.hpp"
#include "sim/year/wrong_answers.hpp"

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
    /// How long a lookup waits for a daemon that restarts, as in the judge of real daemons.
    static constexpr Duration kLookupTimeout = std::chrono::milliseconds(1500);

    Callers(Fleet& fleet, Scorecard& card, WrongAnswers& wrong_answers);

    /// Each caller sends one request.
    void step();

    struct Outage {
        HostIndex host = 0;
        Duration length{};
    };
    /// The hosts on which the service now fails all requests.
    [[nodiscard]] std::vector<Outage> outages(Service service) const;
    /// For a fleet without faults: describes a caller's list that is not the true one, if any is.
    [[nodiscard]] std::optional<std::string> untrue_list() const;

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
        std::int64_t waiting = 0;  ///< Lookups that wait for a daemon that restarts.
        WrongAnswers::Spell spell{};
    };
    /// A host that has been listed, and would have served a request.
    struct Alternative {
        HostIndex server = kNoHost;
        bool is_owed = false;  ///< While faults overlap, only if Sight::is_reported.
        Moment known_from{};   ///< A daemon that goes before then need not have listed it.
    };
    /// A request that the caller's daemon should have prevented.
    struct Mistake {
        Score score = Score::harmed;
        std::string text;
        bool may_be_brief = true;  ///< Otherwise it breaks a promise that always holds.
    };
    /// Empty if the request is served, falls into an allowance, or could not have been served.
    using Ruling = std::variant<std::monostate, Excuse, Mistake>;

    void step(Pair& pair);
    /// False if the daemon gives no answer.
    bool look_up(Pair& pair);
    void send(Pair& pair, std::uint64_t count);
    void wait_for_daemon(Pair& pair);
    /// It is wrong also when the caller happens to choose a good instance from it.
    [[nodiscard]] bool has_wrong_list(const Pair& pair) const;
    /// `server` is kNoHost for an empty list.
    [[nodiscard]] Ruling judge(const Pair& pair, HostIndex server) const;
    [[nodiscard]] Ruling judge_drained(const Pair& pair, HostIndex server) const;
    [[nodiscard]] Ruling judge_stranger(const Pair& pair, HostIndex server) const;
    [[nodiscard]] Ruling judge_failure(const Pair& pair, HostIndex server) const;
    [[nodiscard]] bool is_blocked(const Pair& pair, HostIndex server) const;
    [[nodiscard]] bool can_use(const Pair& pair, HostIndex server) const;
    [[nodiscard]] Moment excused_until(const Pair& pair, HostIndex server) const;
    /// One that is owed, if there is any.
    [[nodiscard]] std::optional<Alternative> alternative(const Pair& pair) const;
    [[nodiscard]] std::string request_of(const Pair& pair) const;

    Fleet& fleet_;
    Scorecard& card_;
    WrongAnswers& wrong_answers_;
    std::vector<Pair> pairs_;
    std::map<HostIndex, Sight> sights_;
    /// By process: when a caller first got it, since its start, its last fault or its last drain.
    std::map<std::int64_t, Moment> listed_at_;
};

}  // namespace grapevine::sim::year
