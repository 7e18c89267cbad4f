#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/status.hpp"

namespace grapevine::status {

/// Gives each problem one identity from its first symptom to the recovery, and decides when it
/// pages. Status, metrics, handlers and the history all show what it has made.
///
/// A problem continues an incident if they share the id of a symptom, or if it concerns a service
/// that the incident has left short. An incident without symptoms lasts while the instances of such
/// a service are only starting. Times are those of the overlay, in milliseconds.
class Incidents {
public:
    /// How long this host must see something before it pages.
    static constexpr std::int64_t kDownMs = 60'000;  ///< Also a partition.
    /// Longer than the gap between the old and the new process of a deploy.
    static constexpr std::int64_t kShortMs = 180'000;
    /// Longer than a reboot.
    static constexpr std::int64_t kWarningMs = 300'000;
    /// Hosts see the first symptoms in different orders. So they may still agree on the id.
    static constexpr std::int64_t kNamingMs = 15'000;
    /// An incident that has paged ends after this time without symptoms.
    static constexpr std::int64_t kCalmMs = 10'000;
    /// A symptom that returns within this time continues its incident, which then needs as long a
    /// calm.
    static constexpr std::int64_t kRelapseMs = 60'000;

    /// An incident that had paged when the last daemon ended. It pages at once if it still holds.
    void resume(std::int64_t now_ms, const std::string& id, const std::string& service,
                std::int64_t since_ms, control::Severity severity);
    /// Replaces the problems of `find_problems` by incidents, errors first and then the oldest.
    void follow(std::int64_t now_ms, control::StatusView& view);
    /// A person has dealt with those that have just lost their symptoms.
    void drop_calm();
    /// When `follow` may have another result for the same problems.
    [[nodiscard]] std::int64_t deadline_ms() const { return deadline_ms_; }

private:
    struct Incident {
        control::ProblemView shown;
        std::set<std::string> ids{};      ///< Its own, and those of its last symptoms.
        std::set<std::string> lacking{};  ///< The services that it has left short.
        std::int64_t seen_ms = 0;         ///< Since when this host knows of it.
        std::int64_t mild_ms = 0;         ///< Since when it has had no critical alert.
        std::optional<std::int64_t> severe_ms{};
        std::int64_t last_severe_ms = 0;
        std::optional<std::int64_t> calm_ms{};
        std::optional<control::Alert> warning{};
        std::optional<control::Alert> critical{};
        bool is_listed = false;
        bool has_relapsed = false;
        bool is_resumed = false;
        bool is_resumed_error = false;  ///< Until its first alert in this daemon.
        /// This host reached at most half of the members. When it reaches all again, its view
        /// counts for the pager, so what it saw must end at once.
        bool is_of_minority = false;
        std::optional<control::ProblemView> present{};  ///< During `follow`.
    };
    using Services = std::map<std::string_view, const control::ServiceTally*>;

    void assign(std::vector<control::ProblemView> problems);
    void take_symptoms(Incident& incident);
    void wait_for_end(Incident& incident, const Services& services);
    void page(const Services& services);
    void page(Incident& incident, const std::optional<control::Alert>& severe);
    [[nodiscard]] bool has_come(std::int64_t at_ms);

    std::list<Incident> incidents_;  ///< Oldest first.
    std::int64_t now_ms_ = 0;
    std::int64_t deadline_ms_ = INT64_MAX;
};

}  // namespace grapevine::status
