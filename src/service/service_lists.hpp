#pragma once

#include <set>
#include <vector>

#include "control/services_lookup.hpp"
#include "service/host_table.hpp"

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
    void remove(const std::string& name, InstancePlace place) {
        names_.at(name).instances.erase(place);
    }
    void note_host_change() { hosts_index_ = registrations_index_ = ++index_; }
    void note_host_trouble() { ++index_; }
    /// The last change was one of a registration.
    void note_registration() { registrations_index_ = index_; }
    void drop_rows(const HostRecord& host);
    /// Frees the lists that nobody has read since the last call.
    void drop_unread_lists();

    [[nodiscard]] bool contains(const std::string& name) const { return names_.contains(name); }
    /// Of a name that it contains.
    [[nodiscard]] const std::map<InstancePlace, const InstanceRecord*>& instances_of(
        const std::string& name) const {
        return names_.at(name).instances;
    }
    [[nodiscard]] control::ServiceIndexes indexes() const {
        return {hosts_index_, registrations_index_, index_};
    }
    [[nodiscard]] std::vector<control::ServiceSummary> list() const;
    [[nodiscard]] std::shared_ptr<const control::ServiceList> find(const std::string& name) const;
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
    [[nodiscard]] std::vector<HostFacts> facts() const;
    [[nodiscard]] std::vector<InstancePlace> checkers_of(const InstanceRecord& external) const;
    [[nodiscard]] Status vote_of(const std::vector<InstancePlace>& checkers) const;
    /// Of a listed external instance.
    [[nodiscard]] std::set<std::string> zones_checking(MemberId host, const std::string& id,
                                                       std::string_view zone_label) const;

private:
    struct Name {
        std::uint64_t index = 0;
        bool is_woken = false;  ///< A `Woken` waits to be polled.
        std::map<InstancePlace, const InstanceRecord*> instances;
        mutable std::shared_ptr<const control::ServiceList> list;
        mutable bool is_read = false;
    };

    [[nodiscard]] std::shared_ptr<const control::ServiceRow> row_of(
        MemberId host_id, std::string_view id, const InstanceRecord& instance) const;
    void merge_facts(HostFacts& facts) const;

    const HostTable& table_;
    std::uint64_t index_;
    /// The highest index of the names that were dropped because they have no instances.
    std::uint64_t dropped_index_;
    std::uint64_t hosts_index_ = index_;
    std::uint64_t registrations_index_ = index_;
    std::map<std::string, Name, std::less<>> names_;
    std::set<std::pair<std::string, std::string>> labels_;  ///< DNS label and key of `names_`.
};

}  // namespace grapevine::service
