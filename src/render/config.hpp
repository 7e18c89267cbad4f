#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "control/member_filter.hpp"
#include "render/template.hpp"

// What render.toml says; docs/reference/render.md explains each key.
namespace grapevine::render {

enum class Kind : std::uint8_t { members, service, keys, problems };

/// The instances among which the daemon chooses those that this host should use.
struct Choice {
    std::string service;
    Texts tags{};
    Texts labels{};  ///< Of the hosts, as "KEY=VALUE".
    bool fails_open = false;
    friend auto operator<=>(const Choice&, const Choice&) = default;
};

/// What a template's list becomes when it selects nothing.
enum class WhenEmpty : std::uint8_t {
    by_minimum,    ///< It is empty; or below its `minimum`, and the group keeps its files.
    last_entries,  ///< Its `minimum` is 1, but the other lists go on.
    dead_end,      ///< One instance whose port is closed.
};

/// One list of the model.
struct Selection {
    std::string name;
    Kind kind = Kind::service;
    std::string subject;  ///< The name of a service or "*"; the prefix of keys.
    control::MemberFilter hosts;
    Texts tags;
    Texts statuses;  ///< None: members that are alive, instances that are available.
    Texts records;   ///< Keys of the records of the hosts.
    std::size_t minimum = 0;
    std::size_t maximum = SIZE_MAX;
    std::size_t slots = 0;
    std::string numbers;             ///< The series from which the hosts get stable numbers.
    bool is_grouped = false;         ///< One entry for each service, with its `instances`.
    std::optional<Choice> choice{};  ///< Absent: the list that all hosts agree on.
    bool is_due_only = false;        ///< Only the problems that somebody should be told of.
    Duration grace{};                ///< How long a member stays whose daemon has stopped.
    WhenEmpty when_empty = WhenEmpty::by_minimum;
};
using Selections = std::vector<Selection>;

inline bool reads_service(const Selections& reads, const std::string& name) {
    return std::ranges::any_of(reads, [&](const Selection& read) {
        return read.kind == Kind::service && (read.subject == name || read.subject == "*");
    });
}

inline bool reads_problems(const Selections& reads) {
    return std::ranges::count(reads, Kind::problems, &Selection::kind) > 0;
}

struct Timing {
    Duration quiet = std::chrono::seconds(1);
    Duration quiet_max = std::chrono::seconds(10);
    Duration interval{};
    Duration splay{};
    /// For a drain or a failover. What the configuration has given stays; the defaults are shorter.
    Duration urgent_quiet{};
    Duration urgent_interval = std::chrono::seconds(1);
};

struct Command {
    Texts arguments;
    std::string user;    ///< Empty: ours.
    std::string folder;  ///< Where it runs.
    Duration timeout = std::chrono::seconds(30);
    std::string input;
    std::vector<std::pair<std::string, std::string>> environment;
    bool is_error_in_output = true;  ///< Otherwise its standard error is ours.
};

struct Target {
    std::string path;   ///< Empty: the text is only shown.
    std::string block;  ///< Not empty: only the block of this name is ours.
    bool is_in_place = false;
};

struct TemplateSpec {
    std::string source;  ///< For messages.
    Template text;
    Format format = Format::text;
    Selections reads;
    Target target;
    std::optional<std::uint32_t> mode;
    std::optional<std::uint32_t> user_id;
    std::optional<std::uint32_t> group_id;
    Texts check;
    /// The table `env`: those of the chosen variables that are set. Absent if none is chosen.
    std::optional<json::object> environment;
};

/// Files that change together. A template without a group is a group of its own.
struct GroupSpec {
    std::string name;
    std::vector<TemplateSpec> templates;
    Command reload;  ///< May have no arguments. Checks run with its other settings.
    Timing timing;
    std::string turns;  ///< The service whose health ends the turn of a host.
    /// Checks need up to 5 s to notice that a service hangs.
    Duration turn_pause = std::chrono::seconds(5);
    std::string program = "none";  ///< For the program of --exec: "restart", or a signal.
    bool is_announced = false;
};

/// With `topics` it handles events, with `query` queries, otherwise changes of `reads`.
/// When a handler of events runs with the reason `missed`.
enum class OnMissed : std::uint8_t { automatic, always, never };

struct HandlerSpec {
    std::string name;  ///< Handlers of one name run one at a time.
    std::string id;    ///< Unique; one handler of Serf becomes several here.
    Selections reads;
    Texts topics;
    std::string query;
    Command command;
    std::string url;  ///< Instead of the command.
    Timing timing;
    bool is_on_one_host = false;
    bool is_run_at_start = false;
    bool is_announced = false;
    bool is_serf = false;
    Texts serf_events;  ///< Of members: "member-join", ...
    OnMissed on_missed = OnMissed::automatic;
};

struct Config {
    std::vector<GroupSpec> groups;
    std::vector<HandlerSpec> handlers;
};

}  // namespace grapevine::render
