#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "service/registry.hpp"
#include "status/alerts.hpp"
#include "status/census.hpp"
#include "status/chronicle.hpp"
#include "status/clerk.hpp"
#include "status/history.hpp"
#include "status/incident_log.hpp"
#include "status/incidents.hpp"
#include "status/problems.hpp"
#include "status/retirement.hpp"

namespace grapevine::status {

/// Keeps the list of problems and the history of one overlay, from what its service::Registry
/// knows. A machine (protocol/machine.hpp) without a deadline: its driver calls `advance` after
/// each input of the registry, and `tick` once a second.
class Watch {
public:
    /// Changes are written together, to spare the disk. Those that are folded wait longer.
    static constexpr Duration kSavePause = std::chrono::seconds(1);
    static constexpr Duration kFoldedSavePause = std::chrono::seconds(30);
    /// A longer time between two ticks means that the daemon did not run.
    static constexpr Duration kStallMin = std::chrono::seconds(5);
    /// Old entries are removed this often, and not before: a clock is often wrong just after a
    /// boot.
    static constexpr Duration kSweepPause = std::chrono::minutes(10);
    /// Drains become overdue and hosts retire without an input, so the view is made this often.
    static constexpr Duration kReviewPause = std::chrono::seconds(10);

    /// Write this, and pass the result to `saved`.
    struct Save {
        storage::Batch batch;
    };
    /// For the log.
    struct Recorded {
        control::HistoryEntry entry;
    };
    /// `StatusView::index` has risen.
    struct Changed {};
    /// Write these entries of the shared map. Needs no answer.
    struct Expect {
        service::EntryWrites entries;
    };
    using Action = std::variant<Save, Recorded, Changed, Expect>;

    /// `registry` outlives it. `stored`: the bucket of the history.
    Watch(service::Moment moment, std::string overlay, service::Registry& registry,
          const std::vector<storage::Entry>& stored);
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

    struct Surroundings {
        std::string host_name;
        std::string zone_label{};
        /// Those of this host that concern the overlay, without its name in their subjects.
        std::vector<control::Condition> conditions{};
        /// Of this host, with one for each service.
        std::vector<service::Testimony> testimonies{};
    };
    /// The registry must `advance` after this call, and after `dismiss`.
    void tick(service::Moment moment, const Surroundings& surroundings);
    /// The caller withdraws the testimony that the result names.
    Outcome<Dismissed> dismiss(Instant now, const std::string& problem,
                               const control::Remit& remit = {});
    /// The caller writes the entries, and calls `end_dealt_with` then.
    Outcome<RetirementPlan> retire(Instant now, const control::RetireRequest& request);
    /// The incidents that a person has just ended need no calm.
    void end_dealt_with(Instant now);
    /// See Clerk.
    void note_expiry(Instant now, const std::string& service);
    [[nodiscard]] std::vector<std::string> absent() const { return clerk_.absent(); }
    void add(Instant now, MemberId publisher, Chronicle::Reconfiguration reconfiguration);
    void add(Instant now, const service::Selector::Shift& shift);
    void add(Instant now, const control::Eviction& eviction);
    void advance(Instant now);
    /// The daemon ends. Nothing is recorded after that.
    void close(Instant now);
    void saved(Instant now, bool is_written);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    /// If something has changed since the last call, it costs about a microsecond for each service
    /// and for each instance that is not calm (Census).
    [[nodiscard]] const control::StatusView& view(Instant now);
    /// Somebody reads the status. For service::Catalogue::kReaderLife, this host then probes the
    /// instances of silent daemons itself, because only its own evidence keeps them from paging.
    void note_reading(Instant now) { read_at_ = now; }
    [[nodiscard]] control::ServiceDiagnosis diagnose(Instant now, const std::string& service) const;
    /// Names what crowds the history from this host. The other hosts learn it as any condition.
    void add_conditions(Instant now, std::vector<control::Condition>& found) const;
    [[nodiscard]] const History& history() const { return history_; }
    /// All that the view is made from. The instances of the service `named` do not count as calm.
    [[nodiscard]] Overview overview(Instant now, const std::string& named = {}) const;
    /// The overview has all hosts, and follows their changes.
    [[nodiscard]] bool is_following() const { return is_settled_; }
    void check_invariants() const;

private:
    [[nodiscard]] std::int64_t ms_of(Instant instant) const {
        return registry_.time().ms_of(instant);
    }
    [[nodiscard]] std::optional<HostView> host_of(MemberId id) const;
    /// Those that are listed or have the service `named`, with the conditions and dismissals of
    /// this host as they are now. Only this host while the overlay does not run.
    [[nodiscard]] std::vector<HostView> hosts(const std::string& named = {}) const;
    void count_all();
    [[nodiscard]] std::multiset<std::string> first_calm_names() const;
    /// Derives from the overview what the next ticks need.
    void note_troubles(Instant now, const Overview& all);
    void resume(Instant now, control::StatusView& first);
    /// Publishes the testimony of this host, as far as that of another does not stand.
    void testify(Instant now, const Tallies& tallies);
    [[nodiscard]] bool follow_contact(Instant now, const control::StatusView& next);
    void add_dismissals(const std::vector<service::Dismissal>& more);
    [[nodiscard]] std::int64_t last_change_ms(Instant now, const std::string& service) const;
    void follow_dismissals(service::Moment moment);
    /// Stores when this host last had services or readers.
    void follow_use(Instant now);
    void begin(Instant now);
    void settle(Instant now);
    void look_at(Instant now, MemberId id, service::InstanceScope scope = {});
    void end(Instant now);
    void take_changes(Instant now);
    void save(Instant now);

    std::string overlay_;
    service::Registry& registry_;
    History history_;
    Chronicle chronicle_{history_};
    IncidentLog incident_log_{history_};
    Alerts alerts_{registry_.time()};
    Incidents incidents_;
    Clerk clerk_;
    std::unique_ptr<Census> census_;           ///< While `is_settled_`.
    std::set<std::string> common_conditions_;  ///< See service::NoteWriter::set_conditions.
    std::vector<service::Testimony> testimonies_;
    std::set<service::Probes::Key> proven_;
    std::set<service::Probes::Key> open_ports_;
    bool is_in_use_ = false;
    bool is_cut_off_ = false;
    std::set<std::string> in_doubt_;  ///< The services with lost instances that may still work.
    Instant read_at_ = Instant::min();
    Instant caught_up_at_{};
    std::string host_name_;
    std::string zone_label_;

    bool is_recording_ = false;  ///< The overlay runs, and what is stored of it has been read.
    bool is_settled_ = false;    ///< Its members have been found too.
    bool is_closed_ = false;
    Instant ticked_at_;
    Instant sweep_at_;
    Instant save_at_ = kNever;
    bool is_saving_ = false;
    std::set<MemberId> catching_up_;  ///< Compared again at the next tick.
    /// Announcements that came before the hosts were known, at most kProblemsMax.
    std::vector<std::pair<MemberId, Chronicle::Reconfiguration>> early_;

    control::StatusView view_;
    /// Those that the last view has asked for, by service. A search of the history is slow.
    std::map<std::string, std::int64_t> shortage_dates_;
    bool is_view_old_ = true;
    bool are_dismissals_old_ = false;
    std::vector<control::Condition> conditions_;
    std::int64_t zero_ms_ = 0;  ///< The time of instant zero when `view_` was made.
    Instant settled_at_{};
    Instant review_at_{};
    Instant rest_until_{};  ///< Before this, only a question renews the view.
    bool has_first_view_ = false;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::status
