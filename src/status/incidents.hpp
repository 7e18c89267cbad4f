#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/status.hpp"
#include "status/tallies.hpp"

namespace grapevine::status {

/// Gives each problem one identity from its first symptom to the recovery. An incident explains the
/// critical alerts of its services or its group, which Alerts has decided. One that lasts without
/// any has a warning of its own. Status, metrics, handlers and the history all show the incidents.
///
/// A problem continues an incident if they share the id of a symptom, or if it concerns a service
/// that the incident has left short. An incident without symptoms lasts while the instances of such
/// a service are only starting. Times are those of the overlay, in milliseconds.
class Incidents {
public:
    /// Hosts see the first symptoms in different orders. So they may still agree on the id.
    static constexpr std::int64_t kNamingMs = 15'000;

    /// An incident that had paged when the last daemon ended. It goes on if it still holds.
    void resume(std::int64_t now_ms, const std::string& id, const std::string& service,
                std::int64_t since_ms);
    /// Replaces the problems of `find_problems` by incidents, errors first and then the oldest.
    /// `is_catching_up`: as for Alerts.
    void follow(std::int64_t now_ms, const Tallies& tallies, bool is_catching_up,
                control::StatusView& view);
    /// A person has dealt with those that have just lost their symptoms.
    void drop_calm();
    /// When `follow` may have another result for the same problems.
    [[nodiscard]] std::int64_t deadline_ms() const { return deadline_ms_; }
    void check_invariants() const;

private:
    struct Incident {
        control::ProblemView shown;
        std::set<std::string> ids{};        ///< Its own, and those of its last symptoms.
        std::set<std::string> lacking{};    ///< The services that it has left short.
        std::set<std::string> explained{};  ///< The ids of critical alerts, also pending ones.
        std::int64_t seen_ms = 0;           ///< Since when this host knows of it.
        std::int64_t mild_ms = 0;           ///< Since when it has explained no alert that fires.
        std::optional<std::int64_t> calm_ms{};
        std::optional<control::Alert> warning{};
        bool is_listed = false;
        bool has_relapsed = false;
        bool is_resumed = false;
        std::optional<control::ProblemView> present{};  ///< During `follow`.
    };

    void assign(std::vector<control::ProblemView> problems);
    void take_symptoms(Incident& incident);
    void wait_for_end(Incident& incident, const Tallies& tallies, bool is_catching_up);
    void explain(std::vector<control::CriticalAlert>& alerts);
    void warn(Incident& incident);
    [[nodiscard]] bool has_come(std::int64_t at_ms);

    std::list<Incident> incidents_;  ///< Oldest first.
    std::int64_t now_ms_ = 0;
    std::int64_t deadline_ms_ = INT64_MAX;
};

}  // namespace grapevine::status
