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
#include "service/expectations.hpp"
#include "service/publication.hpp"
#include "service/saved_hosts.hpp"
#include "service/service_lists.hpp"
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
/// In that time its instances stay, and are marked: only their readers watch them.
///
/// An *external* instance runs elsewhere, and every host that has it only checks it. Those with one
/// name, address and port are listed once, under the first of these hosts that is there. It is
/// available while at least half of the hosts that are up and have a result say so.
///
/// Inputs only set facts about one host. All that readers see of that host is then derived from its
/// facts again, so the order of inputs does not matter. The simulator compares the result with a
/// slow twin that has no indexes (sim/testing/service_twin.hpp).
///
/// This class takes the inputs and derives. HostTable has the hosts, ServiceLists the names and
/// their lists, and SavedHosts what is on the disk.
///
/// Each name has an index that rises with each change of its instances. It begins with civil time
/// in microseconds, which pass faster than changes arrive, so that it also rises over a restart of
/// this daemon. That is below 2^53, as JavaScript needs it.
///
/// Memory: about 300 bytes an instance, plus its own description, and a row while its list is read.
/// A machine (protocol/machine.hpp), but without randomness.
class Catalogue {
public:
    /// An announcement counts as new up to this age, because the clocks of hosts may differ by
    /// that.
    static constexpr Duration kClockTolerance = std::chrono::seconds(10);
    /// How long a dead host is remembered that is no member here: as long as members keep their
    /// dead.
    static constexpr Duration kRememberedMax = std::chrono::hours(24);
    /// How long a reader counts after the last sign of it: longer than the usual intervals of
    /// pollers, and than the caches of resolvers.
    static constexpr Duration kReaderLife = std::chrono::minutes(5);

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
    /// An instance of this name has a new control::ServiceRow::is_failing.
    struct FailingChanged {
        std::string name;
    };
    /// A service has begun or ceased to be expected.
    struct ExpectationChanged {
        std::string name;
    };
    /// Let the members forget this one.
    struct Retired {
        MemberId host;
    };
    using Action =
        std::variant<Changed, Removed, Woken, FailingChanged, ExpectationChanged, Retired>;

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
    Catalogue(const Catalogue&) = delete;
    Catalogue& operator=(const Catalogue&) = delete;

    /// Which host is ours. Before any other input, and when the daemon has taken a new identity.
    void set_self(MemberId self);
    void take_entry(Instant now, const Entry& entry);
    /// True if it holds this signed entry already, which then counts as taken.
    bool confirm(const EntryName& name, std::uint64_t digest);
    /// The present state of a member.
    void take_member(Instant now, const control::MemberView& member);
    void forget_member(Instant now, MemberId member);
    /// Other hosts than these are no members. Those that had gone stay so.
    void keep_members(Instant now, const std::set<MemberId>& members);

    /// The address that works from here, if the first one of the host does not.
    void set_detour(Instant now, MemberId id, std::optional<Endpoint> detour);
    void set_has_reserve(MemberId id, bool has_reserve);
    // -- What this host has found by probes. See HostRecord. --
    void end_grace(Instant now, MemberId id);
    void note_off(Instant now, MemberId id);
    void set_break(MemberId id, std::uint32_t number, bool has_break);

    /// The entries that are taken until `end_load` are all that there are.
    void begin_load();
    /// Removes the other entries of `hosts_max` hosts, beginning with `first`. Returns the host
    /// with which the next call must go on, if there is one.
    std::optional<MemberId> end_load(Instant now, MemberId first = MemberId(0),
                                     std::size_t hosts_max = SIZE_MAX);
    /// The start is over. Until then, hosts are unknown for a moment, so changes are neither
    /// reported by instance nor do they count for ages. Reports all instances.
    void settle(Instant now);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const {
        return timers_.empty() ? kNever : timers_.begin()->first;
    }
    [[nodiscard]] std::optional<Action> poll();
    /// What must be stored of the hosts that have changed since the last call; nothing: remove it.
    [[nodiscard]] std::map<MemberId, std::optional<StoredHost>> take_unsaved(
        std::size_t hosts_max = SIZE_MAX);
    [[nodiscard]] bool has_unsaved() const { return is_settled_ && saved_.has_unsaved(); }
    void check_invariants() const;
    void drop_unread_lists() { lists_.drop_unread_lists(); }

    [[nodiscard]] std::size_t size() const { return size_; }
    /// Rises whenever the entries or the description of our own host may have changed.
    [[nodiscard]] std::uint64_t own_version() const { return own_version_; }
    /// Rises with each new status of a member, also a suspicion, for which no index rises.
    [[nodiscard]] std::uint64_t members_version() const { return members_version_; }

    using Touched = std::map<MemberId, InstanceScope>;
    /// The hosts whose facts may have changed since the last call, and the instances that this can
    /// concern; kNobody for `expected`.
    [[nodiscard]] Touched take_touched();
    /// Gives a service a new index, because its readers should get another answer.
    void renew_index(const std::string& name) {
        if (lists_.contains(name)) wake(name);
    }

    [[nodiscard]] const ExpectedServices& expected() const { return expected_; }
    /// See control::ServiceLookup.
    [[nodiscard]] bool is_service(const std::string& name) const;
    [[nodiscard]] const HostTable& host_table() const { return table_; }
    [[nodiscard]] const ServiceLists& lists() const { return lists_; }

    // -- What lookups need of these two --
    [[nodiscard]] auto list() const { return lists_.list(); }
    [[nodiscard]] auto find(const std::string& name) const { return lists_.find(name); }
    [[nodiscard]] auto index_of(const std::string& name) const { return lists_.index_of(name); }
    [[nodiscard]] auto indexes() const { return lists_.indexes(); }
    [[nodiscard]] auto names_like(const std::string& label) const {
        return lists_.names_like(label);
    }
    [[nodiscard]] auto rows_on(MemberId id) const { return lists_.rows_on(id); }
    [[nodiscard]] auto host(MemberId id) const { return table_.host(id); }
    [[nodiscard]] auto host_named(std::string_view name) const { return table_.host_named(name); }
    [[nodiscard]] auto own_description() const { return table_.own_description(); }
    [[nodiscard]] auto own_reads() const { return table_.own_reads(); }
    [[nodiscard]] auto find_on(MemberId id, Instant now) const { return lists_.find_on(id, now); }
    void visit(Instant now,
               const std::function<void(const control::ServiceInstance&)>& each) const {
        lists_.visit(now, each);
    }

private:
    HostRecords::iterator host_at(Instant now, MemberId id);
    /// Without an id, only what is said of the host itself may have changed.
    void touch(MemberId host, std::string_view id = {});
    void touch_all_instances(MemberId host) { touched_[host].reset(); }
    void take_expectation(const Entry& entry);
    void take_instance(Instant now, HostRecords::iterator host, const Entry& entry);
    void take_trouble(HostRecords::iterator found, const std::string& id,
                      std::optional<HeldEntry> held);
    void remove(Instant now, HostRecords::iterator host, const std::string& id);

    /// `description`: of the member, if that is news. The host is dropped if nothing is left of it.
    void derive(Instant now, HostRecords::iterator found,
                const HostDescription* description = nullptr);
    void derive(Instant now, HostRecords::iterator host, const std::string& id,
                InstanceRecord& instance, bool is_changed);
    void stand(Instant now, HostRecords::iterator host, const std::string& id,
               InstanceRecord& instance, Status status, bool is_changed);
    void derive_failing(const HostRecord& host, const std::string& id, InstanceRecord& instance,
                        Status status);
    /// Of a host that is not there. Notes that it is off if its address is taken and that is over.
    Instant end_of_grace(Instant now, HostRecords::iterator found, const VisibleHost& visible);
    void show(MemberId id, HostRecord& host, VisibleHost visible);
    /// Its row has changed, in a part that events do not show.
    void renew(InstanceRecord& instance);
    void wake_namesakes(std::string_view name);
    /// Returns the new index of the name.
    std::uint64_t wake(const std::string& name);

    /// Lists one of them, and hides the others.
    void merge(Instant now, const std::vector<InstancePlace>& checkers,
               const InstanceRecord* changed);

    HostTable table_;
    ServiceLists lists_;
    SavedHosts saved_;
    ExpectedServices expected_;
    /// The expected names in lower case, without those that a person has retired.
    std::multiset<std::string> lower_expected_;
    std::set<std::string>
        unloaded_;            ///< Of `expected_`, the ones that the running load has not had.
    std::uint32_t load_ = 0;  ///< The number of the last load.
    std::uint64_t own_version_ = 0;
    std::uint64_t members_version_ = 0;
    std::size_t size_ = 0;                           ///< Without those that are hidden.
    std::set<std::pair<Instant, MemberId>> timers_;  ///< `HostRecord::due`, unless that is never.
    bool is_settled_ = false;
    Touched touched_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
