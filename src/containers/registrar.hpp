#pragma once

#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "containers/inventory.hpp"
#include "control/conditions.hpp"

namespace grapevine::containers {

/// Makes the daemon's instances equal to the wanted ones, with one request at a time. A machine
/// without clock and sockets.
///
/// Each instance gets two checks of the type ttl: `container` has the state of the container, and
/// the lease is renewed in each round. Both last for a day, so instances outlive this program. With
/// `linger` the lease is shorter, and the daemon removes the instance after it has expired.
///
/// The daemon keeps a drain for an id. It is ended here when another container gets that id.
///
/// It changes only instances whose metadata names its engine, by a list that it has just read.
/// Bounds: one entry for each instance that is wanted, or that the daemon has.
class Registrar {
public:
    static constexpr Duration kRetryPause = std::chrono::milliseconds(500);
    static constexpr Duration kRoundMax = std::chrono::seconds(3);
    /// How old the daemon's list may be when an instance is added or removed.
    static constexpr Duration kListAgeMax = std::chrono::milliseconds(250);

    /// To the daemon. Answer with `answered`.
    struct Request {
        std::string method;
        std::string instance{};  ///< If it is set, the path is below "/services/ID".
        std::string path{};
        boost::json::value body{};
    };
    /// For the log.
    struct Line {
        std::string text;
        bool is_warning = false;
    };
    using Action = std::variant<Request, Line>;

    Registrar(std::string engine, std::optional<Duration> linger);

    void want(Wanted wanted);
    /// The refusal is `unavailable` if the daemon is away, and `not_found` for the status 404.
    void answered(Instant now, const Outcome<boost::json::value>& answer);

    /// Call it after each input too.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

private:
    /// In the order of their urgency.
    enum class Step : std::uint8_t { remove, restore, report, renew, put, list, conditions };
    /// An instance that the daemon has.
    struct Held {
        bool is_ours = false;
        std::optional<control::ServiceSpec> spec{};    ///< Nothing: another run has registered it.
        std::optional<State> state = State::starting;  ///< Nothing: it must be reported again.
        bool is_renewed = false;                       ///< In this round.
        std::string container{};                       ///< Its short id.
        bool has_foreign_drain = false;                ///< That of an earlier container.
    };
    struct Drain {
        std::string container;
        WallTime at;
    };
    struct Task {
        Step step;
        std::string id{};
        Wanted::Instance instance{};
    };

    [[nodiscard]] std::optional<Task> next_task(Instant now) const;
    [[nodiscard]] Instant conditions_due_at() const;
    [[nodiscard]] boost::json::array ttl_checks() const;
    [[nodiscard]] Request request_for(const Task& task) const;
    void take_list(Instant now, const boost::json::value& list);
    void note_drain(const std::string& id, const boost::json::value& own);
    void succeeded(const Task& task, const boost::json::value& answer);
    void update_conditions();

    std::string engine_;
    std::optional<Duration> linger_;
    Wanted wanted_;
    std::map<std::string, Held> held_;
    std::map<std::string, Drain> drains_;     ///< They outlast their instances.
    std::map<std::string, Refusal> refused_;  ///< By the id of the instance.
    std::set<std::string> postponed_;         ///< Refused in this round.
    /// By name and subject.
    std::map<std::pair<control::ConditionKind, std::string>, Refusal> conditions_;
    std::optional<Task> running_;
    Outbox<Action> outbox_;
    std::optional<Instant> listed_at_;  ///< Nothing: `held_` may be wrong.
    Instant round_at_{};  ///< A round reads the list, renews all leases, and repeats refused steps.
    Instant conditions_at_{};  ///< The first report ends those of an earlier run.
    std::string daemon_problem_;
    std::string conditions_problem_;
    bool is_list_outdated_ = false;
};

}  // namespace grapevine::containers
