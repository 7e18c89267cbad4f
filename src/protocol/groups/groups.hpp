#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "protocol/groups/group.hpp"
#include "protocol/map/map.hpp"
#include "protocol/map/wall_clock.hpp"
#include "protocol/records/records.hpp"

namespace grapevine::protocol {

/// The groups of workers of one overlay (group.hpp): which exist, and where their workers are.
///
/// The shared map has the definitions, so that a group outlasts its workers and all restarts:
///
///     .grapevine/g/ID      "NAME PATTERN"; its version is the time of the first worker
///     .grapevine/g/ID!     the group has still had workers an hour later
///
/// A member's record has `ID WORKERS SLOTS` for each group with workers there, and `ID 0 0` from
/// the daemon's stop until it takes jobs again. An overlay without groups has neither, and no
/// timer. A machine (protocol/machine.hpp), whose owner ends each input with `settle`, and drains
/// the map, the records and the packer.
class Groups {
public:
    using Action = std::variant<Assignment>;
    struct Entry {
        std::unique_ptr<Group> group;
        WallTime defined_at;
        bool is_established = false;
    };
    static constexpr std::string_view kPrefix = ".grapevine/g/";
    /// A misspelt group has no workers after this time, and so never pages.
    static constexpr Duration kTrialTime = std::chrono::hours(1);

    Groups(GroupContext context, Records& records, SharedMap& map, const WallClock& clock,
           std::uint64_t seed)
        : context_(context), records_(records), map_(map), clock_(clock), random_(seed) {}

    /// Adds a worker, or changes its options. Defines the group if it is new, which is refused if
    /// it could lose jobs, if the name has an overlapping pattern, and at kGroupsMax. Name and
    /// pattern are valid.
    Outcome<void> put_worker(Instant now, WorkerId worker, const Group::Definition& definition,
                             Workers::Options options, const std::vector<EventKey>& running);
    void remove_worker(Instant now, WorkerId worker, Group::Departure departure);
    /// False if there is no such worker.
    bool answer(Instant now, WorkerId worker, const std::vector<EventKey>& done,
                const std::vector<EventKey>& failed);
    /// Removes a group with its jobs on all members. The caller has checked that it has no workers.
    Outcome<void> retire(Instant now, wire::GroupId id);

    void handle(Instant now, const Run& run);
    /// `message`: one of the sections of groups. Those of an unknown group are dropped.
    void handle(Instant now, MemberId from, const auto& message) {
        if (Entry* const entry = find_value(groups_, message.group))
            entry->group->handle(now, from, message);
    }
    [[nodiscard]] static bool is_own_key(const std::string& key) {
        return key.starts_with(kPrefix);
    }
    void read_definitions(Instant now);
    void follow_record(MemberId member);
    void wipe(Instant now, WallTime before);
    /// See `Group::hand_over`.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over(Instant now) const;

    void settle(Instant now);
    void advance(Instant now);
    [[nodiscard]] std::optional<Assignment> poll();
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const std::map<wire::GroupId, Entry>& all() const { return groups_; }
    /// The members whose records name the group, also those that are dead or have left.
    [[nodiscard]] std::vector<MemberId> hosts_with_workers(wire::GroupId id) const;
    /// Why a group with this pattern can miss jobs.
    [[nodiscard]] std::optional<Refusal> find_obstacle(std::string_view pattern) const;
    void check_invariants() const;

private:
    void start(Instant now);
    [[nodiscard]] Outcome<void> check_new(const Group::Definition& definition) const;
    Outcome<void> define(Instant now, wire::GroupId id, const Group::Definition& definition);
    void write_presence(Instant now);

    const GroupContext context_;
    Records& records_;
    SharedMap& map_;
    const WallClock& clock_;
    Random random_;
    /// The first start of an identity has no workers to wait for.
    const bool is_restart_ = context_.membership.self_record()->incarnation > Incarnation(1);
    Instant settled_at_ = kNever;  ///< Set by the first input.
    Instant next_look_{};
    bool is_leaving_ = false;
    std::map<wire::GroupId, Entry> groups_;
    std::map<WorkerId, wire::GroupId> workers_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::protocol
