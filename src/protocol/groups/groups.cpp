#include "protocol/groups/groups.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <ranges>
#include <tuple>

#include "base/checksum.hpp"
#include "base/text.hpp"
#include "base/topics.hpp"
#include "protocol/groups/limits.hpp"
#include "protocol/notices.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {
namespace {

std::string text_of(const Group::Definition& definition) {
    return definition.name + ' ' + definition.pattern;
}

wire::GroupId group_id_of(std::string_view text) {
    return wire::GroupId(static_cast<std::uint32_t>(mix64(fnv1a(as_bytes(text)))));
}

std::string definition_key(wire::GroupId id) {
    return fmt::format("{}{:08x}", Groups::kPrefix, id.value());
}

std::string established_key(wire::GroupId id) {
    return definition_key(id) + '!';
}

/// Reads the next word of `text` as a hexadecimal number. Returns 0 for any other word.
std::uint32_t pop_number(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return parse_number<std::uint32_t>(word, 16).value_or(0);
}

/// Returns nothing if the member's record does not name the group.
std::optional<GroupHosts::Presence> presence_in(const Records& records, MemberId member,
                                                wire::GroupId id) {
    const std::string* const value = records.value(member, kGroupsKey);
    for (std::string_view text = value != nullptr ? std::string_view(*value) : ""; !text.empty();) {
        const wire::GroupId group(pop_number(text));
        const GroupHosts::Presence presence{pop_number(text), pop_number(text)};
        if (group == id) return presence;
    }
    return std::nullopt;
}

void read_presence(const Records& records, MemberId member, wire::GroupId id, Group& group) {
    group.hosts().set_presence(member,
                               presence_in(records, member, id).value_or(GroupHosts::Presence{}));
}

}  // namespace

void Groups::start(Instant now) {
    if (settled_at_ != kNever) return;
    settled_at_ = is_restart_ ? now + Group::kClaimTime : now;
    read_definitions(now);
}

// -- Definitions --

void Groups::read_definitions(Instant now) {
    if (settled_at_ == kNever) return start(now);
    std::set<wire::GroupId> defined;
    const Moment moment = clock_.moment(now);
    // Two keys for each group. The sides of a partition can each define kGroupsMax.
    for (const StateEntry& entry :
         map_.list(moment, kPrefix, "", 4 * kGroupsMax, SIZE_MAX).entries) {
        const wire::GroupId id = group_id_of(entry.value);
        const std::size_t blank = entry.value.find(' ');
        if (entry.key != definition_key(id) || blank == std::string::npos) continue;
        defined.insert(id);
        Entry& known = groups_[id];
        known.defined_at = wall_of(entry.version);
        known.is_established = map_.find(moment, established_key(id)).has_value();
        if (known.group) continue;
        known.group = std::make_unique<Group>(
            now, id, Group::Definition{entry.value.substr(0, blank), entry.value.substr(blank + 1)},
            context_, settled_at_, random_.next(), outbox_);
        for (const auto& [member, record] : records_.all())
            read_presence(records_, member, id, *known.group);
        if (is_leaving_) known.group->hand_over(now);
    }
    // A group with workers here stays after a wipe of the map, and `advance` defines it again.
    std::erase_if(groups_, [&](const auto& each) {
        return !defined.contains(each.first) && each.second.group->workers().count() == 0;
    });
}

std::optional<Refusal> Groups::find_obstacle(std::string_view pattern) const {
    if (context_.bus.channels().is_marked(pattern)) {
        return Refusal{
            Refusal::Code::conflict,
            fmt::format("'{}' overlaps subscriber_topics, whose events reach no group", pattern),
            "remove the topic from that setting on all hosts", "topic"};
    }
    std::optional<Refusal> found;
    context_.membership.for_each([&](const Member& member) {
        if (!member.is_present() || member.record->protocol_max >= wire::kGroupsProtocol) return;
        found =
            Refusal{Refusal::Code::conflict,
                    fmt::format("the daemon of '{}' is too old to keep jobs", member.record->name),
                    "upgrade all daemons of the overlay", "group"};
    });
    return found;
}

Outcome<void> Groups::check_new(const Group::Definition& definition) const {
    for (const auto& [id, entry] : groups_) {
        const Group::Definition& other = entry.group->definition();
        if (other.name != definition.name || !patterns_overlap(other.pattern, definition.pattern))
            continue;
        return refuse(
            Refusal::Code::conflict,
            fmt::format("the group '{}' has the topic '{}', so some jobs of '{}' would run twice",
                        other.name, other.pattern, definition.pattern),
            "use that topic, and add a second worker whose pattern has only the further topics",
            "topic");
    }
    if (groups_.size() >= kGroupsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the overlay has {} groups", groups_.size()),
                      "retire one that `grapevine groups` shows without workers", "group");
    }
    if (auto obstacle = find_obstacle(definition.pattern)) return std::unexpected(*obstacle);
    return {};
}

Outcome<void> Groups::define(Instant now, wire::GroupId id, const Group::Definition& definition) {
    GV_TRY(map_.put(clock_.moment(now), definition_key(id), text_of(definition), {}));
    read_definitions(now);
    return {};
}

Outcome<void> Groups::retire(Instant now, wire::GroupId id) {
    const Moment moment = clock_.moment(now);
    for (const std::string& key : {established_key(id), definition_key(id)}) {
        if (map_.find(moment, key)) GV_TRY(map_.erase(moment, key, std::nullopt));
    }
    read_definitions(now);
    return {};
}

// -- Workers --

Outcome<void> Groups::put_worker(Instant now, WorkerId worker, const Group::Definition& definition,
                                 Workers::Options options, const std::vector<EventKey>& running) {
    start(now);
    const wire::GroupId id = group_id_of(text_of(definition));
    if (is_leaving_) {
        return refuse(Refusal::Code::unavailable, "this daemon is leaving the overlay",
                      "try again when it has started");
    }
    if (const wire::GroupId* const had = find_value(workers_, worker); had && *had != id) {
        return refuse(Refusal::Code::conflict, "a worker cannot change its group or topic",
                      "end this part, and put a new one", "group");
    }
    if (!groups_.contains(id)) {
        GV_TRY_VOID(check_new(definition));
        GV_TRY_VOID(define(now, id, definition));
    }
    const Entry* const entry = find_value(groups_, id);
    if (entry == nullptr || text_of(entry->group->definition()) != text_of(definition)) {
        return refuse(Refusal::Code::conflict, "the name collides with that of another group",
                      "choose another name", "group");
    }
    if (!workers_.contains(worker) && entry->group->workers().count() == kGroupWorkersMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the group has {} workers on this host", kGroupWorkersMax),
                      "start fewer workers with a higher concurrency", "group");
    }
    workers_[worker] = id;
    entry->group->put_worker(now, worker, options, running);
    write_presence(now);
    return {};
}

void Groups::remove_worker(Instant now, WorkerId worker, Group::Departure departure) {
    const auto known = workers_.extract(worker);
    if (!known) return;
    groups_.at(known.mapped()).group->remove_worker(now, worker, departure);
    write_presence(now);
}

bool Groups::answer(Instant now, WorkerId worker, const std::vector<EventKey>& done,
                    const std::vector<EventKey>& failed) {
    const wire::GroupId* const id = find_value(workers_, worker);
    if (id == nullptr) return false;
    Group& group = *groups_.at(*id).group;
    for (const EventKey& job : done) group.answer(now, worker, job, Group::Verdict::done);
    for (const EventKey& job : failed) group.answer(now, worker, job, Group::Verdict::failed);
    return true;
}

void Groups::write_presence(Instant now) {
    std::string text;
    for (const auto& [id, entry] : groups_) {
        const Workers& workers = entry.group->workers();
        const bool takes_jobs = entry.group->takes_jobs(now);
        // Workers outlast a restart of their daemon, so its record keeps the group meanwhile.
        const bool awaits_workers = entry.group->awaits_workers(now) &&
                                    presence_in(records_, context_.membership.self(), id);
        if (workers.count() == 0 && !awaits_workers) continue;
        const std::string item = takes_jobs ? fmt::format("{:x} {:x} {:x} ", id.value(),
                                                          workers.count(), workers.slots())
                                            : fmt::format("{:x} 0 0 ", id.value());
        if (text.size() + item.size() <= kRecordValueBytesMax) text += item;
    }
    // Room is reserved for the daemon's keys, and erasing a missing key does nothing.
    if (!text.empty()) {
        std::ignore = records_.set(now, kGroupsKey, text);
    } else if (records_.value(context_.membership.self(), kGroupsKey) != nullptr) {
        std::ignore = records_.erase(now, kGroupsKey);
    }
}

void Groups::follow_record(MemberId member) {
    for (auto& [id, entry] : groups_) read_presence(records_, member, id, *entry.group);
}

std::vector<MemberId> Groups::hosts_with_workers(wire::GroupId id) const {
    std::vector<MemberId> hosts;
    for (const auto& [member, record] : records_.all()) {
        if (presence_in(records_, member, id)) hosts.push_back(member);
    }
    return hosts;
}

// -- The machine --

void Groups::handle(Instant now, const Run& run) {
    if (run.stream.channel != 0 || run.last().value() > kJobSequenceMax) return;
    for (auto& [id, entry] : groups_) entry.group->handle(now, run);
}

void Groups::wipe(Instant now, WallTime before) {
    for (auto& [id, entry] : groups_) entry.group->wipe(now, before);
}

void Groups::hand_over(Instant now) {
    is_leaving_ = true;
    for (auto& [id, entry] : groups_) entry.group->hand_over(now);
    write_presence(now);
}

bool Groups::is_handed_over(Instant now) const {
    return std::ranges::all_of(
        groups_, [&](const auto& each) { return each.second.group->is_handed_over(now); });
}

void Groups::settle(Instant now) {
    for (auto& [id, entry] : groups_) entry.group->settle(now);
}

void Groups::advance(Instant now) {
    start(now);
    for (auto& [id, entry] : groups_) entry.group->advance(now);
    if (now < next_look_) return;
    next_look_ = now + Group::kRound;
    write_presence(now);
    const Moment moment = clock_.moment(now);
    for (const auto& [id, entry] : groups_) {
        if (entry.group->workers().count() == 0) continue;
        // The map refuses a write only while it is full, which is a condition of its own. The next
        // look tries again.
        const Duration age = std::chrono::milliseconds(static_cast<std::int64_t>(moment.unix_ms) -
                                                       entry.defined_at.unix_ms);
        if (!map_.find(moment, definition_key(id))) {
            std::ignore =
                map_.put(moment, definition_key(id), text_of(entry.group->definition()), {});
            if (entry.is_established) std::ignore = map_.put(moment, established_key(id), "", {});
        } else if (!entry.is_established && age >= kTrialTime) {
            std::ignore = map_.put(moment, established_key(id), "", {});
        }
    }
}

std::optional<Assignment> Groups::poll() {
    auto action = outbox_.pop();
    return action ? std::optional(std::get<Assignment>(*std::move(action))) : std::nullopt;
}

Instant Groups::deadline() const {
    Instant next = kNever;
    for (const auto& [id, entry] : groups_) next = std::min(next, entry.group->deadline());
    return next;
}

void Groups::check_invariants() const {
    for (const auto& [id, entry] : groups_) entry.group->check_invariants();
}

}  // namespace grapevine::protocol
