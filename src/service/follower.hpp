#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/outbox.hpp"
#include "control/log.hpp"
#include "service/backlog.hpp"
#include "service/catalogue.hpp"
#include "service/manifest.hpp"
#include "service/settling.hpp"

namespace grapevine::service {

/// Keeps a catalogue equal to the members and the shared map of its overlay, which runs on another
/// thread.
///
/// It passes on the changes that the overlay reports. It also *reads* all members and entries: at
/// each start of the overlay, when changes were lost or too many to report, and every
/// kAuditInterval. A reading replaces what the catalogue held, so no mistake lasts. An audit that
/// finds a difference shows a bug, and is counted.
///
/// No news reports that the map has caught up with those of other members. While readers wait for
/// that, the follower polls it with an empty page, and reads everything when it has changed.
///
/// Signatures are checked here, at most once a value. All its work is done in short steps, so that
/// it does not hold up the API, however many hosts there are. A machine (protocol/machine.hpp),
/// without randomness.
class Follower {
public:
    static constexpr Duration kAuditInterval = std::chrono::minutes(1);
    /// After a question that the overlay refused, and while the first comparison of the map is due.
    static constexpr Duration kRereadPause = std::chrono::milliseconds(200);
    /// Members report a death a little after they know it (protocol::Telling).
    static constexpr std::int64_t kDeathReportedMs = 10'000;

    /// Answer by `take_members`.
    struct ReadMembers {
        std::uint64_t reading = 0;
    };
    /// Answer by `take_page`.
    struct ReadEntries {
        std::uint64_t reading = 0;
        std::string after;
    };
    /// Remove these entries of hosts that no longer exist. Needs no answer.
    struct Erase {
        EntryWrites entries;
    };
    /// `is_settled`, `is_partial`, `may_miss_services` or `obstacle` has changed.
    struct Turned {};
    /// Say hello there. Once in each audit, so that a partition heals although its sides have
    /// retired each other.
    struct Contact {
        Endpoint address;
    };
    /// Work is left. Call `go_on` in a later turn of the thread.
    struct Continue {};
    using Action =
        std::variant<ReadMembers, ReadEntries, Erase, Turned, Contact, Continue, control::Eviction>;

    /// `catalogue` outlives it.
    Follower(std::string overlay, Catalogue& catalogue)
        : overlay_(std::move(overlay)), catalogue_(catalogue) {}

    /// The overlay runs (again). If it ran a moment ago, readers keep the old members until the new
    /// view has settled.
    void start(Instant now, bool has_seeds);
    /// The overlay does not run, for this reason.
    void stop(Refusal reason);
    /// Removes the entries of services from `items`, because they are of no use to others.
    void take_news(Instant now, std::vector<control::LogItem>& items);
    /// Its settings say that other members exist, so it is not the first one.
    void set_expects_others(bool expects) { expects_others_ = expects; }
    /// Some of what the overlay reported was lost.
    void read_again();
    void take_members(Instant now, std::uint64_t number,
                      Outcome<std::vector<control::MemberView>> members);
    void take_page(Instant now, std::uint64_t number, const Outcome<EntryPage>& page);
    void go_on(Instant now);

    /// Call it after the other inputs, and at the deadline.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    /// See control::ServiceLookup.
    [[nodiscard]] bool is_settled() const { return is_settled_; }
    [[nodiscard]] bool is_partial() const { return is_partial_; }
    /// A host that is among its own seeds and hears no other seed is either the first host, or has
    /// lost its state and its gossip. It is not partial, but other hosts may have any service.
    [[nodiscard]] bool may_miss_services() const { return may_miss_services_; }
    [[nodiscard]] const std::optional<Refusal>& obstacle() const { return obstacle_; }
    /// The catalogue has had all entries since the overlay last started.
    [[nodiscard]] bool is_loaded() const { return is_loaded_; }
    /// No reading and no settling is under way or due before the next audit.
    [[nodiscard]] bool is_current() const {
        return is_loaded_ && !reading_ && !settling_ && !is_due_ && backlog_.is_empty();
    }
    [[nodiscard]] bool is_evicted(MemberId host) const {
        return evicted_ && evicted_->contains(host);
    }
    [[nodiscard]] const OwnRole& own_role() const { return own_role_; }
    /// Rises with each change of it.
    [[nodiscard]] std::uint64_t role_version() const { return role_version_; }
    /// Audits that found a difference.
    [[nodiscard]] std::uint64_t repairs() const { return repairs_; }

private:
    struct Reading {
        bool is_audit = false;
        bool has_repaired = false;
        /// What was reported since it began, and may be newer than its answers.
        std::set<std::string> changed_keys{};
        std::set<MemberId> changed_members{};
        std::optional<std::vector<control::MemberView>> members{};  ///< Those still to be taken.
        std::set<MemberId> found_members{};
        /// Without its entries. While it is set, what was not found is removed, from this host on.
        std::optional<EntryPage> last_page{};
        MemberId next_host{};
    };

    /// What a last page says about the map as a whole.
    struct MapStatus {
        bool is_synced = false;
        bool is_complete = false;
        bool may_be_first = false;
        bool may_miss_seeds = false;
        bool operator==(const MapStatus&) const = default;
    };
    /// The number in a ReadEntries that polls the MapStatus. Readings count from 1.
    static constexpr std::uint64_t kPoll = 0;

    static MapStatus status_in(const EntryPage& last);
    [[nodiscard]] Instant poll_deadline() const;
    void handle_poll(Instant now, const Outcome<EntryPage>& page);
    void read(bool is_audit);
    /// Null if the answer belongs to an earlier reading. A refusal ends the reading.
    Reading* reading_of(Instant now, std::uint64_t number, bool is_answered);
    void note(Instant now, const control::LogItem::What& news);
    void note_entry(Instant now, control::LogItem::State changed);
    void note_member(Instant now, control::LogItem::Member changed);
    /// If the backlog is full, a reading takes its place.
    void defer(MemberId host, Backlog::Change change);
    /// One step: of the backlog, or else of the reading.
    void work(Instant now);
    void take_changes(Instant now, const std::vector<Backlog::Change>& changes);
    void take_some_members(Instant now, Reading& reading);
    void take_entry(Instant now, const EntryChange& change, const ProvenEntries& proven);
    void take_member(Instant now, const control::LogItem::Member& changed);
    void end_reading(Instant now, const EntryPage& last);
    void follow_completeness(Instant now);
    void follow_admission(Instant now, const EntryPage& last);

    std::string overlay_;
    Catalogue& catalogue_;
    bool is_running_ = false;
    bool is_loaded_ = false;
    bool is_settled_ = false;
    bool is_partial_ = true;
    bool is_complete_ = false;       ///< For good.
    MapStatus map_status_;           ///< From the last reading.
    Instant next_poll_ = kNever;     ///< kNever while a poll is under way.
    bool may_miss_services_ = true;  ///< Once it is false, it stays so.
    bool expects_others_ = false;
    bool has_seeds_ = false;
    Instant started_at_{};
    std::optional<Refusal> obstacle_;
    std::optional<Settling> settling_;
    std::optional<Reading> reading_;
    Backlog backlog_;
    bool has_asked_to_continue_ = false;
    std::uint64_t last_reading_ = 0;
    Instant next_reading_ = kNever;
    bool is_due_ = false;  ///< The next reading is no audit: a difference is expected.
    std::uint64_t repairs_ = 0;
    OwnRole own_role_;
    std::uint64_t role_version_ = 0;
    std::optional<std::set<MemberId>> evicted_;  ///< Nothing before the first reading.
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
