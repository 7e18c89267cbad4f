#include "protocol/events/events.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/limits.hpp"
#include "protocol/random_times.hpp"
#include "protocol/refuse.hpp"
#include "wire/limits.hpp"
#include "wire/rules.hpp"

namespace grapevine::protocol {
namespace {

/// An event that so many have overtaken is lost and not late. In a flood, its publisher's window
/// fills long before `repair_delay` is over.
constexpr std::size_t kOvertakenCount = 64;

/// How a completed event arrived; `from` sent its last part.
Arrival arrival_of(const Stream::Completed& whole, MemberId from) {
    const Run& event = *whole.run;
    const bool is_repair = whole.pushed_by == kNobody;
    return {{event.stream, event.sequence},
            is_repair ? from : whole.pushed_by,
            event.hops,
            is_repair,
            is_large(event)};
}

/// The same for a fragment that came without a request.
Arrival arrival_of(const wire::EventFragment& fragment, MemberId from) {
    return {{fragment.stream, fragment.sequence},
            from,
            hops_after(fragment.hops),
            false,
            is_large(fragment.total_bytes)};
}

/// Other members push copies, and the source pushes all parts of a small event while it is new.
RequestWindow::Sample sample_of(const wire::EventFragment& fragment, MemberId from,
                                const Repair& repair, const Stream& stream) {
    // A copy can wait a millisecond for others. The events of other channels have no age.
    const bool is_new = fragment.stream.channel == 0 ? fragment.age_ms <= 1
                                                     : fragment.sequence.value() == stream.known();
    const bool may_be_pushed = from != repair.source || (is_new && !is_large(fragment.total_bytes));
    return may_be_pushed ? RequestWindow::Sample::ambiguous : RequestWindow::Sample::certain;
}

/// Checks that the fields of a fragment fit together. The decoder has only checked lengths.
bool is_consistent(const wire::EventFragment& fragment) {
    if (fragment.stream.publisher == kNobody || fragment.sequence == EventSequence{}) return false;
    if (fragment.topic.empty() || fragment.topic.size() > kTopicBytesMax) return false;
    const std::size_t bytes_max =
        fragment.has_dependencies ? kEventBytesMax : kEventPayloadBytesMax;
    if (fragment.total_bytes > bytes_max) return false;
    if (fragment.count != fragment_count_of(fragment.total_bytes)) return false;
    if (fragment.index >= fragment.count) return false;
    const ByteView payload = fragment.payload.view();
    if (payload.size() != fragment_bytes_of(fragment.total_bytes, fragment.index)) return false;
    // The first fragment has room for all dependencies.
    static_assert(kDependencyBlockBytesMax <= kFragmentBytesMax);
    if (!fragment.has_dependencies || fragment.index > 0) return true;
    return decode_dependencies(payload).has_value();
}

}  // namespace

Events::Events(MemberId self, Epoch epoch, ProtocolConfig config, const Peers& peers,
               std::uint64_t seed, Replay replay, std::uint32_t channel)
    : self_(self),
      own_{self, epoch, channel},
      config_(std::move(config)),
      peers_(peers),
      random_(seed),
      replay_(replay),
      spreader_(make_spreader(self, config_, peers, random_.next())),
      retention_(config_.retention_age, config_.retention_bytes, 2 * config_.frontier_interval),
      pace_(pressure_interval()),
      traces_(config_.retention_age),
      causal_(
          config_.causal_patience, [this](const EventKey& event) { return has_passed(event); },
          [this](wire::StreamId stream) { return unfinished_before(stream); }) {
    flows_.emplace(own_, Flow{Stream(own_, 1, Stream::Start::told), Repair(self_), kNever, {}, {}});
    configure_window();
}

void Events::begin_life(Epoch epoch) {
    assert(epoch > own_.epoch);
    own_.epoch = epoch;
    window_ = {};
    configure_window();
    flows_.emplace(own_, Flow{Stream(own_, 1, Stream::Start::told), Repair(self_), kNever, {}, {}});
}

Outcome<void> Events::check_publish(std::string_view topic, ByteView payload) {
    if (topic.empty()) {
        return refuse(Refusal::Code::invalid, "the topic is empty", "name it", "topic");
    }
    if (topic.size() > kTopicBytesMax) {
        return refuse_size("the topic", topic.size(), kTopicBytesMax, "topic");
    }
    if (!is_plain(topic)) {
        return refuse(Refusal::Code::invalid, "the topic has control characters",
                      "use printable text for topics", "topic");
    }
    if (payload.size() > kEventPayloadBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the payload has {} bytes", payload.size()),
                      fmt::format("at most {} are possible; store it elsewhere and publish where",
                                  kEventPayloadBytesMax),
                      "payload");
    }
    return {};
}

Outcome<EventSequence> Events::publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                       PublishOptions options) {
    GV_TRY_VOID(check_publish(topic, payload));
    std::vector<EventKey> after = newest_of_each(std::move(options.after));
    std::erase_if(after, [this](const EventKey& event) { return event.stream == own_; });
    if (after.size() > kDependenciesMax) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("{} events are named as dependencies", after.size()),
            fmt::format("name only the newest {}: they include the earlier ones", kDependenciesMax),
            "after");
    }
    const Bytes block = encode_dependencies(after);
    payload.insert(payload.begin(), block.begin(), block.end());
    const std::shared_ptr<Run> run = retention_.pool().make({topic, payload});
    run->published_at = wall;
    run->has_dependencies = !after.empty();
    run->is_traced = options.is_traced;
    run->after = std::move(after);
    run->dependency_bytes = block.size();
    return add_own(now, run, options.gather);
}

EventSequence Events::publish_run(Instant now, WallTime wall, ByteView entries,
                                  std::uint32_t count) {
    const auto run = retention_.pool().make(Bytes(entries.begin(), entries.end()), count);
    run->published_at = wall;
    return add_own(now, run, {});
}

EventSequence Events::add_own(Instant now, const std::shared_ptr<Run>& run, Duration gather) {
    now_ = std::max(now_, now);
    Flow& flow = flows_.at(own_);
    const std::uint32_t count = run->entries.count;
    const EventSequence first = flow.stream.append(count);
    run->stream = own_;
    run->sequence = first;
    run->existed_at = now;
    flow.active_at = now;
    quiet_rounds_ = 0;
    // The window charges each event an overhead, because a receiver may have to retain them singly.
    run->entries.for_each([&, sequence = first.value()](const BatchEntry& entry) mutable {
        pace_.published(now);
        // Without digests something else repairs losses, and no driver waits for `publish_at`.
        if (!config_.has_frontier_digests) return;
        using enum SendWindow::Size;
        const std::size_t cost = entry.topic.size() + entry.payload.size() + kEventOverheadBytes;
        window_.published(now, sequence++, cost,
                          entry.payload.size() > kFragmentBytesMax ? large : small);
    });
    keep(now, run);
    counters_.published += count;
    counters_.delivered += count;
    causal_.offer(now, run);
    tell_subscribers();
    advance_feeds(own_);
    const Arrival arrival{{own_, first}, kNobody, 0, false, is_large(*run), count};
    trace(now, *run, flow, arrival);
    spreader_->added(now, arrival);
    gather = std::max(gather, config_.event_gather);
    if (gather == Duration::zero()) push_gathered();  // Earlier events go first.
    spread(now, gather);
    return first;
}

void Events::handle(Instant now, MemberId from, const wire::Section& section) {
    touch(now);
    std::visit(Overloaded{
                   [&](const wire::EventFragment& fragment) { take(now, from, fragment); },
                   [&](const wire::EventFrontier& frontier) { take(now, from, frontier); },
                   [&](const wire::EventRequest& request) { take(from, request); },
                   [&](const wire::EventPressure& pressure) { take(now, from, pressure); },
                   [&](const wire::EventLink& link) {
                       // We have no events of a stream that we do not follow.
                       if (find(link.stream) != nullptr) spreader_->handle(now, from, section);
                   },
                   [&](const auto&) { spreader_->handle(now, from, section); },
               },
               section);
    spread(now);
}

void Events::take(Instant now, MemberId from, const wire::EventFragment& fragment) {
    const std::uint64_t sequence = fragment.sequence.value();
    if (fragment.published_at < wiped_before_) return drop_input(counters_.dropped_wiped);
    if (!is_consistent(fragment)) return drop_input(counters_.dropped_conflict);
    if (fragment.stream == own_) {
        ++counters_.duplicates;
        if (fragment.is_traced) traces_.duplicate({fragment.stream, fragment.sequence});
        return;
    }
    Flow* flow = open(now, fragment.stream, nullptr, sequence);
    if (flow == nullptr && !is_following_) ++counters_.unwanted;
    if (flow == nullptr) return;
    if (!flow->stream.learn(sequence)) return drop_input(counters_.dropped_conflict);
    flow->event_bytes = fragment.total_bytes;
    flow->repair.note_sent(from, sequence);
    note_publisher(now, from, *flow);
    // The feed brings the whole event, so its parts would only take memory.
    if (flow->feed.is_running() && is_large(fragment.total_bytes)) return settle(now, *flow);
    // The earlier epoch needs room too, for the events behind its holes.
    if (load_.waiting_bytes > kWaitingBytesMax / 2 && follows_epoch_in_repair(now, *flow)) {
        ++counters_.deferred;
        return settle(now, *flow);
    }
    const bool was_asked =
        flow->repair.arrived(now, {sequence, fragment.index}, load_,
                             sample_of(fragment, from, flow->repair, flow->stream));
    Stream::Completed whole;
    const MemberId pushed_by = was_asked ? kNobody : from;
    switch (flow->stream.accept(fragment, pushed_by, load_, retention_.pool(), whole)) {
        case Stream::Verdict::duplicate:
            ++counters_.duplicates;
            if (fragment.is_traced) traces_.duplicate({fragment.stream, fragment.sequence});
            if (!was_asked) spreader_->duplicate(now, arrival_of(fragment, from));
            break;
        case Stream::Verdict::conflict:
            ++counters_.dropped_conflict;
            break;
        case Stream::Verdict::full:
            ++counters_.deferred;
            // The event is available. Other streams use the room, and they finish or give up.
            if (sequence == flow->repair.hole().first) flow->repair.refresh_hole(now);
            break;
        case Stream::Verdict::complete:
            whole.run->existed_at = now - std::chrono::milliseconds(fragment.age_ms);
            // Events that we had to request are old, and others request them themselves. Sending
            // them on would cause several copies of all missed events after each partition.
            keep(now, whole.run);
            flow->feed.count(now, fragment.total_bytes);
            flow->mean_size.add(whole.run->entries.view().size(), 1);
            flow->trial.count(BatchEntry::kHeadBytes + fragment.topic.size());
            trace(now, *whole.run, *flow, arrival_of(whole, from));
            spreader_->added(now, arrival_of(whole, from));
            [[fallthrough]];
        case Stream::Verdict::partial:
            flow->trial.count(fragment.payload.size);
            flow->repair.has_progress = true;
            if (sequence == flow->repair.hole().first) flow->repair.refresh_hole(now);
            break;
    }
    settle(now, *flow);
    if (was_asked) return request_more(now, *flow);
    if (flow->due == kNever) return;
    // No member sends the rest of a large event without a request.
    if (is_large(fragment.total_bytes)) {
        // A new attempt would count the requests under way as silence of their source.
        if (flow->repair.in_flight().empty()) return schedule(*flow, now);
        return request(now, *flow);
    }
    if (whole.run && flow->stream.waiting_count() == kOvertakenCount)
        schedule(*flow, std::min(flow->due, now + config_.repair_delay / 8));
}

void Events::trace(Instant now, const Run& event, const Flow& flow, const Arrival& arrival) {
    if (!event.is_traced) return;
    const std::uint64_t sequence = event.sequence.value();
    const bool is_revealed =
        flow.repair.revealed_first <= sequence && sequence <= flow.repair.revealed_last;
    const TraceRepair repair = !arrival.is_repair ? TraceRepair::none
                               : is_revealed      ? TraceRepair::frontier
                                                  : TraceRepair::asked;
    traces_.learned(arrival.event, {arrival.from, arrival.hops, repair, now});
}

void Events::settle(Instant now, Flow& flow) {
    if (settle_alone(now, flow)) settle_later_epochs(now, flow);
}

bool Events::settle_alone(Instant now, Flow& flow) {
    deliver_ready(now, flow);
    const Stream& stream = flow.stream;
    flow.repair.drop_below(stream.head(), load_);
    judge_datagrams(now, flow);
    want_feed(now, flow);
    if (!stream.is_behind()) {
        flow.repair.attempt = 0;
        if (flow.due == kNever) return false;
        schedule(flow, kNever);
        return true;
    }
    flow.repair.watch_hole(now, stream.head(), stream.known());
    if (flow.due != kNever) return false;
    flow.trial.restart_sample(now);
    schedule(flow, now + jittered(random_, config_.repair_delay));
    return false;
}

void Events::settle_later_epochs(Instant now, const Flow& flow) {
    if (own_.channel != 0) return;
    const wire::StreamId id = flow.stream.id();
    for (auto later = flows_.upper_bound(id);
         later != flows_.end() && later->first.publisher == id.publisher; ++later) {
        Flow& next = later->second;
        if (next.stream.has_head()) settle_alone(now, next);
        if (next.due != kNever && next.repair.in_flight().empty()) schedule(next, now);
    }
}

void Events::deliver_ready(Instant now, Flow& flow) {
    const wire::StreamId id = flow.stream.id();
    if (flow.stream.has_head()) {
        const Instant wait_end = epoch_wait_end(flow);
        if (now < wait_end) return;
        if (wait_end != Instant::min()) mark_overtaken(now, flow);
    }
    const std::uint64_t highest = flow.stream.highest();
    while (auto ready = flow.stream.take(load_)) {
        // Our frontier advances, even if we gave up events: it may show others what they miss.
        flow.active_at = now_;
        quiet_rounds_ = 0;
        if (const auto* lost = std::get_if<Stream::Lost>(&*ready)) {
            ++counters_.gaps;
            counters_.lost += lost->last - lost->first + 1;
            if (GV_MUTANT(silent_gap)) continue;
            if (marks_.starts().contains(id)) mark_start(now, id, lost->first - 1);
            Gap gap{id, EventSequence{lost->first}, EventSequence{lost->last}};
            const StreamMarks::End* const end = find_value(marks_.ends(), id);
            if (end != nullptr && end->last == lost->last) gap.ended_at = end->existed_at;
            causal_.offer(now, gap);
            continue;
        }
        SharedRun event = std::get<SharedRun>(std::move(*ready));
        if (marks_.starts().contains(id))
            mark_start(now, id, event->sequence.value() - 1, event->existed_at);
        counters_.delivered += event->entries.count;
        if (GV_MUTANT(deliver_twice) && event->sequence.value() % 8 == 0) {
            causal_.offer(now, event);
        }
        causal_.offer(now, std::move(event));
    }
    causal_.moved(id);
    tell_subscribers();
    if (flow.stream.highest() > highest) advance_feeds(id);
}

bool Events::has_passed(const EventKey& event) const {
    if (event.stream.channel != own_.channel && elsewhere_) return elsewhere_(event);
    const auto flow = flows_.find(event.stream);
    if (flow == flows_.end()) return expired_.last_of(event.stream) >= event.sequence.value();
    return flow->second.stream.highest() >= event.sequence.value();
}

void Events::keep(Instant now, const SharedRun& run) {
    retention_.add(now, run);
    expire_retention(now);
}

void Events::expire_retention(Instant now) {
    while (const auto key = retention_.withdraw(now)) {
        if (Flow* flow = find(key->stream)) flow->stream.withdrawn(key->sequence.value());
    }
}

void Events::configure(Instant now, const ProtocolConfig& config) {
    assert(config.dissemination == config_.dissemination);
    config_ = config;
    retention_.configure(config_.retention_age, config_.retention_bytes,
                         2 * config_.frontier_interval);
    configure_window();
    traces_.configure(config_.retention_age);
    spreader_->configure(config_);
    expire_retention(now);
}

void Events::wipe(WallTime before) {
    // Also an earlier date: of two wipes at once, all members must obey the one that has won.
    wiped_before_ = before;
    for (const EventKey& key : retention_.drop_published_before(wiped_before_)) {
        if (Flow* flow = find(key.stream)) flow->stream.withdrawn(key.sequence.value());
    }
}

void Events::touch(Instant now) {
    now_ = std::max(now_, now);
    if (has_contact_) return;
    has_contact_ = true;
    catch_up_end_ = now + kCatchUpIntervals * config_.frontier_interval;
    catch_up_limit_ = now + 10 * kCatchUpIntervals * config_.frontier_interval;
    frontier_at_ = std::min(frontier_at_, now);
}

Events::Flow* Events::open(Instant now, wire::StreamId id, const Frontier* offer,
                           std::uint64_t sequence) {
    if (Flow* flow = find(id)) return flow;
    const std::uint64_t known = offer ? offer->highest.value() : sequence;
    if (id.channel != own_.channel || known > kFirstSequenceMax)
        return drop_input(counters_.dropped_conflict, nullptr);
    if (!is_following_) return nullptr;
    // We never had this later epoch: a twin has used it, or the sender invented it.
    if (id.publisher == self_ && id.epoch > own_.epoch) {
        later_own_epoch_ = std::max(later_own_epoch_, id.epoch);
        return drop_input(counters_.dropped_conflict, nullptr);
    }
    const std::uint64_t last = expired_.last_of(id);
    if (last > 0 && known <= last && (has_departed(id.publisher) || is_superseded(id)))
        return nullptr;
    if (last == 0 && offer && offer->lowest > offer->highest && has_departed(id.publisher)) {
        // Its publisher may be alive, and unknown to us so far.
        if (is_catching_up() && config_.has_frontier_digests) {
            expired_.add(now, id, known);
            marks_.expect_start(id);
        }
        return nullptr;
    }
    if (flows_.size() >= kStreamsMax && !make_room())
        return drop_input(counters_.dropped_full, nullptr);
    std::uint64_t first = last + 1;
    Stream::Start start = Stream::Start::told;
    expired_.remove(id);
    if (last == 0 && (is_catching_up() || !config_.has_frontier_digests)) {
        start = Stream::Start::untold;
        marks_.expect_start(id);
        // A fragment does not show which earlier events its sender retains: begin at 1, and skip to
        // the first retained event when a frontier shows it.
        if (replay_ == Replay::none) first = offer ? offer->highest.value() + 1 : sequence;
        // Without digests, a member that offers an event has seen that we lack it.
        if (offer && !config_.has_frontier_digests) first = std::max<std::uint64_t>(known, 1);
        if (replay_ == Replay::retained && offer) first = offer->lowest.value();
        // A newcomer publishes its first event before it knows all members, and no digest would
        // show that we lack it. If it is no longer retained, one denial ends the wait.
        if (known == 2 && !config_.has_frontier_digests) first = 1;
        const Duration quiet = kCatchUpIntervals * config_.frontier_interval;
        catch_up_end_ = std::min(catch_up_limit_, now + quiet);
    }
    const auto flow =
        flows_.emplace(id, Flow{Stream(id, first, start), Repair(id.publisher), kNever, now, {}})
            .first;
    flow->second.opened_at = now;
    flow->second.known_when_opened = known;
    return &flow->second;
}

// The table is full. Removes a stream that lacks nothing and offers nothing: old epochs before
// present ones, then the stream that was inactive for longest.
bool Events::make_room() {
    auto worst = flows_.end();
    std::pair<bool, Instant> worst_rank;
    for (auto next = flows_.begin(); next != flows_.end();) {
        const auto flow = next++;
        if (!is_spent(flow->second)) continue;
        // In a large fleet this runs for many writes, so it searches only where an epoch follows.
        const bool is_old = next != flows_.end() &&
                            next->first.publisher == flow->first.publisher &&
                            is_superseded(flow->first);
        const std::pair rank(!is_old, flow->second.active_at);
        if (worst != flows_.end() && rank >= worst_rank) continue;
        worst = flow;
        worst_rank = rank;
    }
    if (worst == flows_.end()) return false;
    close(worst);
    ++counters_.evicted;
    return true;
}

bool Events::is_spent(const Flow& flow) const {
    const Stream& stream = flow.stream;
    return stream.lowest() > stream.highest() && !stream.is_behind() && stream.is_idle() &&
           stream.id() != own_;
}

void Events::expire_streams(Instant now) {
    expire_at_ = now + config_.retention_age / 4;
    for (auto each = flows_.begin(); each != flows_.end();) {
        const auto& [id, flow] = *each;
        const Duration idle = now - flow.active_at;
        const bool is_due = !config_.has_frontier_digests || idle >= kEndedLife;
        const bool is_expired = idle >= config_.retention_age && is_spent(flow) &&
                                (is_superseded(id) || (is_due && has_departed(id.publisher)));
        each = is_expired ? close(each) : std::next(each);
    }
}

Events::Flows::iterator Events::close(Flows::iterator flow) {
    assert(flow->second.due == kNever);
    // Without digests, a stream begins wherever we meet it.
    if (config_.has_frontier_digests)
        expired_.add(now_, flow->first, flow->second.stream.highest());
    spreader_->forget(flow->first);
    relayed_.erase(flow->first);
    return flows_.erase(flow);
}

void Events::note_publisher(Instant now, MemberId from, Flow& flow) {
    if (from == flow.stream.id().publisher) flow.repair.publisher_heard_at = now;
}

void Events::schedule(Flow& flow, Instant due) {
    if (flow.due == due) return;
    if (flow.due != kNever) timers_.erase({flow.due, flow.stream.id()});
    flow.due = due;
    if (due != kNever) timers_.emplace(due, flow.stream.id());
}

void Events::advance(Instant now) {
    now_ = std::max(now_, now);
    expire_retention(now);
    if (now >= expire_at_) expire_streams(now);
    follow_ends(now);
    while (!timers_.empty() && timers_.begin()->first <= now) {
        Flow& flow = flows_.at(timers_.begin()->second);
        // A pause of this member says nothing about its feed.
        if (now - flow.due > config_.frontier_interval / 4) flow.trial.restart_sample(now);
        schedule(flow, kNever);
        repair(now, flow);
        assert(flow.due > now);
    }
    causal_.advance(now);
    tell_subscribers();
    spreader_->advance(now);
    spread(now);
    if (gathered_at_ <= now) push_gathered();
    if (window_.deadline() <= now) ask_receivers(now);
    if (frontier_at_ > now) return;
    if (!config_.has_frontier_digests) {
        frontier_at_ = kNever;
        return;
    }
    const Duration interval =
        is_catching_up() ? config_.frontier_interval / 2 : config_.frontier_interval;
    frontier_at_ = now + jittered(random_, interval);
    // In a quiet overlay, one digest in eight intervals is enough to find rare losses.
    const bool is_quiet = !is_catching_up() && ++quiet_rounds_ > 10 && quiet_rounds_ % 8 != 0;
    const bool has_any =
        flows_.size() > 1 || flows_.at(own_).stream.highest() > 0 || !marks_.ends().empty();
    if (is_quiet || (!has_any && !is_catching_up())) return;
    const std::vector<MemberId> peer = peers_.pick(random_, 1, kNobody);
    if (!peer.empty()) exchange(now, peer.front());
}

Instant Events::deadline() const {
    const Instant repair_at = timers_.empty() ? kNever : timers_.begin()->first;
    return std::min({frontier_at_, gathered_at_, repair_at, retention_.deadline(),
                     spreader_->deadline(), causal_.deadline(), window_.deadline()});
}

void Events::check_invariants() const {
    std::size_t in_flight = 0;
    std::size_t timers = 0;
    for (const auto& [id, flow] : flows_) {
        assert(id == flow.stream.id());
        flow.stream.check_invariants();
        in_flight += flow.repair.buffered();
        if (flow.due != kNever) ++timers;
        assert(flow.stream.is_behind() == (flow.due != kNever));
        // Only an earlier epoch can keep an event that is ready from its subscribers.
        assert(!flow.stream.has_head() || id.channel == 0);
        assert(flow.stream.is_behind() || flow.repair.in_flight().empty());
    }
    assert(in_flight == load_.in_flight && in_flight <= kInFlightMax);
    assert(timers == timers_.size());
    assert(load_.assembly_bytes <= kAssemblyBytesMax);
    assert(flows_.size() <= kStreamsMax);
    assert(relayed_.size() <= kPressuredStreamsMax);
    assert(gathered_count_ <= kGatheredMax);
    assert(gathered_.empty() == (gathered_at_ == kNever));
    retention_.check_invariants();
    traces_.check_invariants();
    causal_.check_invariants();
    spreader_->check_invariants();
}

}  // namespace grapevine::protocol
