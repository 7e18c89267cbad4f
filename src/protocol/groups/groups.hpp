#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "protocol/groups/group.hpp"
#include "protocol/groups/group_definitions.hpp"
#include "protocol/records/records.hpp"

namespace grapevine::protocol {

/// The groups of workers of one overlay (group.hpp): which exist, where their workers are, and the
/// memory and the disk that they share.
///
/// A member's record has `ID WORKERS SLOTS` for each group with workers there, and `ID 0 0` from
/// the daemon's stop until it takes jobs again. An overlay without groups has no such key, and no
/// timer. A machine (protocol/machine.hpp), whose owner ends each input with `settle`, and drains
/// the map, the records and the packer.
class Groups {
public:
    using Action = GroupAction;
    /// A misspelt group has no workers after this time, and so does not page for lack of them.
    static constexpr Duration kTrialTime = std::chrono::hours(1);

    Groups(const Membership& membership, const EventBus& bus, Packer& packer,
           const ProtocolConfig& config, Records& records, SharedMap& map, const WallClock& clock,
           std::uint64_t seed);
    /// Before any input. `expects_peers`: other members may know more than `image`.
    void restore(const JobSettings& settings, JobImage image, bool expects_peers);

    /// Adds a worker, or changes its options. Defines the group if it is new, which is refused if
    /// it could lose jobs, if the name has an overlapping pattern, and at kGroupsMax. Name and
    /// pattern are valid.
    Outcome<void> put_worker(Instant now, WorkerId worker, const Group::Definition& definition,
                             Workers::Options options, const std::vector<EventKey>& running);
    /// Defines the group in the same way, without a worker, and establishes it.
    Outcome<wire::GroupId> declare(Instant now, const Group::Definition& definition,
                                   GroupDefinitions::Begin begin);
    void remove_worker(Instant now, WorkerId worker, Group::Departure departure);
    /// False if there is no such worker.
    bool answer(Instant now, WorkerId worker, const std::vector<EventKey>& done,
                const std::vector<FailedJob>& failed);
    /// Removes a group with its jobs on all members. The caller has checked that it has no workers.
    Outcome<void> retire(Instant now, wire::GroupId id);

    // -- A publisher calls `check_room`, publishes, and waits for `has_accepted` --
    /// Returns whether an event of this topic is a job. A refusal says which group has no room.
    [[nodiscard]] Outcome<bool> check_room(Instant now, std::string_view topic) const;
    /// A publisher of this topic was refused.
    void note_refusal(Instant now, std::string_view topic);
    /// Whether all of our jobs up to this event are stored, or finished.
    [[nodiscard]] bool has_accepted(const EventKey& event) const;
    /// Our events must not have an earlier date, or a group would not take them.
    [[nodiscard]] WallTime earliest_date() const { return earliest_date_; }

    void handle(Instant now, const Run& run);
    /// `message`: one of the sections of groups. Those of an unknown group are dropped.
    void handle(Instant now, MemberId from, const auto& message) {
        const std::unique_ptr<Group>* const group = find_value(groups_, message.group);
        if (group != nullptr && phase_ != Phase::closed) (*group)->handle(now, from, message);
    }
    /// The outcomes of `CommitJobs` and `ReadJobs`. `rows` is empty if the read has failed.
    void committed(Instant now, const Outcome<DiskSpace>& outcome);
    void loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows);
    void read_definitions(Instant now);
    void follow_record(MemberId member);
    void wipe(Instant now, WallTime before);
    /// See `Group::hand_over`.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over(Instant now) const;
    /// Stops moving jobs, and stores the state. The driver then waits for `is_stored`.
    void close(Instant now);
    [[nodiscard]] bool is_stored() const;

    void settle(Instant now);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const std::map<wire::GroupId, std::unique_ptr<Group>>& all() const {
        return groups_;
    }
    /// For one command of a person. The group exists.
    [[nodiscard]] Group& at(wire::GroupId id) { return *groups_.at(id); }
    [[nodiscard]] const JobDisk& disk() const { return disk_; }
    /// The members whose records name the group, also those that are dead or have left.
    [[nodiscard]] std::vector<MemberId> hosts_with_workers(wire::GroupId id) const;
    /// Why a group with this pattern can miss jobs.
    [[nodiscard]] std::optional<Refusal> find_obstacle(std::string_view pattern) const;
    void check_invariants() const;

private:
    enum class Phase : std::uint8_t { unstarted, running, leaving, closed };

    void start(Instant now);
    void put_group(Instant now, GroupTerms terms);
    void review_undefined(Instant now, const std::set<wire::GroupId>& defined);
    [[nodiscard]] Outcome<void> check_new(const Group::Definition& definition) const;
    Outcome<Group*> find_or_define(Instant now, const Group::Definition& definition,
                                   GroupDefinitions::Begin begin);
    void keep_definitions(Instant now);
    void write_presence(Instant now);
    void write_own_key(Instant now, std::string_view key, std::string_view value);
    void fit_cache();
    void commit(Instant now);

    const ProtocolConfig& config_;
    Records& records_;
    const SharedMap& map_;
    const WallClock& clock_;
    GroupDefinitions definitions_;
    FinishedStreams finished_;
    Standbys standbys_;
    JobDisk disk_;
    JobCache cache_;
    GroupStart start_;
    Outbox<Action> outbox_;
    const GroupContext context_;
    Random random_;
    /// The first start of an identity has no workers to wait for.
    const bool is_restart_ = context_.membership.self_record()->incarnation > Incarnation(1);
    bool expects_peers_ = false;
    Phase phase_ = Phase::unstarted;
    Instant next_look_{};
    WallTime earliest_date_{};
    EventKey last_own_{};  ///< Our last event that the groups have seen.
    std::map<wire::GroupId, JobImage::Group> unclaimed_;  ///< Stored, but without a `Group`.
    std::map<wire::GroupId, std::unique_ptr<Group>> groups_;
    std::map<WorkerId, wire::GroupId> workers_;
};

}  // namespace grapevine::protocol
