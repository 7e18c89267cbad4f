#pragma once

#include <set>
#include <vector>

#include "control/services_lookup.hpp"
#include "service/host_facts.hpp"
#include "service/host_names.hpp"
#include "service/host_record.hpp"
#include "service/reading_hosts.hpp"

namespace grapevine::service {

/// The hosts of a catalogue, by id and by name, and which of them is ours. Catalogue writes the
/// records.
class HostTable {
public:
    static constexpr Duration kAbandonedAge = std::chrono::hours(1);
    /// A retired host may live behind a partition, and the end of its entries would reach it there.
    static constexpr Duration kRetiredAge = std::chrono::hours(6);
    static constexpr std::size_t kAbandonedMax = 100;
    /// A host that was just replaced counts as alive until a probe of it fails.
    static constexpr Duration kNamesakePatience = std::chrono::seconds(10);
    /// A host that has ended is suspected within this time.
    static constexpr Duration kSilenceNotice = std::chrono::seconds(2);

    struct Reading {
        MemberId host;
        std::string name;
    };

    void set_self(MemberId self) { self_ = self; }
    [[nodiscard]] MemberId self() const { return self_; }
    [[nodiscard]] HostRecords& records() { return hosts_; }
    [[nodiscard]] const HostRecords& records() const { return hosts_; }
    [[nodiscard]] const HostNames& names() const { return host_names_; }
    void set_visible(MemberId id, VisibleHost visible);
    /// After each change of its statuses or its presence.
    void follow_reads(MemberId id, const HostRecord& host);
    void erase(HostRecords::iterator host);
    void check_invariants() const;

    [[nodiscard]] std::optional<control::ServiceHost> host(MemberId id) const;
    void visit_hosts(const std::function<void(const control::HostBrief&)>& visit) const;
    [[nodiscard]] std::optional<control::ServiceHost> host_named(std::string_view name) const;
    [[nodiscard]] std::shared_ptr<const control::ServiceHost> shown(MemberId id,
                                                                    const HostRecord& host) const;
    [[nodiscard]] const HostDescription* description_of(MemberId id) const;
    /// Alive or suspect, or its daemon restarts.
    [[nodiscard]] bool is_up(MemberId id) const;
    /// Another host is alive, and not suspected.
    [[nodiscard]] bool has_company() const;
    /// The other hosts that were there at this time, and have not been heard to end since.
    [[nodiscard]] std::set<MemberId> hosts_there_since(Instant time, std::size_t count_max) const;
    /// It is gone, and a living host of its name cannot have lived beside it: that one has its
    /// addresses, or appeared after it fell silent. False if this daemon does not know.
    [[nodiscard]] bool is_replaced(const HostRecord& gone) const;
    /// A living member that has taken the address of this host, which is not there. Or null.
    [[nodiscard]] const HostRecord* heir_of(const HostRecord& gone,
                                            const VisibleHost& visible) const;
    /// Until when its instances stand in for those of an heir that is the same host with a new
    /// state folder. The earliest instant if there is no such heir.
    [[nodiscard]] Instant hand_over_until(const HostRecord& gone, const VisibleHost& visible) const;
    /// The hosts that have one of these IP addresses, with any port.
    [[nodiscard]] std::set<MemberId> hosts_at(const std::vector<Endpoint>& addresses) const;
    /// Its host says that it has ended on purpose, or has not opened its port yet.
    [[nodiscard]] bool is_excused(MemberId host, const std::string& id) const;
    /// With what this host says of the external instances that it checks.
    [[nodiscard]] std::optional<HostFacts> facts_of(MemberId id,
                                                    const InstanceScope& scope = {}) const;
    /// The hosts that may have readers of this service, also those whose daemon is silent.
    [[nodiscard]] std::vector<Reading> hosts_reading(const std::string& name) const;
    using Turn = ReadingHosts::Turn;
    /// Among the living hosts that read this service, and this one.
    [[nodiscard]] Turn turn_among_readers(const std::string& name) const {
        return reading_.turn_of(self_, name);
    }
    /// Whether the host has instances of this service, and `holds` is true for all of them.
    [[nodiscard]] bool are_all_instances(
        MemberId host, const std::string& name,
        const std::function<bool(const InstanceRecord&)>& holds) const;
    /// Of the hosts that fell silent and were retired by themselves.
    [[nodiscard]] std::vector<Endpoint> addresses_of_lapsed() const;
    /// Some instances or readers belong to hosts of which we do not know whether they are there.
    [[nodiscard]] bool has_unknown_hosts() const;
    /// The map has no entry of some living member.
    [[nodiscard]] bool has_undescribed_members() const;
    /// Entries of hosts that nobody misses, after kAbandonedAge or kRetiredAge; at most
    /// kAbandonedMax. Only one host gets them, the living one with the lowest id: it removes them
    /// for all.
    [[nodiscard]] std::vector<EntryName> abandoned(Instant now) const;
    /// What the map has of our own host beside its instances, and how it is described as a member.
    [[nodiscard]] Entries own_entries() const;
    [[nodiscard]] const HostDescription* own_description() const;
    /// The marks of readers that the map has of our own host.
    [[nodiscard]] std::vector<std::uint32_t> own_reads() const;

    /// Another host that has lived under the name of ours for kNamesakePatience.
    [[nodiscard]] std::optional<control::ServiceHost> own_namesake(Instant now) const;

private:
    MemberId self_ = kNobody;
    HostRecords hosts_;
    HostNames host_names_;
    ReadingHosts reading_;
    std::set<std::pair<decltype(Endpoint::ip), MemberId>> by_ip_;
};

}  // namespace grapevine::service
