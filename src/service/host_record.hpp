#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "control/service_list.hpp"
#include "service/host_facts.hpp"
#include "service/notes.hpp"
#include "service/offer/times.hpp"
#include "service/publication.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// An entry as it was published.
struct HeldEntry {
    Bytes content;  ///< Decoded when somebody reads it.
    std::uint64_t digest = 0;
    Instant written{};
    std::uint32_t load = 0;  ///< The number of the last load that has had it.
};

/// How an instance stands in the counts of its service.
struct Counted {
    bool is_listed = false;
    bool is_available = false;
    bool is_on_listed_host = false;  ///< See control::ServiceHost::is_listed.
    friend bool operator==(const Counted&, const Counted&) = default;
};

/// What a host says of an external instance, and how much that counts.
struct Vote {
    Status status = Status::starting;
    bool is_up = false;
    bool is_alive = false;
    bool is_failing = false;
    friend bool operator==(const Vote&, const Vote&) = default;
};

struct InstanceRecord {
    HeldEntry held;
    std::uint32_t number = 0;
    std::uint32_t needs = 0;
    std::string policy{};
    std::string external{};             ///< Its address and port, if it is external.
    bool is_hidden = false;             ///< It is external, and listed under another host.
    bool is_optional = false;           ///< See control::Wishes.
    bool is_consul = false;             ///< Its row has its checks and its note.
    bool is_tcp = false;                ///< A check connects to its port.
    const std::string* name = nullptr;  ///< Belongs to ServiceLists.
    Standing standing;
    control::Fallback fallback = control::Fallback::none;
    bool is_unconfirmed = false;
    bool is_failing = false;  ///< See control::ServiceRow.
    Counted counted{};
    Vote vote{};  ///< When its checkers were last merged.
    /// A reader whose list is older than these has never had it, or a predecessor at its address.
    std::uint64_t first_index = 0;
    Instant first_at = Instant::min();
    Instant added_at = Instant::min();  ///< The same, but also known after a restart.
    std::uint64_t index = 0;            ///< 0 until it is first derived.
    mutable std::shared_ptr<const control::ServiceRow> row;
};

/// What readers see of a host, apart from a suspicion.
struct VisibleHost {
    HostDescription description;
    control::HostStatus status{};
    bool is_up = false;
    std::optional<Endpoint> detour{};  ///< See AddressFinder.
    bool is_retired = false;
    friend bool operator==(const VisibleHost&, const VisibleHost&) = default;

    [[nodiscard]] bool is_known() const { return status || is_up; }
    /// Those of the description, with the one first that works from here.
    [[nodiscard]] std::vector<Endpoint> addresses() const;
};

/// All that is known of one host.
struct HostRecord {
    [[nodiscard]] bool is_present() const { return status && control::is_present(*status); }
    /// Of a host that is not present: its daemon has stopped in order, and not for good.
    [[nodiscard]] bool may_be_restarting() const;
    /// Until when its instances stay although its daemon is gone.
    [[nodiscard]] Instant grace_until() const;
    [[nodiscard]] Presence presence() const;
    /// It was in use before a clean stop, and should return. Its services had been drained or
    /// removed, so `presence` has it as gone and no instance is lost with it.
    [[nodiscard]] bool is_expected_back() const;
    /// The instance is held as flapping, and its checks pass now. So it is a last resort.
    [[nodiscard]] bool is_only_damped(const InstanceRecord& instance) const;
    [[nodiscard]] bool hides_instances() const { return visible.is_retired; }
    /// See control::ServiceHost.
    [[nodiscard]] bool is_listed() const {
        return visible.is_known() &&
               (visible.is_up || has_reserve || status == control::MemberStatus::dead);
    }
    /// Its address may belong to another machine, until its daemon returns.
    [[nodiscard]] bool is_off() const {
        return !is_present() && (was_found_off || statuses.is_shutting_down);
    }
    /// Its daemon has said that it stops, or its machine refuses the daemon's datagrams.
    [[nodiscard]] bool has_daemon_ended() const {
        return is_refused || statuses.is_restarting || status == control::MemberStatus::left;
    }
    /// It has left the overlay on purpose, or a person has retired it.
    [[nodiscard]] bool is_gone_for_good() const;
    /// From when that is certain. kNever: it is not gone for good.
    [[nodiscard]] Instant gone_for_good_at() const;
    [[nodiscard]] control::Fallback fallback_of(const InstanceRecord& instance,
                                                Status shown_as) const;
    /// Whether it has this instance, and its port is known to be one of TCP.
    [[nodiscard]] bool has_tcp_port(std::string_view id) const;
    void open_description();
    /// Of one of its instances, if the note explains the present status.
    [[nodiscard]] std::optional<InstanceNote> note_of(std::string_view id) const;
    /// The host is up, and its note says that this instance fails or flaps. The status alone does
    /// not say so: it can arrive before the note of a standby, or of a program that has stopped.
    [[nodiscard]] bool reports_failing(std::string_view id) const;
    /// Fills in its checks and its drain.
    void add_troubles(control::ServiceHost& view) const;
    [[nodiscard]] control::ConsulListing listing_of(std::string_view id,
                                                    const InstanceRecord& instance) const;

    // Facts.
    bool is_member = false;
    control::HostStatus status{};  ///< Of the member; without one, how it went.
    Instant since{};               ///< When it came, went, or became unknown.
    Instant came_at{};             ///< When it last came.
    /// When this daemon first heard of it; the earliest instant if that was during its start.
    Instant known_since = Instant::min();
    /// When it was found not to be alive, also by the daemon before this one. kNever: it is alive,
    /// or has not been looked for yet.
    Instant silent_since = kNever;
    bool is_seen_going = false;
    /// The daemon before this one had it as a member, so it may have gone only a moment ago.
    bool was_present_at_stop = false;
    bool is_refused = false;
    /// Its statuses say that its restart is over, but the member has not returned here yet.
    bool has_restarted = false;
    control::HostStatus forgotten_as{};  ///< How it had gone, if the members have forgotten it.
    Instant forgotten_at{};
    std::optional<HeldEntry> retirement;
    bool is_retired_by_person = false;  ///< By that entry.
    std::optional<Endpoint> detour{};
    // These three last until its daemon returns; see EvidenceCollector.
    bool has_lost_grace = false;     ///< None of its ports answers.
    bool was_found_off = false;      ///< That has lasted, or another member has got its address.
    std::set<std::uint32_t> breaks;  ///< The numbers of instances; see control::Evidence.
    bool has_reserve = false;        ///< See control::ServiceHost.
    Instant removed_at = Instant::min();  ///< When it last removed an instance.
    std::optional<HeldEntry> described;
    /// While this is set, `described` has no content yet. See `Catalogue::Entry::open`.
    std::function<std::optional<Bytes>()> open_described;
    std::optional<HeldEntry> reported;
    Stamp reported_version{};
    PublishedStatuses statuses;  ///< The content of `reported`.
    std::map<std::string, InstanceRecord, std::less<>> instances;
    /// By the id of their instance; the empty id has the bulletin.
    std::map<std::string, HeldEntry, std::less<>> notes;
    // Derived, but the description stays when the member and its entry are gone.
    VisibleHost visible;
    Instant due = kNever;
    mutable std::shared_ptr<const control::ServiceHost> shown;
};

/// A host and an id, whose text belongs to `HostRecord::instances`.
using InstancePlace = std::pair<MemberId, std::string_view>;
using HostRecords = std::map<MemberId, HostRecord>;

[[nodiscard]] inline EntryName note_name(MemberId host, const std::string& id) {
    return {host, id.empty() ? EntryKind::bulletin : EntryKind::note, id};
}

}  // namespace grapevine::service
