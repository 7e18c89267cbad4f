#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "control/services.hpp"
#include "service/publication.hpp"

namespace grapevine::service {

/// Of two results of checks. No result is worse than a warning, and better than critical.
[[nodiscard]] Status worse_of(Status one, Status other);

/// When the checks of this host's services run, and what their results mean.
///
/// - *Rise and fall.* A status changes after `rise` good or `fall` bad results in a row. While a
///   result differs from the status, the check runs four times as often, so that a single failure
///   changes nothing. A port that has just closed is asked again after kDoubtIntervalMin.
/// - *Jitter.* Intervals vary by a tenth, so that checks of many services spread.
/// - *One at a time.* A check runs again only after its last run has ended.
/// - *Flaps.* A service that has changed kFlapsMax times in kFlapWindow must work for a while
///   before it is passing again: 30 s, twice as long each time, at most 5 minutes. So its readers
///   see one change and not fifty.
/// - *Ends.* process, connection and ttl need no runs: their evidence counts at once.
///
/// A check that a client of Consul has registered follows Consul's rules instead. Its first result
/// counts at once, and the next run begins one interval after the end of the last, whatever the
/// result. It keeps its status when its definition changes. A service that has only such checks
/// never flaps.
///
/// The status of a service is the worst of its checks. A machine (protocol/machine.hpp).
class Health {
public:
    /// In doubt, runs are no closer than the shortest interval that a check can have.
    static constexpr Duration kDoubtIntervalMin = std::chrono::milliseconds(100);
    /// Until a check has its first status, so that a long interval does not delay a new instance.
    static constexpr Duration kStartingIntervalMax = std::chrono::milliseconds(500);
    /// Consul runs no check more often.
    static constexpr Duration kConsulIntervalMin = std::chrono::seconds(1);
    static constexpr std::size_t kFlapsMax = 5;
    static constexpr Duration kFlapWindow = std::chrono::minutes(1);
    static constexpr Duration kFlapHoldMin = std::chrono::seconds(30);
    static constexpr Duration kFlapHoldMax = std::chrono::minutes(5);
    /// After a restart of the daemon an application has this time to connect again.
    static constexpr Duration kReconnectMax = std::chrono::seconds(10);
    /// After a registration.
    static constexpr Duration kConnectMax = std::chrono::seconds(10);
    /// A service whose process or connection has ended cannot work again by itself. It is shown for
    /// this time, which is enough for a crash at night, and then forgotten.
    static constexpr Duration kEndedMax = std::chrono::hours(24);
    /// The same if it said that it stops.
    static constexpr Duration kStoppedMax = std::chrono::minutes(10);
    /// A program that has not become ready for this long does not count as starting any more.
    static constexpr Duration kOpeningMax = std::chrono::minutes(1);
    /// The output of a check that ended after the service said so. Part of the stored format.
    static constexpr std::string_view kStoppedOutput = "it has stopped";

    /// Run this check once, and report it with `ran` and this number.
    struct Run {
        std::string service;
        std::size_t check = 0;
        std::uint64_t number = 0;
    };
    /// Its status has changed, or it is no longer opening.
    struct Changed {
        std::string service;
        bool is_only_check = false;  ///< Neither: only one of its checks has another status.
    };
    /// It ended kEndedMax ago, or a check has been critical for its `remove_after_ms`: remove it.
    struct Forgotten {
        std::string service;
    };
    using Action = std::variant<Run, Changed, Forgotten>;

    struct Result {
        Status status = Status::critical;  ///< passing, warning or critical
        std::string output;
        bool is_port_closed = false;
        /// There was no answer, or one that says "not yet", as from a program that still loads.
        bool is_unready = false;
        bool has_timed_out = false;     ///< A server has not answered in time.
        std::uint16_t http_status = 0;  ///< Of its answer, if it has one.
    };

    /// What a check knows, as far as it outlives a restart of the daemon.
    struct Memory {
        std::string name;  ///< Of the check.
        Status status = Status::starting;
        std::string output{};
        bool is_ended = false;
        Instant result_at = kNever;  ///< kNever: there is no result. So for the next two.
        Instant expires_at = kNever;
        Instant remove_at = kNever;
        bool has_stopped = false;    ///< It has ended after the service said so.
        bool has_timed_out = false;  ///< It has worked, and is critical only by timeouts.
        friend bool operator==(const Memory&, const Memory&) = default;
    };

    explicit Health(std::uint64_t seed) : random_(seed) {}

    /// Adds a service, or replaces its checks. `memories`: of before this daemon started. Checks
    /// without one start without a status.
    void add(Instant now, const std::string& service, std::vector<control::ServiceCheck> checks,
             const std::vector<Memory>& memories = {});
    void remove(const std::string& service);

    // -- Evidence. What is not known any more, or has ended, is ignored. --
    void ran(Instant now, const Run& run, Result result);
    /// The host could not run it, which says nothing about the service.
    void not_ran(const Run& run);
    /// The process of a service has ended.
    void process_ended(Instant now, const std::string& service, std::string output);
    /// An application has connected, or the last one has disconnected.
    void connected(Instant now, const std::string& service);
    void disconnected(Instant now, const std::string& service,
                      std::string output = "its application has closed the connection");
    /// An application's own report. False if there is no such check of type ttl.
    bool reported(Instant now, const std::string& service, const std::string& check, Result result);
    /// The application that made the last report of this check has ended.
    void withdraw(Instant now, const std::string& service, const std::string& check);
    /// Its process or connection has ended after it said so. Its changes so far are no sign of
    /// flapping.
    void stopped(Instant now, const std::string& service, control::CheckType type);
    /// Its program may have been replaced: runs its good probes now, and a failure counts at once.
    void distrust(Instant now, const std::string& service);
    /// Its connection has ended because this daemon hung. It has kReconnectMax to open another.
    void await_connection(Instant now, const std::string& service);
    /// The process that held its connection before this daemon started has ended.
    void holder_ended(Instant now, const std::string& service);
    /// Runs all checks of a service at the next `advance`.
    void run_now(Instant now, const std::string& service);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    /// True once after a check of a flapping service has got another status. Readers need that for
    /// their last resort. It is no `Changed`, because it is neither logged nor stored.
    [[nodiscard]] bool take_damped_change();

    /// The services that do not pass, or have a check that does not pass or is distrusted.
    [[nodiscard]] std::set<std::string_view> not_passing() const;
    /// Of a service that was added.
    [[nodiscard]] Status status_of(const std::string& service) const;
    [[nodiscard]] std::vector<control::CheckView> checks_of(Instant now,
                                                            const std::string& service) const;
    [[nodiscard]] std::vector<Memory> memories_of(const std::string& service) const;
    /// Of each check, in their order.
    [[nodiscard]] std::vector<Status> statuses_of(const std::string& service) const;
    /// All checks have a result that is not older than `since`.
    [[nodiscard]] bool has_run_since(const std::string& service, Instant since) const;
    /// Since when it cannot work again by itself; nothing: it can.
    [[nodiscard]] std::optional<Instant> ended_at(const std::string& service) const;
    /// It is a program that has just begun, and its checks have only found it closed or unready.
    [[nodiscard]] bool is_opening(const std::string& service) const {
        return services_.at(service).opening_until != kNever;
    }
    /// A check has had no result since `distrust`.
    [[nodiscard]] bool is_distrusted(const std::string& service) const;
    /// Its checks pass or warn now, even if it is still held as flapping.
    [[nodiscard]] bool passes_now(const std::string& service) const;
    /// Each check has a result, and none suggests that the program is gone.
    [[nodiscard]] bool seems_to_run(const std::string& service) const;
    /// It has worked, and only timeouts of native checks speak against it. It may just be busy.
    [[nodiscard]] bool has_only_timed_out(const std::string& service) const;
    /// It runs and answers, and only the check with this name says no.
    [[nodiscard]] bool fails_only(const std::string& service, std::string_view check) const;
    /// It has ended after it said so.
    [[nodiscard]] bool has_stopped(const std::string& service) const {
        return has_stopped(services_.at(service));
    }

private:
    struct Change {
        Status status = Status::starting;
        std::string output;
        Instant at{};
    };
    struct Check {
        control::ServiceCheck rule;
        Status status = Status::starting;
        Status pending = Status::starting;  ///< Of the last results, `count` in a row.
        std::uint64_t count = 0;
        /// By Consul's rules: the last results were this many good ones, or minus as many bad ones.
        std::int64_t streak = 0;
        Status judged = Status::starting;  ///< When the service was last judged.
        Instant due = kNever;              ///< The next run, or when silence counts as critical.
        std::uint64_t running = 0;         ///< Number of the run; 0: none.
        Instant run_at{};                  ///< When the last run began.
        bool is_ended = false;             ///< It cannot pass again.
        bool has_stopped = false;          ///< It has ended after the service said so.
        bool is_port_closed = false;       ///< At the last run.
        bool has_timed_out = false;        ///< At its last failure, and it had worked before.
        bool is_distrusted = false;
        Instant remove_at = kNever;  ///< If it stays critical.
        std::string output;
        std::optional<Instant> result_at;
        std::deque<Change> history;
    };
    struct Service {
        std::vector<Check> checks;
        Status status = Status::starting;  ///< As published.
        std::deque<Instant> changes;       ///< Within kFlapWindow.
        Duration hold = kFlapHoldMin;
        std::optional<Instant> held_until;
        std::optional<Instant> released_at;  ///< When it was last allowed to pass again.
        std::optional<Instant> ended_at;
        Instant opening_until = kNever;  ///< kNever: it is not opening.
        bool has_damped_change = false;
    };

    Check* find(const std::string& service, control::CheckType type, const std::string& name = {});
    [[nodiscard]] Check begin_check(Instant now, control::ServiceCheck rule, const Memory* memory);
    /// A check of type ttl or connection has waited in vain.
    void expire(Instant now, Check& check);
    [[nodiscard]] static bool has_stopped(const Service& service);
    [[nodiscard]] static bool suggests_absence(const Check& check);
    [[nodiscard]] static Instant forget_at(const Service& service);
    Check* end_run(const Run& run);
    /// `crash`: why it has ended; nothing if it had announced its stop.
    void end(Instant now, const std::string& service, control::CheckType type,
             std::optional<std::string> crash);
    [[nodiscard]] Duration jittered(std::uint64_t interval_ms);
    /// Takes a result into the status of the check.
    void take(Instant now, Check& check, Result result);
    void take_by_consul(Instant now, Check& check, Result result);
    /// A result that counts at once.
    void set(Instant now, Check& check, Status status, std::string output);
    void judge(Instant now, const std::string& name, Service& service);
    void end_opening(const std::string& name);
    /// Whether a service that flaps must still prove itself.
    static bool is_held(Instant now, Service& service, bool is_good);
    void advance(Instant now, const std::string& name, Service& service);

    Random random_;
    std::map<std::string, Service> services_;
    std::uint64_t next_run_ = 1;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
