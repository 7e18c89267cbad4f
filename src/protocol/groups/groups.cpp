#include "protocol/groups/groups.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <tuple>
#include <utility>

#include "base/topics.hpp"
#include "protocol/groups/hex_words.hpp"
#include "protocol/groups/job_cache.hpp"
#include "protocol/groups/limits.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {
namespace {

/// Returns nothing if the member's record does not name the group.
std::optional<GroupHosts::Presence> presence_in(const Records& records, MemberId member,
                                                wire::GroupId id) {
    const std::string* const value = records.value(member, kGroupsKey);
    for (std::string_view text = value != nullptr ? std::string_view(*value) : ""; !text.empty();) {
        const wire::GroupId group(pop_hex<std::uint32_t>(text));
        const GroupHosts::Presence presence{pop_hex<std::uint32_t>(text),
                                            pop_hex<std::uint32_t>(text)};
        if (group == id) return presence;
    }
    return std::nullopt;
}

void read_presence(const Records& records, MemberId member, wire::GroupId id, Group& group) {
    group.hosts().set_presence(member,
                               presence_in(records, member, id).value_or(GroupHosts::Presence{}));
}

}  // namespace

Groups::Groups(const Membership& membership, const EventBus& bus, Packer& packer,
               const ProtocolConfig& config, Records& records, SharedMap& map,
               const WallClock& clock, std::uint64_t seed)
    : config_(config),
      records_(records),
      map_(map),
      clock_(clock),
      definitions_(map, clock),
      finished_(map, clock),
      standbys_(membership, records),
      context_{membership, bus,   clock,  packer, standbys_,
               finished_,  disk_, cache_, start_, outbox_},
      random_(seed) {}

void Groups::restore(const JobSettings& settings, JobImage image, bool expects_peers) {
    disk_.configure(settings);
    unclaimed_ = std::move(image.groups);
    expects_peers_ = expects_peers;
    // A row that is fetched again may get another key, and must not overlap a damaged one.
    for (const std::string& key : image.damaged_keys) disk_.erase({key, key});
}

void Groups::start(Instant now) {
    if (phase_ != Phase::unstarted) return;
    phase_ = Phase::running;
    const Instant silent_at = expects_peers_ ? now + GroupHosts::kSilence : now;
    start_ = {.settled_at = is_restart_ ? now + kClaimTime : now,
              .informed_at = silent_at,
              .unknown_gone_at = is_restart_ ? silent_at : now};
    cache_.budget = kJobCacheRetentions * config_.retention_bytes;
    read_definitions(now);
}

// -- Definitions --

void Groups::read_definitions(Instant now) {
    if (phase_ == Phase::unstarted) return start(now);
    if (phase_ == Phase::closed) return;
    std::set<wire::GroupId> defined;
    for (GroupTerms& terms : definitions_.all(now)) {
        defined.insert(terms.id);
        put_group(now, std::move(terms));
    }
    review_undefined(now, defined);
    earliest_date_ = {};
    for (const auto& [id, group] : groups_)
        earliest_date_ = std::max(earliest_date_, group->terms().begins_at);
}

void Groups::put_group(Instant now, GroupTerms terms) {
    const wire::GroupId id = terms.id;
    std::unique_ptr<Group>& group = groups_[id];
    if (group) return group->set_terms(now, std::move(terms));
    auto stored = unclaimed_.extract(id);
    group = std::make_unique<Group>(now, std::move(terms), context_,
                                    stored ? std::move(stored.mapped()) : JobImage::Group(),
                                    random_.next());
    for (const auto& [member, record] : records_.all()) read_presence(records_, member, id, *group);
    if (phase_ == Phase::leaving) group->hand_over(now);
}

/// A group that the map lacks stays while it has workers here. Unless it was retired, it also stays
/// for stored jobs, and for workers elsewhere. `keep_definitions` then defines it again.
void Groups::review_undefined(Instant now, const std::set<wire::GroupId>& defined) {
    std::vector<GroupTerms> kept;
    const auto erase_stored = [&](wire::GroupId id) {
        disk_.erase(keys_of(id));
        disk_.scrub();
    };
    std::erase_if(groups_, [&](const auto& each) {
        const auto& [id, group] = each;
        if (defined.contains(id)) return false;
        const GroupTerms& had = group->terms();
        auto terms = definitions_.revive(now, {had.text(), had.defined_at, had.is_established});
        const bool stays = group->workers().count() > 0 ||
                           (terms && (group->keeps_jobs() || !group->hosts().presence().empty()));
        if (stays && terms) kept.push_back(*std::move(terms));
        if (!stays) erase_stored(id);
        return !stays;
    });
    std::erase_if(unclaimed_, [&](const auto& each) {
        const auto& [id, stored] = each;
        if (!stored.definition) return false;
        auto terms = definitions_.revive(now, *stored.definition);
        if (terms && stored.has_jobs()) kept.push_back(*terms);
        if (!terms) erase_stored(id);
        return !terms;
    });
    for (GroupTerms& terms : kept) put_group(now, std::move(terms));
}

// The map refuses a write only while it is full, which is a condition of its own. The next look
// tries again.
void Groups::keep_definitions(Instant now) {
    const auto now_ms = static_cast<std::int64_t>(clock_.moment(now).unix_ms);
    // A retirement may still be on its way to a map that is incomplete.
    const bool is_map_complete = now >= start_.informed_at && !map_.is_reloading();
    bool has_orphan = false;
    for (const auto& [id, group] : groups_) {
        const GroupTerms& terms = group->terms();
        const bool has_workers = group->workers().count() > 0;
        const Duration age = std::chrono::milliseconds(now_ms - terms.defined_at.unix_ms);
        if (definitions_.has(now, id)) {
            if (has_workers && !terms.is_established && age >= kTrialTime)
                std::ignore = definitions_.establish(now, id);
        } else if (has_workers || (is_map_complete && group->keeps_jobs())) {
            std::ignore = definitions_.define(now, terms.text(), {});
            if (terms.is_established) std::ignore = definitions_.establish(now, id);
        } else {
            has_orphan = true;
        }
    }
    if (has_orphan) read_definitions(now);
}

std::optional<Refusal> Groups::find_obstacle(std::string_view pattern) const {
    if (!context_.bus.channels().is_marked(pattern)) return std::nullopt;
    return Refusal{
        Refusal::Code::conflict,
        fmt::format("'{}' overlaps subscriber_topics, whose events reach no group", pattern),
        "remove the topic from that setting on all hosts", "topic"};
}

Outcome<void> Groups::check_new(const Group::Definition& definition) const {
    for (const auto& [id, group] : groups_) {
        const GroupTerms& other = group->terms();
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

Outcome<Group*> Groups::find_or_define(Instant now, const Group::Definition& definition,
                                       GroupDefinitions::Begin begin) {
    start(now);
    if (phase_ != Phase::running) {
        return refuse(Refusal::Code::unavailable, "this daemon is leaving the overlay",
                      "try again when it has started");
    }
    const std::string text = definition.name + ' ' + definition.pattern;
    const wire::GroupId id = GroupDefinitions::id_of(text);
    if (!groups_.contains(id)) {
        GV_TRY_VOID(check_new(definition));
        GV_TRY_VOID(definitions_.define(now, text, begin));
        read_definitions(now);
    }
    const std::unique_ptr<Group>* const group = find_value(groups_, id);
    if (group == nullptr || (*group)->terms().text() != text) {
        return refuse(Refusal::Code::conflict, "the name collides with that of another group",
                      "choose another name", "group");
    }
    return group->get();
}

Outcome<wire::GroupId> Groups::declare(Instant now, const Group::Definition& definition,
                                       GroupDefinitions::Begin begin) {
    const GroupTerms terms = GV_TRY(find_or_define(now, definition, begin))->terms();
    if (!terms.is_established) GV_TRY_VOID(definitions_.establish(now, terms.id));
    read_definitions(now);
    return terms.id;
}

Outcome<void> Groups::retire(Instant now, wire::GroupId id) {
    GV_TRY_VOID(definitions_.retire(now, id));
    read_definitions(now);
    return {};
}

void Groups::wipe(Instant now, WallTime before) {
    definitions_.wipe_events(before);
    if (phase_ != Phase::unstarted) read_definitions(now);
}

// -- Workers --

Outcome<void> Groups::put_worker(Instant now, WorkerId worker, const Group::Definition& definition,
                                 Workers::Options options, const std::vector<EventKey>& running) {
    const wire::GroupId id = GroupDefinitions::id_of(definition.name + ' ' + definition.pattern);
    if (const wire::GroupId* const had = find_value(workers_, worker);
        had != nullptr && *had != id) {
        return refuse(Refusal::Code::conflict, "a worker cannot change its group or topic",
                      "end this part, and put a new one", "group");
    }
    Group& group = *GV_TRY(find_or_define(now, definition, {}));
    if (!workers_.contains(worker) && group.workers().count() == kGroupWorkersMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the group has {} workers on this host", kGroupWorkersMax),
                      "start fewer workers with a higher concurrency", "group");
    }
    workers_[worker] = id;
    group.dispatcher().put_worker(now, worker, options, running);
    write_presence(now);
    return {};
}

void Groups::remove_worker(Instant now, WorkerId worker, Group::Departure departure) {
    const auto known = workers_.extract(worker);
    if (!known) return;
    groups_.at(known.mapped())->dispatcher().remove_worker(now, worker, departure);
    write_presence(now);
}

bool Groups::answer(Instant now, WorkerId worker, const std::vector<EventKey>& done,
                    const std::vector<FailedJob>& failed) {
    const wire::GroupId* const id = find_value(workers_, worker);
    if (id == nullptr) return false;
    Dispatcher& dispatcher = groups_.at(*id)->dispatcher();
    for (const EventKey& job : done) dispatcher.answer_done(now, worker, job);
    for (const FailedJob& job : failed) dispatcher.answer_failed(now, worker, job);
    return true;
}

void Groups::write_presence(Instant now) {
    std::string text;
    for (const auto& [id, group] : groups_) {
        const Workers& workers = group->workers();
        // Workers outlast a restart of their daemon, so its record keeps the group meanwhile.
        const bool awaits_workers =
            group->awaits_workers(now) && presence_in(records_, context_.membership.self(), id);
        if (workers.count() == 0 && !awaits_workers) continue;
        const std::string item =
            group->takes_jobs(now)
                ? fmt::format("{:x} {:x} {:x} ", id.value(), workers.count(), workers.slots())
                : fmt::format("{:x} 0 0 ", id.value());
        if (text.size() + item.size() <= kRecordValueBytesMax) text += item;
    }
    write_own_key(now, kGroupsKey, text);
}

/// An empty value erases the key. Room is reserved for the daemon's keys, so nothing is refused.
void Groups::write_own_key(Instant now, std::string_view key, std::string_view value) {
    if (!value.empty()) {
        std::ignore = records_.set(now, key, value);
    } else if (records_.value(context_.membership.self(), key) != nullptr) {
        std::ignore = records_.erase(now, key);
    }
}

void Groups::follow_record(MemberId member) {
    for (auto& [id, group] : groups_) read_presence(records_, member, id, *group);
}

std::vector<MemberId> Groups::hosts_with_workers(wire::GroupId id) const {
    std::vector<MemberId> hosts;
    for (const auto& [member, record] : records_.all()) {
        if (presence_in(records_, member, id)) hosts.push_back(member);
    }
    return hosts;
}

// -- Publishers --

Outcome<bool> Groups::check_room(Instant now, std::string_view topic) const {
    bool is_job = false;
    for (const auto& [id, group] : groups_) {
        if (!topic_matches(group->terms().pattern, topic)) continue;
        if (context_.bus.channels().channel_of(topic) != 0) return false;
        auto obstacle = group->limit().obstacle(now);
        if (obstacle && !group->limit().is_unattended(now))
            return std::unexpected(*std::move(obstacle));
        is_job |= !obstacle;
    }
    return is_job;
}

void Groups::note_refusal(Instant now, std::string_view topic) {
    for (auto& [id, group] : groups_) {
        if (topic_matches(group->terms().pattern, topic) && !group->limit().is_unattended(now) &&
            group->limit().obstacle(now))
            group->note_refusal(now);
    }
}

bool Groups::has_accepted(const EventKey& event) const {
    // An event that waits for a dependency has not reached the groups.
    return event <= last_own_ && std::ranges::all_of(groups_, [&](const auto& each) {
               return each.second->has_accepted(event);
           });
}

// -- The machine --

void Groups::handle(Instant now, const Run& run) {
    if (run.stream.channel != 0 || run.last().value() > kJobSequenceMax) return;
    const bool is_own = context_.is_current(run.stream);
    if (is_own) last_own_ = {run.stream, run.last()};
    if (phase_ == Phase::closed && !is_own) return;
    for (auto& [id, group] : groups_) group->handle(now, run);
}

void Groups::committed(Instant now, const Outcome<DiskSpace>& outcome) {
    disk_.end(now, outcome);
    for (auto& [id, group] : groups_) group->writer().committed(now, outcome.has_value());
}

void Groups::loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows) {
    disk_.end_read();
    const std::unique_ptr<Group>* const group = find_value(groups_, read.request.group);
    if (group != nullptr && phase_ != Phase::closed) (*group)->loaded(now, read, rows);
}

void Groups::hand_over(Instant now) {
    start(now);
    if (phase_ == Phase::closed) return;
    phase_ = Phase::leaving;
    for (auto& [id, group] : groups_) group->hand_over(now);
    write_presence(now);
}

bool Groups::is_handed_over(Instant now) const {
    return std::ranges::all_of(groups_,
                               [&](const auto& each) { return each.second->is_handed_over(now); });
}

void Groups::close(Instant now) {
    phase_ = Phase::closed;
    for (auto& [id, group] : groups_) group->writer().close(now);
}

bool Groups::is_stored() const {
    return disk_.is_idle() && std::ranges::none_of(groups_, [](const auto& each) {
               return each.second->writer().is_due();
           });
}

void Groups::fit_cache() {
    cache_.bytes = cache_.pending = cache_.streams = 0;
    for (const auto& [id, group] : groups_) {
        cache_.bytes += group->streams().totals().bytes;
        cache_.streams += group->streams().open_ids().size();
    }
    // Below this, no rule depends on which copies wait for the disk.
    if (cache_.bytes < cache_.budget / 4) return;
    std::vector<GroupStream*> streams;
    for (const auto& [id, group] : groups_) {
        for (const wire::StreamId& stream : group->streams().open_ids())
            streams.push_back(&group->streams().at(stream));
    }
    fit_into_cache(cache_, streams);
}

void Groups::commit(Instant now) {
    if (!disk_.may_commit(now)) return;
    const bool is_probed = !groups_.empty() && phase_ != Phase::closed;
    if (is_stored() && !(is_probed && disk_.wants_probe(now))) return;
    CommitJobs commit = disk_.begin(now);
    for (auto& [id, group] : groups_) group->writer().plan(now, commit);
    outbox_.push(std::move(commit));
}

void Groups::settle(Instant now) {
    if (!groups_.empty()) fit_cache();
    for (auto& [id, group] : groups_) {
        if (phase_ != Phase::closed) group->settle(now);
    }
    commit(now);
}

void Groups::advance(Instant now) {
    start(now);
    if (phase_ == Phase::closed) return;
    // The map has the records of ended streams. The first rounds bring the state of the others.
    if (map_.has_caught_up())
        start_.informed_at = std::min(start_.informed_at, now + 4 * kGroupRound);
    for (auto& [id, group] : groups_) group->advance(now);
    if (now < next_look_) return;
    next_look_ = now + kGroupRound;
    cache_.budget = kJobCacheRetentions * config_.retention_bytes;
    standbys_.invalidate();
    write_presence(now);
    const std::string_view disk = !disk_.can_stand_by(now)        ? Standbys::kUnfit
                                  : disk_.settings().is_ephemeral ? Standbys::kEphemeral
                                                                  : "";
    write_own_key(now, kDiskKey, groups_.empty() ? "" : disk);
    keep_definitions(now);
}

Instant Groups::deadline() const {
    Instant next = kNever;
    if (phase_ == Phase::closed) return next;
    for (const auto& [id, group] : groups_) next = std::min(next, group->deadline());
    return next;
}

void Groups::check_invariants() const {
    for (const auto& [id, group] : groups_) group->streams().check_invariants();
}

}  // namespace grapevine::protocol
