// Decides which streams `Events` gets as feeds, and takes their runs. See events.hpp and
// protocol/feeds/feed_client.hpp.

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/events/events.hpp"

namespace grapevine::protocol {

void Events::want_feed(Instant now, Flow& flow) {
    FeedDemand& feed = flow.feed;
    if (feed.is_running() || now < feed.retry_at || !flow.trial.allows_feed(now)) return;
    const bool lacks_much = FeedDemand::is_much(flow.stream.lacking(), flow.event_bytes);
    if (!lacks_much && !feed.is_busy(now)) return;
    if (!feed_checks_.can_serve || config_.dissemination != Dissemination::tree) return;
    if (follows_epoch_in_repair(now, flow)) return;
    feed.retry_at = now + config_.repair_delay;
    const MemberId source = choose_feeder(now, flow, lacks_much);
    if (source != kNobody) outbox_.push(FeedWanted{source, flow.stream.id()});
}

MemberId Events::choose_feeder(Instant now, const Flow& flow, bool lacks_much) {
    const std::uint64_t head = flow.stream.head();
    const MemberId feeder = spreader_->feeder(flow.stream.id());
    const Repair::Claim* const claim = flow.repair.claim_of(feeder);
    // The next event of a stream that we keep up with may not exist yet.
    const bool may_have =
        claim == nullptr || (lacks_much ? claim->has(head) : !claim->denies(head));
    if (feeder != kNobody && may_have && feed_checks_.can_serve(now, feeder)) return feeder;
    if (!lacks_much) return kNobody;
    for (const MemberId holder : flow.repair.holders(head)) {
        if (feed_checks_.can_serve(now, holder)) return holder;
    }
    return kNobody;
}

std::optional<EventSequence> Events::begin_feed(Instant now, const wire::StreamId& stream,
                                                MemberId source) {
    Flow* const flow = find(stream);
    if (flow == nullptr || flow->feed.is_running() || !flow->trial.allows_feed(now))
        return std::nullopt;
    const bool is_live = source == spreader_->feeder(stream);
    if (!is_live && !flow->stream.is_behind()) return std::nullopt;
    flow->feed.source = source;
    flow->feed.is_live = is_live;
    flow->feed.backlog_end = flow->stream.known();
    flow->backlog = {};  // The rate of the datagrams says nothing about the connection.
    flow->trial.begin_feed(now);
    return EventSequence(flow->stream.head());
}

bool Events::handle_run(Instant now, MemberId source, std::shared_ptr<Run> run,
                        EventSequence highest) {
    touch(now);
    Flow* const flow = find(run->stream);
    if (flow == nullptr || flow->feed.source != source) return false;
    Stream& stream = flow->stream;
    if (run->published_at < wiped_before_) return drop_input(counters_.dropped_wiped, false);
    if (follows_epoch_in_repair(now, *flow)) return false;
    if (stream.has_head()) settle(now, *flow);
    if (run->sequence.value() > stream.head()) return false;
    const std::uint64_t last = run->last().value();
    const std::uint64_t known = std::max(last, highest.value());
    if (!stream.learn(known)) return drop_input(counters_.dropped_conflict, false);
    flow->event_bytes = run->entries.view().size() / run->entries.count;
    flow->repair.note_sent(source, known);
    note_publisher(now, source, *flow);
    run->hops = hops_after(run->hops);
    if (last < stream.head()) settle(now, *flow);
    // Datagrams may have brought some of these events. The parts between them are copied.
    while (stream.head() <= last) {
        const EventSequence first(stream.head());
        const auto count =
            static_cast<std::uint32_t>(std::min(last, stream.hole_end()) - first.value() + 1);
        if (count == run->entries.count) {
            accept_run(now, *flow, run);
            break;
        }
        const auto part = std::make_shared<Run>(*run);
        part->sequence = first;
        part->entries = run->entries.part(run->index_of(first), count);
        accept_run(now, *flow, part);
    }
    spread(now);
    return flow->feed.is_live || stream.head() <= flow->feed.backlog_end;
}

void Events::accept_run(Instant now, Flow& flow, const SharedRun& run) {
    flow.stream.accept(run, load_);
    keep(now, run);
    flow.mean_size.add(run->entries.view().size(), run->entries.count);
    flow.trial.count(run->entries.view().size());
    // A backlog is not forwarded, like requested events: the members behind us fetch their own.
    const bool is_backlog = !flow.feed.is_live || run->last().value() <= flow.feed.backlog_end;
    const Arrival arrival{.event = {run->stream, run->sequence},
                          .from = flow.feed.source,
                          .hops = run->hops,
                          .is_repair = is_backlog,
                          .is_large = is_large(*run),
                          .count = run->entries.count};
    trace(now, *run, flow, arrival);
    if (!GV_MUTANT(feed_keeps_runs)) spreader_->added(now, arrival);
    settle(now, flow);
}

void Events::end_feed(Instant now, const wire::StreamId& stream, MemberId source) {
    now_ = std::max(now_, now);
    Flow* const flow = find(stream);
    if (flow == nullptr || flow->feed.source != source) return;
    flow->feed.source = kNobody;
    flow->trial.end_feed(now);
    if (!flow->stream.is_behind()) return;
    // The first request goes to the source. If it has not noticed the end, it then pushes again.
    flow->repair.source = source;
    flow->repair.has_progress = true;
    flow->repair.refresh_hole(now);
    schedule(*flow, now);
}

// The source learns of the end from our request, or from the stop that answers its next run.
void Events::yield_feed(Instant now, const wire::StreamId& stream, MemberId source) {
    Flow* const flow = find(stream);
    if (flow == nullptr || flow->feed.source != source) return;
    end_feed(now, stream, source);
    if (!flow->stream.is_behind()) return;
    ++counters_.feed_yields;
    flow->trial.yield(now, config_.frontier_interval, source, flow->stream.known());
    flow->backlog = {};
    // The round trip may have risen, and the window would take that for a queue.
    flow->repair.window = {};
}

void Events::judge_datagrams(Instant now, Flow& flow) {
    if (const auto outrun =
            flow.trial.judge_datagrams(now, config_.frontier_interval, flow.stream.head()))
        outbox_.push(*outrun);
}

void Events::advance_feeds(const wire::StreamId& stream) {
    if (causal_.waiting_count() > 0 && feed_checks_.is_subscribed)
        outbox_.push(FeedAdvanced{stream});
}

bool Events::is_behind(const wire::StreamId& stream) const {
    const Flow* const flow = find_value(flows_, stream);
    return flow != nullptr && flow->stream.is_behind();
}

}  // namespace grapevine::protocol
