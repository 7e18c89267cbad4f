#pragma once

#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "containers/container.hpp"
#include "containers/ending.hpp"
#include "control/services.hpp"

namespace grapevine::containers {

/// What the daemon should have of one engine.
struct Wanted {
    struct Instance {
        std::string container;
        State state = State::working;
        control::ServiceSpec spec;
        WallTime created_at{};  ///< Of the container.
    };
    std::map<std::string, Instance> instances{};  ///< By their ids.
    std::map<std::string, Refusal> problems{};    ///< By the name of the container.
    std::optional<Refusal> engine_problem{};
    bool is_complete = false;  ///< Each container was inspected at least once.
};

/// Knows which containers of one engine run. A machine without clock and sockets.
///
/// It subscribes to events and then lists the containers, again after each reconnect. Events and
/// lists are only reasons to inspect a container; only the answer to that, a signal to stop, or the
/// end of its process changes what is listed. While the engine is away, containers with a watched
/// process stay until it ends, and the others for `linger`.
///
/// Bounds: limits.hpp.
class Inventory {
public:
    /// Finds what no event has reported, as with Podman's `events_logger = "none"`.
    static constexpr Duration kListInterval = std::chrono::seconds(30);
    /// Podman sends the event of a health check before it stores the result.
    static constexpr Duration kSecondLook = std::chrono::milliseconds(500);
    static constexpr Duration kRetryPause = std::chrono::seconds(1);
    /// How often Podman is asked which containers it stops. Less often if the answers would take
    /// more than a twentieth of its time.
    static constexpr Duration kStopPollInterval = std::chrono::milliseconds(500);
    static constexpr Duration kStopPollIntervalMax = std::chrono::seconds(3);
    /// A failing inspection or a lost network is a problem only after this time: removals and
    /// restarts cause both.
    static constexpr Duration kPatience = Ending::kPatience;

    /// Open the stream of events. Answer with `subscribed` and `event`, and at last `lost`.
    struct Subscribe {};
    /// Answer with `listed`.
    struct List {};
    /// Answer with `inspected`.
    struct Inspect {
        std::string id;
    };
    /// Answer with `stops_listed`.
    struct ListStops {};
    /// Answer with `explained`.
    struct Explain {
        std::string id;
        Ending::Question question;
        WallTime finished_at;
    };
    /// Replaces the watch of this container; pid 0 ends it. If the process is verified to be that
    /// of the container, answer with `watching`, and later with `process_ended`.
    struct Watch {
        std::string id;
        std::int64_t pid = 0;
    };
    using Action = std::variant<Subscribe, List, Inspect, ListStops, Explain, Watch>;

    Inventory(std::string engine, Duration linger) : engine_(std::move(engine)), linger_(linger) {}

    /// The overlay in which the instances are listed, as soon as it is known.
    void set_overlay(Instant now, const std::string& overlay);
    void set_kind(EngineKind kind) { kind_ = kind; }
    [[nodiscard]] EngineKind kind() const { return kind_; }
    /// The engine dates containers and events by the clock of the host.
    void set_wall(Instant now, WallTime wall) {
        epoch_ = now - std::chrono::milliseconds(wall.unix_ms);
    }

    void subscribed(Instant now);
    void event(Instant now, std::string_view line);
    void lost(Instant now, Refusal why);
    void listed(Instant now, const Outcome<boost::json::value>& answer);
    /// The refusal `not_found` means that there is no such container.
    void inspected(Instant now, const std::string& id, const Outcome<boost::json::value>& answer);
    void stops_listed(Instant now, const Outcome<boost::json::value>& answer);
    /// The answer is empty if the request has failed.
    void explained(Instant now, const std::string& id, std::string_view answer);
    void watching(const std::string& id) { entries_.at(id).is_watched = true; }
    void process_ended(Instant now, const std::string& id);

    /// Call it after each input too.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    /// Nothing if it is the same as at the last call.
    [[nodiscard]] std::optional<Wanted> take_wanted();

private:
    struct Entry {
        Container container{};
        Outcome<std::vector<control::ServiceSpec>> instances{};
        std::string name{};     ///< Empty unless it has asked to be listed. It outlasts the end.
        std::string service{};  ///< The same for a container that replaces it.
        Ending ending{};
        Instant listed_since{};            ///< Of this run.
        Instant gone_at = kNever;          ///< Since when the engine does not know it.
        bool removes_itself = true;        ///< Also if it is gone before its first inspection.
        std::optional<Refusal> failure{};  ///< The crash, or why inspections fail.
        Instant failing_since = kNever;
        /// Its process has ended, though the engine may still say that it runs.
        std::string ended_run{};
        std::string watched_run{};
        Instant quiet_until = kNever;  ///< If it is set, a refusal in `instances` is not shown yet.
        Instant inspect_at = kNever;
        Instant again_at = kNever;
        bool is_inspecting = false;
        bool is_new = true;
        bool is_watched = false;

        [[nodiscard]] bool has_instances() const { return instances && !instances->empty(); }
        [[nodiscard]] Instant due_at() const { return is_inspecting ? kNever : inspect_at; }
    };

    /// It outlasts the entry of its container, as under `--rm`.
    struct RemovedCrash {
        std::string container;
        std::string service;
        Refusal problem;
        Instant gone_at;
    };

    /// Null at the limit.
    Entry* entry_of(const std::string& id);
    /// Null if it has none, or that is unknown.
    Entry* network_owner_of(const Container& container);
    /// With the network that it shares.
    [[nodiscard]] Container resolved(const Container& container);
    void take_description(Instant now, const std::string& id, Container read);
    /// Sets `name` and `service`, if the container asks to be listed.
    void identify(Entry& entry, const Container& container);
    void take_absence(Instant now, const std::string& id);
    [[nodiscard]] Instant end_of(const RemovedCrash& crash) const;
    void end_inspection(Instant now, Entry& entry, std::optional<Refusal> failure);
    void update(Instant now, const std::string& id, Container container);
    void derive_instances(Instant now, const std::string& id);
    [[nodiscard]] Instant stops_due_at() const;
    void note_problem(Instant now, Refusal why);

    std::string engine_;
    std::string overlay_;
    Duration linger_;
    std::map<std::string, Entry> entries_;
    std::vector<RemovedCrash> removed_crashes_;  ///< The last of each service, the oldest first.
    Outbox<Action> outbox_;
    std::optional<Refusal> problem_;
    EngineKind kind_ = EngineKind::docker;
    Instant epoch_{};  ///< 1970.
    Instant list_stops_at_{};
    Instant stops_asked_at_{};
    Instant subscribe_at_{};
    Instant list_at_ = kNever;
    Instant drop_unwatched_at_ = kNever;
    std::size_t inspections_ = 0;
    bool is_subscribed_ = false;
    bool is_listing_ = false;
    bool has_listed_ = false;
    bool is_first_list_ = false;  ///< Of this subscription.
    bool is_full_ = false;
    bool is_complete_ = false;
    bool has_changed_ = false;
};

}  // namespace grapevine::containers
