// Connects a node with the shared map: its writes as a stream of events, its comparisons and its
// questions. See map/map.hpp.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "protocol/limits.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {
namespace {

static_assert(kStateCellBytesMax <= kAnswerBytesMax, "the largest cell is one answer");

/// Nobody reads it, and every member gets it with each write.
constexpr const char* kStateTopic = "s";
/// The rate of answers over a thin line: about 0.6 Mbit/s.
constexpr std::size_t kSlowestPartsPerSecond = 64;
/// The fetches that run at once share the rate at which one member answers us. If they gave up
/// before the largest ones can all arrive, their successors would never get a whole answer either.
constexpr Duration kFetchPatience =
    std::chrono::seconds(3 + (kStateFetchesMax * kAnswerPartsMax / kSlowestPartsPerSecond));

}  // namespace

void Node::restore_state(const SharedMap::Meta& meta, const std::vector<Bytes>& cells,
                         const std::vector<std::string>& damaged_ids) {
    state_.restore(meta);
    for (const std::string& id : damaged_ids) state_.restore_damaged(id);
    for (const Bytes& cell : cells) state_.restore(cell);
}

void Node::restore_cell(const Bytes& cell) {
    state_.restore(cell);
}

void Node::link(Instant now, MemberId member) {
    bus_.events().peer_joined(now, member);
    state_events_.peer_joined(now, member);
}

void Node::unlink(Instant now, MemberId member) {
    bus_.events().peer_left(now, member);
    state_events_.peer_left(now, member);
    state_.peer_left(member);
}

bool Node::settle_state(Instant now) {
    bool is_busy = drain(
        state_, Overloaded{
                    [&](SharedMap::Send& send) { post_to_peer(send.to, std::move(send.section)); },
                    [&](SharedMap::Spread& spread) {
                        // It is within the limits of an event, so it is not refused. Members that
                        // cannot keep up get it by comparisons.
                        const WallTime wall{static_cast<std::int64_t>(moment(now).unix_ms)};
                        const auto told =
                            state_events_.publish(now, wall, kStateTopic, std::move(spread.body));
                        assert(told);
                    },
                    [&](SharedMap::Fetch& fetch) { fetch_state(now, fetch); },
                    [&](SharedMap::DatedAhead& ahead) {
                        if (clock_.zero_us() != 0) clock_.clocks().doubt(now, ahead.from);
                    },
                    [&](SharedMap::Changed& changed) {
                        if (std::ranges::any_of(changed.keys, GroupDefinitions::is_own_key))
                            groups_.read_definitions(now);
                        outbox_.push(std::move(changed));
                    },
                    [&](const SharedMap::Reloaded& reloaded) {
                        groups_.read_definitions(now);
                        outbox_.push(reloaded);
                    },
                    [&](auto& other) { outbox_.push(std::move(other)); },
                });
    is_busy |= drain(state_events_,
                     Overloaded{
                         [&](Events::Send& send) { packer_.add(send.to, std::move(send.section)); },
                         [&](Events::Deliver& told) {
                             state_.take_spread(moment(now), told.run->stream.publisher,
                                                told.run->entries.front().payload);
                         },
                         // Comparisons transfer the writes that the stream has lost. It has no
                         // feeds.
                         [](const auto&) {},
                     });
    return is_busy;
}

void Node::fetch_state(Instant now, const SharedMap::Fetch& fetch) {
    const auto number =
        gather_.ask(now, {fetch.from}, QuestionKind::state_cell, fetch.body, now + kFetchPatience);
    if (!number) {
        state_.fetched(moment(now), std::nullopt);
        return;
    }
    fetches_.insert(*number);
    if (!membership_.is_peer(fetch.from)) gather_.peer_left(now, fetch.from);
}

/// Whether this was one of our questions for a cell.
bool Node::take_fetched(Instant now, const Gather::Gathered& gathered) {
    if (fetches_.erase(gathered.number) == 0) return false;
    if (gathered.answers.empty()) {
        state_.fetched(moment(now), std::nullopt);
    } else {
        state_.fetched(moment(now), gathered.answers.front().body);
    }
    return true;
}

}  // namespace grapevine::protocol
