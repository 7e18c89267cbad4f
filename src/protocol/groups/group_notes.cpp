// What a group exchanges with other members: notes, fetched jobs, and the hand-over at a stop.

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/groups/group.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {
namespace {

/// Between two notes of changes. The first change after a pause is sent at once.
constexpr Duration kNoteGap = std::chrono::milliseconds(1);
/// A witness that has not answered in twelve rounds has no link to us, or does not know the group.
constexpr Duration kSyncTimeout = 12 * Group::kRound;
/// About so many members ask an owner in each round. The others learn from random members.
constexpr std::size_t kAskersOfOwner = 64;
/// A packet less the longest head of a note.
constexpr std::size_t kSpanBytes = Packer::kBudget - 96;
constexpr std::uint8_t kWhole = UINT8_MAX;

}  // namespace

// -- Notes --

void Group::announce(Instant now, const EventKey& job, MemberId holder) {
    streams_.at(job.stream).is_handed_over = false;
    const MemberId owner = acting_owner(now, job.stream);
    // What only this host knows would be repeated after its crash, so `kNobody` gets it: that
    // stands for the successor.
    const bool is_for_holder = holder != kNobody && holder != self_ && holder != owner;
    if (is_for_holder) unsent_[holder][job.stream].push_back(job.sequence.value());
    if (is_for_holder && owner == self_) return;
    unsent_[hosts_.is_peer(owner) ? owner : kNobody][job.stream].push_back(job.sequence.value());
}

void Group::send_changes(Instant now) {
    next_note_ = now + kNoteGap;
    for (auto& [to, streams] : std::exchange(unsent_, {})) {
        for (auto& [id, changed] : streams) {
            std::ranges::sort(changed);
            if (const Stream* const stream = find_value(streams_, id)) {
                send(now, to == kNobody ? hosts_.successor() : to, {.group = id_, .stream = id},
                     stream->state.spans(changed));
            }
        }
    }
}

void Group::send_whole(Instant now, MemberId to, const wire::StreamId& id, bool wants_reply) {
    const Stream& stream = streams_.at(id);
    const auto rows = std::ranges::count_if(
        stream.state.rows(), [&](const auto& each) { return each.second.holder == to; });
    const std::uint8_t* const next_page = find_value(stream.next_pages, to);
    const bool is_waiting = acting_owner(now, id) == self_ && !may_begin(now, id) &&
                            (next_page == nullptr || *next_page != kWhole);
    send(now, to,
         {.group = id_,
          .stream = id,
          .pages = 1,
          .rows_of_receiver = static_cast<std::uint32_t>(rows),
          .wants_reply = wants_reply,
          .is_ready = !stream.state.has_holes() && !is_waiting},
         stream.state.spans());
}

/// Completes `head`, and divides the spans into pages.
void Group::send(Instant now, MemberId to, wire::JobNote head,
                 const std::vector<wire::JobSpan>& spans) {
    if (!hosts_.is_peer(to)) return;
    const Stream& stream = streams_.at(head.stream);
    head.first = stream.state.known().first;
    head.last = stream.state.known().last;
    head.owner = stream.owner;
    head.slots = takes_jobs(now) ? workers_.slots() : 0;
    head.room = takes_jobs(now) ? workers_.room(now) : 0;
    head.seconds_without_workers =
        static_cast<std::uint32_t>((now - history_.had_workers_at) / std::chrono::seconds(1));
    head.has_jobs = !stream.state.jobs().empty();
    head.is_leaving = is_leaving_;
    std::vector<wire::JobNote> pages{head};
    std::size_t bytes = 0;
    for (const wire::JobSpan& span : spans) {
        const std::size_t size = wire::encoded_size(span);
        bytes += size;
        if (bytes > kSpanBytes) {
            if (pages.size() == kJobPagesMax) break;
            pages.back().wants_reply = false;
            pages.push_back(head);
            bytes = size;
        }
        pages.back().spans.push_back(span);
    }
    for (std::size_t index = 0; index < pages.size(); ++index) {
        if (head.pages > 0) {
            pages[index].page = static_cast<std::uint8_t>(index);
            pages[index].pages = static_cast<std::uint8_t>(pages.size());
        }
        context_.packer.add(to, std::move(pages[index]));
    }
}

void Group::merge(Instant now, const wire::JobNote& note) {
    Stream& stream =
        streams_.contains(note.stream) ? streams_.at(note.stream) : open(now, note.stream);
    bool is_changed = stream.state.extend({note.first, note.last});
    if (note.owner > stream.owner) {
        stream.owner = note.owner;
        stream.acting_since = kNever;
        stream.is_synced = false;
        stream.next_pages.clear();
        is_changed = true;
    }
    if (is_changed)
        hosts_.note_activity(now,
                             stream.owner.turn > 0 ? stream.owner.holder : note.stream.publisher);
    for (const wire::JobSpan& span : note.spans) {
        if (span.row.turn == 0) {
            is_changed |= stream.state.finish({span.first, span.last});
            continue;
        }
        for (std::uint64_t at = span.first; at <= span.last; ++at) {
            // Two owners in a partition can each begin kBegunJobsMax. Only a faulty member has
            // more.
            const bool has_room = stream.state.rows().size() < 4 * kBegunJobsMax;
            if ((!has_room && !stream.state.row(at)) || !stream.state.merge(at, span.row)) continue;
            is_changed = true;
            hosts_.note_activity(now, span.row.holder);
            file(now, {note.stream, EventSequence(at)});
        }
    }
    if (is_changed || (note.has_jobs && stream.state.has_holes())) open(now, note.stream);
}

void Group::handle(Instant now, MemberId from, const wire::JobNote& note) {
    hosts_.handle(now, from, note);
    // Otherwise a rolling restart would end the alert about a group without workers.
    if (!has_seen_workers_) {
        const Instant since = now - std::chrono::seconds(note.seconds_without_workers);
        history_.had_workers_at = std::min(history_.had_workers_at, since);
    }
    has_news_ = true;
    merge(now, note);
    Stream& stream = streams_.at(note.stream);
    if (note.has_jobs) stream.source = from;
    if (note.has_jobs && note.is_leaving) {  // The sender waits for us, but not for long.
        stream.overdue_to = stream.seen_to = stream.state.known().last;
        start_fetching(now, note.stream);
    }
    if (note.pages > 0 && (stream.acting_since != kNever || note.is_leaving) && !stream.is_synced) {
        std::uint8_t& next = stream.next_pages[from];
        if (next != kWhole)
            next =
                static_cast<std::uint8_t>(note.page == 0 || note.page == next ? note.page + 1 : 0);
        if (next == note.pages) next = kWhole;
    }
    if (is_leaving_ && note.page + 1 == note.pages && from == taker_of(now, note.stream)) {
        const auto rows = std::ranges::count_if(
            stream.state.rows(), [&](const auto& each) { return each.second.holder == self_; });
        stream.is_handed_over = note.is_ready && note.owner == stream.owner &&
                                std::cmp_equal(rows, note.rows_of_receiver);
    }
    if (note.wants_reply) send_whole(now, from, note.stream, false);
}

/// One round for an open stream.
void Group::exchange(Instant now, const wire::StreamId& id) {
    Stream& stream = streams_.at(id);
    const MemberId owner = acting_owner(now, id);
    std::set<MemberId> partners;
    if (owner != self_ || now < settled_at_) {
        stream.acting_since = kNever;
        stream.is_synced = false;
    } else if (!may_begin(now, id)) {
        const bool is_first_round = stream.acting_since == kNever;
        if (is_first_round) stream.next_pages.clear();
        stream.acting_since = std::min(stream.acting_since, now);
        for (const MemberId witness : hosts_.witnesses()) {
            if (stream.next_pages[witness] != kWhole) partners.insert(witness);
        }
        stream.is_synced =
            !is_first_round && (partners.empty() || now >= stream.acting_since + kSyncTimeout);
    }
    if (owner == self_) {
        for (const auto& [sequence, row] : stream.state.rows()) partners.insert(row.holder);
    } else if (workers_.count() > 0 || stream.state.load().contains(self_) ||
               random_.below(context_.membership.peer_count() + 1) < kAskersOfOwner) {
        partners.insert(owner);
    }
    for (const MemberId member : context_.membership.pick(random_, 1)) partners.insert(member);
    for (const MemberId member : partners) {
        if (hosts_.is_peer(member)) send_whole(now, member, id, true);
    }
    stream.overdue_to = std::exchange(stream.seen_to, stream.state.known().last);
    start_fetching(now, id);
}

// -- Fetching --

/// Does nothing while answers arrive.
void Group::start_fetching(Instant now, const wire::StreamId& id) {
    Stream& stream = streams_.at(id);
    if (now < stream.fetched_at + kRound / 2) return;
    stream.fetching_from = stream.source;
    fetch(now, id);
}

void Group::fetch(Instant now, const wire::StreamId& id) {
    Stream& stream = streams_.at(id);
    // In a full group, a fetched job would only displace another one.
    if (now < trimmed_at_ + kClaimTime || !hosts_.is_peer(stream.fetching_from)) return;
    auto request = stream.fetcher.request(stream.state, stream.overdue_to);
    if (!request) return;
    request->group = id_;
    request->stream = id;
    stream.fetched_at = now;
    context_.packer.add(stream.fetching_from, *request);
}

void Group::handle(Instant /*now*/, MemberId from, const wire::JobRequest& request) {
    const Stream* const stream = find_value(streams_, request.stream);
    if (stream == nullptr || !hosts_.is_peer(from)) return;
    for (wire::JobPart& part : answer_request(stream->state, request))
        context_.packer.add(from, std::move(part));
}

void Group::handle(Instant now, MemberId from, const wire::JobPart& part) {
    Stream* const stream = find_value(streams_, part.stream);
    if (stream == nullptr || from != stream->fetching_from) return;
    if (stream->fetcher.take(stream->state, part)) {
        open(now, part.stream);
        file(now, {part.stream, EventSequence(part.sequence)});
    }
    stream->fetched_at = now;
    if (stream->fetcher.ends_answer(part)) fetch(now, part.stream);
}

// -- Stopping --

/// The peer that must have our state of a stream before we stop.
MemberId Group::taker_of(Instant now, const wire::StreamId& id) const {
    const MemberId owner = acting_owner(now, id);
    return hosts_.is_peer(owner) ? owner : hosts_.successor();
}

/// The jobs at workers stay ours, because these may finish them and return after our restart.
void Group::give_away(Instant now, const wire::StreamId& id) {
    Stream& stream = streams_.at(id);
    const MemberId taker = taker_of(now, id);
    if (taker == kNobody || GV_MUTANT(keep_jobs_at_stop)) return;
    if (acting_owner(now, id) == self_) {
        stream.owner = {stream.owner.turn + 1, taker};
        stream.is_handed_over = false;
        send_whole(now, taker, id, true);
    }
    for (const auto& [sequence, row] : stream.state.rows()) {
        const EventKey job{id, EventSequence(sequence)};
        if (row.holder == self_ && !workers_.leases().contains(job)) rest(now, job, taker);
    }
}

void Group::hand_over(Instant now) {
    is_leaving_ = true;
    for (const wire::StreamId& id : open_) {
        give_away(now, id);
        if (!streams_.at(id).is_handed_over) send_whole(now, taker_of(now, id), id, true);
    }
}

bool Group::is_handed_over(Instant now) const {
    return std::ranges::all_of(open_, [&](const wire::StreamId& id) {
        return streams_.at(id).is_handed_over || taker_of(now, id) == kNobody;
    });
}

}  // namespace grapevine::protocol
