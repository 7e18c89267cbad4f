#pragma once

#include <set>
#include <vector>

#include "control/services_lookup.hpp"
#include "service/host_table.hpp"
#include "service/instance_counts.hpp"

namespace grapevine::service {

/// The instances of a catalogue by the name of their service, the indexes of their changes, and
/// the lists that readers share.
class ServiceLists {
public:
    /// `table` outlives it.
    ServiceLists(WallTime started, const HostTable& table);

    /// Gives a name a new index. True if its readers are not about to be woken already.
    bool renew(const std::string& name);
    /// Its readers are woken now. A name without instances is dropped.
    void note_woken(const std::string& name);
    /// After `renew` of that name. `instance` stays where it is until `remove`.
    void add(const std::string& name, InstancePlace place, InstanceRecord& instance);
    void remove(InstancePlace place, InstanceRecord& instance);
    /// Brings the counts of its service up to date. Call it after each change of the instance or
    /// its host, and `uncount` before its content changes.
    void count(const HostRecord& host, InstanceRecord& instance);
    void uncount(InstanceRecord& instance) { count_as({}, instance); }
    /// The name of the host has changed, and with it the order of the lists.
    void drop_order(const HostRecord& host);
    void note_host_change() { hosts_index_ = registrations_index_ = ++index_; }
    void note_host_trouble() { ++index_; }
    /// The last change was one of a registration.
    void note_registration() { registrations_index_ = index_; }
    void drop_rows(const HostRecord& host);
    /// The next reader gets a new row and list, with the same index.
    void drop_row(const InstanceRecord& instance);
    /// Frees the lists that nobody has read since the last call.
    void drop_unread_lists();

    [[nodiscard]] bool contains(const std::string& name) const { return names_.contains(name); }
    [[nodiscard]] bool has_listed(const std::string& name) const {
        return contains(name) && names_.at(name).listed.instances() > 0;
    }
    /// Of a name that it contains.
    [[nodiscard]] const std::map<InstancePlace, const InstanceRecord*>& instances_of(
        const std::string& name) const {
        return names_.at(name).instances;
    }
    [[nodiscard]] control::ServiceIndexes indexes() const {
        return {hosts_index_, registrations_index_, index_};
    }
    [[nodiscard]] std::vector<control::ServiceSummary> list() const;
    // -- These three: see control::ServiceLookup --
    [[nodiscard]] std::vector<control::ListedService> listed_services() const;
    [[nodiscard]] std::set<MemberId> hosts_changed_since(std::uint64_t index) const;
    [[nodiscard]] control::AddressOwners owners_of(const Endpoint& address) const;

    [[nodiscard]] std::shared_ptr<const control::ServiceList> find(const std::string& name) const;
    /// Whether `find` would give this list.
    [[nodiscard]] bool is_current(const std::string& name, const control::ServiceList* list) const {
        const auto found = names_.find(name);
        return list != nullptr && found != names_.end() && found->second.list.get() == list;
    }
    /// Of this name; of a name without instances the highest that it can have had.
    [[nodiscard]] std::uint64_t index_of(const std::string& name) const;
    [[nodiscard]] std::vector<std::string> names_like(const std::string& label) const;
    /// Calls `visit` with every instance.
    void visit(Instant now,
               const std::function<void(const control::ServiceInstance&)>& visit) const;
    [[nodiscard]] std::vector<control::ServiceInstance> find_on(MemberId id, Instant now) const;
    [[nodiscard]] control::ServiceRows rows_on(MemberId id) const;
    [[nodiscard]] control::ServiceInstance view_of(MemberId host_id, const HostRecord& host,
                                                   std::string_view id,
                                                   const InstanceRecord& instance,
                                                   Instant now) const;
    /// With external instances as they are listed.
    [[nodiscard]] HostFacts merged(HostFacts facts) const;
    [[nodiscard]] std::vector<InstancePlace> checkers_of(const InstanceRecord& external) const;
    [[nodiscard]] Status vote_of(const std::vector<InstancePlace>& checkers) const;
    /// Of a listed external instance.
    [[nodiscard]] std::set<std::string> zones_checking(MemberId host, const std::string& id,
                                                       std::string_view zone_label) const;

private:
    /// An instance, with all that its place in a list depends on.
    struct Slot {
        const HostRecord* host = nullptr;
        InstancePlace place;
        const InstanceRecord* instance = nullptr;

        [[nodiscard]] std::pair<std::string_view, InstancePlace> key() const {
            return {host->visible.description.name, place};
        }
    };
    struct Name {
        std::uint64_t index = 0;
        bool is_woken = false;  ///< A `Woken` waits to be polled.
        std::map<InstancePlace, const InstanceRecord*> instances;
        std::set<std::pair<std::string_view, InstancePlace>> checkers;  ///< By the address.
        InstanceCounts listed;
        InstanceCounts on_listed_hosts;
        std::uint64_t available = 0;
        /// All instances as they stand in the list. Empty while nobody reads it.
        mutable std::vector<Slot> order;
        mutable std::shared_ptr<const control::ServiceList> list;
        mutable bool is_read = false;
    };

    [[nodiscard]] std::shared_ptr<const control::ServiceRow> row_of(
        MemberId host_id, std::string_view id, const InstanceRecord& instance) const;
    void count_as(Counted next, InstanceRecord& instance);

    const HostTable& table_;
    std::uint64_t index_;
    /// The highest index of the names that were dropped because they have no instances.
    std::uint64_t dropped_index_;
    std::uint64_t hosts_index_ = index_;
    std::uint64_t registrations_index_ = index_;
    std::map<std::string, Name, std::less<>> names_;
    std::set<std::pair<std::string, std::string>> labels_;  ///< DNS label and key of `names_`.
    /// The listed instances that have an IP address of their own, with the key of `names_`.
    std::multiset<std::pair<decltype(Endpoint::ip), std::string_view>> own_addresses_;
};

}  // namespace grapevine::service
