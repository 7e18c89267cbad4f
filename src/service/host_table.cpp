#include "service/host_table.hpp"

#include <algorithm>
#include <array>

#include "control/services_lookup.hpp"

namespace grapevine::service {

void HostTable::set_face(MemberId id, HostFace face) {
    HostRecord& host = hosts_.at(id);
    host_names_.remove(id, host.face.description.name);
    host.face = std::move(face);
    host.shown.reset();
    if (host.face.is_known()) host_names_.add(id, host.face.description.name, host.face.is_up);
}

std::optional<control::ServiceHost> HostTable::host(MemberId id) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end() || !found->second.face.is_known()) return std::nullopt;
    const HostFace& face = found->second.face;
    control::ServiceHost shown{.id = control::id_text(id),
                               .name = host_names_.unique_name(id, face.description.name),
                               .status = found->second.status,
                               .is_up = face.is_up,
                               .addresses = face.addresses(),
                               .labels = face.description.labels,
                               .is_older = found->second.reported && !found->second.statuses.reads};
    shown.has_reserve = found->second.has_reserve;
    found->second.add_troubles(shown);
    return shown;
}

std::vector<control::ServiceHost> HostTable::hosts() const {
    std::vector<control::ServiceHost> all;
    for (const auto& [id, unused] : hosts_) {
        if (auto found = host(id)) all.push_back(*std::move(found));
    }
    return all;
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
    return found == hosts_.end() ? nullptr : &found->second.face.description;
}

bool HostTable::is_up(MemberId id) const {
    const auto found = hosts_.find(id);
    return found != hosts_.end() && found->second.face.is_up;
}

bool HostTable::has_company() const {
    return std::ranges::any_of(hosts_, [&](const auto& entry) {
        return entry.first != self_ && entry.second.status == control::MemberStatus::alive;
    });
}

bool HostTable::is_isolated(Instant now) const {
    if (has_company()) return false;
    std::vector<Instant> losses;
    for (const auto& [id, host] : hosts_) {
        if (id == self_ || host.is_gone_for_good() || host.statuses.is_restarting ||
            host.is_refused)
            continue;
        losses.push_back(host.is_present() ? now : host.since);
    }
    std::ranges::sort(losses, std::ranges::greater());
    return losses.size() >= 2 && losses[0] - losses[1] <= kLossSpan;
}

bool HostTable::is_excused(MemberId host, const std::string& id) const {
    const auto note = hosts_.at(host).note_of(id);
    return note && (note->kind == NoteKind::stopped || note->kind == NoteKind::starting);
}

bool HostTable::is_replaced(const HostRecord& gone) const {
    if (gone.is_present()) return false;
    const HostDescription& old = gone.face.description;
    return std::ranges::any_of(host_names_.namesakes(old.name), [&](MemberId id) {
        const HostRecord& other = hosts_.at(id);
        const bool has_outlived =
            other.is_present() || (other.is_seen_going && other.since > gone.since);
        if (!has_outlived || other.face.description.name != old.name) return false;
        return other.known_since > gone.silent_since ||
               (!old.addresses.empty() && other.face.description.addresses == old.addresses);
    });
}

std::optional<control::ServiceHost> HostTable::own_namesake(Instant now) const {
    const auto own = hosts_.find(self_);
    if (own == hosts_.end() || !own->second.is_present()) return std::nullopt;
    for (const MemberId id : host_names_.namesakes(own->second.face.description.name)) {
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

std::optional<HostFacts> HostTable::facts_of(MemberId id) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end()) return std::nullopt;
    const HostRecord& host = found->second;
    HostFacts facts{.id = id,
                    .name = host.face.description.name,
                    .labels = host.face.description.labels,
                    .presence = host.presence(),
                    .is_up = host.face.is_up,
                    .since = host.since,
                    .is_seen_going = host.is_seen_going,
                    .is_replaced = is_replaced(host),
                    .is_ephemeral = host.statuses.is_ephemeral,
                    .has_retirement = host.retirement.has_value(),
                    .is_retired = host.face.is_retired};
    const bool is_older = host.reported && !host.statuses.has_notes;
    if (const auto held = host.notes.find(""); held != host.notes.end() && !is_older)
        facts.bulletin = decode_bulletin(held->second.content).value_or(Bulletin());
    facts.instances.reserve(host.instances.size());
    for (const auto& [instance_id, instance] : host.instances) {
        facts.instances.push_back(InstanceFacts{
            instance_id, *instance.name, instance.needs, host.statuses.status_of(instance.number),
            instance.standing.since, host.note_of(instance_id), instance.held.written});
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
        const auto& reads = each.statuses.reads;
        if (reads ? std::ranges::find_first_of(*reads, marks) == reads->end() : !is_up(id))
            continue;
        const std::string& given = each.face.description.name;
        const std::string called =
            each.face.is_known() ? host_names_.unique_name(id, given) : given;
        found.push_back({id, called.empty() ? control::id_text(id) : called, !reads});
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
        if (!host.face.is_retired || host.is_gone_for_good() || host.statuses.is_restarting)
            continue;
        if (const auto addresses = host.face.addresses(); !addresses.empty())
            all.push_back(addresses.front());
    }
    return all;
}

bool HostTable::has_unknown_hosts() const {
    return std::ranges::any_of(hosts_, [](const auto& entry) {
        const HostRecord& host = entry.second;
        const bool has_readers = host.statuses.reads && !host.statuses.reads->empty();
        return !host.status && !host.face.is_retired && (has_readers || !host.instances.empty());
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
        const Instant due = host.face.is_retired && host.retirement
                                ? host.retirement->written + kRetiredAge
                                : std::max(host.since, host.forgotten_at) + kAbandonedAge;
        if (host.status || now < due || host.presence() < Presence::left) continue;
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
    for (const auto& [id, instance] : host.instances) {
        entries.emplace_hint(entries.end(), EntryName{self_, EntryKind::instance, id},
                             instance.held.content);
    }
    for (const auto& [id, note] : host.notes) entries[note_name(self_, id)] = note.content;
    if (host.reported) entries[{self_, EntryKind::statuses}] = host.reported->content;
    return entries;
}

const HostDescription* HostTable::own_description() const {
    const auto found = hosts_.find(self_);
    const bool is_member = found != hosts_.end() && found->second.is_member;
    return is_member ? &found->second.face.description : nullptr;
}

std::vector<std::uint32_t> HostTable::own_reads() const {
    const auto own = hosts_.find(self_);
    if (own == hosts_.end()) return {};
    return own->second.statuses.reads.value_or(std::vector<std::uint32_t>());
}

}  // namespace grapevine::service
