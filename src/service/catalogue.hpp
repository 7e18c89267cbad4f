#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "control/services.hpp"
#include "control/services_lookup.hpp"
#include "control/views.hpp"
#include "service/host_facts.hpp"
#include "service/host_names.hpp"
#include "service/publication.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// All services of an overlay: what their hosts publish, joined with the membership status of these
/// hosts.
///
/// The problem: an entry in the shared map outlives its host, and a list with dead instances is
/// worse than a short one. So a host that is dead takes its services with it, at the instant at
/// which its death is known, and without a write of anybody. There are two exceptions, in which the
/// daemon is gone and the services probably are not:
///
/// - Its host refuses datagrams, so the machine lives: kRefusedGrace.
/// - It announced that it restarts: kRestartGrace. A member that did not see it go counts that time
///   from the date of the announcement.
///
/// In that time its instances stay, and are marked: nobody watches them.
///
/// An *external* instance runs elsewhere, and every host that has it only checks it. Those with one
/// name, address and port are listed once, under the first of these hosts that is there. It is
/// available while at least half of the hosts that are up and have a result say so.
///
/// Inputs only set facts about one host. All that readers see of that host is then derived from its
/// facts again, so the order of inputs does not matter. The simulator compares the result with a
/// slow twin that has no indexes (sim/testing/service_twin.hpp).
///
/// Each name has an index that rises with each change of its instances. It begins with civil time
/// in microseconds, which pass faster than changes arrive, so that it also rises over a restart of
/// this daemon. That is below 2^53, as JavaScript needs it.
///
/// Memory: about 300 bytes an instance, plus its own description, and a row while its list is read.
/// A machine (protocol/machine.hpp), but without randomness.
class Catalogue {
public:
    static constexpr Duration kRefusedGrace = std::chrono::seconds(5);
    static constexpr Duration kRestartGrace = std::chrono::seconds(30);
    /// An announcement counts as new up to this age, because the clocks of hosts may differ by
    /// that.
    static constexpr Duration kClockTolerance = std::chrono::seconds(10);
    /// How long a dead host is remembered that is no member here: as long as members keep their
    /// dead.
    static constexpr Duration kRememberedMax = std::chrono::hours(24);
    static constexpr Duration kAbandonedAge = std::chrono::hours(1);
    static constexpr std::size_t kAbandonedMax = 100;

    /// An instance has appeared, or changed in a way that readers see.
    struct Changed {
        control::ServiceInstance instance;
    };
    struct Removed {
        control::ServiceInstance instance;  ///< As it was.
    };
    /// Something has changed under this name.
    struct Woken {
        std::string name;
    };
    using Action = std::variant<Changed, Removed, Woken>;

    /// An entry of the shared map. One that is malformed counts as absent.
    struct Entry {
        EntryName name;
        std::optional<ByteView> content{};  ///< Without its signature. Nothing: it is absent.
        Stamp version{};
        Duration age{};
        std::uint64_t digest = 0;  ///< Of its value with the signature, for `confirm`.
        /// For the description of a host, in the place of `content`: checks the signature and gives
        /// the content. It is called only when that is needed, so not while the host is a member.
        std::function<std::optional<Bytes>()> open{};
    };

    /// `remembered`: what `take_unsaved` gave before the daemon started.
    explicit Catalogue(WallTime started, const std::map<MemberId, StoredHost>& remembered = {});

    /// Which host is ours. Before any other input, and when the daemon has taken a new identity.
    void set_self(MemberId self);
    void take_entry(Instant now, const Entry& entry);
    /// True if it holds this signed entry already, which then counts as taken.
    bool confirm(const EntryName& name, std::uint64_t digest);
    /// The present state of a member.
    void take_member(Instant now, const control::MemberView& member);
    /// Also forgets how a host went that is only remembered.
    void forget_member(Instant now, MemberId member);
    /// Other hosts than these are no members. Those that had gone stay so.
    void keep_members(Instant now, const std::set<MemberId>& members);

    /// The entries that are taken until `end_load` are all that there are.
    void begin_load();
    void end_load(Instant now);
    /// The start is over. Until then, hosts are unknown for a moment, so changes are neither
    /// reported by instance nor do they count for ages. Reports all instances.
    void settle(Instant now);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const {
        return timers_.empty() ? kNever : timers_.begin()->first;
    }
    [[nodiscard]] std::optional<Action> poll();
    /// What must be stored of the hosts that have changed since the last call; nothing: remove it.
    [[nodiscard]] std::map<MemberId, std::optional<StoredHost>> take_unsaved();
    [[nodiscard]] bool has_unsaved() const { return is_settled_ && !unsaved_.empty(); }
    /// Frees the lists that nobody has read since the last call.
    void drop_unread_lists();

    [[nodiscard]] std::vector<control::ServiceSummary> list() const;
    [[nodiscard]] std::shared_ptr<const control::ServiceList> find(const std::string& name) const;
    /// Of this name; of a name without instances the highest that it can have had.
    [[nodiscard]] std::uint64_t index_of(const std::string& name) const;
    /// Calls `visit` with every instance.
    void visit(Instant now,
               const std::function<void(const control::ServiceInstance&)>& visit) const;
    [[nodiscard]] std::size_t size() const { return size_; }
    /// Entries whose hosts have been unknown for kAbandonedAge, at most kAbandonedMax. Only one
    /// host gets them, the living one with the lowest id: it removes them for all.
    [[nodiscard]] std::vector<EntryName> abandoned(Instant now) const;
    /// What the map has of our own host, and how it is described as a member.
    [[nodiscard]] Entries own_entries() const;
    [[nodiscard]] const HostDescription* own_description() const;
    /// Rises whenever one of these two may have changed.
    [[nodiscard]] std::uint64_t own_version() const { return own_version_; }
    /// The hosts with this name or id that have gone and are no members.
    [[nodiscard]] std::vector<MemberId> remembered_as(std::string_view name) const;

    /// The hosts whose facts may have changed since the last call.
    [[nodiscard]] std::set<MemberId> take_touched() { return std::exchange(touched_, {}); }
    /// With what this host says of the external instances that it checks.
    [[nodiscard]] std::optional<HostFacts> facts_of(MemberId id) const;
    /// With external instances as they are listed.
    [[nodiscard]] std::vector<HostFacts> facts() const;
    [[nodiscard]] const HostDescription* description_of(MemberId id) const;
    /// Its host says that it has ended on purpose, or has not opened its port yet.
    [[nodiscard]] bool is_excused(MemberId host, const std::string& id) const;
    /// Of a listed external instance.
    [[nodiscard]] std::set<std::string> zones_checking(MemberId host, const std::string& id,
                                                       std::string_view zone_label) const;
    /// Gives a service a new index, because its readers should get another answer.
    void renew_index(const std::string& name) {
        if (names_.contains(name)) wake(name);
    }
    [[nodiscard]] std::size_t host_count() const { return hosts_.size(); }

    struct Reading {
        MemberId host;
        std::string name;
        bool is_older = false;  ///< It does not say what is read there.
    };
    /// The hosts that are up and may have readers of this service.
    [[nodiscard]] std::vector<Reading> hosts_reading(const std::string& name) const;
    /// Alive or suspect, or its daemon restarts.
    [[nodiscard]] bool is_up(MemberId id) const;
    /// The marks of readers that the map has of our own host.
    [[nodiscard]] std::vector<std::uint32_t> own_reads() const;

    // -- See control::ServiceLookup --
    [[nodiscard]] control::ServiceIndexes indexes() const {
        return {hosts_index_, registrations_index_, index_};
    }
    [[nodiscard]] std::vector<std::string> names_like(const std::string& label) const;
    [[nodiscard]] std::vector<control::ServiceHost> hosts() const;
    [[nodiscard]] std::optional<control::ServiceHost> host(MemberId id) const;
    [[nodiscard]] std::optional<control::ServiceHost> host_named(std::string_view name) const;
    [[nodiscard]] std::vector<control::ServiceInstance> find_on(MemberId id, Instant now) const;
    [[nodiscard]] control::ServiceRows rows_on(MemberId id) const;
    /// Some instances or readers belong to hosts of which we do not know whether they are there.
    [[nodiscard]] bool has_unknown_hosts() const;

private:
    /// An entry as it was published.
    struct Held {
        Bytes content;  ///< Decoded when somebody reads it.
        std::uint64_t digest = 0;
        Instant written{};
        bool is_loaded = true;  ///< Was in the load that runs.
    };
    struct Instance {
        Held held;
        std::uint32_t number = 0;
        std::uint32_t needs = 0;
        std::string external{};             ///< Its address and port, if it is external.
        bool is_hidden = false;             ///< It is external, and listed under another host.
        bool is_consul = false;             ///< Its row has its checks and its note.
        const std::string* name = nullptr;  ///< A key of `names_`.
        Standing standing;
        std::uint64_t index = 0;  ///< 0 until it is first derived.
        mutable std::shared_ptr<const control::ServiceRow> row;
    };
    /// What readers see of a host, apart from a suspicion.
    struct Face {
        HostDescription description;
        control::HostStatus status{};
        bool is_up = false;
        friend bool operator==(const Face&, const Face&) = default;

        [[nodiscard]] bool is_known() const { return status || is_up; }
    };
    struct Host {
        // Facts.
        bool is_member = false;
        control::HostStatus status{};  ///< Of the member; without one, how it went.
        Instant since{};               ///< When it came, went, or became unknown.
        bool is_seen_going = false;
        bool is_refused = false;
        bool is_forgotten = false;  ///< It is unknown because this daemon has dropped it.
        std::optional<Held> described;
        /// While this is set, `described` has no content yet. See `Entry::open`.
        std::function<std::optional<Bytes>()> open_described;
        std::optional<Held> reported;
        Stamp reported_version{};
        PublishedStatuses statuses;  ///< The content of `reported`.
        std::map<std::string, Instance, std::less<>> instances;
        /// By the id of their instance; the empty id has the bulletin.
        std::map<std::string, Held, std::less<>> notes;
        // Derived, but the description stays when the member and its entry are gone.
        Face face;
        Instant due = kNever;
        mutable std::shared_ptr<const control::ServiceHost> shown;
    };
    /// A host and an id, whose text belongs to `Host::instances`.
    using Place = std::pair<MemberId, std::string_view>;
    struct Name {
        std::uint64_t index = 0;
        bool is_woken = false;  ///< A `Woken` waits to be polled.
        std::map<Place, const Instance*> instances;
        mutable std::shared_ptr<const control::ServiceList> list;
        mutable bool is_read = false;
    };
    using Hosts = std::map<MemberId, Host>;

    // catalogue.cpp: facts
    Hosts::iterator host_at(Instant now, MemberId id);
    void take_instance(Instant now, Hosts::iterator host, const Entry& entry);
    void take_trouble(Hosts::iterator found, const std::string& id, std::optional<Held> held);
    void remove(Instant now, Hosts::iterator host, const std::string& id);
    [[nodiscard]] static EntryName note_name(MemberId host, const std::string& id) {
        return {host, id.empty() ? EntryKind::bulletin : EntryKind::note, id};
    }

    // catalogue_hosts.cpp: what follows from them
    [[nodiscard]] static Instant grace_until(const Host& host);
    static void open_description(Host& host);
    /// `description`: of the member, if that is news. The host is dropped if nothing is left of it.
    void derive(Instant now, Hosts::iterator found, const HostDescription* description = nullptr);
    void derive(Instant now, Hosts::iterator host, const std::string& id, Instance& instance,
                bool is_changed);
    void stand(Instant now, Hosts::iterator host, const std::string& id, Instance& instance,
               Status status, bool is_changed);
    [[nodiscard]] static std::optional<InstanceNote> note_of(const Host& host, std::string_view id);
    void show(MemberId id, Host& host, Face face);
    /// Its row has changed, in a part that only clients of Consul see.
    void renew(Instance& instance);
    /// Fills in its checks and its drain.
    static void add_troubles(const Host& host, control::ServiceHost& shown);
    void wake_namesakes(std::string_view name);
    Name& wake(const std::string& name);
    void drop_rows(const Host& host);
    [[nodiscard]] std::shared_ptr<const control::ServiceHost> shown(MemberId id,
                                                                    const Host& host) const;

    // catalogue_external.cpp
    [[nodiscard]] std::vector<Place> checkers_of(const Instance& external) const;
    [[nodiscard]] Status vote_of(const std::vector<Place>& checkers) const;
    /// Lists one of them, and hides the others.
    void merge(Instant now, const std::vector<Place>& checkers, const Instance* changed);
    void merge_facts(HostFacts& facts) const;

    // catalogue_lists.cpp: reading
    [[nodiscard]] control::ServiceInstance view_of(MemberId host_id, const Host& host,
                                                   std::string_view id, const Instance& instance,
                                                   Instant now) const;
    [[nodiscard]] std::shared_ptr<const control::ServiceRow> row_of(MemberId host_id,
                                                                    std::string_view id,
                                                                    const Instance& instance) const;
    [[nodiscard]] static control::ConsulListing listing_of(const Host& host, std::string_view id,
                                                           const Instance& instance);

    MemberId self_ = kNobody;
    std::uint64_t index_;
    /// The highest index of the names that were dropped because they have no instances.
    std::uint64_t dropped_index_;
    std::uint64_t hosts_index_ = index_;
    std::uint64_t registrations_index_ = index_;
    std::uint64_t own_version_ = 0;
    Hosts hosts_;
    HostNames host_names_;
    std::map<std::string, Name, std::less<>> names_;
    std::set<std::pair<std::string, std::string>> labels_;  ///< DNS label and key of `names_`.
    std::size_t size_ = 0;                                  ///< Without those that are hidden.
    std::set<std::pair<Instant, MemberId>> timers_;         ///< `Host::due`, unless that is never.
    bool is_settled_ = false;
    /// Until then: how instances stood before the daemon started, by host and number.
    std::map<std::pair<MemberId, std::uint32_t>, Standing> remembered_;
    std::set<MemberId> saved_;
    std::set<MemberId> unsaved_;
    std::set<MemberId> touched_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
