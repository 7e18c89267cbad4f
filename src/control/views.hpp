#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "control/conditions.hpp"
#include "control/groups.hpp"
#include "control/members.hpp"
#include "control/overlay_spec.hpp"

// What users see of the daemon, its overlays and their members.
namespace grapevine::control {

struct MemberView {
    MemberId id;
    std::string name;
    MemberStatus status = MemberStatus::alive;
    std::uint32_t incarnation = 0;
    std::vector<Endpoint> addresses;  ///< Best first.
    Labels labels;
    std::int64_t status_age_ms = 0;  ///< How long it has had this status, as seen here.
    bool is_self = false;
    /// In the news that it died: its host refused datagrams, so only its daemon has ended.
    bool is_refused = false;
    /// Nothing for ourselves, and in gossiperl overlays.
    std::optional<MemberPath> path{};
    /// The round trip to it: measured if it was, else estimated by coordinates.
    std::optional<std::int64_t> rtt_us{};
    bool is_rtt_measured = false;
    std::string role{};  ///< Empty unless an operator has admitted it.
    /// The member has left because its daemon stopped, and has announced no lasting absence.
    bool may_be_restarting = false;
};

/// The round trip between two members, as far as it is known here.
struct RoundTripView {
    MemberId from;
    MemberId to;
    std::string from_name;
    std::string to_name;
    std::optional<std::int64_t> estimated_us{};   ///< Nothing: a coordinate is not known.
    std::optional<std::int64_t> error_percent{};  ///< Of the estimate: 10 is good, 100 a guess.
    std::optional<std::int64_t> measured_us{};    ///< Nothing: `from` has never measured it.
    std::optional<std::int64_t> measured_age_ms{};
    /// Whose coordinates are not known here.
    std::vector<MemberId> unknown{};
};

struct KeyValue {
    std::string key;
    std::string value;
    std::uint64_t version = 0;
};

struct RecordView {
    MemberId member;
    std::uint64_t version = 0;
    std::vector<KeyValue> items;  ///< By key.
};

/// Which members reach which, as each member reports it.
struct ReachabilityView {
    struct Member {
        MemberId id;
        std::string name;
        MemberStatus status = MemberStatus::alive;
        bool has_answered = false;
        /// What it says of each member, in the order of the list: + both, < in only, > out only,
        /// ~ relayed, x none, ? unknown, . itself. Empty if it has not answered.
        std::string paths{};
        /// The same for round trips; empty with more than 200 members.
        std::vector<std::optional<std::int64_t>> rtt_us{};
    };
    /// What is wrong between two of them.
    struct Trouble {
        std::string kind;  ///< one_way (nothing gets from `from` to `to`), both_ways, doubtful
        MemberId from;
        std::string from_name;
        MemberId to;
        std::string to_name;
        std::string text;  ///< For people.
    };
    std::vector<Member> members;  ///< By name and id.
    std::vector<Trouble> troubles;
};

/// The member that slows down our publishing in an overlay, and the resulting rate.
struct PressureView {
    MemberId member;            ///< The slowest.
    std::string member_name;    ///< Empty if it is unknown here.
    std::uint32_t backlog = 0;  ///< Events that it is behind.
    std::uint32_t rate = 0;     ///< Events per second that get through to it.
    std::uint32_t limit = 0;    ///< Events per second that we publish at most.
    std::int64_t since_ms = 0;  ///< For how long we have been slowed.
};

/// The result of contacting a seed.
struct SeedReport {
    std::string seed;
    std::string result;  ///< For programs: answered, silent, port_closed, ...
    std::string text;
    std::string cure;
};

/// A setting of an overlay that does not have its default.
struct SettingView {
    std::string name;
    std::string value;   ///< As in the configuration file. Empty if it is a secret.
    std::string source;  ///< stored, configuration, overlay
};

struct OverlayView {
    std::string name;
    std::string protocol;  ///< grapevine, gossiperl
    MemberId id;           ///< Ours in it; kNobody unless it runs.
    std::string member_name;
    std::uint32_t incarnation = 0;
    std::string bind;  ///< As bound, with the real port.
    std::vector<std::string> advertise;
    std::vector<std::string> seeds;
    std::vector<SeedReport> seed_reports;
    std::vector<std::uint8_t> key_ids;   ///< Never the keys themselves.
    std::vector<std::string> operators;  ///< Public keys; none: every member may rotate the keys.
    std::string profile;
    std::string detector;       ///< Empty in an overlay of the old protocol.
    std::string dissemination;  ///< tree or rumor; empty likewise.
    /// Patterns whose events this daemon sends to their subscribers only.
    std::vector<std::string> subscriber_topics;
    std::string zone_label{};
    std::vector<std::string> history_prefixes{};
    std::string service_policy{};  ///< Empty: none is set.
    std::string cipher;
    Labels labels;
    std::string origin;            ///< file or api: who defined it, and so who may change it.
    std::string state;             ///< starting, running, left, failed
    std::string view_fingerprint;  ///< Equal on two members when their views agree.
    std::uint64_t members_alive = 0;
    std::uint64_t members_suspect = 0;
    std::uint64_t members_dead = 0;
    std::uint64_t members_left = 0;
    std::uint32_t local_health = 0;
    std::optional<PressureView> pressure;  ///< Nothing while all members keep up.
    std::vector<std::pair<std::string, std::uint64_t>> counters;  ///< By name, as in /metrics.
    std::vector<SettingView> settings{};
    std::vector<GroupView> groups{};  ///< For the metrics.
};

/// Whether the programs of one overlay can work on this host.
struct OverlayReadiness {
    std::string name;
    /// Why not, in sentences without names; with the causes that concern the whole daemon.
    std::vector<std::string> not_ready{};
    /// The condition `never_joined` holds, even if it is too young to be among the conditions.
    bool has_never_joined = false;
};

struct InfoView {
    std::string version;
    std::string node_name;
    std::int64_t uptime_ms = 0;
    std::int64_t resident_bytes = 0;
    std::uint64_t overlays = 0;
    std::string state_folder;
    std::string config_file;
    bool is_ready = false;
    std::vector<std::string> not_ready{};  ///< Why it is not ready, in sentences without names.
    std::vector<Condition> conditions;     ///< What is wrong now, errors first.
    std::vector<OverlayReadiness> readiness{};  ///< Of each overlay.
};

struct PublishReceipt {
    /// Consecutive events of one channel.
    struct Run {
        std::uint64_t sequence = 0;
        std::uint32_t count = 0;
        std::uint32_t channel = 0;
    };
    std::string publisher;
    std::uint32_t epoch = 0;
    std::uint64_t sequence = 0;
    std::uint32_t channel = 0;  ///< 0: events that all members get.
    std::vector<Run> runs{};    ///< Of a batch, in the place of `sequence` and `channel`.
};

}  // namespace grapevine::control
