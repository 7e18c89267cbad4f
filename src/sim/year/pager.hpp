#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "sim/year/callers.hpp"
#include "sim/year/witnesses.hpp"

namespace grapevine::sim::year {

/// Whether a fault ends by itself, or is no fault at all.
enum class Need : std::uint8_t { nobody, person };

/// Reads the status of all daemons, and pages by the rules that we ship for Prometheus. It keeps
/// the scores `missed` and `needless`.
class Pager {
public:
    /// An outage may last this long without a critical alert that names it.
    static constexpr Duration kQuietAllowance = std::chrono::minutes(3);
    /// The same for a service that has fewer working instances than it needs.
    static constexpr Duration kShortageAllowance = std::chrono::minutes(5);
    /// An alert may outlast its cause by the minute after a relapse, and by the recovery.
    static constexpr Duration kOutlastAllowance = std::chrono::seconds(90);
    /// The status of each host must show a blocked port after this time.
    static constexpr Duration kDiagnosisAllowance = std::chrono::seconds(90);
    /// Daemons take a jump of the clocks for a stall, after which they catch up before they page.
    static constexpr Duration kJumpAllowance = std::chrono::seconds(10);
    static constexpr Duration kScrapePause = std::chrono::seconds(5);
    /// The rules leave a daemon out for this time after a failed scrape, because its news is old.
    static constexpr Duration kReturnTime = std::chrono::seconds(15);

    Pager(Fleet& fleet, const Callers& callers, Scorecard& card)
        : fleet_(fleet), callers_(callers), card_(card) {}

    /// The next episode begins.
    void begin(Need need);
    void step();
    /// No alert fires or waits.
    [[nodiscard]] bool is_calm() const { return alerts_.empty() && !has_problems_; }
    /// A person dismisses the problems that are left after a repair.
    void clean_up();

private:
    /// What a page says. A critical alert is about a service or a partition, and a warning about
    /// its incident.
    struct Subject {
        control::AlertKind kind = control::AlertKind::condition;
        std::string name;
        friend auto operator<=>(const Subject&, const Subject&) = default;
    };
    /// A subject, and the id of its alert.
    using Alert = std::pair<Subject, std::string>;

    /// Nothing if no daemon can be scraped.
    [[nodiscard]] std::optional<std::set<Alert>> scrape();
    void keep_warnings(const control::StatusView& view, std::set<Alert>& alerts) const;
    void add_warnings(const control::StatusView& view, std::set<Alert>& alerts) const;
    [[nodiscard]] std::uint64_t working_instances(Service service, bool must_be_heard);
    [[nodiscard]] bool has_cause(const Subject& subject);
    void judge_page(const Subject& subject);
    void judge_silence(Service service);
    void judge_diagnosis(Service service);
    void note_end(const Subject& subject);

    Fleet& fleet_;
    const Callers& callers_;
    Scorecard& card_;
    Witnesses witnesses_{fleet_, callers_};
    std::set<Alert> alerts_;
    /// The subjects that have paged, and since when they have had no cause. kEndOfTime: they have
    /// one.
    std::map<Subject, Moment> paged_;
    /// The subjects of this episode whose last alert ended after a witness had been away.
    std::set<Subject> may_repeat_;
    /// The subjects whose cause has ended since their last page, while faults overlapped. Another
    /// fault can bring a new cause before the old alert ends.
    std::set<Subject> recovered_;
    /// The hosts that last kept a critical alert open, or last had a condition.
    std::map<Subject, std::set<std::string>> sources_;
    std::map<Service, Moment> short_since_;
    std::map<Service, Moment> blocked_since_;
    /// The services that were short when this episode began.
    std::set<std::string> short_before_;
    std::map<HostIndex, Moment> failed_at_;  ///< The last scrape without an answer.
    Moment scrape_at_{};
    Moment jumped_at_{};
    Need need_ = Need::nobody;
    bool has_problems_ = false;
};

}  // namespace grapevine::sim::year
