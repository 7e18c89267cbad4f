#include "service/host_table.hpp"

#include <algorithm>
#include <array>
#include <cassert>

#include "control/services_lookup.hpp"

namespace grapevine::service {
namespace {

/// Whether `other` had their common addresses before `gone`. A daemon that was frozen or cut off
/// still has a former member as alive, while it learns of the successor and of its death. The order
/// of arrival alone is no proof, because a newcomer hears of the living first.
bool is_predecessor(const HostRecord& other, const HostRecord& gone) {
    return other.came_at < gone.known_since && other.reported &&
           (!gone.reported || other.reported->written < gone.reported->written);
}

}  // namespace

void HostTable::set_visible(MemberId id, VisibleHost visible) {
    HostRecord& host = hosts_.at(id);
    host_names_.remove(id, host.visible.description.name);
    for (const Endpoint& each : host.visible.description.addresses) by_ip_.erase({each.ip, id});
    host.visible = std::move(visible);
    for (const Endpoint& each : host.visible.description.addresses) by_ip_.emplace(each.ip, id);
    host.shown.reset();
    if (host.visible.is_known())
        host_names_.add(id, host.visible.description.name, host.visible.is_up);
}

void HostTable::follow_reads(MemberId id, const HostRecord& host) {
    const auto& reads = host.statuses.reads;
    reading_.set(id, host.is_present() && reads ? *reads : std::vector<std::uint32_t>());
}

void HostTable::erase(HostRecords::iterator host) {
    set_visible(host->first, {});
    hosts_.erase(host);
}

void HostTable::check_invariants() const {
    for (const auto& [ip, id] : by_ip_)
        assert(std::ranges::count(hosts_.at(id).visible.description.addresses, ip, &Endpoint::ip) >
               0);
    for (const auto& [id, host] : hosts_) {
        assert(!host.is_present() || (host.visible.is_up && !host.visible.is_retired));
        assert(!host.is_present() || (!host.was_found_off && !host.has_lost_grace));
        assert(!host.visible.is_up || (!host.is_off() && !host.visible.is_retired));
        for (const Endpoint& each : host.visible.description.addresses)
            assert(by_ip_.contains({each.ip, id}));
    }
}

std::optional<control::ServiceHost> HostTable::host(MemberId id) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end() || !found->second.visible.is_known()) return std::nullopt;
    const VisibleHost& visible = found->second.visible;
    control::ServiceHost shown{.id = control::id_text(id),
                               .name = host_names_.unique_name(id, visible.description.name),
                               .status = found->second.status,
                               .is_up = visible.is_up,
                               .addresses = visible.addresses(),
                               .labels = visible.description.labels};
    shown.has_reserve = found->second.has_reserve;
    found->second.add_troubles(shown);
    return shown;
}

void HostTable::visit_hosts(const std::function<void(const control::HostBrief&)>& visit) const {
    for (const auto& [id, host] : hosts_) {
        visit({.id = id,
               .is_known = host.visible.is_known(),
               .is_up = host.visible.is_up,
               .is_listed = host.is_listed(),
               .addresses = host.visible.description.addresses,
               .labels = host.visible.description.labels});
    }
}

std::optional<control::ServiceHost> HostTable::host_named(std::string_view name) const {
    const std::string label = control::dns_label(name);
    for (const MemberId id : host_names_.candidates(label)) {
        auto found = host(id);
        if (found && control::dns_label(found->name) == label) return found;
    }
    return std::nullopt;
}

std::shared_ptr<const control::ServiceHost> HostTable::shown(MemberId id,
                                                             const HostRecord& host) const {
    if (host.shown) return host.shown;
    if (auto known = this->host(id))
        host.shown = std::make_shared<const control::ServiceHost>(*std::move(known));
    return host.shown;
}

const HostDescription* HostTable::description_of(MemberId id) const {
    const auto found = hosts_.find(id);
    return found == hosts_.end() ? nullptr : &found->second.visible.description;
}

bool HostTable::is_up(MemberId id) const {
    const auto found = hosts_.find(id);
    return found != hosts_.end() && found->second.visible.is_up;
}

bool HostTable::has_company() const {
    return std::ranges::any_of(hosts_, [&](const auto& entry) {
        return entry.first != self_ && entry.second.status == control::MemberStatus::alive;
    });
}

std::set<MemberId> HostTable::hosts_there_since(Instant time, std::size_t count_max) const {
    std::set<MemberId> found;
    for (const auto& [id, host] : hosts_) {
        const bool has_ended =
            host.is_gone_for_good() || host.statuses.is_restarting || host.is_refused;
        if (id != self_ && (host.is_present() || (host.since >= time && !has_ended)))
            found.insert(id);
        if (found.size() == count_max) break;
    }
    return found;
}

std::set<MemberId> HostTable::hosts_at(const std::vector<Endpoint>& addresses) const {
    std::set<MemberId> found;
    for (const Endpoint& address : addresses) {
        for (auto each = by_ip_.lower_bound({address.ip, MemberId(0)});
             each != by_ip_.end() && each->first == address.ip; ++each)
            found.insert(each->second);
    }
    return found;
}

const HostRecord* HostTable::heir_of(const HostRecord& gone, const VisibleHost& visible) const {
    if (visible.description.addresses.empty()) return nullptr;
    const Endpoint offered = visible.addresses().front();
    for (const MemberId id : hosts_at({offered})) {
        const HostRecord& other = hosts_.at(id);
        if (id != self_ && is_predecessor(other, gone)) continue;
        // Several daemons can share a machine, and two private networks can share addresses.
        const bool came_later = other.known_since > gone.silent_since && !offered.is_loopback();
        if (other.is_present() &&
            (came_later || other.visible.description.addresses == visible.description.addresses))
            return &other;
    }
    return nullptr;
}

Instant HostTable::hand_over_until(const HostRecord& gone, const VisibleHost& visible) const {
    const HostRecord* const heir = heir_of(gone, visible);
    if (heir == nullptr || heir->visible.description.name != visible.description.name)
        return Instant::min();
    return heir->known_since + kHandOverGrace;
}

bool HostTable::is_excused(MemberId host, const std::string& id) const {
    const auto note = hosts_.at(host).note_of(id);
    return note && (note->kind == NoteKind::stopped || note->kind == NoteKind::starting ||
                    note->kind == NoteKind::standby);
}

bool HostTable::is_replaced(const HostRecord& gone) const {
    if (gone.is_present()) return false;
    const HostDescription& old = gone.visible.description;
    return std::ranges::any_of(host_names_.namesakes(old.name), [&](MemberId id) {
        const HostRecord& other = hosts_.at(id);
        const bool has_outlived =
            other.is_present() || (other.is_seen_going && other.since > gone.since);
        if (!has_outlived || other.visible.description.name != old.name) return false;
        if (id != self_ && is_predecessor(other, gone)) return false;
        // A successor can be there before the silence of its predecessor is noticed.
        return other.known_since + kSilenceNotice > gone.silent_since ||
               (!old.addresses.empty() && other.visible.description.addresses == old.addresses);
    });
}

std::optional<control::ServiceHost> HostTable::own_namesake(Instant now) const {
    const auto own = hosts_.find(self_);
    if (own == hosts_.end() || !own->second.is_present()) return std::nullopt;
    for (const MemberId id : host_names_.namesakes(own->second.visible.description.name)) {
        const HostRecord& other = hosts_.at(id);
        if (id == self_ || !other.is_present()) continue;
        const bool was_alive =
            other.status == control::MemberStatus::alive || other.silent_since != kNever;
        const Instant met = std::max(own->second.since, other.since);
        if (was_alive && std::min(now, other.silent_since) >= met + kNamesakePatience)
            return host(id);
    }
    return std::nullopt;
}

std::optional<HostFacts> HostTable::facts_of(MemberId id, const InstanceScope& scope) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end()) return std::nullopt;
    const HostRecord& host = found->second;
    HostFacts facts{.id = id,
                    .name = host.visible.description.name,
                    .labels = host.visible.description.labels,
                    .presence = host.presence(),
                    .is_up = host.visible.is_up,
                    .since = host.since,
                    .is_seen_going = host.is_seen_going,
                    .is_replaced = is_replaced(host),
                    .is_ephemeral = host.statuses.is_ephemeral,
                    .has_retirement = host.retirement.has_value(),
                    .is_retired = host.visible.is_retired,
                    .is_off = host.is_off(),
                    .is_expected_back = host.is_expected_back()};
    // Otherwise its absence would begin again with each start of this daemon.
    if (facts.is_expected_back && !host.is_seen_going && host.reported)
        facts.since = host.reported->written;
    if (const auto held = host.notes.find(""); held != host.notes.end())
        facts.bulletin = decode_bulletin(held->second.content).value_or(Bulletin());
    facts.instances.reserve(scope ? scope->size() : host.instances.size());
    const auto add = [&](const std::string& instance_id, const InstanceRecord& instance) {
        const auto& windows = facts.bulletin.windows;
        const auto window = std::ranges::find(windows, instance.number, &MaintenanceWindow::number);
        facts.instances.push_back(InstanceFacts{
            instance_id, *instance.name, instance.needs, host.statuses.status_of(instance.number),
            instance.standing.since, host.note_of(instance_id), instance.held.written,
            instance.is_optional, window == windows.end() ? 0 : window->until_ms,
            host.is_only_damped(instance), !instance.external.empty()});
    };
    if (!scope) {
        for (const auto& [instance_id, instance] : host.instances) add(instance_id, instance);
        return facts;
    }
    for (const std::string& each : *scope) {
        if (const auto held = host.instances.find(each); held != host.instances.end())
            add(each, held->second);
    }
    return facts;
}

std::vector<HostTable::Reading> HostTable::hosts_reading(const std::string& name) const {
    std::vector<Reading> found;
    // Until an overlay has a service, no host says what is read there.
    const auto own = hosts_.find(self_);
    if (own == hosts_.end() || !own->second.statuses.reads) return found;
    const std::array marks{read_mark(name), read_mark("*")};
    for (const auto& [id, each] : hosts_) {
        // A host whose statuses have not arrived may read anything.
        const auto& reads = each.statuses.reads;
        if (reads ? std::ranges::find_first_of(*reads, marks) == reads->end() : !is_up(id))
            continue;
        const std::string& given = each.visible.description.name;
        const std::string called =
            each.visible.is_known() ? host_names_.unique_name(id, given) : given;
        found.push_back({id, called.empty() ? control::id_text(id) : called});
    }
    return found;
}

bool HostTable::are_all_instances(MemberId host, const std::string& name,
                                  const std::function<bool(const InstanceRecord&)>& holds) const {
    const auto found = hosts_.find(host);
    if (found == hosts_.end()) return false;
    bool has_any = false;
    for (const auto& [id, instance] : found->second.instances) {
        if (*instance.name != name) continue;
        if (!holds(instance)) return false;
        has_any = true;
    }
    return has_any;
}

std::vector<Endpoint> HostTable::addresses_of_lapsed() const {
    std::vector<Endpoint> all;
    for (const auto& [id, host] : hosts_) {
        if (!host.visible.is_retired || host.is_gone_for_good() || host.statuses.is_restarting)
            continue;
        if (const auto addresses = host.visible.addresses(); !addresses.empty())
            all.push_back(addresses.front());
    }
    return all;
}

bool HostTable::has_unknown_hosts() const {
    return std::ranges::any_of(hosts_, [](const auto& entry) {
        const HostRecord& host = entry.second;
        return !host.status && !host.visible.is_retired &&
               (host.statuses.has_readers() || !host.instances.empty());
    });
}

bool HostTable::has_undescribed_members() const {
    return std::ranges::any_of(hosts_, [&](const auto& entry) {
        const HostRecord& host = entry.second;
        return entry.first != self_ && host.status == control::MemberStatus::alive &&
               !host.reported && (!host.described || !host.instances.empty());
    });
}

std::vector<EntryName> HostTable::abandoned(Instant now) const {
    const auto first =
        std::ranges::find_if(hosts_, [](const auto& entry) { return entry.second.is_present(); });
    if (first == hosts_.end() || first->first != self_) return {};
    std::vector<EntryName> names;
    for (const auto& [id, host] : hosts_) {
        const Instant due = host.visible.is_retired && host.retirement
                                ? host.retirement->written + kRetiredAge
                                : std::max(host.since, host.forgotten_at) + kAbandonedAge;
        if (host.status || now < due || host.presence() < Presence::left || host.is_expected_back())
            continue;
        for (const auto& [instance, unused] : host.instances)
            names.push_back({id, EntryKind::instance, instance});
        for (const auto& [instance, unused] : host.notes) names.push_back(note_name(id, instance));
        if (host.reported) names.push_back({id, EntryKind::statuses});
        if (host.described) names.push_back({id, EntryKind::host});
        if (host.retirement) names.push_back({id, EntryKind::retirement});
        if (names.size() >= kAbandonedMax) break;
    }
    if (names.size() > kAbandonedMax) names.resize(kAbandonedMax);
    return names;
}

Entries HostTable::own_entries() const {
    Entries entries;
    const auto found = hosts_.find(self_);
    if (found == hosts_.end()) return entries;
    const HostRecord& host = found->second;
    if (host.described) entries[{self_, EntryKind::host}] = host.described->content;
    for (const auto& [id, note] : host.notes) entries[note_name(self_, id)] = note.content;
    if (host.reported) entries[{self_, EntryKind::statuses}] = host.reported->content;
    return entries;
}

const HostDescription* HostTable::own_description() const {
    const auto found = hosts_.find(self_);
    const bool is_member = found != hosts_.end() && found->second.is_member;
    return is_member ? &found->second.visible.description : nullptr;
}

std::vector<std::uint32_t> HostTable::own_reads() const {
    const auto own = hosts_.find(self_);
    if (own == hosts_.end()) return {};
    return own->second.statuses.reads.value_or(std::vector<std::uint32_t>());
}

}  // namespace grapevine::service
