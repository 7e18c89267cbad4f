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
#include "control/services.hpp"

namespace grapevine::containers {

/// What the daemon should have of one engine.
struct Wanted {
    struct Instance {
        std::string container;
        State state = State::working;
        control::ServiceSpec spec;
    };
    std::map<std::string, Instance> instances{};  ///< By their ids.
    std::map<std::string, Refusal> problems{};    ///< By the name of the container.
    std::optional<Refusal> engine_problem{};
    bool is_complete = false;  ///< Each running container was inspected at least once.
};

/// Knows which containers of one engine run. A machine without clock and sockets.
///
/// It subscribes to events and then lists the containers, again after each reconnect. Events and
/// lists are only reasons to inspect a container; only the answer to that, or the end of its
/// process, changes what is listed. While the engine is away, containers with a watched process
/// stay until it ends, and the others for `linger`.
///
/// Bounds: limits.hpp.
class Inventory {
public:
    /// Finds what no event has reported, as with Podman's `events_logger = "none"`.
    static constexpr Duration kListInterval = std::chrono::seconds(30);
    /// Podman sends the event of a health check before it stores the result.
    static constexpr Duration kSecondLook = std::chrono::milliseconds(500);
    static constexpr Duration kRetryPause = std::chrono::seconds(1);
    /// A crash or a failing inspection is a problem only after this time: `rm -f` causes both.
    static constexpr Duration kPatience = std::chrono::seconds(5);
    /// How long a crash is a problem if the container runs again, and if it does not.
    static constexpr Duration kRecovery = std::chrono::minutes(1);
    static constexpr Duration kCrashMemory = std::chrono::hours(24);

    /// Open the stream of events. Answer with `subscribed` and `event`, and at last `lost`.
    struct Subscribe {};
    /// Answer with `listed`.
    struct List {};
    /// Answer with `inspected`.
    struct Inspect {
        std::string id;
    };
    /// Replaces the watch of this container; pid 0 ends it. If the process is verified to be that
    /// of the container, answer with `watching`, and later with `process_ended`.
    struct Watch {
        std::string id;
        std::int64_t pid = 0;
    };
    using Action = std::variant<Subscribe, List, Inspect, Watch>;

    Inventory(std::string engine, Duration linger) : engine_(std::move(engine)), linger_(linger) {}

    void subscribed(Instant now);
    void event(Instant now, std::string_view line);
    void lost(Instant now, Refusal why);
    void listed(Instant now, const Outcome<boost::json::value>& answer);
    /// The refusal `not_found` means that there is no such container.
    void inspected(Instant now, const std::string& id, const Outcome<boost::json::value>& answer);
    void watching(const std::string& id) { entries_.at(id).is_watched = true; }
    void process_ended(Instant now, const std::string& id);

    /// Call it after each input too.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    /// Nothing if it is the same as at the last call.
    [[nodiscard]] std::optional<Wanted> take_wanted();

private:
    struct Crash {
        std::int64_t code = 0;
        Instant first_at{};
        Instant calm_since{};  ///< Its last end or start.
        bool is_out_of_memory = false;
    };
    struct Entry {
        Container container{};
        Outcome<std::vector<control::ServiceSpec>> instances{};
        std::string name{};  ///< Empty unless it has asked to be listed. It outlasts the end.
        std::optional<Crash> crash{};
        std::optional<Refusal> failure{};  ///< The crash, or why inspections fail.
        Instant failing_since = kNever;
        /// Its process has ended, though the engine may still say that it runs.
        std::string ended_run{};
        Instant inspect_at = kNever;
        Instant again_at = kNever;
        bool is_inspecting = false;
        bool is_new = true;
        bool is_watched = false;
        bool was_running = false;  ///< At the last inspection.
        bool is_stopped = false;   ///< It was asked to end.

        void note_exit(Instant now, std::int64_t code);
        [[nodiscard]] std::optional<Refusal> judge_crash(Instant now, const Container& read);
        [[nodiscard]] bool has_instances() const { return instances && !instances->empty(); }
        [[nodiscard]] Instant due_at() const { return is_inspecting ? kNever : inspect_at; }
    };

    /// Null at the limit.
    Entry* entry_of(const std::string& id);
    void update(const std::string& id, Entry& entry, Container container);
    void note_problem(Instant now, Refusal why);

    std::string engine_;
    Duration linger_;
    std::map<std::string, Entry> entries_;
    Outbox<Action> outbox_;
    std::optional<Refusal> problem_;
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
