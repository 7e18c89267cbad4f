// Requests for missing events, giving up, and answers to requests of others. See events.hpp.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/events/age.hpp"
#include "protocol/events/events.hpp"
#include "protocol/limits.hpp"
#include "protocol/random_times.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

void Events::repair(Instant now, Flow& flow) {
    Repair& repair = flow.repair;
    assert(flow.stream.is_behind());
    // The timer fires up to a quarter early: also expire the requests of the last attempt then.
    repair.expire(now - config_.repair_retry * 3 / 4, load_);
    if (const Instant wait_end = epoch_wait_end(flow); now < wait_end) {
        // We ask for nothing, so this time shows neither that events are lost nor that we are slow.
        repair.refresh_hole(now);
        flow.backlog = {};
        flow.trial.restart_sample(now);
        schedule(flow, std::min(wait_end, now + config_.repair_retry));
        return;
    }
    if (flow.stream.has_head()) {
        settle(now, flow);
        if (!flow.stream.is_behind()) return settle_later_epochs(now, flow);
    }
    if (flow.feed.is_running() && flow.trial.is_feed_too_slow(now, config_.frontier_interval))
        yield_feed(now, flow.stream.id(), flow.feed.source);
    judge_datagrams(now, flow);
    watch_backlog(now, flow);
    if (flow.feed.is_running()) {
        // The feed ends if it stalls. Only then does the patience for this hole begin.
        repair.refresh_hole(now);
        schedule(flow, now + config_.repair_retry);
        return;
    }
    // A member that was on a bad link for long has many holes, and gives up all at once.
    while (give_up(now, flow)) {
        flow.feed.retry_at = now;  // A source that denied the lost events may have the next ones.
        settle(now, flow);
        if (!flow.stream.is_behind()) return settle_later_epochs(now, flow);
    }
    if (peers_.peer_count() == 0) {
        // No member could answer: the patience for this hole begins when there is a peer.
        repair.refresh_hole(now);
        schedule(flow, now + jittered(random_, config_.repair_retry));
        return;
    }
    const std::uint64_t head = flow.stream.head();
    const Repair::Claim* claim = repair.claim_of(repair.source);
    const bool is_good = repair.has_progress && claim != nullptr && claim->has(head);
    if (!is_good) {
        if (!repair.has_progress) repair.note_silence(repair.source, head);
        const MemberId source = choose_source(flow);
        if (std::exchange(repair.source, source) != source) repair.window = {};
    }
    repair.has_progress = false;
    request(now, flow);
    want_feed(now, flow);
    schedule(flow, now + jittered(random_, config_.repair_retry));
}

bool Events::give_up(Instant now, Flow& flow) {
    Stream& stream = flow.stream;
    const std::uint64_t head = stream.head();
    if (is_gone(flow)) {
        std::uint64_t lowest = kSequenceAheadMax + head;
        for (const Repair::Claim& claim : flow.repair.claims()) {
            if (claim.denies(head)) lowest = std::min(lowest, claim.lowest);
        }
        stream.give_up(std::min(lowest - 1, stream.hole_end()), load_);
        return true;
    }
    if (now - flow.repair.hole().since < patience(now, flow)) return false;
    stream.give_up(std::min(flow.repair.hole().known, stream.hole_end()), load_);
    return true;
}

/// True if it is certain enough that no member retains the event at the head.
bool Events::is_gone(const Flow& flow) const {
    const std::uint64_t head = flow.stream.head();
    const MemberId publisher = flow.stream.id().publisher;
    std::size_t denials = 0;
    bool publisher_denies = false;
    for (const Repair::Claim& claim : flow.repair.claims()) {
        if (claim.has(head)) return false;
        if (!claim.denies(head)) continue;
        ++denials;
        // The publisher had every event first. After a restart it only has what others sent it.
        publisher_denies |= claim.member == publisher && !is_superseded(flow.stream.id());
    }
    const bool is_everybody = flow.repair.claims().size() >= peers_.peer_count();
    if (flow.stream.is_untold()) return denials > 0;
    // In a flood the publisher retains more of its events than others do. While we hear from it,
    // it gets its turn as a source.
    const bool is_publisher_near =
        now_ - flow.repair.publisher_heard_at < 4 * config_.repair_retry &&
        !is_superseded(flow.stream.id());
    return publisher_denies || (denials > 0 && is_everybody) ||
           (denials >= kDenialsMin && !is_publisher_near);
}

Duration Events::patience(Instant now, const Flow& flow) const {
    const Repair& repair = flow.repair;
    // The fragment that showed the hole may be from the publisher itself. So messages from the
    // publisher count only from the time when we could have sent a request.
    const bool is_reachable =
        repair.publisher_heard_at >= repair.hole().since + config_.repair_delay &&
        now - repair.publisher_heard_at <= config_.gap_patience;
    const wire::StreamId id = flow.stream.id();
    const bool is_over = id.publisher == self_ || is_superseded(id) || marks_.ends().contains(id);
    const bool is_short = is_reachable || is_over;
    return is_short ? config_.gap_patience : kUnreachablePatience * config_.gap_patience;
}

MemberId Events::choose_source(Flow& flow) {
    constexpr std::size_t kRandomSources = 2;
    const MemberId publisher = flow.stream.id().publisher;
    const std::uint64_t head = flow.stream.head();
    const std::vector<MemberId> holders = flow.repair.holders(head);
    const std::size_t turn = flow.repair.attempt++ % (holders.size() + kRandomSources + 1);
    if (turn < holders.size()) return holders[turn];

    const Repair::Claim* claim = flow.repair.claim_of(publisher);
    const bool may_have = publisher != self_ && (claim == nullptr || !claim->denies(head));
    if (turn == holders.size() + kRandomSources && may_have) return publisher;
    // Prefer a random member that has sent us nothing about this stream.
    std::vector<MemberId> others = peers_.pick(random_, kSourcesMax, kNobody);
    const auto fresh = std::ranges::find_if(
        others, [&flow](MemberId member) { return flow.repair.claim_of(member) == nullptr; });
    if (fresh != others.end()) return *fresh;
    return others.empty() ? kNobody : others.front();
}

void Events::request(Instant now, Flow& flow) {
    Repair& repair = flow.repair;
    if (repair.source == kNobody || flow.feed.is_running() || GV_MUTANT(no_repair)) return;
    if (follows_epoch_in_repair(now, flow)) return;
    // If we know the frontier of the source, we request nothing above it.
    const Repair::Claim* claim = repair.claim_of(repair.source);
    const bool is_bounded = claim != nullptr && claim->has(flow.stream.head());
    std::uint64_t last = is_bounded ? claim->highest : flow.stream.known();
    // We would refuse the parts of more events than we can put together.
    if (flow.event_bytes > kFragmentBytesMax) {
        const std::size_t room = kAssemblyBytesMax / 2 / assembly_cost(flow.event_bytes);
        last = std::min(last, flow.stream.head() + flow.stream.waiting_count() + room - 1);
    }
    const std::vector<Part> parts =
        flow.stream.missing(last, repair.room(load_), repair.in_flight());
    if (parts.empty()) return;

    wire::EventRequest request{flow.stream.id(), {}};
    std::size_t count = 0;
    for (const Part& part : parts) {
        if (count == kRequestAnswerMax || request.ranges.size() == kRequestRangesMax) {
            outbox_.push(Send{repair.source, std::exchange(request, {flow.stream.id(), {}})});
            count = 0;
        }
        ++count;
        repair.asked(now, part, load_);
        const EventSequence sequence{part.sequence};
        if (!request.ranges.empty()) {
            wire::EventRequest::Range& previous = request.ranges.back();
            if (previous.first == sequence &&
                previous.fragment_first + previous.fragment_count == part.index) {
                ++previous.fragment_count;
                continue;
            }
        }
        request.ranges.push_back({sequence, sequence, part.index, 1});
    }
    counters_.requested += parts.size();
    // No event after the missing ones has arrived. So the cause is not a single lost datagram: the
    // path on which we get events is broken.
    if (is_bounded && flow.stream.is_idle()) {
        spreader_->repaired(now, flow.stream.id(), repair.source);
    }
    outbox_.push(Send{repair.source, std::move(request)});
}

// The member that we asked does not have the missing event. If another member claims to have it, we
// ask that one at once. Each such answer ends a claim, so this cannot repeat forever.
void Events::turn_from(Instant now, Flow& flow, MemberId from) {
    if (flow.due == kNever || from != flow.repair.source) return;
    const std::uint64_t head = flow.stream.head();
    const Repair::Claim* claim = flow.repair.claim_of(from);
    if (claim == nullptr || claim->has(head) || flow.repair.holders(head).empty()) return;
    flow.repair.source = kNobody;
    flow.repair.attempt = 0;
    flow.repair.expire(now, load_);
    schedule(flow, now);
}

// Requests more while half of the window, or most of a large one, is still under way. So the source
// never waits, and a long backlog takes its size divided by the bandwidth, not a round trip per
// window.
void Events::request_more(Instant now, Flow& flow) {
    if (!flow.stream.is_behind() || flow.due == kNever) return;
    // The search for missing parts passes all that are requested, so not each arrival makes one.
    constexpr std::size_t kStep = kRequestRangesMax / 2;
    const std::size_t open = flow.repair.in_flight().size();
    const std::size_t window = flow.repair.window.size();
    if (open + std::min(window, kBufferedPartsMax) / 2 > window) return;
    if (open > kStep && open % kStep != 0) return;
    request(now, flow);
}

void Events::take(MemberId from, const wire::EventRequest& request) {
    if (is_fed_by_us(from, request.stream)) outbox_.push(FeedAbandoned{from, request.stream});
    std::size_t left = kRequestAnswerMax;
    bool lacks_some = false;
    for (const wire::EventRequest::Range& range : request.ranges) {
        if (left == 0) break;
        lacks_some |= !answer_range(from, request.stream, range, left);
    }
    if (!lacks_some) return;
    // Report that we lack events, so that the member asks others or, in the end, gives up.
    outbox_.push(Send{from, wire::EventFrontier{false, {frontier(request.stream)}}});
}

/// False if an event of the range is not here.
bool Events::answer_range(MemberId to, wire::StreamId id, const wire::EventRequest::Range& range,
                          std::size_t& left) {
    EventSequence next = range.first;
    bool is_whole = true;
    while (left > 0 && next <= range.last) {
        const Run* const run = retention_.at_or_after(id, next);
        if (run == nullptr || run->sequence > range.last) return false;
        is_whole &= run->sequence <= next;
        next = std::max(next, run->sequence);
        const bool is_shifted = GV_MUTANT(cut_run_late) && next < run->last();
        ByteView rest = run->entries.view_from(run->index_of(next) + (is_shifted ? 1 : 0));
        const BatchEntry entry = pop_entry(rest);
        const std::uint16_t count = fragment_count_of(entry.payload.size());
        const std::uint16_t wanted = range.fragment_count == 0 ? count : range.fragment_count;
        const std::size_t before = left;
        send_parts(to, *run, next, entry, range.fragment_first, wanted, left);
        counters_.resent += before - left;
        next = next.next();
    }
    return is_whole;
}

void Events::send_parts(MemberId to, const Run& run, EventSequence sequence,
                        const BatchEntry& entry, std::uint16_t first, std::uint16_t count,
                        std::size_t& left) {
    const std::size_t total = entry.payload.size();
    const auto offset = static_cast<std::size_t>(entry.payload.data() - run.entries.view().data());
    const std::uint16_t fragments = fragment_count_of(total);
    const std::size_t end = std::min<std::size_t>(fragments, std::size_t{first} + count);
    const std::uint32_t age_ms = age_to_send(now_, run);
    for (std::size_t index = first; index < end && left > 0; ++index, --left) {
        const auto position = static_cast<std::uint16_t>(index);
        outbox_.push(Send{to, wire::EventFragment{
                                  run.stream, sequence, run.published_at, std::string(entry.topic),
                                  static_cast<std::uint32_t>(total), position, fragments,
                                  wire::Slice{run.entries.bytes, offset + index * kFragmentBytesMax,
                                              fragment_bytes_of(total, position)},
                                  run.has_dependencies, run.is_traced, run.hops, age_ms}});
    }
}

}  // namespace grapevine::protocol
