#include "protocol/groups/state_exchange.hpp"

#include <algorithm>
#include <utility>

#include "protocol/groups/limits.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {
namespace {

/// Between two notes of changes. The first change after a pause is sent at once.
constexpr Duration kNoteGap = std::chrono::milliseconds(1);
/// About so many members ask an owner in each round. The others learn from random members.
constexpr std::size_t kAskersOfOwner = 64;
/// A packet less the longest head of a note.
constexpr std::size_t kSpanBytes = Packer::kBudget - 96;

std::uint32_t count_rows_of(const GroupStream& stream, MemberId holder) {
    return static_cast<std::uint32_t>(std::ranges::count_if(
        stream.state.rows(), [&](const auto& each) { return each.second.holder == holder; }));
}

}  // namespace

// -- Sending --

void StateExchange::announce(Instant now, const EventKey& job, MemberId holder) {
    handed_over_.erase(job.stream);
    const MemberId owner = ownership_.acting_owner(now, streams_.at(job.stream));
    // What only this host knows would be repeated after its crash, so `kNobody` gets it: that
    // stands for the successor.
    const bool is_for_holder = holder != kNobody && holder != self_ && holder != owner;
    if (is_for_holder) unsent_[holder][job.stream].push_back(job.sequence.value());
    if (is_for_holder && owner == self_) return;
    unsent_[hosts_.is_peer(owner) ? owner : kNobody][job.stream].push_back(job.sequence.value());
}

void StateExchange::settle(Instant now) {
    if (unsent_.empty() || now < next_note_) return;
    next_note_ = now + kNoteGap;
    for (auto& [to, streams] : std::exchange(unsent_, {})) {
        for (auto& [id, changed] : streams) {
            std::ranges::sort(changed);
            if (const GroupStream* const stream = streams_.find(id)) {
                send(now, to == kNobody ? hosts_.successor() : to, {.stream = id},
                     stream->state.spans(changed));
            }
        }
    }
}

void StateExchange::send_state(Instant now, MemberId to, const GroupStream& stream, Extent extent,
                               bool wants_reply) {
    // Pages are not filled to the last byte.
    constexpr std::size_t kNoteBytes = (kJobPagesMax - 4) * kSpanBytes;
    const SpanSelector::Selection selection = stream.selector.select(
        stream.state, {kNoteBytes, extent == Extent::whole ? kNoteBytes : kSpanBytes}, random_);
    const std::size_t pages = selection.is_whole ? 1 : extent == Extent::whole ? kJobPagesMax : 0;
    const bool is_waiting = ownership_.acting_owner(now, stream) == self_ &&
                            !ownership_.may_begin(now, stream) && !stream.takeover.has_state_of(to);
    const bool lacks_jobs = stream.lacks_jobs();
    send(now, to,
         {.stream = stream.id,
          .pages = static_cast<std::uint8_t>(pages),
          .rows_of_receiver = count_rows_of(stream, to),
          .wants_reply = wants_reply,
          .is_ready = !lacks_jobs && !is_waiting},
         selection.spans);
    if (stream.has_jobs() && (!lacks_jobs || !stream.stored.is_empty())) send_backlog(to, stream);
}

/// A member that has only the oldest jobs learns from this how many there are, and who has them.
void StateExchange::send_backlog(MemberId to, const GroupStream& stream) {
    if (!context_.standbys.stores_jobs(to)) return;
    const JobTally backlog = stream.stored.backlog(stream.state);
    context_.packer.add(to, wire::JobBacklog{terms_.id, stream.id, backlog.jobs, backlog.bytes,
                                             backlog.oldest.value_or(WallTime())});
}

/// Completes `head`, and divides the spans into at least `head.pages` pages.
void StateExchange::send(Instant now, MemberId to, wire::JobNote head,
                         const std::vector<wire::JobSpan>& spans) {
    if (!hosts_.is_peer(to)) return;
    const GroupStream& stream = streams_.at(head.stream);
    head.group = terms_.id;
    head.first = stream.state.known().first;
    head.last = stream.state.known().last;
    head.owner = stream.owner;
    head.slots = ownership_.takes_jobs(now) ? workers_.slots() : 0;
    head.room = ownership_.takes_jobs(now) ? workers_.room(now) : 0;
    head.seconds_without_workers =
        static_cast<std::uint32_t>((now - hosts_.had_workers_at()) / std::chrono::seconds(1));
    head.has_jobs = stream.has_jobs();
    head.is_leaving = ownership_.is_leaving();
    std::vector<wire::JobNote> pages{head};
    std::size_t bytes = 0;
    for (const wire::JobSpan& span : spans) {
        const std::size_t size = wire::encoded_size(span);
        bytes += size;
        if (bytes > kSpanBytes) {
            if (pages.size() == kJobPagesMax) break;
            pages.push_back(head);
            bytes = size;
        }
        pages.back().spans.push_back(span);
    }
    if (pages.size() < head.pages) pages.resize(head.pages, head);
    for (std::size_t index = 0; index < pages.size(); ++index) {
        if (index + 1 < pages.size()) pages[index].wants_reply = false;
        if (head.pages > 0) {
            pages[index].page = static_cast<std::uint8_t>(index);
            pages[index].pages = static_cast<std::uint8_t>(pages.size());
        }
        context_.packer.add(to, std::move(pages[index]));
    }
}

void StateExchange::exchange(Instant now, GroupStream& stream) {
    stream.selector.advance(stream.state);
    const MemberId owner = ownership_.acting_owner(now, stream);
    const bool needs_whole = now < context_.start.settled_at ||
                             ownership_.is_outdated(now, stream) ||
                             (owner == self_ && !ownership_.may_begin(now, stream));
    if (owner != self_) stream.takeover.reset();
    if (!needs_whole && stream.selector.is_idle(stream.state)) return;
    const std::vector<MemberId> standbys = context_.standbys.of(stream.id.publisher);
    std::set<MemberId> partners;
    if (now < context_.start.settled_at || ownership_.is_outdated(now, stream)) {
        stream.takeover.reset();
    } else if (needs_whole) {
        std::vector<MemberId> witnesses = hosts_.witnesses();
        witnesses.insert(witnesses.end(), standbys.begin(), standbys.end());
        witnesses.push_back(stream.id.publisher);
        std::erase_if(witnesses, [&](MemberId member) { return !hosts_.is_peer(member); });
        for (const MemberId member : stream.takeover.advance(now, witnesses))
            partners.insert(member);
    }
    if (owner == self_) {
        for (const auto& [sequence, row] : stream.state.rows()) partners.insert(row.holder);
        partners.insert(standbys.begin(), standbys.end());
        partners.insert(stream.id.publisher);
    } else if (workers_.count() > 0 || stream.is_writer || stream.state.load().contains(self_) ||
               random_.below(context_.membership.peer_count() + 1) < kAskersOfOwner) {
        partners.insert(owner);
        if (stream.lacks_jobs()) partners.insert(standbys.begin(), standbys.end());
    }
    for (const MemberId member : context_.membership.pick(random_, 1)) partners.insert(member);
    for (const MemberId member : partners) {
        if (hosts_.is_peer(member))
            send_state(now, member, stream, needs_whole ? Extent::whole : Extent::selection, true);
    }
}

// -- Merging --

void StateExchange::merge(Instant now, const wire::JobNote& note) {
    GroupStream* const known = streams_.find(note.stream);
    GroupStream& stream = known != nullptr ? *known : streams_.open(now, note.stream);
    bool is_changed = stream.state.extend({note.first, note.last});
    if (note.owner > stream.owner) {
        stream.owner = note.owner;
        stream.takeover.reset();
        is_changed = true;
    }
    if (is_changed) hosts_.note_activity(now, stream.named_owner());
    for (const wire::JobSpan& span : note.spans) {
        if (span.row.turn == 0) {
            is_changed |= stream.state.finish({span.first, span.last});
            continue;
        }
        for (std::uint64_t at = span.first; at <= span.last; ++at) {
            // Two owners in a partition can each reach the limits. Only a faulty member has more.
            const bool has_room = stream.state.rows().size() < 2 * (kBegunJobsMax + kParkedJobsMax);
            if (!has_room && stream.state.row(at) == nullptr) continue;
            if (!stream.state.merge(at, span.row)) continue;
            is_changed = true;
            hosts_.note_activity(now, span.row.holder);
            streams_.note_arrival(stream, at);
        }
    }
    if (is_changed || (note.has_jobs && stream.state.has_holes())) streams_.open(now, note.stream);
}

void StateExchange::handle(Instant now, MemberId from, const wire::JobNote& note) {
    hosts_.handle(now, from, note);
    merge(now, note);
    GroupStream& stream = streams_.at(note.stream);
    stream.takeover.handle(from, note);
    if (ownership_.is_leaving() && note.page + 1 == note.pages &&
        from == ownership_.successor(now, stream)) {
        handed_over_.erase(stream.id);
        if (note.is_ready && note.owner == stream.owner &&
            count_rows_of(stream, self_) == note.rows_of_receiver)
            handed_over_.insert(stream.id);
    }
    if (note.wants_reply)
        send_state(now, from, stream, note.pages > 0 ? Extent::whole : Extent::selection, false);
}

// -- Stopping --

void StateExchange::pass_ownership(Instant now, GroupStream& stream, MemberId successor) {
    if (ownership_.acting_owner(now, stream) != self_) return;
    stream.owner = {stream.owner.turn + 1, successor};
    handed_over_.erase(stream.id);
    send_state(now, successor, stream, Extent::whole, true);
}

void StateExchange::ask_successor(Instant now, const GroupStream& stream) {
    if (!handed_over_.contains(stream.id))
        send_state(now, ownership_.successor(now, stream), stream, Extent::whole, true);
}

bool StateExchange::is_handed_over(Instant now) const {
    return std::ranges::all_of(streams_.open_ids(), [&](const wire::StreamId& id) {
        return handed_over_.contains(id) || ownership_.successor(now, streams_.at(id)) == kNobody;
    });
}

}  // namespace grapevine::protocol
