// What follows from the facts about one host. See catalogue.hpp.

#include <algorithm>
#include <array>
#include <utility>

#include "base/mutant.hpp"
#include "service/catalogue.hpp"

namespace grapevine::service {

Instant Catalogue::grace_until(const Host& host) {
    if (host.is_seen_going) {
        if (host.statuses.is_restarting) return host.since + kRestartGrace;
        return host.is_refused ? host.since + kRefusedGrace : Instant::min();
    }
    const bool is_announced = host.statuses.is_restarting && !GV_MUTANT(grace_for_witnesses);
    return is_announced && host.reported ? host.reported->written + kRestartGrace : Instant::min();
}

void Catalogue::open_description(Host& host) {
    if (!host.open_described || !host.described) return;
    std::optional<Bytes> content = std::exchange(host.open_described, nullptr)();
    if (content && decode_host(*content)) {
        host.described->content = *std::move(content);
    } else {
        host.described.reset();
    }
}

void Catalogue::derive(Instant now, Hosts::iterator found, const HostDescription* description) {
    const MemberId id = found->first;
    Host& host = found->second;
    touched_.insert(id);
    if (!host.is_member || id == self_) open_description(host);
    if (!host.is_member && host.status && now >= host.since + kRememberedMax) {
        host.status.reset();
        host.is_forgotten = true;
        host.since = now;
    }
    Face face{.description = description != nullptr ? *description : host.face.description,
              .status = host.status};
    if (!host.is_member && host.described)
        face.description = decode_host(host.described->content).value();
    const bool is_there = host.status && control::is_present(*host.status);
    if (is_there) face.status = control::MemberStatus::alive;
    // Without a description there is no address to send requests to.
    const bool is_in_grace =
        !is_there && now < grace_until(host) && !face.description.addresses.empty();
    face.is_up = is_there || is_in_grace;
    const bool is_changed = face != host.face;
    if (is_changed) show(id, host, std::move(face));
    for (auto& [instance_id, instance] : host.instances)
        derive(now, found, instance_id, instance, is_changed);

    timers_.erase({host.due, id});
    host.due = is_in_grace                      ? grace_until(host)
               : host.status && !host.is_member ? host.since + kRememberedMax
                                                : kNever;
    if (host.due != kNever) timers_.emplace(host.due, id);
    // Until the start is over, the entries of a remembered host may not have been read.
    const bool has_entries =
        !host.instances.empty() || host.reported || host.described || !host.notes.empty();
    if (host.status || has_entries || !is_settled_) return;
    unsaved_.insert(id);
    hosts_.erase(found);
}

void Catalogue::derive(Instant now, Hosts::iterator host, const std::string& id, Instance& instance,
                       bool is_changed) {
    if (!instance.external.empty())
        return merge(now, checkers_of(instance), is_changed ? &instance : nullptr);
    const Status published = host->second.statuses.status_of(instance.number);
    const bool is_lost = !host->second.face.is_up && published != Status::maintenance;
    stand(now, host, id, instance, is_lost ? Status::critical : published, is_changed);
}

void Catalogue::stand(Instant now, Hosts::iterator host, const std::string& id, Instance& instance,
                      Status status, bool is_changed) {
    const Host& facts = host->second;
    Standing standing{.status = status, .since = now};
    const auto is_like = [&](const Standing& other) { return other.status == standing.status; };
    if (instance.index != 0 && is_like(instance.standing)) {
        if (!is_changed) return;
        standing.since = instance.standing.since;
    } else if (!is_settled_) {
        const auto before = remembered_.find({host->first, instance.number});
        const Instant reported = facts.reported ? facts.reported->written : instance.held.written;
        standing.since = before != remembered_.end() && is_like(before->second)
                             ? before->second.since
                         : facts.face.is_up ? std::max(instance.held.written, reported)
                                            : facts.since;
    }
    instance.standing = standing;
    instance.row.reset();
    instance.index = wake(*instance.name).index;
    unsaved_.insert(host->first);
    if (is_settled_) outbox_.push(Changed{view_of(host->first, facts, id, instance, now)});
}

void Catalogue::show(MemberId id, Host& host, Face face) {
    wake_namesakes(host.face.description.name);
    host_names_.remove(id, host.face.description.name);
    host.face = std::move(face);
    host.shown.reset();
    if (host.face.is_known()) host_names_.add(id, host.face.description.name, host.face.is_up);
    wake_namesakes(host.face.description.name);
    hosts_index_ = registrations_index_ = ++index_;
    unsaved_.insert(id);
}

void Catalogue::renew(Instance& instance) {
    instance.row.reset();
    instance.index = wake(*instance.name).index;
}

void Catalogue::add_troubles(const Host& host, control::ServiceHost& shown) {
    // An older daemon has left these entries as its successor wrote them.
    if (host.reported && !host.statuses.has_notes) return;
    if (const auto held = host.notes.find(""); held != host.notes.end()) {
        const auto bulletin = decode_bulletin(held->second.content);
        if (bulletin && bulletin->drain) shown.drain = bulletin->drain->reason;
    }
    for (auto each = host.notes.lower_bound(control::kHostCheckPrefix);
         each != host.notes.end() && each->first.starts_with(control::kHostCheckPrefix); ++each) {
        auto note = decode_note(each->second.content);
        if (!note || !note->check) continue;
        note->check->status = note->status;
        note->check->output = std::move(note->text);
        shown.checks.push_back(*std::move(note->check));
    }
}

void Catalogue::wake_namesakes(std::string_view name) {
    for (const MemberId id : host_names_.namesakes(name)) {
        Host& host = hosts_.at(id);
        drop_rows(host);
        for (auto& [unused, instance] : host.instances) instance.index = wake(*instance.name).index;
    }
}

Catalogue::Name& Catalogue::wake(const std::string& name) {
    Name& entry = names_[name];
    if (entry.index == 0) labels_.emplace(control::dns_label(name), name);
    entry.index = ++index_;
    entry.list.reset();
    if (!std::exchange(entry.is_woken, true)) outbox_.push(Woken{name});
    return entry;
}

// Without a new index. A suspicion shows in the next answer, but is not worth waking readers.
void Catalogue::drop_rows(const Host& host) {
    host.shown.reset();
    for (const auto& [id, instance] : host.instances) {
        instance.row.reset();
        names_.at(*instance.name).list.reset();
    }
}

std::optional<control::ServiceHost> Catalogue::host(MemberId id) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end() || !found->second.face.is_known()) return std::nullopt;
    const Face& face = found->second.face;
    control::ServiceHost shown{.id = control::id_text(id),
                               .name = host_names_.unique_name(id, face.description.name),
                               .status = found->second.status,
                               .is_up = face.is_up,
                               .addresses = face.description.addresses,
                               .labels = face.description.labels,
                               .is_older = found->second.reported && !found->second.statuses.reads};
    add_troubles(found->second, shown);
    return shown;
}

std::shared_ptr<const control::ServiceHost> Catalogue::shown(MemberId id, const Host& host) const {
    if (host.shown) return host.shown;
    if (auto known = this->host(id))
        host.shown = std::make_shared<const control::ServiceHost>(*std::move(known));
    return host.shown;
}

std::optional<control::ServiceHost> Catalogue::host_named(std::string_view name) const {
    const std::string label = control::dns_label(name);
    for (const MemberId id : host_names_.candidates(label)) {
        auto found = host(id);
        if (found && control::dns_label(found->name) == label) return found;
    }
    return std::nullopt;
}

bool Catalogue::is_up(MemberId id) const {
    const auto found = hosts_.find(id);
    return found != hosts_.end() && found->second.face.is_up;
}

std::vector<std::uint32_t> Catalogue::own_reads() const {
    const auto own = hosts_.find(self_);
    if (own == hosts_.end()) return {};
    return own->second.statuses.reads.value_or(std::vector<std::uint32_t>());
}

std::vector<Catalogue::Reading> Catalogue::hosts_reading(const std::string& name) const {
    std::vector<Reading> found;
    // Until an overlay has a service, no host says what is read there.
    const auto own = hosts_.find(self_);
    if (own == hosts_.end() || !own->second.statuses.reads) return found;
    const std::array marks{read_mark(name), read_mark("*")};
    for (const auto& [id, each] : hosts_) {
        const auto& reads = each.statuses.reads;
        if (!is_up(id) || (reads && std::ranges::find_first_of(*reads, marks) == reads->end()))
            continue;
        found.push_back({id, host_names_.unique_name(id, each.face.description.name), !reads});
    }
    return found;
}

std::vector<control::ServiceHost> Catalogue::hosts() const {
    std::vector<control::ServiceHost> all;
    for (const auto& [id, unused] : hosts_) {
        if (auto found = host(id)) all.push_back(*std::move(found));
    }
    return all;
}

const HostDescription* Catalogue::description_of(MemberId id) const {
    const auto found = hosts_.find(id);
    return found == hosts_.end() ? nullptr : &found->second.face.description;
}

std::optional<InstanceNote> Catalogue::note_of(const Host& host, std::string_view id) {
    const auto held = host.notes.find(id);
    if (held == host.notes.end() || !host.statuses.has_notes) return std::nullopt;
    auto note = decode_note(held->second.content);
    const std::uint32_t number = host.instances.find(id)->second.number;
    if (!note || note->number != number || note->status != host.statuses.status_of(number))
        return std::nullopt;
    return *std::move(note);
}

bool Catalogue::is_excused(MemberId host, const std::string& id) const {
    const auto note = note_of(hosts_.at(host), id);
    return note && (note->kind == NoteKind::stopped || note->kind == NoteKind::starting);
}

std::optional<HostFacts> Catalogue::facts_of(MemberId id) const {
    const auto found = hosts_.find(id);
    if (found == hosts_.end()) return std::nullopt;
    const Host& host = found->second;
    const auto presence = [&] {
        using enum control::MemberStatus;
        if (host.status == alive) return Presence::alive;
        if (host.status == suspect) return Presence::suspect;
        if (host.is_forgotten) return Presence::forgotten;
        if (host.status == left || host.statuses.is_restarting || host.statuses.has_left)
            return Presence::left;
        if (host.status) return Presence::dead;
        const bool has_name = !host.face.description.name.empty();
        return has_name && !host.instances.empty() ? Presence::missing : Presence::forgotten;
    };
    HostFacts facts{.id = id,
                    .name = host.face.description.name,
                    .labels = host.face.description.labels,
                    .presence = presence(),
                    .is_up = host.face.is_up,
                    .since = host.since,
                    .is_seen_going = host.is_seen_going};
    const bool is_older = host.reported && !host.statuses.has_notes;
    if (const auto held = host.notes.find(""); held != host.notes.end() && !is_older)
        facts.bulletin = decode_bulletin(held->second.content).value_or(Bulletin());
    facts.instances.reserve(host.instances.size());
    for (const auto& [instance_id, instance] : host.instances) {
        auto note = note_of(host, instance_id);
        if (note && note->kind == NoteKind::warning) note.reset();
        facts.instances.push_back(InstanceFacts{instance_id, *instance.name, instance.needs,
                                                host.statuses.status_of(instance.number),
                                                instance.standing.since, std::move(note)});
    }
    return facts;
}

std::vector<HostFacts> Catalogue::facts() const {
    std::vector<HostFacts> all;
    all.reserve(hosts_.size());
    for (const auto& [id, unused] : hosts_) merge_facts(all.emplace_back(facts_of(id).value()));
    return all;
}

}  // namespace grapevine::service
