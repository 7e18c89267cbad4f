#include "service/host_record.hpp"

#include <algorithm>

#include "base/mutant.hpp"

namespace grapevine::service {

std::vector<Endpoint> VisibleHost::addresses() const {
    std::vector<Endpoint> all = description.addresses;
    const auto found = detour ? std::ranges::find(all, *detour) : all.end();
    if (found != all.end()) std::rotate(all.begin(), found, found + 1);
    return all;
}

bool HostRecord::is_gone_for_good() const {
    const bool has_left = (status ? status : forgotten_as) == control::MemberStatus::left;
    return (visible.is_retired && is_retired_by_person) || statuses.has_left ||
           (has_left && !statuses.is_restarting);
}

Instant HostRecord::gone_for_good_at() const {
    // A daemon says in its statuses whether it leaves for good or restarts. If neither has arrived,
    // as from a slow disk, it may only restart.
    const bool is_unexplained = reported && !statuses.has_left && !visible.is_retired;
    if (!is_gone_for_good() || is_unexplained) return kNever;
    return is_seen_going ? since + kAnnouncementDelay : Instant::min();
}

Presence HostRecord::presence() const {
    if (status == control::MemberStatus::alive) return Presence::alive;
    if (status == control::MemberStatus::suspect) return Presence::suspect;
    if (visible.is_retired) return Presence::forgotten;
    const Presence unmissed = forgotten_as ? Presence::forgotten : Presence::left;
    if (statuses.is_ephemeral || is_gone_for_good()) return unmissed;
    if (statuses.is_restarting) {
        control::ServiceHost troubles;
        add_troubles(troubles);
        const bool serves = std::ranges::any_of(instances, [&](const auto& each) {
            const auto note = note_of(each.first);
            return statuses.status_of(each.second.number) != Status::maintenance &&
                   (!note || note->kind != NoteKind::stopped);
        });
        const bool is_needed = serves || statuses.has_readers();
        const bool is_missed =
            is_needed && !visible.is_up && !troubles.drain && !visible.description.name.empty();
        return is_missed ? Presence::stopped : unmissed;
    }
    // The entries of a host go when it is retired, also if this daemon is away then.
    if (status) return is_member || described || reported ? Presence::dead : Presence::forgotten;
    if (visible.description.name.empty() || (!described && (forgotten_as || instances.empty())))
        return Presence::forgotten;
    if (forgotten_as) return Presence::dead;
    // Only its statuses would say that it has left. Instances without them are a part of entries
    // that arrive, or are erased, one by one.
    return reported || instances.empty() ? Presence::missing : Presence::forgotten;
}

bool HostRecord::is_expected_back() const {
    return statuses.is_restarting && !statuses.has_left && !statuses.is_ephemeral &&
           !visible.is_up && !visible.is_retired && !visible.description.name.empty() &&
           presence() >= Presence::left;
}

bool HostRecord::is_only_damped(const InstanceRecord& instance) const {
    if (!instance.is_unconfirmed || statuses.status_of(instance.number) != Status::flapping)
        return false;
    // One whose checks time out is unconfirmed too.
    return std::ranges::any_of(statuses.checks, [&](const auto& results) {
        return results.first == instance.number &&
               std::ranges::all_of(results.second, [](Status one) { return is_available(one); });
    });
}

control::Fallback HostRecord::fallback_of(const InstanceRecord& instance, Status shown_as) const {
    using enum control::Fallback;
    if (is_available(shown_as)) return none;
    const bool only_fails = std::ranges::count(statuses.failing, instance.number) > 0;
    if (visible.is_up) return only_fails ? failing_checks : none;
    // That the member has left is not enough here: see `gone_for_good_at`.
    const bool is_gone = statuses.has_left || (visible.is_retired && is_retired_by_person);
    const bool may_serve = (only_fails || is_available(statuses.status_of(instance.number))) &&
                           !is_gone && !visible.description.addresses.empty();
    return may_serve ? silent_daemon : none;
}

bool HostRecord::may_be_restarting() const {
    // A farewell can overtake the entry that explains it.
    const bool is_unexplained =
        has_restarted || (status == control::MemberStatus::left && reported);
    return statuses.is_restarting || (is_unexplained && !statuses.has_left);
}

Instant HostRecord::grace_until() const {
    if (has_lost_grace || is_off()) return Instant::min();
    if (is_seen_going) {
        if (may_be_restarting()) return since + kRestartGrace;
        return is_refused ? since + kRefusedGrace : Instant::min();
    }
    const bool is_announced = statuses.is_restarting && !GV_MUTANT(grace_for_witnesses);
    return is_announced && reported ? reported->written + kRestartGrace : Instant::min();
}

bool HostRecord::has_tcp_port(std::string_view id) const {
    const auto found = instances.find(id);
    return found != instances.end() &&
           (found->second.is_tcp || std::ranges::count(statuses.tcp, found->second.number) > 0);
}

void HostRecord::open_description() {
    if (!open_described || !described) return;
    std::optional<Bytes> content = std::exchange(open_described, nullptr)();
    if (content && decode_host(*content)) {
        described->content = *std::move(content);
    } else {
        described.reset();
    }
}

std::optional<InstanceNote> HostRecord::note_of(std::string_view id) const {
    const auto held = notes.find(id);
    if (held == notes.end() || !reported) return std::nullopt;
    auto note = decode_note(held->second.content);
    const std::uint32_t number = instances.find(id)->second.number;
    if (!note || note->number != number || note->status != statuses.status_of(number))
        return std::nullopt;
    return *std::move(note);
}

bool HostRecord::reports_failing(std::string_view id) const {
    const auto note = note_of(id);
    return visible.is_up && note &&
           (note->kind == NoteKind::failing || note->kind == NoteKind::flapping);
}

void HostRecord::add_troubles(control::ServiceHost& view) const {
    if (const auto held = notes.find(""); held != notes.end()) {
        const auto bulletin = decode_bulletin(held->second.content);
        if (bulletin && bulletin->drain) view.drain = bulletin->drain->reason;
    }
    for (auto each = notes.lower_bound(control::kHostCheckPrefix);
         each != notes.end() && each->first.starts_with(control::kHostCheckPrefix); ++each) {
        auto note = decode_note(each->second.content);
        if (!note || !note->check) continue;
        note->check->status = note->status;
        note->check->output = std::move(note->text);
        view.checks.push_back(*std::move(note->check));
    }
}

control::ConsulListing HostRecord::listing_of(std::string_view id,
                                              const InstanceRecord& instance) const {
    control::ConsulListing listing = decode_instance(instance.held.content).value().consul.value();
    std::vector<Status> results = statuses.checks_of(instance.number);
    // The instance and the statuses of its host may be of different times for a moment.
    const bool is_reported = instance.number < statuses.next_number && results.empty();
    if (results.size() != listing.checks.size())
        results.assign(listing.checks.size(), is_reported ? Status::passing : Status::starting);
    const auto note = note_of(id);
    const bool is_drained = note && note->kind == NoteKind::drained;
    if (is_drained) listing.drain = note->text;
    // The note has the output of the first one with the status of the instance.
    std::string output = note && !is_drained ? note->text : "";
    for (std::size_t index = 0; index < results.size(); ++index) {
        listing.checks[index].status = results[index];
        if (note && results[index] == note->status)
            listing.checks[index].output = std::exchange(output, {});
    }
    return listing;
}

}  // namespace grapevine::service
